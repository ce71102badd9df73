/**
 * Recovery and truncation may have replayed the log while batches were corrupt or missing. After a repair,
 * this derives the producer state, its snapshots and the transaction indexes again.
 */
import type { Steps } from '../../base/steps.ts';
import type { DiskCallback } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import { CleaningAbortedError } from '../cleaner/cleaning-error.ts';
import type { AbortedTransaction, TransactionIndex } from '../index/transaction-index.ts';
import type { LogCore } from '../log-core.ts';
import { type LogResources, newScanner } from '../log-resources.ts';
import type { EntryFilter } from '../producer/producer-entry.ts';
import { applyCurrentBatch, dropExpiredProducers, type ReplaySource } from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import type { Segment } from '../segment/segment.ts';
import { mergeAborted, mergeSnapshot, startingState } from './compacted-replay.ts';

/** Beyond this many additional producers, those that a snapshot lacks are assumed to have expired. */
const MAX_RESTORED_PRODUCERS = 10_000;
const COPIES_PER_HEAP_CHECK = 1024;
/** This many marker offsets take about as much memory as a producer. */
const MARKERS_PER_PRODUCER = 8;

interface ReplayedSegment {
  readonly aborted: AbortedTransaction[];
  readonly isCompacted: boolean;
  /** The last offsets of the index entries that span an earlier marker of their producer. */
  readonly staleOffsets: ReadonlySet<number>;
}

/**
 * Replays the log from the last usable snapshot before `offset`. A segment that is still corrupt may lack
 * markers, so the state derived from it earlier is kept, and the replay resumes at the next usable snapshot.
 * @param check throws if the log has changed
 * @returns the offset from which every segment was replayed, or Infinity if the last one was not
 * @throws DiskError, CleaningAbortedError
 */
export function* rebuildProducerState(core: LogCore, offset: number, check: () => void): Steps<number> {
  const { snapshots, offsets, resources, compute } = core;
  const { highWatermark, end } = offsets;
  const segments = [...core.segments.all()];
  const producers = new ProducerStateManager<never>(resources.producerExpiration);
  producers.transactions.setHighWatermark(highWatermark);
  const nowMs = resources.environment.clock.wallMs();
  const filter = sharingEntries(core, nowMs);
  const source = { producers, snapshots, scanner: newScanner(), compute, nowMs, highWatermark, filter };
  const repairIndex = Math.max(core.segments.floor(offset), 0);
  const { baseOffset: repairOffset } = segments[repairIndex] as Segment;
  const lastMarkers = new Map<number, number>();
  let hasState = false;
  let hasSeenCompaction = false;

  function* rebuildSegment(segment: Segment, next: Segment | undefined): Steps<void> {
    const { baseOffset } = segment;
    if (!hasState) {
      const entries = yield* startingState(core, segment, source);
      if (entries === null) return;
      yield* producers.load(entries, nowMs);
    }
    const replayed = yield* replaySegment(core, { ...source, lastMarkers }, segment, next?.baseOffset ?? end);
    hasState = replayed !== null;
    if (replayed === null) return;
    hasSeenCompaction ||= replayed.isCompacted;
    const aborted = hasSeenCompaction
      ? mergeAborted(entriesExcept(segment.txnIndex, replayed.staleOffsets), replayed.aborted, repairOffset)
      : replayed.aborted;
    if (replayed.isCompacted && next !== undefined) yield* mergeSnapshot(source, next.baseOffset);
    yield* producers.expire(nowMs);
    if (!hasEntries(segment.txnIndex, aborted)) yield* replaceEntries(core, segment.txnIndex, aborted);
    if (next === undefined) {
      snapshots.removeAbove(baseOffset);
      snapshots.removeStrays(new Set(segments.map((each) => each.baseOffset)));
      core.directoryDirty = true;
      core.producers.replaceWith(producers);
      return;
    }
    if (producers.size > core.producers.size + MAX_RESTORED_PRODUCERS)
      yield* dropExpiredProducers(source, next.baseOffset);
    yield* writeSnapshot(core, producers, next.baseOffset);
  }

  function* checked<T>(segment: Segment, steps: Steps<T>): Steps<T> {
    for (let step = steps.next(); ; step = steps.next()) {
      if (step.done === true) return step.value;
      yield step.value;
      check();
      const hasAppends = offsets.end !== end || !core.producers.hasNoPendingBatches;
      if (hasAppends || segment.baseOffset < core.segments.first.baseOffset)
        throw new CleaningAbortedError('the log changed');
    }
  }

  let first = repairIndex;
  for (; first > 0; first--) {
    const segment = segments[first] as Segment;
    if ((yield* checked(segment, startingState(core, segment, source))) !== null) break;
  }
  let rebuiltOffset = Infinity;
  for (let i = first; i < segments.length; i++) {
    const segment = segments[i] as Segment;
    yield* checked(segment, rebuildSegment(segment, segments[i + 1]));
    rebuiltOffset = hasState ? Math.min(rebuiltOffset, segment.baseOffset) : Infinity;
  }
  return rebuiltOffset;
}

/**
 * The log keeps its state in case the repair is aborted, and two copies may not fit the heap. The replay
 * therefore has its own entry for a producer only while that differs from the log's.
 */
