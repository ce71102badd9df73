import type { Steps } from '../../base/steps.ts';
import { type DiskCallback, DiskError } from '../../io/disk.ts';
import { CORRUPTION_MARKER_FILE, REBUILT_EPOCHS_MARKER_FILE } from '../directory/file-names.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { LogCore } from '../log-core.ts';
import { type ScrubContext, type ScrubResult, SegmentScrub } from '../scrub/segment-scrub.ts';
import { verifyBatches } from './fetch-verification.ts';
import type { UnrecoverableRanges } from './corruption-report.ts';
import { LogRepair, type RepairContext } from './log-repair.ts';
import { type Comparison, findDivergence, type Tail } from './tail-comparison.ts';

/** Empty file in the directory of a log that replaces a missing one. */
const RECREATED_MARKER_FILE = 'log-recreated';

/** Reports, persists and repairs corruption in a log. */
export class LogCorruption {
  readonly #core: LogCore;
  readonly #context: RepairContext;

  constructor(core: LogCore, context: RepairContext) {
    this.#core = core;
    this.#context = context;
  }

  /**
   * Whether records were missing from the end of the log despite a clean shutdown. The replica must then not
   * be the leader while other replicas may have them.
   */
  get hasLostRecords(): boolean {
    return this.#core.gaps.hasLostEnd;
  }

  /** Clears `hasLostRecords`, once other replicas have taken over or if there are none. */
  acceptLogEnd(): void {
    if (this.hasLostRecords) this.#setLostEnd(false);
  }

  /** Sets `hasLostRecords` on the empty replacement of a log. */
  markRecordsLost(): void {
    this.#setLostEnd(true);
  }

