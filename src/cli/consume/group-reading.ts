import type { Assignment } from '../../client/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { GroupAdmin } from '../../client/group-admin.ts';
import { GroupMember } from '../../client/group-member.ts';
import { CLIENT_ID } from '../session.ts';
import { beginnings, spansOf, type Start } from './places.ts';
import { assignSpans, isRead, type Reading, readOnce } from './reading.ts';

const COMMIT_INTERVAL_MS = 1000;

/** Metadata refresh interval, which bounds how long it takes to discover a newly created topic. */
const TOPICS_MAX_AGE_MS = 5000;

export interface GroupReading {
  readonly groupId: string;
  readonly topics: readonly string[];
  /** Start position for partitions without a committed offset. Null means the earliest offset. */
  readonly start: Start | null;
  readonly sessionTimeoutMs: number;
}

/**
 * Consumes as a group member, resuming from the committed offsets. Offsets of printed records are committed
 * every second, before each rebalance and on exit.
 */
export async function consumeInGroup(
  reading: Reading,
  { groupId, topics, start, sessionTimeoutMs }: GroupReading,
): Promise<void> {
  const { session, consumer, printer, over } = reading;
  const { ports, bootstrap, security, timeoutMs } = session;
  const options = { bootstrap, security, clientId: CLIENT_ID, requestTimeoutMs: timeoutMs, timeoutMs };
  const member = new GroupMember(ports, {
    ...options,
    groupId,
    topics,
    sessionTimeoutMs,
    topicsMaxAgeMs: TOPICS_MAX_AGE_MS,
  });
  const groups = new GroupAdmin(ports, options);
  try {
    for (let done = false; !done && !over(); ) {
      const places = await member.join();
      const begun = await begin(reading, groups, { groupId, places, start });
      const spans = await spansOf(session, begun, reading);
      assignSpans(reading, spans);
      let commitMs = ports.clock.monotonicMs() + COMMIT_INTERVAL_MS;
      while (!over() && !member.mustRejoin && !done) {
        await readOnce(reading);
        done = isRead(reading, spans);
        if (done || ports.clock.monotonicMs() < commitMs) continue;
        await member.commit(printer.takeProgress());
        commitMs = ports.clock.monotonicMs() + COMMIT_INTERVAL_MS;
      }
      await member.commit(printer.takeProgress());
      consumer.assign([]);
    }
    await member.leave();
  } finally {
    groups.close();
    member.close();
  }
}

interface Given {
  readonly groupId: string;
  readonly places: readonly TopicPartition[];
  readonly start: Start | null;
}

/** Returns the committed offset for each partition, falling back to the start position. */
async function begin(
  { session, follow }: Reading,
  groups: GroupAdmin,
  { groupId, places, start }: Given,
): Promise<Assignment[]> {
  const committed = new Map(
    (await groups.committedOffsets(groupId)).map((offset) => [keyOf(offset), offset]),
  );
  const known = places.flatMap((place) => committed.get(keyOf(place)) ?? []);
  const others = places.filter((place) => !committed.has(keyOf(place)));
  return [...known, ...(await beginnings(session, others, start ?? { kind: 'earliest' }, follow))];
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
