import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { setImmediate as yieldToEventLoop } from 'node:timers/promises';
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  HeadObjectCommand,
  PutObjectCommand,
  type StorageClass,
  UploadPartCommand,
} from '@aws-sdk/client-s3';
import { type ByteRange, type FileSlice, ObjectStoreError, type S3StoreConfig } from '../../object-store.ts';
import { ConcurrencyLimiter } from '../../../base/concurrency-limiter.ts';
import { runLimited } from './backend.ts';
import { type HangWatch, openLocal, readFully, watched, withFile } from './files.ts';
import type { S3Connection } from './s3-connection.ts';
import { TransferError } from './s3-errors.ts';

/** For the parts in flight of all uploads together. */
const MAX_BUFFERED_BYTES = 48 << 20;
const MIN_PART_BYTES = 5 << 20;
const MAX_PART_BYTES = 16 << 20;
const MAX_PARTS = 10_000;
const MAX_PARALLEL_PARTS = 4;
/** A body is hashed and sent in slices, so that reads run in between and progress is visible. */
const SLICE_BYTES = 512 << 10;
/** Socket buffers hide the progress of a large upload, and the server needs time to store it. */
const LARGE_STALL_FACTOR = 5;
/** Some servers copy all parts before they respond. */
const COMPLETION_STALL_FACTOR = 60;

interface Upload {
  readonly key: string;
  readonly sizeBytes: number;
  readonly signal: AbortSignal;
  /** The bytes are valid until `send` settles. */
  readonly withBytes: (range: ByteRange, send: (bytes: Buffer) => Promise<string>) => Promise<string>;
}

export class S3Uploader {
  readonly #connection: S3Connection;
  readonly #watch: HangWatch;
  readonly #bucket: string;
  readonly #storageClass: StorageClass | undefined;
  readonly #partBytes: number;
  readonly #bufferedParts: ConcurrencyLimiter;
  readonly #idleBuffers: Buffer[] = [];

  constructor(config: S3StoreConfig, connection: S3Connection, watch: HangWatch) {
    this.#connection = connection;
    this.#watch = watch;
    this.#bucket = config.bucket;
    this.#storageClass = (config.storageClass as StorageClass | null) ?? undefined;
    this.#partBytes = Math.min(Math.max(config.partBytes, MIN_PART_BYTES), MAX_PART_BYTES);
    this.#bufferedParts = new ConcurrencyLimiter(Math.floor(MAX_BUFFERED_BYTES / this.#partBytes));
  }

  putBuffer(key: string, source: Buffer, signal: AbortSignal): Promise<void> {
    const withBytes: Upload['withBytes'] = ({ position, lengthBytes }, send) =>
      send(source.subarray(position, position + lengthBytes));
    return this.#upload({ key, sizeBytes: source.length, signal, withBytes });
  }

  putFile(key: string, source: FileSlice, signal: AbortSignal): Promise<void> {
    const watch = <T>(call: Promise<T>): Promise<T> => watched(this.#watch, source.path, () => call);
    return withFile(watch(openLocal(source.path, 'r')), (file) => {
      const withBytes: Upload['withBytes'] = ({ position, lengthBytes }, send) =>
        runLimited(this.#bufferedParts, async () => {
          signal.throwIfAborted();
          const buffer = this.#idleBuffers.pop() ?? Buffer.allocUnsafe(this.#partBytes);
          try {
            const bytes = buffer.subarray(0, lengthBytes);
            await watch(readFully(file, bytes, source.position + position));
            return await send(bytes);
          } finally {
            this.#idleBuffers.push(buffer);
          }
        });
      return this.#upload({ key, sizeBytes: source.lengthBytes, signal, withBytes });
    });
  }

  /** Succeeds if the upload does not exist. */
  async abort(key: string, uploadId: string): Promise<void> {
    const input = { Bucket: this.#bucket, Key: key, UploadId: uploadId };
    await this.#connection.send({ action: 'abort the upload of', key }, ({ client, abortSignal }) =>
      client.send(new AbortMultipartUploadCommand(input), { abortSignal }).catch(ignoreMissingUpload),
    );
  }

