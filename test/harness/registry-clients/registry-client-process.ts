/**
 * A third-party schema registry client in a child process, which reads one command per line and writes one
 * response per line, both in JSON. Each command gets a new client object, so nothing is served from its
 * cache.
 */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { SchemaType } from '../../../src/schema/format.ts';
import type { Schema } from '../../../src/schema/registry-client.ts';
import { provideGoClient, provideJavaScriptClient, providePythonClient } from './install.ts';

export const CLIENT_NAMES = ['python', 'javascript', 'go'] as const;
export type ClientName = (typeof CLIENT_NAMES)[number];

export interface Connection {
  readonly url: string;
  readonly bootstrap?: string;
  readonly credentials?: { readonly username: string; readonly password: string };
  readonly caFile?: string;
}

export interface Codec {
  readonly format: SchemaType;
  /** For Protobuf, a base64 `FileDescriptorSet` and a full name, which stand in for a generated class. */
  readonly descriptors?: string;
  readonly message?: string;
}

interface Subject {
  readonly subject: string;
}

/** The arguments of each operation. The JavaScript client has no calls for modes. */
interface Operations {
  register: Subject & { readonly schema: Schema };
  lookup: Subject & { readonly schema: Schema };
  isCompatible: Subject & { readonly schema: Schema };
  latest: Subject;
  subjects: object;
  versions: Subject;
  setCompatibility: Subject & { readonly setting: string };
  compatibility: Subject;
  setMode: Subject & { readonly setting: string };
  mode: Subject;
  deleteVersion: Subject & { readonly version: number };
  deleteSubject: Subject & { readonly permanent: boolean };
  produce: Codec & {
    readonly topic: string;
    readonly schema: Schema;
    /** Auto-registration, a lookup without it, or `use.latest.version`. */
    readonly selection: 'register' | 'lookup' | 'latest';
    readonly value: object;
  };
  /** Returns the first `count` values of single-partition topics, in any order. */
  consume: Codec & { readonly topics: readonly string[]; readonly count: number };
}

export class RegistryClientProcess {
  readonly name: ClientName;
  readonly #child: ChildProcessByStdio<Writable, Readable, Readable>;
  readonly #lines: AsyncIterator<string>;
  #stderr = '';

  private constructor(name: ClientName, command: string, args: readonly string[], cwd?: string) {
    this.name = name;
    const env = { ...process.env, KAFKAJS_NO_PARTITIONER_WARNING: '1' };
    this.#child = spawn(command, args, { cwd, env, stdio: ['pipe', 'pipe', 'pipe'] });
    this.#child.stderr.on(
      'data',
      (chunk: Buffer) => (this.#stderr = (this.#stderr + chunk.toString()).slice(-4_000)),
    );
    // `call` reports an exit, together with the output that explains it.
    this.#child.stdin.on('error', () => undefined);
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  static async start(name: ClientName): Promise<RegistryClientProcess> {
    const directory = import.meta.dirname;
    if (name === 'go') return new RegistryClientProcess(name, await provideGoClient(), []);
    if (name === 'python') {
      return new RegistryClientProcess(name, await providePythonClient(), [join(directory, 'driver.py')]);
    }
    const cwd = await provideJavaScriptClient();
    return new RegistryClientProcess(name, process.execPath, [join(directory, 'driver.cjs')], cwd);
  }

  /** Calls must not overlap. A failure has the `errorCode` that the client reported. */
  async call<K extends keyof Operations>(
    connection: Connection,
    operation: K,
    args: Operations[K],
  ): Promise<unknown> {
    this.#child.stdin.write(`${JSON.stringify({ ...connection, operation, ...args })}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error(`The ${this.name} client exited:\n${this.#stderr}`);
    const { result, error, errorCode } = JSON.parse(line.value) as {
      result?: unknown;
      error?: string;
      errorCode?: number;
    };
    if (error === undefined) return result;
    throw Object.assign(new Error(`${operation} failed in the ${this.name} client: ${error}`), { errorCode });
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }
}
