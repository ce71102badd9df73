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

const VERSION = 3;
const VERSION_BYTES = 2;

export function encodeSubscription({ topics, owned, generation }: Omit<Subscription, 'memberId'>): Buffer {
  const body = { topics: [...topics].sort(), userData: null, ownedPartitions: byTopic(owned) };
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
  return { memberId, topics, owned: flat(ownedPartitions), generation: generationId };
}

export function encodeAssignment(partitions: readonly GroupPartition[]): Buffer {
  const bytes = codecOf(ConsumerProtocolAssignment, VERSION).encode(
    { assignedPartitions: byTopic(partitions), userData: null },
    VERSION_BYTES,
  );
  bytes.writeInt16BE(VERSION, 0);
  return bytes;
}

/** Decodes an assignment. An empty buffer is an empty assignment. */
export function decodeAssignment(bytes: Buffer): GroupPartition[] {
  if (bytes.length === 0) return [];
  return flat(codecOf(ConsumerProtocolAssignment, VERSION).decode(bytes, VERSION_BYTES).assignedPartitions);
}

/**
 * Computes the leader's assignment, spreading each topic's partitions evenly over its subscribers. If
 * `cooperative` is set, members keep the partitions they own, and a partition that must move stays unassigned
 * until its owner has revoked it.
 */
export function assign(
  members: readonly Subscription[],
  partitionsOf: ReadonlyMap<string, number>,
  cooperative: boolean,
): Map<string, GroupPartition[]> {
  const assigned = new Map<string, GroupPartition[]>(members.map(({ memberId }) => [memberId, []]));
  const owners = cooperative ? ownersOf(members) : new Map<GroupPartition, string>();
  const ids = [...assigned.keys()].sort();
  for (const topic of [...partitionsOf.keys()].sort()) {
    const count = partitionsOf.get(topic) ?? 0;
    const subscribed = ids.filter((id) =>
      members.some((member) => member.memberId === id && member.topics.includes(topic)),
    );
    if (subscribed.length === 0) continue;
    const quota = Math.ceil(count / subscribed.length);
    const kept = new Map<string, number>();
    const free: GroupPartition[] = [];
    for (let index = 0; index < count; index++) {
      const partition = `${topic}-${index}`;
      const owner = owners.get(partition);
      const keeps = owner === undefined || !subscribed.includes(owner) ? quota : (kept.get(owner) ?? 0);
      if (owner === undefined || keeps >= quota) free.push(partition);
      else {
        kept.set(owner, keeps + 1);
        assigned.get(owner)?.push(partition);
      }
    }
    for (const partition of free) {
      const least = subscribed.reduce((a, b) => ((kept.get(b) ?? 0) < (kept.get(a) ?? 0) ? b : a));
      kept.set(least, (kept.get(least) ?? 0) + 1);
      if (!owners.has(partition) || owners.get(partition) === least) assigned.get(least)?.push(partition);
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

function byTopic(partitions: readonly GroupPartition[]): { topic: string; partitions: number[] }[] {
  const topics = new Map<string, number[]>();
  for (const partition of [...partitions].sort()) {
    const { topic, index } = splitPartition(partition);
    topics.set(topic, [...(topics.get(topic) ?? []), index]);
  }
  return [...topics].map(([topic, indexes]) => ({ topic, partitions: indexes }));
}

function flat(
  topics: readonly { readonly topic: string; readonly partitions: readonly number[] }[],
): string[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map((partition) => `${topic}-${partition}`));
}

export function splitPartition(partition: GroupPartition): { topic: string; index: number } {
  const at = partition.lastIndexOf('-');
  return { topic: partition.slice(0, at), index: Number(partition.slice(at + 1)) };
}