  async #upload(upload: Upload): Promise<void> {
    const { key, sizeBytes } = upload;
    if (sizeBytes <= this.#partBytes) {
      await upload.withBytes({ position: 0, lengthBytes: sizeBytes }, (bytes) =>
        this.#sendBody(upload, bytes, null),
      );
      return;
    }
    if (sizeBytes > MAX_PARTS * this.#partBytes)
      throw new ObjectStoreError(
        'unavailable',
        `${this.#connection.urlOf(key)} needs more than ${MAX_PARTS} parts`,
      );
    const input = { Bucket: this.#bucket, Key: key, StorageClass: this.#storageClass };
    // This request is not canceled, because only its response allows the upload to be aborted.
    const uploadId = await this.#connection.send(
      { action: 'upload', key },
      async ({ client, abortSignal }) => {
        const { UploadId } = await client.send(new CreateMultipartUploadCommand(input), { abortSignal });
        return required(UploadId, 'upload ID');
      },
    );
    try {
      await this.#complete(upload, uploadId, await this.#sendParts(upload, uploadId));
    } catch (error) {
      await this.abort(key, uploadId).catch(() => undefined);
      throw error;
    }
  }

  /** Settles only when no part is in flight. */
  async #sendParts(upload: Upload, uploadId: string): Promise<CompletedPart[]> {
    const failure = new AbortController();
    const signal = AbortSignal.any([upload.signal, failure.signal]);
    const parts: CompletedPart[] = [];
    let nextIndex = 0;
    const sendRemaining = async (): Promise<void> => {
      while (nextIndex * this.#partBytes < upload.sizeBytes) {
        const index = nextIndex++;
        const position = index * this.#partBytes;
        const lengthBytes = Math.min(this.#partBytes, upload.sizeBytes - position);
        const etag = await upload.withBytes({ position, lengthBytes }, (bytes) =>
          this.#sendBody({ ...upload, signal }, bytes, { UploadId: uploadId, PartNumber: index + 1 }),
        );
        parts[index] = { ETag: etag, PartNumber: index + 1 };
      }
    };
    await Promise.all(
      Array.from({ length: MAX_PARALLEL_PARTS }, () =>
        sendRemaining().catch((error: unknown) => failure.abort(error)),
      ),
    );
    signal.throwIfAborted();
    return parts;
  }

  /** Sends a part or an entire object, and returns its ETag. */
  async #sendBody(
    { key, signal }: Upload,
    bytes: Buffer,
    part: { readonly UploadId: string; readonly PartNumber: number } | null,
  ): Promise<string> {
    const hash = createHash('md5');
    for (const slice of slicesOf(bytes, () => signal.throwIfAborted())) {
      hash.update(slice);
      await yieldToEventLoop();
    }
    const headers = { ContentLength: bytes.length, ContentMD5: hash.digest('base64') };
    const isLarge = bytes.length > SLICE_BYTES;
    const stallFactor = isLarge ? LARGE_STALL_FACTOR : 1;
    return this.#connection.send({ action: 'upload', key, stallFactor, signal }, async (attempt) => {
      const { client, abortSignal, onProgress } = attempt;
      // Each attempt has its own stream. The signature covers a stream only through its MD5.
      const body = isLarge ? Readable.from(slicesOf(bytes, onProgress), { highWaterMark: 1 }) : bytes;
      const input = { Bucket: this.#bucket, Key: key, Body: body, ...headers };
      const { ETag } = await (part === null
        ? client.send(new PutObjectCommand({ ...input, StorageClass: this.#storageClass }), { abortSignal })
        : client.send(new UploadPartCommand({ ...input, ...part }), { abortSignal }));
      return required(ETag, 'ETag');
    });
  }

  #complete({ key, sizeBytes, signal }: Upload, uploadId: string, parts: CompletedPart[]): Promise<void> {
    const object = { Bucket: this.#bucket, Key: key };
    const input = { ...object, UploadId: uploadId, MultipartUpload: { Parts: parts } };
    const request = { action: 'complete the upload of', key, stallFactor: COMPLETION_STALL_FACTOR, signal };
    return this.#connection.send(request, async ({ client, abortSignal }) => {
      const response = await client
        .send(new CompleteMultipartUploadCommand(input), { abortSignal })
        .catch(ignoreMissingUpload);
      if (response?.ETag !== undefined) return;
      // An earlier attempt may have succeeded although its response was lost.
      const head = await client.send(new HeadObjectCommand(object), { abortSignal }).catch(() => null);
      if (head?.ContentLength !== sizeBytes) throw new TransferError('the server did not store the object');
    });
  }
}

export function ignoreMissingUpload(error: Error): null {
  if (error.name !== 'NoSuchUpload') throw error;
  return null;
}

function required(value: string | undefined, name: string): string {
  if (value === undefined) throw new TransferError(`the response has no ${name}; is this an S3 endpoint?`);
  return value;
}

function* slicesOf(bytes: Buffer, onSlice: () => void): Generator<Buffer> {
  for (let offset = 0; offset < bytes.length; offset += SLICE_BYTES) {
    onSlice();
    yield bytes.subarray(offset, offset + SLICE_BYTES);
  }
}
