/** Continues the empty log of a new leader after the records in remote storage. */
import { ErrorCode, errorName } from '../../base/errors.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import type { AppendResult } from '../../log/append/append-request.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { ProducerEntry } from '../../log/producer/producer-entry.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import type { LeaderResumption } from '../../replication/leader-resumption.ts';
import { lastEpochOf, type RemoteSegment } from '../metadata/remote-segment.ts';
import { fetchPrefix } from './remote-prefix.ts';
import type { TieringContext } from './tiering-context.ts';
import { TieringError } from './tiering-error.ts';
import { checkObjects } from './upload-checks.ts';

/** If this many of the newest uploads are missing, the store is probably the wrong one. */
const MAX_MISSING_SEGMENTS = 8;

/** The catalog must be current. */
export function* resumeLeader(
  context: TieringContext,
  log: PartitionLog,
  resumption: LeaderResumption,
): Steps<void> {
  const { leaderEpoch } = resumption;
  const remote = context.catalog.getOrAdd(log);
  const { mayBeLost } = log.tier;
  const segment = mayBeLost ? yield* newestSegment(context, log, leaderEpoch) : null;
  const prefix = segment && (yield* fetchPrefix(context, log, segment, log.logStartOffset));
  function* restore(): Steps<void> {
    const { topic, partition, logEndOffset } = log;
    if (prefix !== null) {
      // After a crash, the marker shows that the open transactions have yet to be aborted.
      log.corruption.setRecreated(true);
      yield* completeDisk((done) => log.restartAfter(prefix, done));
    } else if (mayBeLost && remote.finished.length === 0 && remote.deletedEndOffset > logEndOffset)
      yield* completeDisk((done) => log.truncateFullyAndStartAt(remote.deletedEndOffset, done));
    const offset = log.logEndOffset;
    const open =
      prefix === null
        ? log.tier.transactionsWithLostMarkers()
        : [...log.producers()].filter(({ hasOpenTransaction }) => hasOpenTransaction);
    yield* abortTransactions(context, log, leaderEpoch, open);
    const hasChanged = log.logEndOffset > logEndOffset;
    if (hasChanged) yield* completeDisk((done) => log.flush(done));
    if (log.corruption.isRecreated) log.corruption.setRecreated(false);
    if (!hasChanged) return;
    context.logger.warn('Continuing a log after its remote records; any later records are lost', {
      event: 'tiering.log_resumed',
      topic,
      partition,
      offset,
      abortedTransactions: open.length,
    });
  }
  yield* resumption.run(restore());
}

/** Returns the last intact upload of the latest leader, unless the log already reaches its end. */
function* newestSegment(
  context: TieringContext,
  log: PartitionLog,
  leaderEpoch: number,
): Steps<RemoteSegment | null> {
  const remote = context.catalog.getOrAdd(log);
  const candidates = remote.finished.toSorted((a, b) => lastEpochOf(a) - lastEpochOf(b));
  let failure: TieringError | null = null;
  for (const segment of candidates.slice(-MAX_MISSING_SEGMENTS).reverse()) {
    if (lastEpochOf(segment) > leaderEpoch) throw new TieringError('canceled', 'the leader has changed');
    const isReached = segment.endOffset <= log.logEndOffset;
    if (isReached && failure === null) return null;
    failure = yield* context.pools.follower.run(checkObjects(context, remote, segment));
    if (failure === null) return isReached ? null : segment;
  }
  if (failure !== null) throw failure;
  return null;
}

/** Their markers are lost, so they would hang, or end with their producers' next transactions. */
function* abortTransactions(
  { clock, compute }: TieringContext,
  log: PartitionLog,
  leaderEpoch: number,
  open: readonly ProducerEntry[],
): Steps<void> {
  for (const { producerId, epoch: producerEpoch, coordinatorEpoch } of open) {
    const nowMs = clock.wallMs();
    const records = [{ type: 'ABORT', coordinatorEpoch: Math.max(coordinatorEpoch, 0) } as const];
    const buffer = buildControlBatch({ records, timestampMs: nowMs, producerId, producerEpoch }, compute);
    const request = { buffer, start: 0, end: buffer.length, leaderEpoch, produceVersion: 0, nowMs };
    const { errorCode } = yield* awaitResult<AppendResult>((done) =>
      log.append({ ...request, origin: 'coordinator' }, done),
    );
    if (errorCode !== ErrorCode.NONE)
      throw new TieringError('local', `cannot append an abort marker: ${errorName(errorCode)}`);
  }
}
