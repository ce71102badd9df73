/** Checks that a source leader still has what was copied (KIP-320), and looks up its offsets. */
import { ErrorCode, errorName } from '../../base/errors.ts';
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH } from '../../client/apis.ts';
import type { Call } from '../../client/call.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Cluster, Target } from '../../client/cluster.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { SourcePosition } from './source-position.ts';

/** @throws ClientError */
export function* request<Request, Response>(
  cluster: Cluster,
  target: Target,
  call: Call<Request, Response>,
  body: Request,
): Steps<Response> {
  const outcome = yield* awaitResult<Response | ClientError>((done) =>
    // A connection that is closing must finish that before the next request.
    cluster.send(
      target,
      call,
      () => body,
      {},
      (result) =>
        result instanceof ClientError ? cluster.ports.clock.defer(() => done(result)) : done(result),
    ),
  );
  if (outcome instanceof ClientError) throw outcome;
  return outcome;
}

export function describeError(api: string, errorCode: ErrorCode): string {
  const hint =
    errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED ? '; the mirror needs Read on the topic' : '';
  return `${api} failed on the source with ${errorName(errorCode)}${hint}`;
}

/**
 * Sets the offsets of each position, or ends its sink.
 * @throws ClientError
 */
export function* validate(
  cluster: Cluster,
  leaderId: number,
  positions: readonly SourcePosition[],
): Steps<void> {
  const nowMs = cluster.ports.clock.wallMs();
  const copied = positions.filter(({ sink }) => sink.lastCopied !== null);
  if (copied.length > 0) yield* validateEpochs(cluster, leaderId, copied);
  for (const [field, timestamp] of [
    ['logStartOffset', OffsetSpec.EARLIEST],
    ['highWatermark', OffsetSpec.LATEST],
  ] as const) {
    const topics = byTopic(positions, ({ partition, leaderEpoch }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: leaderEpoch,
      timestamp,
    }));
    const response = yield* request(cluster, leaderId, LIST_OFFSETS, { replicaId: -1, topics });
    const results = response.topics.flatMap(({ name, partitions }) =>
      partitions.map((result) => [partitionKey(name, result.partitionIndex), result] as const),
    );
    for (const [position, { offset }] of successes('ListOffsets', positions, new Map(results))) {
      if (offset < 0) position.sink.interrupt(describeError('ListOffsets', ErrorCode.OFFSET_NOT_AVAILABLE));
      position.offsets = { ...position.offsets, [field]: offset };
      position.offsetsMs = nowMs;
    }
  }
}

function* validateEpochs(
  cluster: Cluster,
  leaderId: number,
  positions: readonly SourcePosition[],
): Steps<void> {
  const topics = byTopic(positions, ({ sink, partition, leaderEpoch }) => ({
    partition,
    currentLeaderEpoch: leaderEpoch,
    leaderEpoch: sink.lastCopied?.sourceEpoch ?? -1,
  }));
  const response = yield* request(cluster, leaderId, OFFSET_FOR_LEADER_EPOCH, { replicaId: -1, topics });
  const results = response.topics.flatMap(({ topic, partitions }) =>
    partitions.map((result) => [partitionKey(topic, result.partition), result] as const),
  );
  for (const [{ sink }, result] of successes('OffsetForLeaderEpoch', positions, new Map(results))) {
    const { endOffset = 0, sourceEpoch } = sink.lastCopied ?? {};
    if (result.leaderEpoch === sourceEpoch && result.endOffset >= endOffset) continue;
    const evidence =
      result.leaderEpoch === sourceEpoch
        ? `that epoch ends before offset ${result.endOffset}`
        : 'that epoch is missing';
    const alternative = sink.sourceTopicId === ZERO_UUID ? ' Its topic may also have been recreated.' : '';
    sink.stop(
      'source-truncated',
      `The source has lost records that were copied, as after an unclean leader election: offset ${endOffset - 1} ` +
        `was copied from leader epoch ${sourceEpoch}, but now ${evidence}.${alternative}`,
    );
  }
}

/** The two requests name a topic with different fields. */
function byTopic<T>(
  positions: readonly SourcePosition[],
  toEntry: (position: SourcePosition) => T,
): { name: string; topic: string; partitions: T[] }[] {
  return [...Map.groupBy(positions, ({ topic }) => topic)].map(([topic, members]) => ({
    name: topic,
    topic,
    partitions: members.map(toEntry),
  }));
}

/** Interrupts the other positions. */
function* successes<T extends { readonly errorCode: ErrorCode }>(
  api: string,
  positions: readonly SourcePosition[],
  results: ReadonlyMap<string, T>,
): Generator<[SourcePosition, T]> {
  for (const position of positions) {
    const result = results.get(partitionKeyOf(position));
    if (result?.errorCode === ErrorCode.NONE) yield [position, result];
    else position.sink.interrupt(describeError(api, result?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR));
  }
}
