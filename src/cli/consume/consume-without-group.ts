import type { Assignment } from '../../client/consumer/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { resolveOffsetRanges, type StartPosition } from './offset-ranges.ts';
import {
  assignRanges,
  type ConsumeContext,
  hasReachedEnd,
  pollAndPrint,
  startingAssignments,
} from './poll.ts';

/** @param selected the partitions to consume from each topic, or null for all */
export async function consumeWithoutGroup(
  context: ConsumeContext,
  selected: readonly number[] | null,
  start: StartPosition | null,
): Promise<void> {
  const { session, consumer, subscription, shouldStop } = context;
  // Kept for a partition that disappears, because a broker with stale metadata may omit it for a while.
  const positions = new Map<string, Assignment>();
  const positionOf = (partition: TopicPartition) => positions.get(subscription.keyOf(partition));
  // Each iteration consumes one assignment, until the partitions change.
  do {
    const { topics } = subscription;
    const partitions =
      selected === null
        ? subscription.partitions
        : [...topics.keys()].flatMap((topic) => selected.map((partition) => ({ topic, partition })));
    const assignments = [
      ...partitions.flatMap((partition) => positionOf(partition) ?? []),
      ...(await startingAssignments(
        context,
        partitions.filter((partition) => !positionOf(partition)),
        start,
      )),
    ];
    const assigned = new Map(assignments.map((assignment) => [subscription.keyOf(assignment), assignment]));
    const ranges = await resolveOffsetRanges(session, assignments, context);
    assignRanges(context, ranges);
    while (!shouldStop() && subscription.topics === topics) {
      if (hasReachedEnd(context, ranges)) return;
      await pollAndPrint(context);
    }
    for (const [key, assignment] of assigned) {
      const offset = consumer.position(assignment.topic, assignment.partition);
      positions.set(key, offset < 0 ? assignment : { ...assignment, offset });
    }
  } while (!shouldStop());
}
