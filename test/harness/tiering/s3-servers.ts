/** Real S3 servers on loopback. */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, mkdirSync, openSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { TestContext } from 'node:test';
import {
  CreateBucketCommand,
  DeleteObjectCommand,
  HeadBucketCommand,
  ListMultipartUploadsCommand,
  paginateListObjectsV2,
  PutObjectCommand,
  S3Client,
} from '@aws-sdk/client-s3';
import { ignoreMissingUpload } from '../../../src/io/node/object-store/s3-uploader.ts';
import type { S3StoreConfig } from '../../../src/io/object-store.ts';
import { toolOrSkip } from '../environment.ts';
import { reservePorts } from '../system/port-reservation.ts';
import { temporaryDirectory } from '../temporary.ts';
import { eventually } from '../wait.ts';

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';

export const S3_CREDENTIALS = { accessKeyId: 'test', secretAccessKey: 'testsecret' } as const;
/** How long rclone may overlook a file that was written directly to its directory. */
export const RCLONE_CACHE_MS = 20;
const REGION = 'us-east-1';
const PROGRAMS = { seaweedfs: 'weed', rclone: 'rclone' } as const;
const SEAWEEDFS_PORTS = ['s3', 'master', 'volume', 'filer'].flatMap((name) => [
  `${name}.port`,
  `${name}.port.grpc`,
]);

export type S3ServerKind = keyof typeof PROGRAMS;

export interface S3ServerOptions {
  /** Defaults to `remote`. */
  readonly bucket?: string;
  /** Defaults to a temporary directory. rclone keeps the objects as files in `{directory}/{bucket}`. */
  readonly directory?: string;
}

/** Starts a server that stops with the test. If it is not installed, skips the test and returns null. */
export async function startS3Server(
  t: TestContext,
  kind: S3ServerKind,
  options: S3ServerOptions = {},
): Promise<S3Server | null> {
  if (toolOrSkip(t, PROGRAMS[kind]) === null) return null;
  const server = await S3Server.start(kind, options);
  t.after(() => server.stop());
  return server;
}

export class S3Server {
  readonly kind: S3ServerKind;
  readonly bucket: string;
  readonly directory: string;
  readonly endpoint: string;
  readonly client: S3Client;
  readonly #ports: readonly number[];
  readonly #work = temporaryDirectory('s3');
  #child: ChildProcess | null = null;

