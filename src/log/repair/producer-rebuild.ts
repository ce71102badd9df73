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
import { newScanner } from '../log-resources.ts';
import { applyCurrentBatch, dropEvictedProducers, type ReplaySource } from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import type { Segment } from '../segment/segment.ts';

/** Beyond this many additional producers, those that a snapshot lacks are assumed to have been evicted. */
const MAX_RESTORED_PRODUCERS = 10_000;

/**
 * Replays the log from the last snapshot before `offset`. A segment that is compacted or still corrupt may
 * lack markers, so the state derived from it earlier is kept, and the replay resumes at the next snapshot.
 * @param check throws if the log has changed
 * @throws DiskError, CleaningAbortedError
 */
export function* rebuildProducerState(core: LogCore, offset: number, check: () => void): Steps<void> {
  const { snapshots, offsets, resources } = core;
  const { clock } = resources.environment;
  const { highWatermark, end } = offsets;
  const segments = [...core.segments.all()];
  const producers = new ProducerStateManager<never>(resources.producerExpiration);
  producers.transactions.setHighWatermark(highWatermark);
  const source = { producers, snapshots, scanner: newScanner(), nowMs: clock.wallMs(), highWatermark };
  const first = segments.findLastIndex(
    ({ baseOffset }, i) =>
      i === 0 || (baseOffset <= Math.min(offset, highWatermark) && snapshots.offsets.includes(baseOffset)),
  );
  let hasState = false;

  function* rebuildSegment(segment: Segment, next: Segment | undefined): Steps<void> {
    const { baseOffset } = segment;
    if (!hasState) {
      const snapshot = yield* snapshots.newest(baseOffset);
      // A snapshot above the high watermark omits transactions that still limit the last stable offset.
      const isUsable = snapshot?.offset === baseOffset && baseOffset <= highWatermark;
      if (!isUsable && segment !== segments[0]) return;
      yield* producers.load(snapshot?.offset === baseOffset ? snapshot.entries : [], source.nowMs);
    }
    const aborted = yield* replaySegment(core, source, segment, next?.baseOffset ?? end);
    hasState = aborted !== null;
    if (aborted === null) return;
    yield* producers.expire(source.nowMs);
    if (!hasEntries(segment.txnIndex, aborted)) yield* replaceEntries(core, segment.txnIndex, aborted);
    if (next === undefined) {
      snapshots.removeAbove(baseOffset);
      snapshots.removeStrays(new Set(segments.map((each) => each.baseOffset)));
      core.directoryDirty = true;
      core.producers.replaceWith(producers);
      return;
    }
    if (producers.size > core.producers.size + MAX_RESTORED_PRODUCERS)
      yield* dropEvictedProducers(source, next.baseOffset);
    yield* write(core, (done) => snapshots.write(next.baseOffset, producers, clock, done));
  }

  for (let i = first; i < segments.length; i++) {
    const segment = segments[i] as Segment;
    for (const step of rebuildSegment(segment, segments[i + 1])) {
      yield step;
      check();
      const hasAppends = offsets.end !== end || !core.producers.hasNoPendingBatches;
      if (hasAppends || segment.baseOffset < core.segments.first.baseOffset)
        throw new CleaningAbortedError('the log changed');
    }
  }
}

/** Returns the transactions that the segment aborts, or null unless all its batches are present and valid. */
function* replaySegment(
  { compute }: LogCore,
  { producers, scanner }: ReplaySource,
  segment: Segment,
  endOffset: number,
): Steps<AbortedTransaction[] | null> {
  const found: AbortedTransaction[] = [];
  let nextOffset = segment.baseOffset;
  scanner.over(segment.file, 0, segment.sizeBytes);
  while (scanner.next()) {
    if (scanner.magic !== CURRENT_MAGIC || scanner.baseOffset !== nextOffset) return null;
    if (scanner.view.recordCount === 0 || !scanner.isValid(compute)) return null;
    nextOffset = scanner.lastOffset + 1;
    const aborted = applyCurrentBatch(producers, scanner);
    if (aborted !== null) found.push(aborted);
    yield;
  }
  return nextOffset === endOffset ? found : null;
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
