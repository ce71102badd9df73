import { codecOf } from '../../src/protocol/codec.ts';
import { ConsumerProtocolAssignment } from '../../src/protocol/messages/consumer-protocol-assignment.ts';
import { ConsumerProtocolSubscription } from '../../src/protocol/messages/consumer-protocol-subscription.ts';
import type { GroupPartition } from './group-events.ts';

/** The subscription that a member sends in JoinGroup. */
export interface Subscription {
  readonly memberId: string;
  readonly topics: readonly string[];
  readonly owned: readonly GroupPartition[];
  /** Generation in which `owned` was assigned, or -1. */
  readonly generation: number;
}

/** Subscriptions and assignments begin with this version as an int16. */
const VERSION = 3;
const VERSION_BYTES = 2;

export function encodeSubscription({ topics, owned, generation }: Omit<Subscription, 'memberId'>): Buffer {
  const body = { topics: [...topics].sort(), userData: null, ownedPartitions: groupByTopic(owned) };
  const bytes = codecOf(ConsumerProtocolSubscription, VERSION).encode(
    { ...body, generationId: generation, rackId: null },
    VERSION_BYTES,
  );
  bytes.writeInt16BE(VERSION, 0);
  return bytes;
}

export function decodeSubscription(memberId: string, bytes: Buffer): Subscription {
  const { topics, ownedPartitions, generationId } = codecOf(ConsumerProtocolSubscription, VERSION).decode(
    bytes,
    VERSION_BYTES,
  );
  return { memberId, topics, owned: flatten(ownedPartitions), generation: generationId };
}

export function encodeAssignment(partitions: readonly GroupPartition[]): Buffer {
  const bytes = codecOf(ConsumerProtocolAssignment, VERSION).encode(
    { assignedPartitions: groupByTopic(partitions), userData: null },
    VERSION_BYTES,
  );
  bytes.writeInt16BE(VERSION, 0);
  return bytes;
}

/** Decodes an assignment. An empty buffer is an empty assignment. */
export function decodeAssignment(bytes: Buffer): GroupPartition[] {
  if (bytes.length === 0) return [];
  return flatten(
    codecOf(ConsumerProtocolAssignment, VERSION).decode(bytes, VERSION_BYTES).assignedPartitions,
  );
}

/**
 * Computes the leader's assignment, spreading each topic's partitions evenly over its subscribers. If
 * `cooperative` is set, members keep the partitions they own, and a partition that must move stays unassigned
 * until its owner has revoked it.
 */
export function assign(
  members: readonly Subscription[],
  partitionCounts: ReadonlyMap<string, number>,
  cooperative: boolean,
): Map<string, GroupPartition[]> {
  const assigned = new Map<string, GroupPartition[]>(members.map(({ memberId }) => [memberId, []]));
  const owners = cooperative ? ownersOf(members) : new Map<GroupPartition, string>();
  const ids = [...assigned.keys()].sort();
  for (const topic of [...partitionCounts.keys()].sort()) {
    const count = partitionCounts.get(topic) ?? 0;
    const subscribed = ids.filter((id) =>
      members.some((member) => member.memberId === id && member.topics.includes(topic)),
    );
    if (subscribed.length === 0) continue;
    const quota = Math.ceil(count / subscribed.length);
    const assignedCounts = new Map<string, number>();
    const unassigned: GroupPartition[] = [];
    for (let index = 0; index < count; index++) {
      const partition = `${topic}-${index}`;
      const owner = owners.get(partition);
      const ownerCount =
        owner === undefined || !subscribed.includes(owner) ? quota : (assignedCounts.get(owner) ?? 0);
      if (owner === undefined || ownerCount >= quota) unassigned.push(partition);
      else {
        assignedCounts.set(owner, ownerCount + 1);
        assigned.get(owner)?.push(partition);
      }
    }
    for (const partition of unassigned) {
      const leastLoaded = subscribed.reduce((a, b) =>
        (assignedCounts.get(b) ?? 0) < (assignedCounts.get(a) ?? 0) ? b : a,
      );
      assignedCounts.set(leastLoaded, (assignedCounts.get(leastLoaded) ?? 0) + 1);
      // A partition that another member still owns stays unassigned in this generation.
      if (!owners.has(partition) || owners.get(partition) === leastLoaded)
        assigned.get(leastLoaded)?.push(partition);
    }
  }
  return assigned;
}

/** Maps each partition to the member that claims it. The claim with the highest generation wins. */
function ownersOf(members: readonly Subscription[]): Map<GroupPartition, string> {
  const owners = new Map<GroupPartition, string>();
  for (const { memberId, owned } of [...members].sort((a, b) => a.generation - b.generation)) {
    for (const partition of owned) owners.set(partition, memberId);
  }
  return owners;
}

function groupByTopic(partitions: readonly GroupPartition[]): { topic: string; partitions: number[] }[] {
  const topics = new Map<string, number[]>();
  for (const partition of [...partitions].sort()) {
    const { topic, index } = splitPartition(partition);
    topics.set(topic, [...(topics.get(topic) ?? []), index]);
  }
  return [...topics].map(([topic, indexes]) => ({ topic, partitions: indexes }));
}

function flatten(
  topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
): string[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => `${topic}-${partition}`));
}

export function splitPartition(partition: GroupPartition): { topic: string; index: number } {
  const separator = partition.lastIndexOf('-');
  return { topic: partition.slice(0, separator), index: Number(partition.slice(separator + 1)) };
}
