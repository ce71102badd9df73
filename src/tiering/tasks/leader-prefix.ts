/** Continues the empty log of a new leader after the records in remote storage. */
import { ErrorCode, errorName } from '../../base/errors.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import type { AppendResult } from '../../log/append/append-request.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { LogPrefix } from '../../log/tier/log-prefix.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import type { LeaderResumption } from '../../replication/leader-resumption.ts';
import { lastEpochOf, type RemoteSegment } from '../metadata/remote-segment.ts';
import { fetchPrefix } from './remote-prefix.ts';
import type { TieringContext } from './tiering-context.ts';
import { TieringError } from './tiering-error.ts';

/** The catalog must be current. */
export function* resumeLeader(
  context: TieringContext,
  log: PartitionLog,
  resumption: LeaderResumption,
): Steps<void> {
  let newest: RemoteSegment | null = null;
  let startOffset = Infinity;
  for (const segment of context.catalog.getOrAdd(log).finished) {
    if (newest === null || lastEpochOf(segment) >= lastEpochOf(newest)) newest = segment;
    startOffset = Math.min(startOffset, segment.startOffset);
  }
  let prefix: LogPrefix | null = null;
  if (newest !== null && newest.endOffset > log.logEndOffset) {
    if (lastEpochOf(newest) > resumption.leaderEpoch)
      throw new TieringError('canceled', 'the leader has changed');
    prefix = yield* fetchPrefix(context, log, newest, Math.max(startOffset, log.logStartOffset));
  }
  yield* resumption.run(restore(context, log, prefix, resumption.leaderEpoch));
}

function* restore(
  context: TieringContext,
  log: PartitionLog,
  prefix: LogPrefix | null,
  leaderEpoch: number,
): Steps<void> {
  if (prefix === null) return;
  yield* completeDisk((done) => log.restartAfter(prefix, done));
  const abortedTransactions = yield* abortOpenTransactions(context, log, leaderEpoch);
  context.logger.warn('Continuing an empty log after its remote records; any later records are lost', {
    event: 'tiering.log_resumed',
    topic: log.topic,
    partition: log.partition,
    offset: prefix.endOffset,
    abortedTransactions,
  });
}

/** Their markers are lost, so the producers' next ones would decide them. Returns their number. */
function* abortOpenTransactions(
  { clock, compute }: TieringContext,
  log: PartitionLog,
  leaderEpoch: number,
): Steps<number> {
  const open = [...log.producers()].filter(({ hasOpenTransaction }) => hasOpenTransaction);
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
  yield* completeDisk((done) => log.flush(done));
  return open.length;
}
