import {
  INITIAL_PARTITION_STATE,
  isWritablePhase,
  type MirrorPartitionState,
  type MirrorPhase,
  type MirrorStop,
  type OffsetRange,
} from '../../../src/protocol/mirrors/mirror-state.ts';
import type { World } from '../../core/world.ts';
import type { MirroringScenario } from '../../mirroring/mirroring-scenario.ts';
import type { ObservedCluster } from '../../mirroring/observed-cluster.ts';
import {
  type Entry,
  isSameBytes,
  isSameRecord,
  type Lineage,
  type ObservedLog,
  type Position,
} from '../../mirroring/observed-log.ts';
import { COMPACTED_TOPIC } from '../../replication/compacted-topic.ts';
import { Violation } from '../checker.ts';
import { isLocalRecord } from './local-writes.ts';

const SAME_RECORDS = "a mirrored record equals the source's at that offset";
const NOTHING_MISSING = 'a mirror skips no record silently';
const READ_ONLY = 'a mirror topic is read-only';
const NO_LATE_APPEND = 'no mirror append follows a local write';
const DISTINCT_PRODUCERS = 'mirrored and local producers have different IDs';
const JUSTIFIED_STOP = 'a partition stops only for its stated cause';
/** A controller may allocate any lower producer ID. */
const MIN_MIRRORED_PRODUCER_ID = 2 ** 52;
const COPIED_FIELDS = [
  'codec',
  'isControl',
  'isTransactional',
  'isLogAppendTime',
  'hasProducerId',
  'producerEpoch',
] as const;

export interface MirroredClusters {
  readonly world: World;
  readonly scenario: MirroringScenario;
  readonly source: ObservedCluster;
  readonly destination: ObservedCluster;
}

/** Compares everything that a destination partition commits with the history of its source. */
export class MirroredPartition {
  readonly original: ObservedLog;
  readonly copy: ObservedLog;
  phase: MirrorPhase = 'mirroring';
  state = INITIAL_PARTITION_STATE;
  /** The source's log of which the copy is a part. */
  lineage: Lineage;
  readonly #clusters: MirroredClusters;
  readonly #mirrored: Entry[] = [];
  readonly #skipped: OffsetRange[] = [];
  #acceptedCause: MirrorStop['cause'] | null = null;
  #firstLocalOffset = Infinity;
  #checkedOffset = 0;

  constructor(clusters: MirroredClusters, original: ObservedLog, copy: ObservedLog) {
    this.#clusters = clusters;
    this.original = original;
    this.copy = copy;
    this.lineage = original.current;
  }

