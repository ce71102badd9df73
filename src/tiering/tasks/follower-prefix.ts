/** Finds where a follower can continue without the records that are only remote (`TierStateMachine`). */
import type { Steps } from '../../base/steps.ts';
import type { Restoration } from '../../replication/fetched-records.ts';
import type { Follower } from '../../replication/follower.ts';
import type { TieredLeader } from '../../replication/follower-restore.ts';
import { findSegment } from '../metadata/lineage.ts';
import { lastEpochOf, type RemoteSegment } from '../metadata/remote-segment.ts';
import { deleteLocalSegments } from './local-retention.ts';
import { fetchPrefix } from './remote-prefix.ts';
import type { TieringContext } from './tiering-context.ts';
import { attempt, MissingObjectError, TieringError } from './tiering-error.ts';
import { checkObjects } from './upload-checks.ts';

/** Implements `RestoreFollower`. */
export function* restoreFollower(
  context: TieringContext,
  follower: Follower,
  leader: TieredLeader,
): Steps<Restoration | Error> {
  context.countersOf(follower.topic).restoreRequests++;
  const outcome = yield* attempt(findRestoration(context, follower, leader));
  if (outcome instanceof Error) context.countersOf(follower.topic).restoreErrors++;
  return outcome;
}

function* findRestoration(
  context: TieringContext,
  follower: Follower,
  leader: TieredLeader,
): Steps<Restoration> {
  const { log, fetchOffset } = follower;
  if (log.config.tiering === null)
    throw new TieringError('canceled', 'the topic is not tiered on this broker');
  yield* context.metadataLog.commit(log, []);
  if (follower.ended) throw new TieringError('canceled', 'the leader has changed');
  // A repair keeps the later batches, which may be the only valid copies.
  if (follower.isRepairing && !log.tier.hasUndecidedTransactions(0, Infinity)) {
    const outcome = yield* attempt(deleteLocalSegments(context, log, log.tier.segmentEnd(fetchOffset)));
    if (outcome === true || fetchOffset < log.localStartOffset) return null;
    if (outcome !== false && !isCorruption(outcome)) throw outcome;
  }
  const batches = follower.isRepairing ? yield* context.readCopy(log, fetchOffset) : null;
  if (batches === 'failing') {
    const remote = context.catalog.getOrAdd(log);
    const segment = findSegment(remote, log, fetchOffset)?.segment;
    // The repair must not give up on the batch because of an outage.
    const check = segment && checkObjects(context, remote, segment, { needsIndexes: false });
    const failure = check && (yield* context.pools.follower.run(check));
    if (failure instanceof MissingObjectError) return 'corrupt';
    throw new TieringError('read', `cannot download offset ${fetchOffset}`);
  }
  if (batches !== null) return batches;
  const segment = yield* chooseSegment(context, follower, leader);
  return yield* fetchPrefix(context, log, segment, leader.logStartOffset);
}

/** Whether the deletion failed on a corrupt copy, local or remote. The batch itself may still be readable. */
function isCorruption(error: TieringError): boolean {
  return error.kind === 'local' || error.kind === 'read' || error instanceof MissingObjectError;
}

/** Returns a segment that ends within the leader's local log. Its last record proves its lineage. */
function* chooseSegment(
  { catalog, config }: TieringContext,
  { log }: Follower,
  leader: TieredLeader,
): Steps<RemoteSegment> {
  const remote = catalog.getOrAdd(log);
  const candidates = remote.finished.slice(remote.indexAbove(leader.localStartOffset - 1));
  // KIP-1023: an empty replica skips everything that has been uploaded.
  const isEmpty = log.logStartOffset === log.logEndOffset;
  if (isEmpty && config().get('follower.fetch.last.tiered.offset.enable')) candidates.reverse();
  const epochEnds = new Map([[-1, Infinity]]);
  for (const segment of candidates) {
    const epoch = lastEpochOf(segment);
    if (!epochEnds.has(epoch)) {
      const end = yield* leader.endOffsetForEpoch(epoch);
      if (end === null) throw new TieringError('canceled', 'the OffsetForLeaderEpoch request failed');
      epochEnds.set(epoch, end.epoch === epoch ? end.endOffset : -1);
    }
    if (segment.endOffset <= (epochEnds.get(epoch) as number)) return segment;
  }
  throw new TieringError(
    'missing',
    `no remote segment reaches the leader's offset ${leader.localStartOffset}`,
  );
}
