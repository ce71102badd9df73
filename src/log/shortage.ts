import { BrokerError } from '../base/broker-error.ts';
import { DiskError } from '../io/disk.ts';

const NO_ROOM: ReadonlySet<string> = new Set(['ENOSPC', 'EDQUOT']);
const NO_DESCRIPTORS: ReadonlySet<string> = new Set(['EMFILE', 'ENFILE']);

/**
 * True for an error of a file system that is read-only: most turn so by themselves when they find their
 * device or their tables damaged.
 */
export function isReadOnly(error: DiskError): boolean {
  return error.code === 'EROFS' || (error.cause instanceof DiskError && error.cause.code === 'EROFS');
}

/**
 * True for errors that go away when there is room again, on the disk or in the table of open files: they
 * refuse what was asked for, and nothing else is the matter.
 */
export function isShortage(error: DiskError): boolean {
  return NO_ROOM.has(error.code) || lacksDescriptors(error);
}

/**
 * An fsync that fails for lack of space (thin provisioning, NFS) may have dropped the written pages, so
 * unlike a failed write it must not be retried.
 */
export function asFatalFlushError(error: DiskError): DiskError {
  if (!NO_ROOM.has(error.code)) return error;
  return new DiskError('EIO', error.path, 'flush', { cause: error, detail: error.code });
}

/** True if this process or this machine cannot open more files, which says nothing of any one directory. */
export function lacksDescriptors(error: DiskError): boolean {
  return NO_DESCRIPTORS.has(error.code);
}

/** Why a start for which there are no descriptors is refused. */
export function tooManyFiles(cause: DiskError): BrokerError {
  const advice = 'no more files can be open; raise their limit (ulimit -n, LimitNOFILE)';
  return new BrokerError('TOO_MANY_FILES', `${cause.message}: ${advice}`, { cause });
}