  get mirroredEndOffset(): number {
    return Math.min(this.#firstLocalOffset, this.copy.current.endOffset);
  }

  isPartOf({ byOffset }: Lineage): boolean {
    return this.#mirrored.every((entry) => isCopyOf(entry, byOffset.get(entry.offset)));
  }

  isSkipped(offset: number): boolean {
    return this.#skipped.some(({ startOffset, endOffset }) => offset >= startOffset && offset < endOffset);
  }

  fail(invariant: string, detail: string): never {
    throw new Violation(invariant, `${this.copy.name} (${this.phase}) ${detail}`);
  }

  onState(state: MirrorPartitionState): void {
    const { world, scenario } = this.#clusters;
    const { stop, skipped, startOffset } = state;
    const before = this.state;
    this.state = state;
    if (state.version !== before.version) world.note(`state of ${this.copy.name}: ${JSON.stringify(state)}`);
    if (Math.max(startOffset ?? 0, skipped?.endOffset ?? 0) > this.original.maxStartOffset)
      this.fail(NOTHING_MISSING, `omits offsets above the source's start at ${this.original.maxStartOffset}`);
    if (startOffset !== before.startOffset && startOffset !== null && startOffset > 0) {
      if (this.#mirrored.length > 0) this.fail(NOTHING_MISSING, `starts again at ${startOffset}`);
      const batchOffset = this.lineage.byOffset.get(startOffset)?.batch.offset ?? startOffset;
      world.cover(batchOffset < startOffset ? 'start inside a batch' : 'start above offset 0');
    }
    if (stop !== null && stop.cause !== before.stop?.cause) {
      if (!this.#hasCause(stop)) this.fail(JUSTIFIED_STOP, JSON.stringify(stop));
      world.cover(`stop ${stop.cause}`);
    }
    if (stop?.isAccepted === true && stop.loss !== null) this.#acceptedCause = stop.cause;
    if (state.uncheckedEndOffset > before.uncheckedEndOffset && this.#acceptedCause === null)
      this.fail(NOTHING_MISSING, 'gives up tombstones without consent');
    if (skipped === null || skipped.totalCount === before.skipped?.totalCount) return;
    const isAutomatic = scenario.mirrorSettings['skip.expired.topics'] === this.copy.topic;
    if (!isAutomatic && this.#acceptedCause === null)
      this.fail(NOTHING_MISSING, `skips ${JSON.stringify(skipped)} without consent`);
    this.#skipped.push(skipped);
    world.cover(isAutomatic ? 'automatic skip' : 'accepted skip');
  }

  /** Checks what was committed or deleted since the last call. */
  checkLog(): void {
    const { current, maxStartOffset } = this.copy;
    for (; this.#checkedOffset < current.endOffset; this.#checkedOffset++) {
      const entry = current.byOffset.get(this.#checkedOffset);
      if (entry === undefined) this.#checkGap(this.#checkedOffset);
      else if (this.#matchesSource(entry)) this.#onMirrored(entry);
      else this.#checkLocal(entry);
    }
    if (maxStartOffset <= this.original.maxStartOffset || isWritablePhase(this.phase)) return;
    if (this.#clusters.scenario.mirrorSettings['retention'] === 'source')
      this.fail(READ_ONLY, `starts at ${maxStartOffset}, but the source at ${this.original.maxStartOffset}`);
  }

  #hasCause({ cause, loss }: MirrorStop): boolean {
    const { source, scenario } = this.#clusters;
    const { synced, startedMs, acceptedMs } = this.state;
    if (cause === 'source-truncated') return this.original.truncationOffset < this.copy.maxEndOffset;
    if (cause === 'source-recreated') return !source.isLive(this.original);
    if (cause === 'tombstones-expired')
      return scenario.hazard === 'tombstone-expiry' && this.copy.topic === COMPACTED_TOPIC;
    if (cause === 'source-leader-changed' || cause === 'source-leader-returned')
      return (
        scenario.compaction !== null &&
        this.original.maxLeaderEpoch > (this.state.sourceLeaderEpoch ?? 0) &&
        this.copy.topic === COMPACTED_TOPIC &&
        (synced?.timeMs ?? -1) < Math.max(startedMs ?? 0, acceptedMs)
      );
    if (cause !== 'records-expired' || loss === null) return false;
    const { startOffset, endOffset } = loss;
    return (
      this.mirroredEndOffset <= startOffset &&
      startOffset < endOffset &&
      endOffset <= this.original.maxStartOffset
    );
  }

  #matchesSource(entry: Entry): boolean {
    const hasEntry = ({ byOffset }: Lineage): boolean => isCopyOf(entry, byOffset.get(entry.offset));
    if (hasEntry(this.lineage)) return true;
    const other = [...this.original.lineages.values()].find(
      (lineage) => hasEntry(lineage) && this.isPartOf(lineage),
    );
    this.lineage = other ?? this.lineage;
    return other !== undefined;
  }

  #onMirrored(entry: Entry): void {
    const { world } = this.#clusters;
    if (entry.offset > this.#firstLocalOffset || isWritablePhase(this.phase))
      this.fail(NO_LATE_APPEND, `copied offset ${entry.offset}`);
    const { hasProducerId, producerId } = entry.batch.header;
    if (hasProducerId && producerId < MIN_MIRRORED_PRODUCER_ID)
      this.fail(DISTINCT_PRODUCERS, `copied offset ${entry.offset} with producer ${producerId}`);
    this.#mirrored.push(entry);
    world.cover(entry.batch.header.isControl ? 'copied marker' : 'copied record');
    if (entry.batch.header.codec !== 0) world.cover('copied compressed record');
  }

  #checkLocal(entry: Entry): void {
    const { offset, batch, key } = entry;
    const { isControl, producerId } = batch.header;
    if (batch.isAbortMarker && this.isSkipped(offset) && offset < (this.state.seal?.endOffset ?? Infinity))
      return this.#clusters.world.cover('transaction aborted by a skip');
    this.#firstLocalOffset = Math.min(this.#firstLocalOffset, offset);
    if (batch.isAbortMarker && this.phase === 'failing-over') return;
    if (isControl ? !isWritablePhase(this.phase) : !isLocalRecord(entry))
      this.fail(
        SAME_RECORDS,
        `has ${isControl ? 'a marker' : String(key)} at ${offset}, which follows its earlier records in no log of the source`,
      );
    if (!isWritablePhase(this.phase)) this.fail(READ_ONLY, `accepted ${String(key)} at ${offset}`);
    if (this.#abortsDeletedTransaction(entry))
      return this.#clusters.world.cover('deleted transaction aborted');
    if (this.#mirrored.some((other) => other.batch.header.producerId === producerId))
      this.fail(DISTINCT_PRODUCERS, `has producer ${producerId} again at ${offset}`);
    this.#clusters.world.cover(isControl ? 'local marker' : 'local record');
  }

  /**
   * A replica that joined after a transaction's records were deleted does not abort it in a failover, so a
   * later leader must. Nothing else justifies a late marker, because no committed one is lost in these runs.
   */
  #abortsDeletedTransaction(marker: Entry): boolean {
    if (!marker.batch.isAbortMarker || this.phase !== 'failed-over') return false;
    const { current, maxStartOffset } = this.copy;
    const { producerId } = marker.batch.header;
    const last = this.#mirrored.findLast(({ batch }) => batch.header.producerId === producerId);
    if (last === undefined || last.batch.header.isControl || !last.batch.header.isTransactional) return false;
    return last.offset < maxStartOffset && current.markerOf(last) === marker;
  }

  #checkGap(offset: number): void {
    const { world } = this.#clusters;
    if (offset < (this.state.startOffset ?? 0)) return;
    if (this.isSkipped(offset)) return;
    const missing = this.lineage.byOffset.get(offset);
    if (missing === undefined || this.copy.topic !== COMPACTED_TOPIC)
      this.fail(NOTHING_MISSING, `lacks offset ${offset}`);
    if (this.lineage.isObsolete(missing)) return world.cover('gap from compaction');
    if (!this.#isNeeded(missing)) return world.cover('gap from a harmless expiry');
    if (offset >= this.state.uncheckedEndOffset)
      this.fail(NOTHING_MISSING, `lacks the effective record, tombstone or marker at ${offset}`);
    return world.cover('gap from an accepted expiry');
  }

  /** A tombstone or marker matters only if the copy has a record to which it applies. */
  #isNeeded(missing: Entry): boolean {
    const { offset, batch, key, value } = missing;
    if (batch.header.isControl)
      return this.copy.current
        .openTransactions(offset)
        .some((first) => this.sourceProducerId(first) === batch.header.producerId);
    return (value ?? this.#mirrored.findLast((entry) => isSameBytes(entry.key, key))?.value ?? null) !== null;
  }

  sourceProducerId({ offset }: Position): number | undefined {
    return this.lineage.byOffset.get(offset)?.batch.header.producerId;
  }
}

export function isCopyOf(entry: Entry, original: Entry | undefined): boolean {
  return (
    original !== undefined &&
    isSameRecord(entry, original) &&
    COPIED_FIELDS.every((field) => entry.batch.header[field] === original.batch.header[field])
  );
}
