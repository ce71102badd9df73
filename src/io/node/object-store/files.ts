/** File access in the remote storage worker. */
import { type FileHandle, open } from 'node:fs/promises';
import { ObjectStoreError } from '../../object-store.ts';
import { loadAddon } from '../addon/loader.ts';
import { errorName, systemError } from '../addon/system-error.ts';
import { FILE_MODE } from '../disk/permissions.ts';
import { systemCode } from '../system-code.ts';

const COPY_BUFFER_BYTES = 1 << 20;
/** With these errors, the kernel cannot copy between two files that are otherwise usable. */
const UNSUPPORTED = new Set(['EINVAL', 'ENOSYS', 'ENOTSUP']);

export interface HangWatch {
  readonly hungMs: number;
  readonly onHung: (message: string) => void;
}

/** An open file, and the errors to report for it. */
export interface OpenFile {
  readonly handle: FileHandle;
  readonly fail: (error: unknown) => never;
  readonly endOfFile: () => ObjectStoreError;
}

export interface CopyRange {
  readonly from: number;
  readonly to: number;
  readonly lengthBytes: number;
  /** Whether the object is the target or the source. */
  readonly isUpload: boolean;
}

/** Reports a hang if `work` neither ends nor calls `onProgress` in time. */
export async function watched<T>(
  { hungMs, onHung }: HangWatch,
  path: string,
  work: (onProgress: () => void) => Promise<T>,
): Promise<T> {
  const timer = setTimeout(onHung, hungMs, `I/O on ${path} timed out after ${hungMs} ms`);
  try {
    return await work(() => timer.refresh());
  } finally {
    clearTimeout(timer);
  }
}

/** Opens one of the broker's files. Its errors have the code `local`. */
export async function openLocal(path: string, flags: 'r' | 'r+'): Promise<OpenFile> {
  const fail = (error: unknown): never => {
    throw new ObjectStoreError(
      'local',
      `Cannot ${flags === 'r' ? 'read' : 'write'} ${path}: ${systemCode(error)}`,
    );
  };
  const handle = await open(path, flags, FILE_MODE).catch(fail);
  return {
    handle,
    fail,
    endOfFile: () => new ObjectStoreError('local', `Unexpected end of file in ${path}`),
  };
}

export async function withFile<T>(
  opening: Promise<OpenFile>,
  work: (file: OpenFile) => Promise<T>,
): Promise<T> {
  const file = await opening;
  try {
    return await work(file);
  } finally {
    await file.handle.close().catch(file.fail);
  }
}

export async function readFully(file: OpenFile, target: Buffer, position: number): Promise<void> {
  for (let offset = 0; offset < target.length;) {
    const { bytesRead } = await file.handle
      .read(target, { offset, position: position + offset })
      .catch(file.fail);
    if (bytesRead === 0) throw file.endOfFile();
    offset += bytesRead;
  }
}

export async function writeFully(file: OpenFile, bytes: Buffer, position: number): Promise<void> {
  for (let offset = 0; offset < bytes.length;) {
    const writing = file.handle.write(bytes, offset, bytes.length - offset, position + offset);
    offset += (await writing.catch(file.fail)).bytesWritten;
  }
}

export async function copyRange(source: OpenFile, target: OpenFile, range: CopyRange): Promise<void> {
  const { from, to, lengthBytes, isUpload } = range;
  const { binding } = loadAddon();
  const result =
    (await binding?.fileCopy(source.handle.fd, from, target.handle.fd, to, lengthBytes, isUpload)) ?? 0;
  let buffer: Buffer | undefined;
  // After an error, separate reads and writes also show which of the files is at fault.
  for (let offset = Math.max(result, 0); offset < lengthBytes; offset += COPY_BUFFER_BYTES) {
    buffer ??= Buffer.allocUnsafe(COPY_BUFFER_BYTES);
    const chunk = buffer.subarray(0, lengthBytes - offset);
    await readFully(source, chunk, from + offset);
    await writeFully(target, chunk, to + offset);
  }
  // A writeback error is reported only once, and may concern earlier bytes.
  if (result < 0 && !UNSUPPORTED.has(errorName(result))) target.fail(systemError(result, 'copy'));
}
