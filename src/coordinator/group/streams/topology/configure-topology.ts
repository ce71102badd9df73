import type { MetadataImage } from '../../../../metadata/metadata-image.ts';
import type { TopicsImage } from '../../../../metadata/topics/topics-image.ts';
import { Rejection } from '../../modern/rejection.ts';
import { subscriptionHash } from '../../modern/topic-hash.ts';
import { type Status, StatusCode } from '../status.ts';
import { STREAMS_LIMITS } from '../streams-limits.ts';
import { incorrectlyPartitioned, invalidTopology, PartitionCounts } from './partition-counts.ts';
import type { InternalTopic, Subtopology, Topology } from './topology.ts';

/** A subtopology whose internal topics all have partition counts. */
export interface ConfiguredSubtopology extends Subtopology {
  readonly taskCount: number;
}

/** A topology resolved against the cluster's topics. */
export interface ConfiguredTopology {
  /** The `subscriptionHash` of the required topics. */
  readonly metadataHash: bigint;
  /** Why tasks cannot be assigned, or null if the topology is ready. */
  readonly status: Status | null;
  /** Empty unless the topology is ready. */
  readonly subtopologies: ReadonlyMap<string, ConfiguredSubtopology>;
  readonly missingInternalTopics: readonly InternalTopic[];
}

/** Topic names listed in a status. */
const MAX_LISTED_TOPICS = 3;

interface CacheEntry {
  readonly topics: TopicsImage;
  readonly metadataHash: bigint;
  readonly result: ConfiguredTopology | Rejection;
}

const cache = new WeakMap<Topology, CacheEntry>();

/** The result is cached until one of the topology's topics changes. */
export function configureTopology(topology: Topology, image: MetadataImage): ConfiguredTopology | Rejection {
  const { topics } = image;
  const cached = cache.get(topology);
  if (cached?.topics === topics) return cached.result;
  const metadataHash = subscriptionHash(image, topology.requiredTopics);
  const result =
    cached?.metadataHash === metadataHash ? cached.result : configure(topology, topics, metadataHash);
  cache.set(topology, { topics, metadataHash, result });
  return result;
}

/** Returns the configured subtopologies, or null if tasks cannot be assigned. */
export function readySubtopologies(
  topology: Topology | null,
  image: MetadataImage,
): ConfiguredTopology['subtopologies'] | null {
  const configured = topology === null ? null : configureTopology(topology, image);
  if (configured === null || configured instanceof Rejection) return null;
  return configured.status === null ? configured.subtopologies : null;
}

function configure(
  topology: Topology,
  topics: TopicsImage,
  metadataHash: bigint,
): ConfiguredTopology | Rejection {
  const notReady = (status: Status, missingInternalTopics: InternalTopic[] = []): ConfiguredTopology => ({
    metadataHash,
    status,
    subtopologies: new Map(),
    missingInternalTopics,
  });
  const declared = [...topology.subtopologies.values()];
  const malformed = declared.find(hasUnknownCopartitionedTopic);
  if (malformed !== undefined) {
    return invalidTopology(
      `A copartition group of subtopology ${malformed.subtopologyId} refers to a topic that it does not read.`,
    );
  }
  const isMissing = (topic: string): boolean => topics.byName(topic) === undefined;
  const missingSources = declared.flatMap(({ sourceTopics }) => sourceTopics.filter(isMissing));
  if (missingSources.length > 0) {
    const statusDetail = `Source topics ${summarize(missingSources)} are missing.`;
    return notReady({ statusCode: StatusCode.MISSING_SOURCE_TOPICS, statusDetail });
  }

  const counts = new PartitionCounts(topology, topics);
  const problem = counts.decide();
  if (problem !== null) return problem instanceof Rejection ? problem : notReady(problem);
  const configured = declared.map((subtopology) => withPartitionCounts(subtopology, counts));
  const taskCount = configured.reduce((sum, subtopology) => sum + subtopology.taskCount, 0);
  if (taskCount > STREAMS_LIMITS.tasks)
    return invalidTopology(`The topology has ${taskCount} tasks; the maximum is ${STREAMS_LIMITS.tasks}.`);
  if (counts.inputPartitionCount() > STREAMS_LIMITS.inputPartitions)
    return invalidTopology(`A topology may read at most ${STREAMS_LIMITS.inputPartitions} partitions.`);

  const internalTopics = configured.flatMap((each) => [
    ...each.repartitionSourceTopics,
    ...each.stateChangelogTopics,
  ]);
  const missing: InternalTopic[] = [];
  for (const [name, topic] of new Map(internalTopics.map((each) => [each.name, each]))) {
    const found = topics.byName(name)?.partitionCount;
    if (found === undefined) missing.push(topic);
    else if (found !== topic.partitions) {
      const detail = `Existing topic ${name} has different number of partitions: expected ${topic.partitions}, found ${found}`;
      return notReady(incorrectlyPartitioned(detail));
    }
  }
  if (missing.length > 0) {
    const statusDetail = `Internal topics are missing: ${summarize(missing.map(({ name }) => name))}`;
    return notReady({ statusCode: StatusCode.MISSING_INTERNAL_TOPICS, statusDetail }, missing);
  }
  const subtopologies = new Map(configured.map((each) => [each.subtopologyId, each]));
  return { metadataHash, status: null, subtopologies, missingInternalTopics: [] };
}

function hasUnknownCopartitionedTopic(subtopology: Subtopology): boolean {
  return subtopology.copartitionGroups.some(
    ({ sourceTopics, repartitionSourceTopics }) =>
      sourceTopics.some((index) => !(index in subtopology.sourceTopics)) ||
      repartitionSourceTopics.some((index) => !(index in subtopology.repartitionSourceTopics)),
  );
}

function withPartitionCounts(subtopology: Subtopology, counts: PartitionCounts): ConfiguredSubtopology {
  const withCount = (topic: InternalTopic): InternalTopic =>
    topic.partitions === 0 ? { ...topic, partitions: counts.expected(topic.name) } : topic;
  return {
    ...subtopology,
    taskCount: counts.taskCount(subtopology),
    repartitionSourceTopics: subtopology.repartitionSourceTopics.map(withCount),
    stateChangelogTopics: subtopology.stateChangelogTopics.map(withCount),
  };
}

function summarize(topics: readonly string[]): string {
  const names = [...new Set(topics)].sort();
  const listed = names.slice(0, MAX_LISTED_TOPICS).join(', ');
  const omittedCount = names.length - MAX_LISTED_TOPICS;
  return omittedCount > 0 ? `${listed} and ${omittedCount} additional topics` : listed;
}
