import { ErrorCode } from '../../base/errors.ts';
import { partitionKeyOf } from '../../base/partition-key.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Assignment, Consumer } from '../../client/consumer/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { CorruptBatchError } from '../../client/reader/chunk.ts';
import type { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import { showProgress } from '../output/progress.ts';
import type { Session } from '../session.ts';
import { type OffsetRange, resolveStartOffsets, type StartPosition } from './offset-ranges.ts';
import type { RecordPrinter } from './printer.ts';
import type { RemoteWait } from './remote-wait.ts';
import type { Subscription } from './subscription.ts';

/** Maximum time a poll blocks before the command checks whether it should stop. */
export const POLL_TIMEOUT_MS = 200;

/** State shared by group and standalone consumption. */
export interface ConsumeContext {
  readonly session: Session;
  readonly consumer: Consumer;
  readonly remoteWait: RemoteWait;
  readonly printer: RecordPrinter;
  readonly subscription: Subscription;
  readonly schemaEpoch: SchemaEpoch | undefined;
  readonly ignoresDeletedTopics: boolean;
  readonly follow: boolean;
  readonly readCommitted: boolean;
  /** The partitions that were read up to a corrupt batch, by `partitionKey`. */
  readonly corruptPartitions: Set<string>;
  /** Whether a signal was received, the output was closed or the record limit was reached. */
  readonly shouldStop: () => boolean;
}

/**
 * Polls once and prints the fetched records.
 * @throws ClientError
 */
export async function pollAndPrint(context: ConsumeContext): Promise<void> {
  const { consumer, printer, subscription, follow } = context;
  if (follow) subscription.refreshIfDue();
  const { topics } = subscription;
  const { clock } = context.session.ports;
  const startMs = clock.monotonicMs();
  const chunks = await consumer.fetch(POLL_TIMEOUT_MS).catch((error: unknown) => {
    if (isIgnoredDeletion(context, error)) return [];
    if (follow || !(error instanceof CorruptBatchError) || error.source === undefined) throw error;
    // The other partitions are read to their ends.
    context.session.fail(error);
    context.corruptPartitions.add(partitionKeyOf(error.source));
    consumer.unassign(error.source.topic, error.source.partition);
    return [];
  });
  const polledMs = clock.monotonicMs() - startMs;
  if (follow)
    await context.schemaEpoch?.onFetch(
      chunks.map((chunk) => ({ ...chunk, nextOffset: consumer.position(chunk.topic, chunk.partition) })),
    );
  for (const chunk of chunks) {
    const ids = [topics.get(chunk.topic)?.topicId ?? ZERO_UUID, consumer.topicId(chunk.topic)];
    // A re-created topic is read from its beginning once the subscription has noticed it.
    const isRecreated = follow && ids[0] !== ids[1] && !ids.includes(ZERO_UUID);
    if (!isRecreated) await printer.print(chunk);
  }
  showProgress(`${printer.count} records read`, { printing: true });
  await context.remoteWait.onPoll(polledMs, follow);
}

export function isIgnoredDeletion({ ignoresDeletedTopics }: ConsumeContext, error: unknown): boolean {
  return (
    ignoresDeletedTopics &&
    error instanceof ClientError &&
    (error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION ||
      error.errorCode === ErrorCode.UNKNOWN_TOPIC_ID)
  );
}

/** Positions the partitions at `start`, or at their beginning if they were created during the command. */
export async function startingAssignments(
  context: ConsumeContext,
  partitions: readonly TopicPartition[],
  start: StartPosition | null,
): Promise<Assignment[]> {
  const { created = [], existing = [] } = Object.groupBy(partitions, (partition) =>
    context.follow && context.subscription.isNew(partition) ? 'created' : 'existing',
  );
  return [
    ...(await resolveStartOffsets(context.session, existing, start ?? { kind: 'earliest' }, context)),
    ...(await resolveStartOffsets(context.session, created, { kind: 'earliest' }, context)),
  ];
}

/** Whether every partition has reached its end offset. Always false with `--follow`. */
export function hasReachedEnd(context: ConsumeContext, ranges: readonly OffsetRange[]): boolean {
  const { consumer, follow, corruptPartitions } = context;
  if (follow) return false;
  return ranges.every(({ topic, partition, offset, end }) => {
    // A partition with an empty range is never assigned, so its start offset stands in for its position.
    const position = Math.max(consumer.position(topic, partition), typeof offset === 'number' ? offset : 0);
    return position >= (end ?? 0) || corruptPartitions.has(partitionKeyOf({ topic, partition }));
  });
}

/** Assigns the consumer the partitions whose range is not empty. */
export function assignRanges({ consumer }: ConsumeContext, ranges: readonly OffsetRange[]): void {
  consumer.assign(
    ranges.filter(({ offset, end }) => end === null || typeof offset !== 'number' || offset < end),
  );
}
