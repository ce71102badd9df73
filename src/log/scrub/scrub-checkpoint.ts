import { type Disk, DiskError } from '../../io/disk.ts';

export const SCRUB_CHECKPOINT_FILE = 'scrub-checkpoint';
const NO_PARTITION = '-';

/** Times are wall-clock milliseconds, or 0 for never. */
export interface ScrubProgress {
  passStartedMs: number;
  passCompletedMs: number;
  /** The directory name of the partition being verified, or null between passes. */
  partition: string | null;
  /** The offset at which to continue in that partition. */
  offset: number;
}

export function formatScrubProgress({
  passStartedMs,
  passCompletedMs,
  partition,
  offset,
}: ScrubProgress): string {
  return `0\n${passStartedMs} ${passCompletedMs} ${partition ?? NO_PARTITION} ${offset}\n`;
}

/** A missing or malformed file starts a new pass. */
export function readScrubProgress(disk: Disk, path: string): ScrubProgress {
  let text = '';
  try {
    text = disk.readFile(path).toString();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
  const [, started = 0, completed = 0, partition = NO_PARTITION, offset = 0] =
    /^0\n(\d+) (\d+) (\S+) (\d+)\n$/.exec(text) ?? [];
  return {
    passStartedMs: Number(started),
    passCompletedMs: Number(completed),
    partition: partition === NO_PARTITION ? null : partition,
    offset: Number(offset),
  };
}
