import type { Compute } from '../../io/compute.ts';
import { type Disk, DiskError } from '../../io/disk.ts';
import type { EpochEntry } from '../directory/checkpoint-file.ts';
import type { LogLocation } from '../directory/log-location.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import { intern } from '../../base/intern.ts';

/** Apache Kafka and earlier releases remove `.deleted` files, so the evidence cannot miss their appends. */
const FILE_PATTERN =
  /^header-evidence_([01])_([01])_(\d*)(?:-(\d+))?_(\d+)_(\d+)_(\d+)((?:_\d+-\d+)*)\.deleted$/;
/** Keeps the name within 255 bytes for offsets of up to 15 digits. */
const MAX_EPOCHS = 6;
/** The CRC of the empty string, which stands for a missing checkpoint. */
const NO_CHECKPOINT = 0;
const NO_EPOCHS: readonly EpochEntry[] = [];

export function isHeaderEvidenceFile(name: string): boolean {
  return FILE_PATTERN.test(name);
}

/**
 * A second copy of what decides an election but has no CRC: the latest leader epochs, and whether the last
 * batch may follow an offset gap. It is stored in the name of an empty file, so that an update is one atomic
 * rename without an fsync (ADR 57).
 */
export class HeaderEvidence {
  /** The epoch of the last appended batch, or -1 if none was appended since the last load or truncation. */
  appendedEpoch = -1;
  isDirty = false;
  #unconfirmedOffset: number | null = null;
  #expectedEpoch = -1;
  #fileName: string | null = null;
  /** Ascending by offset. The epochs of an imported log may decrease. */
  #epochs: readonly EpochEntry[] = NO_EPOCHS;
  #hasUnflushedTruncation = false;
  #hasGapEvidence = false;
  #trustedEndOffset = 0;
  #checkpointCrc = NO_CHECKPOINT;
  #previousCheckpointCrc = NO_CHECKPOINT;