function sharingEntries({ producers, resources }: LogCore, nowMs: number): EntryFilter {
  const copied = new Set<number>();
  return (entry) => {
    if (entry.hasOpenTransaction) return entry;
    const current = producers.get(entry.producerId);
    if (current === null ? producers.isExpired(entry, nowMs) : current.absorb(entry)) {
      copied.delete(entry.producerId);
      return current;
    }
    const { size } = copied.add(entry.producerId);
    if (size % COPIES_PER_HEAP_CHECK === 0) requireHeap(resources, size);
    return entry;
  };
}

function requireHeap({ producerMemory }: LogResources, producerCount: number): void {
  if (producerMemory.wouldExhaustHeap(producerCount))
    throw new Error('Not enough heap to rebuild the producer state; restart the broker with more memory');
}

function writeSnapshot(core: LogCore, producers: ProducerStateManager<never>, offset: number): Steps<void> {
  return write(core, (done) => {
    // An append aborts the repair but not this write, so it must not change the shared entries.
    core.producers.copyOnWrite();
    core.snapshots.write(offset, producers, core.resources.environment.clock, (error) => {
      core.producers.unfreeze();
      done(error);
    });
  });
}

/** Returns null if a batch is corrupt or lost. */
function* replaySegment(
  { compute, gaps, segments, resources }: LogCore,
  { producers, scanner, filter, lastMarkers }: ReplaySource & { lastMarkers: Map<number, number> },
  segment: Segment,
  endOffset: number,
): Steps<ReplayedSegment | null> {
  const aborted: AbortedTransaction[] = [];
  const { txnIndex } = segment;
  const staleOffsets = new Set<number>();
  let slot = 0;
  let markerCount = 0;
  let nextOffset = segment.baseOffset;
  let isCompacted = false;
  scanner.over(segment.file, 0, segment.sizeBytes);
  while (scanner.next()) {
    const { baseOffset, lastOffset } = scanner;
    if (!(baseOffset >= nextOffset && lastOffset < endOffset && scanner.isValid(compute))) return null;
    if (scanner.magic === CURRENT_MAGIC) {
      if (!gaps.explainsInnerGap(nextOffset, baseOffset)) return null;
      isCompacted ||= baseOffset > nextOffset || scanner.view.recordCount === 0;
      // An aborted transaction takes at most as much memory as a producer.
      if (scanner.view.isControl && ++markerCount % COPIES_PER_HEAP_CHECK === 0)
        requireHeap(resources, aborted.length + lastMarkers.size / MARKERS_PER_PRODUCER);
      if (scanner.view.isControl && gaps.mayBeSparse(segments.first.baseOffset)) {
        const { producerId } = scanner.view;
        while (slot < txnIndex.count && txnIndex.at(slot).lastOffset < lastOffset) slot++;
        const entry = slot < txnIndex.count ? txnIndex.at(slot) : null;
        // An entry that was derived while the previous marker was lost also covers that transaction.
        if (entry?.lastOffset === lastOffset && entry.firstOffset < (lastMarkers.get(producerId) ?? -1))
          staleOffsets.add(lastOffset);
        lastMarkers.set(producerId, lastOffset);
      }
    }
    nextOffset = lastOffset + 1;
    const transaction = applyCurrentBatch(producers, scanner, filter);
    if (transaction !== null) aborted.push(transaction);
    yield;
  }
  if (!gaps.explainsTailGap(nextOffset, endOffset)) return null;
  return { aborted, staleOffsets, isCompacted: isCompacted || nextOffset < endOffset };
}

function* entriesExcept(
  index: TransactionIndex,
  lastOffsets: ReadonlySet<number>,
): Iterable<AbortedTransaction> {
  for (let i = 0; i < index.count; i++) {
    const entry = index.at(i);
    if (!lastOffsets.has(entry.lastOffset)) yield entry;
  }
}

function hasEntries(index: TransactionIndex, entries: readonly AbortedTransaction[]): boolean {
  const fields = ['producerId', 'firstOffset', 'lastOffset', 'lastStableOffset'] as const;
  return (
    index.count === entries.length &&
    entries.every((entry, i) => {
      const existing = index.at(i);
      return fields.every((field) => existing[field] === entry[field]);
    })
  );
}

/** If a crash interrupts this, the corruption marker makes the repair run again. */
function* replaceEntries(
  core: LogCore,
  index: TransactionIndex,
  entries: readonly AbortedTransaction[],
): Steps<void> {
  while (!core.background.isIdle) yield (resume) => core.background.whenIdle(resume);
  index.loadLastEntry();
  index.truncateTo(0);
  for (const entry of entries) index.append(entry);
  if (entries.length === 0) index.remove();
  else yield* write(core, (done) => index.flush(done));
}

/** Truncation, deletion and close wait for the write. */
function* write({ background }: LogCore, start: (done: DiskCallback) => void): Steps<void> {
  const error = yield* awaitDisk((done) => {
    const ticket = background.beginWrite();
    start((failure) => {
      background.endWrite(ticket);
      done(failure);
    });
  });
  if (error !== null) throw error;
}
