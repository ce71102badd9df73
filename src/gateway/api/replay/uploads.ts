/**
 * Files that are too large for a request body. An import reads its file several times, so the gateway spools
 * the parts to a temporary file, which only the same user can import.
 */
import type { TimerHandle } from '../../../io/clock.ts';
import { createSpoolFile, freeSpoolBytes, type SpoolFile } from '../../../io/node/spool-file.ts';
import type { Caller } from '../../auth/caller.ts';
import { ApiError } from '../../http/api-error.ts';
import { MAX_UPLOADS, UPLOAD_IDLE_MS } from './model.ts';

/** The temporary directory may share its volume with the logs. */
const MIN_FREE_BYTES = 256 * 1024 * 1024;

interface Upload {
  readonly file: SpoolFile;
  readonly sizeBytes: number;
  receivedBytes: number;
  isAppending: boolean;
  expiry: TimerHandle | null;
}

export function uploadsOf(caller: Caller): Uploads {
  return caller.shared(createUploads);
}

function createUploads(caller: Caller): Uploads {
  return new Uploads(caller);
}

class Uploads {
  readonly #caller: Caller;
  /** The least recently used is first. */
  readonly #byId = new Map<string, Upload>();

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Returns the ID. Beyond `MAX_UPLOADS`, it replaces the least recently used upload. */
  async create(sizeBytes: number): Promise<string> {
    await requireSpace(sizeBytes);
    const file = await createSpoolFile();
    const id = this.#caller.ports.secrets.random(16).toString('hex');
    this.#byId.set(id, { file, sizeBytes, receivedBytes: 0, isAppending: false, expiry: null });
    this.#use(id);
    for (const oldest of [...this.#byId.keys()].slice(0, -MAX_UPLOADS)) this.delete(oldest);
    return id;
  }

  async append(id: string, position: number, bytes: Buffer): Promise<void> {
    const upload = this.#use(id);
    const { receivedBytes, sizeBytes } = upload;
    if (upload.isAppending || position !== receivedBytes || position + bytes.length > sizeBytes)
      throw new ApiError(409, 'UPLOAD_OUT_OF_ORDER', `The upload has ${receivedBytes} of ${sizeBytes} bytes`);
    upload.isAppending = true;
    try {
      await requireSpace(sizeBytes - receivedBytes);
      await upload.file.writeFile(bytes);
      upload.receivedBytes += bytes.length;
    } catch (error) {
      this.delete(id);
      throw error;
    } finally {
      upload.isAppending = false;
    }
  }

  /** Returns the next bytes, which are empty at the end, or null unless a complete upload has this ID. */
  async read(id: string, position: number, maxBytes: number): Promise<Uint8Array | null> {
    const upload = this.#byId.get(id);
    if (upload === undefined || upload.receivedBytes < upload.sizeBytes) return null;
    this.#use(id);
    const { buffer, bytesRead } = await upload.file.read(Buffer.alloc(maxBytes), 0, maxBytes, position);
    return buffer.subarray(0, bytesRead);
  }

  delete(id: string): void {
    const upload = this.#byId.get(id);
    if (upload === undefined) return;
    this.#byId.delete(id);
    if (upload.expiry !== null) this.#caller.ports.clock.cancel(upload.expiry);
    upload.file.close().catch(() => undefined);
  }

  close(): void {
    for (const id of this.#byId.keys()) this.delete(id);
  }

  #use(id: string): Upload {
    const upload = this.#byId.get(id);
    if (upload === undefined) throw uploadNotFound();
    const { clock } = this.#caller.ports;
    this.#byId.delete(id);
    this.#byId.set(id, upload);
    if (upload.expiry !== null) clock.cancel(upload.expiry);
    upload.expiry = clock.schedule(clock.monotonicMs() + UPLOAD_IDLE_MS, () => this.delete(id));
    this.#caller.keepAlive(UPLOAD_IDLE_MS);
    return upload;
  }
}

export function uploadNotFound(): ApiError {
  return new ApiError(
    404,
    'UPLOAD_NOT_FOUND',
    'The upload is incomplete or has expired; upload the file again',
  );
}

async function requireSpace(sizeBytes: number): Promise<void> {
  if (2 * sizeBytes + MIN_FREE_BYTES <= (await freeSpoolBytes())) return;
  const message = 'The server has too little temporary space for the file; use "odradek replay import"';
  throw new ApiError(413, 'UPLOAD_TOO_LARGE', message);
}
