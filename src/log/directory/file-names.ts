import type { Random } from '../../base/random.ts';

/** File and directory names within a log directory (formats.md §6). */

/** Empty file that is locked while a broker uses the log directory. */
export const LOCK_FILE = '.lock';
/** Identifies the cluster, node and directory. */
export const META_PROPERTIES_FILE = 'meta.properties';
/**
 * The initial metadata of a new cluster. Written by `format`, or by the first leader if startup formatted the
 * directory.
 */
export const BOOTSTRAP_FILE = 'bootstrap.checkpoint';
/** The metadata snapshot at offset 0, relative to the log directory. Only formatting writes it. */
export const BOOTSTRAP_SNAPSHOT_FILE = '__cluster_metadata-0/00000000000000000000-0000000000.checkpoint';
export const CLEAN_SHUTDOWN_FILE = '.kafka_cleanshutdown';
/** The offset up to which each log has been flushed. */
export const RECOVERY_POINT_FILE = 'recovery-point-offset-checkpoint';
/** Log start offsets that cannot be derived from the segment files. */
export const LOG_START_FILE = 'log-start-offset-checkpoint';
export const HIGH_WATERMARK_FILE = 'replication-offset-checkpoint';

/** The first dirty offset of each compacted log. */
export const CLEANER_FILE = 'cleaner-offset-checkpoint';

/** Per partition: the start offset of each leader epoch. */
export const LEADER_EPOCH_FILE = 'leader-epoch-checkpoint';
/** Per partition: the offset from which the log may be corrupt. */
export const CORRUPTION_MARKER_FILE = 'damage-checkpoint';
/** See `LogCorruption.hasRebuiltEpochs`. */
export const REBUILT_EPOCHS_MARKER_FILE = 'epochs-rebuilt';
/** Per partition: the topic ID. */
export const PARTITION_METADATA_FILE = 'partition.metadata';

export const LOG_SUFFIX = '.log';
export const OFFSET_INDEX_SUFFIX = '.index';
export const TIME_INDEX_SUFFIX = '.timeindex';
/** Index of a segment's aborted transactions. */
export const TXN_INDEX_SUFFIX = '.txnindex';
/** Producer state as of the offset in the file name. */
export const SNAPSHOT_SUFFIX = '.snapshot';
export const SNAPSHOT_COPY_SUFFIX = '.snapshot-copy';
/** Appended to files that are scheduled for deletion. */
export const DELETED_SUFFIX = '.deleted';
/** Appended to cleaner output while it is being written. */
export const CLEANED_SUFFIX = '.cleaned';
/** Appended to cleaner output once it is complete. */
export const SWAP_SUFFIX = '.swap';

export const METADATA_TOPIC = '__cluster_metadata';
export const METADATA_LOG_DIRECTORY = '__cluster_metadata-0';

const OFFSET_DIGITS = 20;
const MAX_NAME_LENGTH = 255;

/** Returns a name such as `00000000000000000042.log`. */
export function offsetFileName(offset: number, suffix: string): string {
  return String(offset).padStart(OFFSET_DIGITS, '0') + suffix;
}

/** Returns the offset in a name that consists of 20 digits and `suffix`, or null for any other name. */
export function offsetOfFileName(name: string, suffix: string): number | null {
  if (!name.endsWith(suffix) || name.length !== OFFSET_DIGITS + suffix.length) return null;
  const digits = name.slice(0, OFFSET_DIGITS);
  if (!/^\d+$/.test(digits)) return null;
  const offset = Number(digits);
  return Number.isSafeInteger(offset) ? offset : null;
}

/** The parsed name of a partition directory. */
export interface PartitionDirectory {
  readonly topic: string;
  readonly partition: number;
  /** `live` for the replica's current log; otherwise the suffix of the directory name. */
  readonly state: 'live' | 'delete' | 'stray' | 'future';
}

export function partitionDirectoryName(topic: string, partition: number): string {
  return `${topic}-${partition}`;
}

/**
 * Returns the name for a log that is being deleted. The topic is shortened to fit the file name length limit.
 */
export function deletedDirectoryName(topic: string, partition: number, random: Random): string {
  const suffix = `-${partition}.${random.bytes(16).toString('hex')}-delete`;
  return topic.slice(0, MAX_NAME_LENGTH - suffix.length) + suffix;
}

/** Like `deletedDirectoryName`, for a log that belongs to no topic in the cluster. */
export function strayDirectoryName(topic: string, partition: number, random: Random): string {
  const suffix = `-${partition}.${random.bytes(16).toString('hex')}-stray`;
  return topic.slice(0, MAX_NAME_LENGTH - suffix.length) + suffix;
}

/**
 * Returns the name for a future log (KIP-113). It is never shortened: the caller must reject names over 255
 * bytes.
 */
export function futureDirectoryName(topic: string, partition: number, random: Random): string {
  return `${topic}-${partition}.${random.bytes(16).toString('hex')}-future`;
}

/**
 * Returns the name that the current log gets when the future log replaces it. Both have the same unique ID,
 * which tells startup which future log is complete.
 */
export function replacedDirectoryName(futureName: string): string {
  return futureName.replace(/-future$/, '-delete');
}

/** Returns null if `name` is not a partition directory name. */
export function parsePartitionDirectory(name: string): PartitionDirectory | null {
  // Fast path: most names end with the partition number.
  const suffixMatch = /\d$/.test(name) ? null : /^(.+)\.[0-9a-f]{32}-(delete|stray|future)$/.exec(name);
  const baseName = suffixMatch?.[1] ?? name;
  const dash = baseName.lastIndexOf('-');
  const digits = baseName.slice(dash + 1);
  // The partition number must fit an int32.
  if (dash <= 0 || !/^\d{1,10}$/.test(digits) || Number(digits) > 0x7fffffff) return null;
  return {
    topic: baseName.slice(0, dash),
    partition: Number(digits),
    state: (suffixMatch?.[2] as 'delete' | 'stray' | 'future' | undefined) ?? 'live',
  };
}
