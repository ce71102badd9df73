import { BrokerError } from '../base/broker-error.ts';
import { DiskError } from '../io/disk.ts';

const OUT_OF_SPACE_CODES: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT']);
const OUT_OF_DESCRIPTORS_CODES: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE']);

/**
 * Whether the file system is read-only. Most file systems remount that way when they detect device errors or
 * corruption.
 */
export function isReadOnly(error: DiskError): boolean {
  return error.code === 'EROFS' || (error.cause instanceof DiskError && error.cause.code === 'EROFS');
}

/**
 * Whether disk space or file descriptors ran out. Such errors are transient and affect only the failed
 * operation.
 */
export function isResourceExhausted(error: DiskError): boolean {
  return isOutOfSpace(error) || isOutOfDescriptors(error);
}

export function isOutOfSpace(error: DiskError): boolean {
  return OUT_OF_SPACE_CODES.has(error.code);
}

/**
 * Combines the outcomes of concurrent operations. Returns the first error, unless it is transient and `next`
 * is not: a retry because of the transient error could succeed and so hide a failing disk.
 */
export function mostSevereError(first: DiskError | null, next: DiskError | null): DiskError | null {
  if (first === null || next === null) return first ?? next;
  return isResourceExhausted(first) && !isResourceExhausted(next) ? next : first;
}

/**
 * Converts an out-of-space error from an fsync to `EIO`, and returns any other error unchanged. Such an fsync
 * (thin provisioning, NFS) may have dropped the written pages, so unlike a failed write it must not be
 * retried.
 */
export function asFatalFlushError(error: DiskError): DiskError {
  if (!OUT_OF_SPACE_CODES.has(error.code)) return error;
  return new DiskError('EIO', error.path, 'flush', { cause: error, detail: error.code });
}

/** Whether the process or system is out of file descriptors, which is not the fault of any one directory. */
export function isOutOfDescriptors(error: DiskError): boolean {
  return OUT_OF_DESCRIPTORS_CODES.has(error.code);
}

/** Returns the error for a startup that ran out of file descriptors. */
export function tooManyFilesError(cause: DiskError): BrokerError {
  const advice = 'too many open files; raise the limit (ulimit -n, LimitNOFILE)';
  return new BrokerError('TOO_MANY_FILES', `${cause.message}: ${advice}`, { cause });
}
