/** Ends the copy of a partition for a promotion or a failover. */
import type { Steps } from '../../base/steps.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import type { MirrorReplica } from './mirror-replica.ts';
import type { SyncTracker } from './sync-tracker.ts';

export function isSealed({ state: { seal }, topic, leaderEpoch }: MirrorReplica): boolean {
  return seal?.generation === topic.generation && seal.leaderEpoch === leaderEpoch;
}

/** Takes the next step toward `isSealed`, which every new leader repeats. Returns the reason if it fails. */
export function* advanceSeal(replica: MirrorReplica, tracker: SyncTracker): Steps<string | null> {
  // A follower may still have batches that the previous leader did not commit, and could be elected.
  yield* replica.awaitCondition(() => replica.partition.hasConverged);
  replica.trim();
  tracker.update(0, replica.partition.highWatermark);
  const { log, state, topic, leaderEpoch } = replica;
  const { synced } = tracker;
  const isFailover = topic.phase === 'failing-over';
  // The log may already end with abort markers. Only an unclean election makes it shorter than the seal.
  const isResumed =
    isFailover && state.seal?.generation === topic.generation && state.seal.endOffset <= log.logEndOffset;
  const seal = isResumed
    ? state.seal
    : {
        generation: topic.generation,
        leaderEpoch: -1,
        endOffset: log.logEndOffset,
        sourceEndOffset: tracker.source?.highWatermark ?? null,
        openTransactions: replica.openTransactions(),
        openTransactionCount: log.openTransactionCount,
      };
  if (isFailover && log.openTransactionCount > 0) {
    if (isResumed) return yield* replica.abort(replica.openProducers());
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
