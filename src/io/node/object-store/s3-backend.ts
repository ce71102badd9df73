import { writeSync } from 'node:fs';
import type { Readable } from 'node:stream';
import {
  DeleteObjectCommand,
  GetObjectCommand,
  type GetObjectCommandOutput,
  ListMultipartUploadsCommand,
  type ListMultipartUploadsRequest,
  ListObjectsV2Command,
} from '@aws-sdk/client-s3';
import { tooLargeError, truncatedError } from '../../object-store-errors.ts';
import {
  type ByteRange,
  type FileSlice,
  MAX_GET_BYTES,
  MAX_LISTED_KEYS,
  type S3StoreConfig,
  ObjectStoreError,
} from '../../object-store.ts';
import { ConcurrencyLimiter } from '../../../base/concurrency-limiter.ts';
import { type Backend, runLimited } from './backend.ts';
import { type HangWatch, openLocal, watched, withFile } from './files.ts';
import { type Attempt, S3Connection } from './s3-connection.ts';
import { TransferError } from './s3-errors.ts';
import { ignoreMissingUpload, S3Uploader } from './s3-uploader.ts';

const MAX_READS = 32;
const MAX_OTHER_OPERATIONS = 16;
/** Bounds a listing from a server that never reports its end. */
const MAX_PAGES = 1000;
/** A body that delivers less within the stall timeout has stalled. */
const MIN_PROGRESS_BYTES = 16 << 10;

/** Receives the bytes at a position of the object. */
type Sink = (bytes: Buffer, position: number) => void;

export class S3Backend implements Backend {
  readonly #bucket: string;
  readonly #watch: HangWatch;
  readonly #connection: S3Connection;
  readonly #uploader: S3Uploader;
  readonly #reads = new ConcurrencyLimiter(MAX_READS);
  readonly #others = new ConcurrencyLimiter(MAX_OTHER_OPERATIONS);
  /**
   * Null until a page shows it. rclone lists by modification time, so `StartAfter` would lose keys, and all
   * pages must be read.
   */
  #listsInOrder: boolean | null = null;

  constructor(config: S3StoreConfig, stallMs: number, watch: HangWatch) {
    this.#bucket = config.bucket;
    this.#watch = watch;
    this.#connection = new S3Connection(config, stallMs);
    this.#uploader = new S3Uploader(config, this.#connection, watch);
  }