  private constructor(kind: S3ServerKind, ports: readonly number[], options: S3ServerOptions) {
    this.kind = kind;
    this.bucket = options.bucket ?? 'remote';
    this.directory = options.directory ?? join(this.#work.path, 'data');
    this.endpoint = `http://127.0.0.1:${ports[0]}`;
    this.#ports = ports;
    this.client = new S3Client({
      endpoint: this.endpoint,
      region: REGION,
      credentials: { ...S3_CREDENTIALS },
      forcePathStyle: true,
      requestChecksumCalculation: 'WHEN_REQUIRED',
      requestHandler: { requestTimeout: 30_000, throwOnRequestTimeout: true },
    });
  }

  /** Resolves when the bucket is writable. */
  static async start(kind: S3ServerKind, options: S3ServerOptions = {}): Promise<S3Server> {
    const server = new S3Server(
      kind,
      await reservePorts(kind === 'rclone' ? 1 : SEAWEEDFS_PORTS.length),
      options,
    );
    try {
      await server.restart();
    } catch (error) {
      await server.stop();
      throw error;
    }
    return server;
  }

  /** The variables that point a broker at this server, or at a proxy for it. */
  environment(endpoint = this.endpoint): Record<string, string> {
    return {
      AWS_ENDPOINT_URL: endpoint,
      AWS_ENDPOINT_URL_S3: endpoint,
      AWS_REGION: REGION,
      AWS_ACCESS_KEY_ID: S3_CREDENTIALS.accessKeyId,
      AWS_SECRET_ACCESS_KEY: S3_CREDENTIALS.secretAccessKey,
      AWS_EC2_METADATA_DISABLED: 'true',
    };
  }

  storeConfig(endpoint = this.endpoint): S3StoreConfig {
    return {
      kind: 's3',
      bucket: this.bucket,
      region: REGION,
      endpoint,
      usesPathStyle: null,
      credentials: S3_CREDENTIALS,
      storageClass: null,
      partBytes: 5 << 20,
    };
  }

  async keys(prefix = ''): Promise<string[]> {
    const keys: string[] = [];
    for await (const page of paginateListObjectsV2(
      { client: this.client },
      { Bucket: this.bucket, Prefix: prefix },
    ))
      keys.push(...(page.Contents ?? []).map(({ Key = '' }) => Key));
    return keys;
  }

  /** Returns the keys of the incomplete multipart uploads. */
  async partialUploads(): Promise<string[]> {
    const page = await this.client
      .send(new ListMultipartUploadsCommand({ Bucket: this.bucket }))
      .catch(ignoreMissingUpload);
    return (page?.Uploads ?? []).map(({ Key = '' }) => Key);
  }

  freeze(): void {
    this.#child?.kill('SIGSTOP');
  }

  thaw(): void {
    this.#child?.kill('SIGCONT');
  }

  async kill(): Promise<void> {
    const child = this.#child;
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }

  /** Kills the server if it is running, and starts it with the same data and ports. */
  async restart(): Promise<void> {
    await this.kill();
    mkdirSync(this.directory, { recursive: true });
    const cwd = this.#work.path;
    const logPath = join(cwd, 'server.log');
    const log = openSync(logPath, 'a');
    const args = this.kind === 'rclone' ? this.#rcloneArguments() : this.#seaweedArguments();
    const env = { PATH: process.env['PATH'], HOME: cwd, TMPDIR: cwd, AWS_EC2_METADATA_DISABLED: 'true' };
    const child = spawn(PROGRAMS[this.kind], args, { cwd, env, stdio: ['ignore', log, log] });
    closeSync(log);
    await once(child, 'spawn');
    this.#child = child;
    const kill = (): void => void child.kill('SIGKILL');
    process.once('exit', kill);
    child.once('exit', () => process.off('exit', kill));
    const isSettled = async (): Promise<boolean> => child.exitCode !== null || (await this.#probe());
    await eventually(`${this.kind} accepts writes`, isSettled, { timeoutMs: 30_000, intervalMs: 200 });
    if (child.exitCode !== null)
      throw new Error(`${this.kind} exited: ${readFileSync(logPath, 'utf8').slice(-2000)}`);
  }

  async stop(): Promise<void> {
    await this.kill();
    this.client.destroy();
    this.#work.remove();
  }

  async #probe(): Promise<true> {
    const { client } = this;
    const bucket = { Bucket: this.bucket };
    await client
      .send(new HeadBucketCommand(bucket))
      .catch(() => client.send(new CreateBucketCommand(bucket)));
    // SeaweedFS responds before its volume server has registered.
    if (this.kind === 'seaweedfs') {
      await client.send(new PutObjectCommand({ ...bucket, Key: 'probe', Body: Buffer.alloc(4096) }));
      await client.send(new DeleteObjectCommand({ ...bucket, Key: 'probe' }));
    }
    return true;
  }

  #rcloneArguments(): string[] {
    const { accessKeyId, secretAccessKey } = S3_CREDENTIALS;
    return [
      'serve',
      's3',
      this.directory,
      `--addr=127.0.0.1:${this.#ports[0]}`,
      `--auth-key=${accessKeyId},${secretAccessKey}`,
      `--dir-cache-time=${RCLONE_CACHE_MS}ms`,
      // Otherwise, every ranged read hashes the entire file.
      '--etag-hash=',
    ];
  }

  #seaweedArguments(): string[] {
    const { path } = this.#work;
    const credentials = [
      { accessKey: S3_CREDENTIALS.accessKeyId, secretKey: S3_CREDENTIALS.secretAccessKey },
    ];
    const identities = [{ name: 'test', credentials, actions: ['Admin', 'Read', 'Write', 'List'] }];
    writeFileSync(join(path, 's3.json'), JSON.stringify({ identities }));
    return [
      'server',
      `-dir=${this.directory}`,
      '-ip=127.0.0.1',
      '-ip.bind=127.0.0.1',
      '-master.telemetry=false',
      '-master.electionTimeout=1s',
      '-master.volumeSizeLimitMB=256',
      '-volume.max=200',
      `-filer.localSocket=${path}/filer.sock`,
      '-s3',
      '-s3.port.iceberg=0',
      `-s3.config=${path}/s3.json`,
      `-s3.localSocket=${path}/s3.sock`,
      ...SEAWEEDFS_PORTS.map((flag, index) => `-${flag}=${this.#ports[index]}`),
    ];
  }
}