  #setLostEnd(hasLostEnd: boolean): void {
    this.#core.gaps.hasLostEnd = hasLostEnd;
    // The next flush retries a failed write.
    this.#core.saveGaps(() => {});
  }

  /** Whether the log replaces a missing or discarded one, so that its emptiness proves nothing. */
  get isRecreated(): boolean {
    return this.#core.isRecreated;
  }

  /** Restores `isRecreated` after a restart. */
  loadRecreated(): void {
    this.#core.isRecreated ||= this.#core.resources.environment.disk.exists(this.#recreatedPath);
  }

  /** Set it before `partition.metadata` is written, whose directory fsync makes the marker durable. */
  setRecreated(isRecreated: boolean): void {
    this.#core.isRecreated = isRecreated;
    this.#setMarker(this.#recreatedPath, isRecreated);
  }

  #setMarker(path: string, exists: boolean): void {
    const { disk } = this.#core.resources.environment;
    try {
      if (exists) disk.open(path, 'open-or-create').close();
      else disk.remove(path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      // A leftover marker only makes an election wait for more replicas, or repeats a comparison.
      if (exists) this.#core.reportFailure(error);
    }
  }

  get #recreatedPath(): string {
    return `${this.#core.location.path}/${RECREATED_MARKER_FILE}`;
  }

  /**
   * Whether the epochs may hide a divergence until the log is compared with a leader's: they were
   * rebuilt from batch headers, or a repair has copied batches into a log that may have diverged.
   */
  get hasRebuiltEpochs(): boolean {
    return this.#core.hasRebuiltEpochs;
  }

  /** Set it before the epochs are checkpointed, whose directory fsync makes the marker durable. */
  setRebuiltEpochs(value: boolean): void {
    if (value === this.#core.hasRebuiltEpochs) return;
    this.#core.hasRebuiltEpochs = value;
    this.#setMarker(`${this.#core.location.path}/${REBUILT_EPOCHS_MARKER_FILE}`, value);
  }

  /**
   * Adds the epoch starts that compaction or a corrupt header hid from the rebuild. Lowers no epoch, because
   * the leader's may start late too. The log must be a prefix of the leader's.
   */
  raiseRebuiltEpochs(leaderEpochs: LeaderEpochCache): void {
    const core = this.#core;
    if (core.offline) return;
    core.epochs.raise(leaderEpochs, core.offsets.start, core.offsets.end);
    core.resetHeaderEvidence();
    this.#context.flush((error) => {
      // After a failure, the next leader epoch repeats the comparison.
      if (error === null && !core.offline) this.setRebuiltEpochs(false);
    });
  }

  /** Returns, once, the first offset that loading found to be lost or corrupt. */
  takeMissingOffset(): number | null {
    const { missingOffset } = this.#core;
    this.#core.missingOffset = null;
    return missingOffset;
  }

  /** Number of segments repaired since the log was loaded. */
  get repairCount(): number {
    return this.#core.repairCount;
  }

  /**
   * The offset in the corruption marker, or null if there is no marker. An unreadable or malformed marker
   * yields 0, so that the whole log is checked.
   */
  get markedOffset(): number | null {
    const { disk } = this.#core.resources.environment;
    try {
      if (!disk.exists(this.#path)) return null;
      const offset = Number(disk.readFile(this.#path).toString());
      return Number.isSafeInteger(offset) && offset >= 0 ? offset : 0;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return 0;
    }
  }

  /**
   * Durably records that the log may be corrupt from `offset` on, so that the repair resumes after a restart.
   */
  writeMarker(offset: number, done: DiskCallback): void {
    this.#core.resources.environment.disk.replaceFile(this.#path, Buffer.from(`${offset}\n`), done);
  }

  /** Removes the marker after a repair. */
  removeMarker(): void {
    const { disk } = this.#core.resources.environment;
    try {
      if (disk.exists(this.#path)) disk.remove(this.#path);
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.#core.logger.warn(
        'Failed to delete the corruption marker of a repaired log; the log will be verified again after a restart',
        { event: 'replica.corruption_marker_delete_failed', error },
      );
    }
  }

  get #path(): string {
    return `${this.#core.location.path}/${CORRUPTION_MARKER_FILE}`;
  }

  /** Whether a repair has left corrupt batches in place. */
  get hasUnrecoverableBatches(): boolean {
    const { unrecoverableRanges, offsets } = this.#core;
    return [...(unrecoverableRanges?.values() ?? [])].some((end) => end > offsets.localStart);
  }

  /** Resumes the tasks and the READ_COMMITTED fetches that the unrecoverable batches have held up. */
  onUnrecoverableBatchesDeleted(): void {
    const core = this.#core;
    core.resources.quarantine.release(core);
    // The listener may read the log.
    core.resources.environment.clock.defer(() => {
      const offset = core.gaps.firstUndecidedOffset(core.offsets.localStart);
      if (offset < Infinity && !core.offline)
        this.report(offset, 'transactions are undecided after the deletion of a corrupt batch');
    });
  }

  /** Reports a corrupt batch at or after `offset`, in the same segment. */
  report(offset: number, reason: string): void {
    this.#core.reportCorruption(offset, reason);
  }

  /** Reports a failed read of a leased range at `offset`. */
  onReadFailed(offset: number, error: DiskError): void {
    this.#core.onReadFailed(offset, error);
  }

  /**
   * Verifies in the background the batches that a read of `maxBytes` at `offset` returns, and reports the
   * first corrupt one. Used when a client keeps fetching the same records.
   */
  verifyInBackground(offset: number, maxBytes: number): void {
    const core = this.#core;
    core.resources.verifications.add(core.tasks.guard('verification', verifyBatches(core, offset, maxBytes)));
  }

  /** Verifies the segment that contains `offset`. Returns null if that is active or the log is offline. */
  *scrubSegmentAt(
    offset: number,
    context: ScrubContext,
  ): Steps<{ result: ScrubResult; endOffset: number } | null> {
    const core = this.#core;
    const index = Math.max(core.segments.floor(offset), 0);
    const next = core.segments.at(index + 1);
    if (next === undefined || core.offline) return null;
    return { result: yield* new SegmentScrub(core, index, context).run(), endOffset: next.baseOffset };
  }

  /** Creates a repair for the corrupt batches from `offset` on. */
  repairFrom(offset: number, unrecoverableRanges: UnrecoverableRanges): LogRepair {
    return new LogRepair(this.#core, this.#context, offset, unrecoverableRanges);
  }

  /** See `findDivergence`. */
  findDivergence(tail: Tail, done: (result: Comparison) => void): void {
    findDivergence(this.#core, tail, done);
  }
}