  put(key: string, source: Buffer | FileSlice, signal: AbortSignal): Promise<void> {
    if ('path' in source) return this.#uploader.putFile(key, source, signal);
    return runLimited(this.#others, () => this.#uploader.putBuffer(key, source, signal));
  }

  get(key: string, range: ByteRange | null): Promise<Buffer> {
    return runLimited(this.#reads, async () => {
      if (range === null) return this.#readAll(key);
      if (range.lengthBytes > MAX_GET_BYTES) throw tooLargeError(this.#connection.urlOf(key));
      const content = Buffer.allocUnsafe(range.lengthBytes);
      await this.#readRange(key, range, (bytes, position) => bytes.copy(content, position - range.position));
      return content;
    });
  }

  download(key: string, target: FileSlice): Promise<void> {
    return runLimited(this.#reads, () => {
      const opening = watched(this.#watch, target.path, () => openLocal(target.path, 'r+'));
      return withFile(opening, (file) =>
        // Writes are synchronous, so none is in flight when an attempt is abandoned.
        this.#readRange(key, target, (bytes, position) => {
          try {
            for (let offset = 0; offset < bytes.length;)
              offset += writeSync(file.handle.fd, bytes, offset, bytes.length - offset, position + offset);
          } catch (error) {
            file.fail(error);
          }
        }),
      );
    });
  }

  async list(prefix: string, afterKey: string): Promise<string[]> {
    const skipsKeys = afterKey !== '' && this.#listsInOrder === true;
    const input = { Bucket: this.#bucket, Prefix: prefix, StartAfter: skipsKeys ? afterKey : undefined };
    let keys: string[] = [];
    let token: string | undefined;
    await this.#paginate('list', prefix, async ({ client, abortSignal }) => {
      const command = new ListObjectsV2Command({ ...input, ContinuationToken: token });
      const page = await client.send(command, { abortSignal });
      abortSignal.throwIfAborted();
      if (page.IsTruncated === undefined || (page.IsTruncated && !page.NextContinuationToken))
        throw new TransferError('the response is not a valid listing; is this an S3 endpoint?');
      const listed = (page.Contents ?? []).map(({ Key = '' }) => Key).filter((key) => !key.endsWith('/'));
      if (listed.some((key, index) => key < (listed[index - 1] ?? ''))) this.#listsInOrder = false;
      else if (listed.length >= MAX_LISTED_KEYS) this.#listsInOrder ??= true;
      keys = [...new Set([...keys, ...listed.filter((key) => key > afterKey)])]
        .sort()
        .slice(0, MAX_LISTED_KEYS);
      token = page.NextContinuationToken;
      return page.IsTruncated && (keys.length < MAX_LISTED_KEYS || this.#listsInOrder === false);
    });
    return skipsKeys && !this.#listsInOrder ? this.list(prefix, afterKey) : keys;
  }

  /** `DeleteObjects` requires a checksum that many S3-compatible servers reject. */
  async delete(key: string): Promise<void> {
    await this.#send('delete', key, async ({ client, abortSignal }) => {
      try {
        await client.send(new DeleteObjectCommand({ Bucket: this.#bucket, Key: key }), { abortSignal });
      } catch (error) {
        // Unlike S3, Google Cloud Storage reports a missing object.
        if ((error as Error).name !== 'NoSuchKey') throw error;
      }
    });
  }

  async abortUploads(prefix: string): Promise<void> {
    let input: ListMultipartUploadsRequest = { Bucket: this.#bucket, Prefix: prefix };
    const keysByUploadId = new Map<string, string>();
    await this.#paginate('list the uploads of', prefix, async ({ client, abortSignal }) => {
      const page = await client
        .send(new ListMultipartUploadsCommand(input), { abortSignal })
        .catch(ignoreMissingUpload);
      abortSignal.throwIfAborted();
      for (const { Key, UploadId } of page?.Uploads ?? [])
        if (UploadId !== undefined && Key?.startsWith(prefix)) keysByUploadId.set(UploadId, Key);
      input = { ...input, KeyMarker: page?.NextKeyMarker, UploadIdMarker: page?.NextUploadIdMarker };
      return page?.IsTruncated === true;
    });
    for (const [uploadId, key] of keysByUploadId)
      await runLimited(this.#others, () => this.#uploader.abort(key, uploadId));
  }

  #send<T>(action: string, key: string, work: (attempt: Attempt) => Promise<T>): Promise<T> {
    return runLimited(this.#others, () => this.#connection.send({ action, key }, work));
  }

  /** @param readPage returns whether another page is needed */
  async #paginate(
    action: string,
    prefix: string,
    readPage: (attempt: Attempt) => Promise<boolean>,
  ): Promise<void> {
    for (let page = 0; page < MAX_PAGES; page++) if (!(await this.#send(action, prefix, readPage))) return;
    throw new TransferError(
      `Cannot ${action} ${this.#connection.urlOf(prefix)}: more than ${MAX_PAGES} pages`,
    );
  }

  #readAll(key: string): Promise<Buffer> {
    return this.#connection.send({ action: 'read', key }, async (attempt) => {
      const response = await this.#getObject(attempt, key, undefined);
      const chunks: Buffer[] = [];
      let sizeBytes = 0;
      for await (const chunk of bodyOf(response, attempt)) {
        chunks.push(chunk);
        sizeBytes += chunk.length;
        if ((response.ContentLength ?? sizeBytes) > MAX_GET_BYTES)
          throw tooLargeError(this.#connection.urlOf(key));
      }
      return Buffer.concat(chunks);
    });
  }

  /** A retry continues where the previous attempt ended. */
  async #readRange(key: string, range: ByteRange, sink: Sink): Promise<void> {
    const end = range.position + range.lengthBytes;
    let next = range.position;
    const reading = this.#connection.send({ action: 'read', key }, async (attempt) => {
      if (next === end) return;
      const response = await this.#getObject(attempt, key, `bytes=${next}-${end - 1}`);
      const { start, objectBytes } = extentOf(response);
      if (objectBytes < end) throw truncatedError(this.#connection.urlOf(key), range, objectBytes);
      if (start > next) throw new TransferError('the response has the wrong range');
      let position = start;
      for await (const chunk of bodyOf(response, attempt)) {
        const wanted = chunk.subarray(next - position, end - position);
        sink(wanted, next);
        next += wanted.length;
        position += chunk.length;
        // This closes the connection, so an exact response is read to its end instead.
        if (position > end) break;
      }
      if (next < end) throw new TransferError('the response is incomplete');
    });
    await reading.catch((error: unknown) => {
      // If the server omits the object's size, the end shows only when it rejects the rest of the range.
      const endsAtNext =
        error instanceof ObjectStoreError &&
        error.code === 'truncated' &&
        error.objectBytes === null &&
        next > range.position;
      throw endsAtNext ? truncatedError(this.#connection.urlOf(key), range, next) : error;
    });
  }

  #getObject(
    { client, abortSignal }: Attempt,
    key: string,
    range: string | undefined,
  ): Promise<GetObjectCommandOutput> {
    return client.send(new GetObjectCommand({ Bucket: this.#bucket, Key: key, Range: range }), {
      abortSignal,
    });
  }
}

/** Returns the position of a response's body, and the size of the object, which is infinite if unknown. */
function extentOf(response: GetObjectCommandOutput): { start: number; objectBytes: number } {
  // A server that ignores `Range` sends the entire object.
  if (response.ContentRange === undefined && response.$metadata.httpStatusCode === 200)
    return { start: 0, objectBytes: response.ContentLength ?? Number.POSITIVE_INFINITY };
  const match = /^bytes (\d+)-\d+\/(?:(\d+)|\*)$/.exec(response.ContentRange ?? '');
  if (match === null) throw new TransferError('the response has no valid Content-Range');
  return { start: Number(match[1]), objectBytes: Number(match[2] ?? Number.POSITIVE_INFINITY) };
}

async function* bodyOf(response: GetObjectCommandOutput, attempt: Attempt): AsyncGenerator<Buffer> {
  let newBytes = 0;
  for await (const chunk of response.Body as Readable) {
    attempt.abortSignal.throwIfAborted();
    newBytes += (chunk as Buffer).length;
    if (newBytes >= MIN_PROGRESS_BYTES) {
      newBytes = 0;
      attempt.onProgress();
    }
    yield chunk as Buffer;
  }
}
