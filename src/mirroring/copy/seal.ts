/** Ends the copy of a partition for a promotion or a failover. */
import type { Steps } from '../../base/steps.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import type { MirrorSeal } from '../../protocol/mirrors/mirror-state.ts';
import { SCHEMA_ID_GAP } from '../../protocol/mirrors/schema-id-gap.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { buildBatch } from '../../records/builder.ts';
import { readLastBatch } from './last-batch.ts';
import { MAX_LISTED_TRANSACTIONS, type MirrorReplica } from './mirror-replica.ts';
import type { SyncTracker } from './sync-tracker.ts';

export function isSealed({ state: { seal }, topic, leaderEpoch }: MirrorReplica): boolean {
  return seal?.generation === topic.generation && seal.leaderEpoch === leaderEpoch;
}

/** Takes the next step toward `isSealed`, which every new leader repeats. Returns the reason if it fails. */
export function* advanceSeal(replica: MirrorReplica, tracker: SyncTracker): Steps<string | null> {
  // A follower may still have batches that the previous leader did not commit, and could be elected.
  yield* replica.awaitCondition(() => replica.partition.hasConverged);
  tracker.update(0, replica.partition.highWatermark);
  const { log, state, topic, leaderEpoch } = replica;
  const { synced } = tracker;
  const isFailover = topic.phase === 'failing-over';
  const seal = currentSeal(replica, tracker);
  // The source may start beyond the end of the copy, where the failover writes its own records.
  replica.trim(seal.endOffset);
  const isResumed = seal === state.seal;
  let lacksIdGap = isFailover && replica.partition.topic === replica.host.schemasTopic;
  if (lacksIdGap && log.logEndOffset > Math.max(seal.endOffset, log.localStartOffset)) {
    const last = yield* readLastBatch(replica);
    if (last === 'unreadable') return 'Cannot read the last batch of the local log';
    lacksIdGap = last?.isControl ?? true;
  }
  if (isFailover && (log.openTransactionCount > 0 || lacksIdGap)) {
    if (isResumed)
      return yield* log.openTransactionCount > 0
        ? replica.abort(replica.openProducers())
        : appendIdGap(replica);
    yield* replica.record({ seal, synced });
    return null;
  }
  const error =
    log.logEndOffset === 0
      ? null
      : ((yield* awaitDisk((done) => replica.log.flush(done))) ??
        (yield* awaitDisk((done) => replica.log.saveLogStart(done))));
  if (error !== null) return `Cannot flush the local log: ${error.message}`;
  yield* replica.record({ seal: { ...seal, leaderEpoch }, synced });
  return null;
}

/**
 * Returns the stored seal if it still describes the log. An unclean election or a power loss can leave a log
 * shorter, or bring back copied batches that were truncated.
 */
function currentSeal(replica: MirrorReplica, tracker: SyncTracker): MirrorSeal {
  const { log, state, topic, leaderEpoch } = replica;
  const { logEndOffset, openTransactionCount } = log;
  const stored =
    topic.phase === 'failing-over' && state.seal?.generation === topic.generation ? state.seal : null;
  const origin = stored?.origin ?? { leaderEpoch, endOffset: logEndOffset };
  const { epoch, endOffset: epochEnd = logEndOffset } = log.endOffsetForEpoch(origin.leaderEpoch) ?? {};
  const endOffset = epoch === origin.leaderEpoch ? Math.min(epochEnd, origin.endOffset) : epochEnd;
  // Once markers have been written, the log no longer shows which transactions were open.
  if (stored !== null && endOffset < logEndOffset)
    return withOpenTransactions(
      replica,
      stored.endOffset === endOffset ? stored : { ...stored, leaderEpoch: -1, endOffset },
    );
  if (stored?.endOffset === endOffset && stored.openTransactionCount === openTransactionCount)
    return withOpenTransactions(replica, stored);
  return {
    generation: topic.generation,
    leaderEpoch: -1,
    origin,
    endOffset,
    sourceEndOffset: tracker.source?.highWatermark ?? stored?.sourceEndOffset ?? null,
    openTransactions: replica.openTransactions(),
    openTransactionCount,
  };
}

/** The previous leader may not have known a transaction whose records are deleted. */
function withOpenTransactions(replica: MirrorReplica, seal: MirrorSeal): MirrorSeal {
  const listed = new Set(seal.openTransactions.map(({ sourceProducerId }) => sourceProducerId));
  const added = replica.openTransactions().filter(({ sourceProducerId }) => !listed.has(sourceProducerId));
  // A truncated list does not show which ones were counted.
  if (added.length === 0 || seal.openTransactions.length < seal.openTransactionCount) return seal;
  const all = [...seal.openTransactions, ...added].sort((a, b) => a.firstOffset - b.firstOffset);
  const openTransactions = all.slice(0, MAX_LISTED_TRANSACTIONS);
  return { ...seal, leaderEpoch: -1, openTransactions, openTransactionCount: all.length };
}

function appendIdGap(replica: MirrorReplica): Steps<string | null> {
  const { clock, compute } = replica.host;
  const { keyAt, value } = SCHEMA_ID_GAP;
  const record = {
    key: Buffer.from(keyAt(replica.log.logEndOffset)),
    value: Buffer.from(value),
    timestampMs: clock.wallMs(),
    headers: [],
  };
  const batch = buildBatch({ records: [record] }, compute);
  assignOffsetAndEpoch(batch, 0, replica.log.logEndOffset, replica.leaderEpoch);
  return replica.append(batch);
}
