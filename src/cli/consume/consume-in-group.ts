import { ErrorCode } from '../../base/errors.ts';
import { partitionKeyOf } from '../../base/partition-key.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Assignment } from '../../client/consumer/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { GroupAdmin } from '../../client/admin/group-admin.ts';
import { GroupMember } from '../../client/consumer/group-member.ts';
import { CorruptBatchError } from '../../client/reader/chunk.ts';
import { FetchError } from '../../client/reader/fetch.ts';
import { resolveOffsetRanges, type StartPosition } from './offset-ranges.ts';
import {
  assignRanges,
  hasReachedEnd,
  type ConsumeContext,
  isIgnoredDeletion,
  pollAndPrint,
  startingAssignments,
} from './poll.ts';
import { RemoteTimeoutError } from './remote-wait.ts';

const COMMIT_INTERVAL_MS = 1000;

/** Metadata refresh interval, which bounds how long it takes to discover a newly created topic. */
const METADATA_MAX_AGE_MS = 5000;

export interface GroupConsumeOptions {
  readonly groupId: string;
  /** Start position for partitions without a committed offset. Null means the earliest offset. */
  readonly start: StartPosition | null;
  readonly sessionTimeoutMs: number;
  /** `all` includes the start offsets, so that the next run receives the records written in between. */
  readonly commits: 'none' | 'printed' | 'all';
}

/**
 * Consumes as a group member, resuming from the committed offsets. Offsets of printed records are committed
 * every second, before each rebalance and on exit.
 */
export async function consumeInGroup(
  context: ConsumeContext,
  { groupId, start, sessionTimeoutMs, commits }: GroupConsumeOptions,
): Promise<void> {
  const { session, consumer, printer, subscription, shouldStop } = context;
  const { ports, clientOptions } = session;
  const member = new GroupMember(ports, {
    ...clientOptions,
    groupId,
    topics: [],
    sessionTimeoutMs,
    metadataMaxAgeMs: METADATA_MAX_AGE_MS,
  });
  const groups = new GroupAdmin(ports, clientOptions);
  let { topics } = subscription;
  // An offset of a deleted topic would make the group skip records of its successor. Brokers reject it by
  // its topic ID only from OffsetCommit version 10.
  const isCurrent = ({ topic }: TopicPartition): boolean =>
    !context.ignoresDeletedTopics ||
    [consumer.topicId(topic), subscription.topics.get(topic)?.topicId].every(
      (id) => id === topics.get(topic)?.topicId,
    );
  const commitPrinted = async (): Promise<void> => {
    try {
      await member.commit(
        commits === 'none' ? [] : printer.takeOffsetsToCommit().filter(isCurrent),
        (topic) => topics.get(topic)?.topicId,
      );
    } catch (error) {
      if (!isIgnoredDeletion(context, error)) throw error;
    }
  };
  try {
    // Each iteration consumes one assignment, until the group rebalances.
    for (let done = false; !done && !shouldStop();) {
      consumer.assign([]);
      topics = subscription.topics;
      const partitions = await member.join([...topics.keys()]);
      const assignments = await resolveGroupOffsets(context, groups, { groupId, partitions, start });
      if (commits === 'all') await member.commit(assignments.filter(hasOffset));
      const ranges = await resolveOffsetRanges(session, assignments, context);
      assignRanges(context, ranges);
      let nextCommitMs = ports.clock.monotonicMs() + COMMIT_INTERVAL_MS;
      while (!shouldStop() && !member.mustRejoin && subscription.topics === topics && !done) {
        await pollAndPrint(context);
        done = hasReachedEnd(context, ranges);
        if (done || ports.clock.monotonicMs() < nextCommitMs) continue;
        await commitPrinted();
        nextCommitMs = ports.clock.monotonicMs() + COMMIT_INTERVAL_MS;
      }
      await commitPrinted();
    }
    await member.leave();
  } catch (error) {
    // The cluster is fine. Without leaving, the next run would wait for this member's session to expire.
    if (printer.hasFailed || isPartitionFailure(error)) {
      await commitPrinted();
      await member.leave();
    }
    throw withResetAdvice(error, groupId);
  } finally {
    groups.close();
    member.close();
  }
}

function isPartitionFailure(error: unknown): boolean {
  return (
    error instanceof FetchError || error instanceof RemoteTimeoutError || error instanceof CorruptBatchError
  );
}

/** Retention or a trim has usually deleted the group's next record. Only the user may decide to skip it. */
function withResetAdvice(error: unknown, groupId: string): unknown {
  if (!(error instanceof FetchError && error.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE)) return error;
  const reset = `odradek groups reset-offsets ${shellQuote(groupId)} -t ${error.topic}:${error.partition}`;
  const advice = `to continue with the oldest record, run "${reset} --to-earliest --execute"`;
  return new ClientError(
    error.reason,
    `${error.message}: the group's offset is not in the log; ${advice}`,
    error,
  );
}

function hasOffset(assignment: Assignment): assignment is Assignment & { readonly offset: number } {
  return typeof assignment.offset === 'number';
}

interface GroupAssignment {
  readonly groupId: string;
  readonly partitions: readonly TopicPartition[];
  readonly start: StartPosition | null;
}

/** Returns the committed offset for each partition, falling back to the start position. */
async function resolveGroupOffsets(
  context: ConsumeContext,
  groups: GroupAdmin,
  { groupId, partitions, start }: GroupAssignment,
): Promise<Assignment[]> {
  const committed = new Map(
    (await groups.committedOffsets(groupId)).map((offset) => [partitionKeyOf(offset), offset]),
  );
  const withOffsets = partitions.flatMap((partition) => committed.get(partitionKeyOf(partition)) ?? []);
  const withoutOffsets = partitions.filter((partition) => !committed.has(partitionKeyOf(partition)));
  return [...withOffsets, ...(await startingAssignments(context, withoutOffsets, start))];
}
