import type { StreamsGroupTopologyValue } from '../../../../protocol/records/streams-group-topology.ts';

export type Subtopology = StreamsGroupTopologyValue['subtopologies'][number];
/** A repartition or changelog topic. A partition count or replication factor of 0 is unspecified. */
export type InternalTopic = Subtopology['stateChangelogTopics'][number];

/** The immutable topology of a streams group, as its first member sent it. */
export class Topology {
  readonly epoch: number;
  /** In the order in which Kafka visits them. */
  readonly subtopologies: ReadonlyMap<string, Subtopology>;
  /** The subtopology that reads each source or repartition topic. */
  readonly subtopologyIdByInput = new Map<string, string>();
  /** The topics that must exist before tasks are assigned. */
  readonly requiredTopics = new Set<string>();

  constructor({ epoch, subtopologies }: StreamsGroupTopologyValue) {
    this.epoch = epoch;
    this.subtopologies = new Map(inHashMapOrder(subtopologies).map((each) => [each.subtopologyId, each]));
    for (const [subtopologyId, subtopology] of this.subtopologies) {
      for (const topic of inputTopicsOf(subtopology)) {
        this.subtopologyIdByInput.set(topic, subtopologyId);
        this.requiredTopics.add(topic);
      }
      for (const { name } of subtopology.stateChangelogTopics) this.requiredTopics.add(name);
    }
  }

  /** Ignores the order of the subtopologies, but not the order within them. */
  equals(other: StreamsGroupTopologyValue): boolean {
    if (other.epoch !== this.epoch || other.subtopologies.length !== this.subtopologies.size) return false;
    return other.subtopologies.every((subtopology) => {
      const own = this.subtopologies.get(subtopology.subtopologyId);
      return own !== undefined && canonicalForm(own) === canonicalForm(subtopology);
    });
  }
}

/** Returns distinct names, although a subtopology may repeat a topic. */
export function inputTopicsOf({ sourceTopics, repartitionSourceTopics }: Subtopology): string[] {
  return [...new Set([...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)])];
}

/** Returns the distinct names of all topics that the subtopologies read or write. */
export function topicNamesOf(
  subtopologies: readonly {
    readonly sourceTopics: readonly string[];
    readonly repartitionSinkTopics: readonly string[];
    readonly repartitionSourceTopics: readonly { readonly name: string }[];
    readonly stateChangelogTopics: readonly { readonly name: string }[];
  }[],
): string[] {
  const names = subtopologies.flatMap((subtopology) => [
    ...subtopology.sourceTopics,
    ...subtopology.repartitionSinkTopics,
    ...subtopology.repartitionSourceTopics.map(({ name }) => name),
    ...subtopology.stateChangelogTopics.map(({ name }) => name),
  ]);
  return [...new Set(names)];
}

function canonicalForm(subtopology: Subtopology): string {
  const internal = ({ name, partitions, replicationFactor, topicConfigs }: InternalTopic): unknown => [
    name,
    partitions,
    replicationFactor,
    topicConfigs.map(({ key, value }) => [key, value]),
  ];
  return JSON.stringify([
    subtopology.sourceTopics,
    subtopology.sourceTopicRegex,
    subtopology.repartitionSinkTopics,
    subtopology.repartitionSourceTopics.map(internal),
    subtopology.stateChangelogTopics.map(internal),
    subtopology.copartitionGroups.map((group) => [
      group.sourceTopics,
      group.sourceTopicRegex,
      group.repartitionSourceTopics,
    ]),
  ]);
}

/**
 * Sorts like the iterator of a Java `HashMap` keyed by id. Partition counts of repartition topics depend on
 * this order, and must not change when a group moves between Kafka and Odradek coordinators.
 */
function inHashMapOrder(subtopologies: readonly Subtopology[]): Subtopology[] {
  let capacity = 16;
  while (subtopologies.length > capacity * 0.75) capacity *= 2;
  const bucketOf = ({ subtopologyId }: Subtopology): number => {
    let hash = 0;
    for (let i = 0; i < subtopologyId.length; i++)
      hash = (Math.imul(hash, 31) + subtopologyId.charCodeAt(i)) | 0;
    return (hash ^ (hash >>> 16)) & (capacity - 1);
  };
  return subtopologies.toSorted((a, b) => bucketOf(a) - bucketOf(b));
}