  /**
   * Reads the evidence from a directory listing. Several files, as a restored backup may leave, are removed.
   * @throws DiskError
   */
  static load(disk: Disk, path: string, names: Iterable<string>): HeaderEvidence {
    const evidence = new HeaderEvidence();
    const candidates = [...names].filter(isHeaderEvidenceFile);
    if (candidates.length > 1) for (const name of candidates.splice(0)) disk.remove(`${path}/${name}`);
    const match = FILE_PATTERN.exec(candidates[0] ?? '');
    if (match === null) return evidence;
    const [
      fileName,
      truncated,
      hasGapEvidence,
      unconfirmed,
      expectedEpoch,
      trustedEndOffset,
      crc,
      previousCrc,
      epochs = '',
    ] = match;
    evidence.#fileName = intern(fileName);
    evidence.#hasUnflushedTruncation = truncated === '1';
    evidence.#hasGapEvidence = hasGapEvidence === '1';
    evidence.unconfirmedOffset = unconfirmed === '' ? null : Number(unconfirmed);
    evidence.#expectedEpoch = Number(expectedEpoch ?? -1);
    evidence.#trustedEndOffset = Number(trustedEndOffset);
    evidence.#checkpointCrc = Number(crc);
    evidence.#previousCheckpointCrc = Number(previousCrc);
    evidence.#epochs = [...epochs.matchAll(/(\d+)-(\d+)/g)].map(([, epoch, startOffset]) => ({
      epoch: Number(epoch),
      startOffset: Number(startOffset),
    }));
    return evidence;
  }

  get exists(): boolean {
    return this.#fileName !== null;
  }

  /**
   * Where the log ends without its last batch, if that batch contradicted the evidence in recovery. It is
   * either newer than the evidence or has a corrupt header. A change is saved by `reset`.
   */
  get unconfirmedOffset(): number | null {
    return this.#unconfirmedOffset;
  }

  set unconfirmedOffset(offset: number | null) {
    if (offset === this.#unconfirmedOffset) return;
    this.#unconfirmedOffset = offset;
    this.#expectedEpoch = offset === null ? -1 : this.epochOf(offset);
  }

  /** The epoch that the evidence had for the unconfirmed batch before it was reset, or -1. */
  get expectedEpoch(): number {
    return this.#expectedEpoch;
  }

  /** If so, a power loss may bring back truncated batches, which the evidence does not describe. */
  get hasUnflushedTruncation(): boolean {
    return this.#hasUnflushedTruncation;
  }

  set hasUnflushedTruncation(value: boolean) {
    this.isDirty ||= value !== this.#hasUnflushedTruncation;
    this.#hasUnflushedTruncation = value;
  }

  /** If so, missing gap evidence was lost: another broker would have removed this file too. */
  get hasGapEvidence(): boolean {
    return this.#hasGapEvidence;
  }

  set hasGapEvidence(value: boolean) {
    this.isDirty ||= value !== this.#hasGapEvidence;
    this.#hasGapEvidence = value;
  }

  /** Every batch of the active segment that follows a gap is entirely below this offset. */
  get trustedEndOffset(): number {
    return this.#trustedEndOffset;
  }

  trustBelow(offset: number): void {
    if (offset <= this.#trustedEndOffset) return;
    this.#trustedEndOffset = offset;
    this.isDirty = true;
  }

  /** Returns -1 if the evidence does not reach back to `offset`. */
  epochOf(offset: number): number {
    return this.#epochs.findLast(({ startOffset }) => startOffset <= offset)?.epoch ?? -1;
  }

  /** Returns the epochs that start in `[start, end)`. */
  epochsIn(start: number, end: number): EpochEntry[] {
    return this.#epochs.filter(({ startOffset }) => startOffset >= start && startOffset < end);
  }

  onAppended(epoch: number, startOffset: number): void {
    this.appendedEpoch = epoch;
    this.isDirty ||= this.unconfirmedOffset !== null;
    this.unconfirmedOffset = null;
    if (epoch < 0 || epoch === this.#epochs.at(-1)?.epoch) return;
    this.#epochs = [...this.#epochs, { epoch, startOffset }].slice(-MAX_EPOCHS);
    this.isDirty = true;
  }

  /**
   * Matches the evidence to a log that was loaded or truncated.
   * @param hasEpochDecrease whether `cache` omits the epochs of imported batches
   * @param remoteEndOffset earlier records are only in remote storage, and must not look lost
   */
  reset(endOffset: number, cache: LeaderEpochCache, hasEpochDecrease: boolean, remoteEndOffset = 0): void {
    const entries = (hasEpochDecrease ? this.#epochs : cache.entries)
      .filter((_, i, all) => (all[i + 1]?.startOffset ?? Infinity) > remoteEndOffset)
      .map((entry) =>
        entry.startOffset < remoteEndOffset ? { ...entry, startOffset: remoteEndOffset } : entry,
      );
    this.#epochs = entries.filter(({ startOffset }) => startOffset < endOffset).slice(-MAX_EPOCHS);
    if (this.#epochs.length === 0 || this.epochOf(endOffset - 1) !== cache.epochOf(endOffset - 1))
      this.#epochs = NO_EPOCHS;
    this.#trustedEndOffset = Math.min(this.#trustedEndOffset, endOffset);
    if (endOffset <= (this.unconfirmedOffset ?? -1)) this.unconfirmedOffset = null;
    this.appendedEpoch = -1;
    this.isDirty = true;
  }

  /**
   * Call before the leader epoch checkpoint is replaced with `text`.
   * @param wasLastWriteLost whether the last replacement failed and left the previous content
   */
  expectCheckpoint(text: string, compute: Compute, wasLastWriteLost = false): void {
    const crc = crcOf(text, compute);
    if (crc === this.#checkpointCrc) return;
    if (!wasLastWriteLost) this.#previousCheckpointCrc = this.#checkpointCrc;
    this.#checkpointCrc = crc;
    this.isDirty = true;
  }

  /** Whether a leader epoch checkpoint was written, or was about to be. */
  get expectsCheckpoint(): boolean {
    return this.#checkpointCrc !== NO_CHECKPOINT;
  }

  /** A crash may have prevented the last replacement of the checkpoint. */
  contradictsCheckpoint(text: string, wasCleanShutdown: boolean, compute: Compute): boolean {
    if (!this.exists) return false;
    const crc = crcOf(text, compute);
    return crc !== this.#checkpointCrc && (wasCleanShutdown || crc !== this.#previousCheckpointCrc);
  }

  /**
   * Outdated evidence would discredit a valid batch, so the file is removed if it cannot be renamed. After a
   * failure the evidence stays dirty.
   */
  save(disk: Disk, { path }: Pick<LogLocation, 'path'>): void {
    const previous = this.#fileName;
    const name = this.#format();
    const isNeeded = previous !== null || this.#epochs.length > 0;
    this.isDirty = false;
    if (name === previous || !isNeeded) return;
    const isSaved = attempt(() => {
      if (previous === null) disk.open(`${path}/${name}`, 'open-or-create').close();
      else disk.rename(`${path}/${previous}`, `${path}/${name}`);
      this.#fileName = intern(name);
    });
    this.isDirty = !isSaved;
    if (isSaved || previous === null) return;
    attempt(() => {
      if (disk.exists(`${path}/${previous}`)) disk.remove(`${path}/${previous}`);
      this.#fileName = null;
    });
  }

  #format(): string {
    const epochs = this.#epochs.map(({ epoch, startOffset }) => `${epoch}-${startOffset}`);
    const flags = [this.#hasUnflushedTruncation, this.#hasGapEvidence].map(Number);
    const expected = this.#expectedEpoch < 0 ? '' : `-${this.#expectedEpoch}`;
    const offsets = [`${this.unconfirmedOffset ?? ''}${expected}`, this.#trustedEndOffset];
    const fields = [...flags, ...offsets, this.#checkpointCrc, this.#previousCheckpointCrc, ...epochs];
    return `header-evidence_${fields.join('_')}.deleted`;
  }
}

function crcOf(text: string, compute: Compute): number {
  const bytes = Buffer.from(text);
  return compute.crc32c(bytes, 0, bytes.length, 0) >>> 0;
}

function attempt(operation: () => void): boolean {
  try {
    operation();
    return true;
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return false;
  }
}
