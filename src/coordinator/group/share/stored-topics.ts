import type { Uuid } from '../../../base/uuid.ts';

export interface StoredTopic {
  readonly topicId: Uuid;
  readonly topicName: string;
  /** Sorted. Not recorded for a topic that is being deleted. */
  readonly partitions: readonly number[];
}

export type TopicsById = ReadonlyMap<Uuid, StoredTopic>;

/**
 * The partitions for which a share group has, or may have, state in the share coordinators. Only initialized
 * partitions are assigned.
 */
export interface StoredTopics {
  readonly initializing: TopicsById;
  readonly initialized: TopicsById;
  readonly deleting: TopicsById;
}

export const NO_TOPICS: TopicsById = new Map();
export const NO_STORED_TOPICS: StoredTopics = {
  initializing: NO_TOPICS,
  initialized: NO_TOPICS,
  deleting: NO_TOPICS,
};

export function withPartitions(topics: TopicsById, added: Iterable<StoredTopic>): TopicsById {
  const result = new Map(topics);
  for (const { topicId, topicName, partitions } of added) {
    const merged = new Set([...(result.get(topicId)?.partitions ?? []), ...partitions]);
    result.set(topicId, { topicId, topicName, partitions: [...merged].sort((a, b) => a - b) });
  }
  return result;
}

export function withoutPartitions(topics: TopicsById, removed: Iterable<StoredTopic>): TopicsById {
  const result = new Map(topics);
  for (const topic of removed) {
    const excluded = new Set(topic.partitions);
    const partitions = result.get(topic.topicId)?.partitions.filter((index) => !excluded.has(index)) ?? [];
    if (partitions.length === 0) result.delete(topic.topicId);
    else result.set(topic.topicId, { ...topic, partitions });
  }
  return result;
}

export function withoutTopics(topics: TopicsById, topicIds: Iterable<Uuid>): TopicsById {
  const result = new Map(topics);
  for (const topicId of topicIds) result.delete(topicId);
  return result;
}
