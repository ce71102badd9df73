import { ErrorCode, errorName } from '../../base/errors.ts';
import { ResourceType } from '../../client/admin/configs.ts';
import { DESCRIBE_CONFIGS, defineCall } from '../../client/apis.ts';
import type { ClientOptions, ClientPorts, Target } from '../../client/cluster.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { listOffsets, type OffsetLookupResult, OffsetSpec } from '../../client/list-offsets.ts';
import { DescribeAclsRequest, DescribeAclsResponse } from '../../protocol/messages/describe-acls.ts';
import type { DescribeConfigsResponse } from '../../protocol/messages/describe-configs.ts';
import type { MetadataResponse } from '../../protocol/messages/metadata.ts';
import type { MirrorProblem } from '../../protocol/mirrors/mirror-status.ts';
import {
  type SourceAcl,
  type SourceCatalog,
  SourceError,
  type SourceGroups,
  type SourcePartition,
  type SourceTopic,
  type SourceTopics,
} from '../source-catalog.ts';
import { type ActiveGroups, activeGroups } from './active-groups.ts';
import { chunksOf } from './chunks.ts';
import { GroupLister } from './group-lister.ts';
import { findPendingOffsets, readGroupOffsets } from './group-offsets.ts';
import { type LogEnd, readLogEnds } from './log-ends.ts';
import { blocker, isBlocker } from './problems.ts';
import { asClientError, requireSuccess, SourceClient } from './source-client.ts';
import { SOURCE_CONFIGS } from './topic-configs.ts';

const DESCRIBE_ACLS = defineCall(DescribeAclsRequest, DescribeAclsResponse);
const ANY = 1;
const TOPICS_PER_REQUEST = 200;
const PARTITIONS_PER_REQUEST = 1000;

/** Reads a cluster that runs Kafka 2.1 or later. */
export class ClusterCatalog implements SourceCatalog {
  readonly #client: SourceClient;
  readonly #lister: GroupLister;
  #partitionCount = 0;
  #replicaIds: ReadonlySet<number> = new Set();

  constructor(ports: ClientPorts, options: ClientOptions) {
    this.#client = new SourceClient(ports, options);
    this.#lister = new GroupLister(this.#client, () => this.#replicaIds);
  }

  /** The size of the last listing, including the topics that were not selected. */
  get partitionCount(): number {
    return this.#partitionCount;
  }

  /** @param needsConfigs the other topics are returned without configs */
  topics(
    isSelected: (topic: string) => boolean,
    needsConfigs: (topic: string) => boolean = () => true,
  ): Promise<SourceTopics> {
    return reading('topics', async () => {
      const response = await this.#client.metadata(null);
      this.#measure(response);
      const listing = toListing(response, isSelected);
      const problems = [...listing.problems];
      const names = listing.topics.map(({ name }) => name).filter((name) => needsConfigs(name));
      const configs = await this.#configs(names, problems);
      const topics = listing.topics.map((topic) => ({ ...topic, configs: configs.get(topic.name) ?? null }));
      return { ...listing, topics, problems };
    });
  }

  /** Describes those of the named topics that exist, without their configs. */
  identify(names: readonly string[]): Promise<SourceTopics> {
    return reading('topics', async () => toListing(await this.#client.metadata(names), () => true));
  }

  offsets(topics: readonly SourceTopic[]): Promise<SourcePartition[]> {
    return reading('partition offsets', async () => {
      this.#client.cluster.metadata.apply(await this.#client.metadata(topics.map(({ name }) => name)));
      const partitions = topics.flatMap(({ name, partitionCount }) =>
        Array.from({ length: partitionCount }, (_, partition) => ({ topic: name, partition })),
      );
      const results: SourcePartition[] = [];
      for (const chunk of chunksOf(partitions, PARTITIONS_PER_REQUEST)) {
        const [starts, ends] = await Promise.all([
          this.#listOffsets(chunk, OffsetSpec.EARLIEST),
          this.#listOffsets(chunk, OffsetSpec.LATEST),
        ]);
        for (const [i, partition] of chunk.entries())
          results.push({
            ...partition,
            logStartOffset: starts[i] as number,
            highWatermark: ends[i] as number,
          });
      }
      return results;
    });
  }

  logEnds(names: readonly string[]): Promise<LogEnd[]> {
    return reading('log end offsets', () => readLogEnds(this.#client, names));
  }

  /**
   * @param promoted if set, an offset with a pending transactional commit is a blocker (Kafka 2.5 or later).
   * A running exactly-once application nearly always has one, so polls omit it.
   */
  groups(
    isSelected: (groupId: string) => boolean,
    promoted?: readonly Pick<SourceTopic, 'name' | 'partitionCount'>[],
  ): Promise<SourceGroups> {
    return reading('groups', async () => {
      const listing = await this.#lister.list(isSelected);
      const { groups, problems } = await readGroupOffsets(
        this.#client,
        listing.groups,
        promoted !== undefined,
      );
      const unblocked = promoted?.filter(
        ({ name }) => !problems.some((problem) => isBlocker(problem) && (problem.topic ?? name) === name),
      );
      const pending =
        unblocked === undefined
          ? []
          : await findPendingOffsets(this.#client, listing.groups, groups, unblocked);
      const result = { groups, problems: [...listing.problems, ...problems, ...pending] };
      this.#lister.expect(result);
      return result;
    });
  }

  /** The groups that have members. */
  activeGroups(isSelected: (groupId: string) => boolean): Promise<ActiveGroups> {
    return reading('group members', async () =>
      activeGroups(this.#client, await this.#lister.list(isSelected)),
    );
  }

  acls(): Promise<SourceAcl[]> {
    return reading('ACLs', async () => {
      const { errorCode, resources } = await this.#client.send('any', DESCRIBE_ACLS, () => ({
        resourceTypeFilter: ANY,
        resourceNameFilter: null,
        patternTypeFilter: ANY,
        principalFilter: null,
        hostFilter: null,
        operation: ANY,
        permissionType: ANY,
      }));
      requireSuccess('DescribeAcls', errorCode);
      return resources.flatMap(({ resourceType, resourceName, patternType, acls }) =>
        acls.map((acl) => ({ resourceType, resourceName, resourcePatternType: patternType, ...acl })),
      );
    });
  }

  close(): void {
    this.#client.cluster.close();
  }

  #measure({ topics }: MetadataResponse): void {
    const replicaIds = new Set<number>();
    this.#partitionCount = 0;
    for (const { partitions } of topics) {
      this.#partitionCount += partitions.length;
      for (const { replicaNodes } of partitions) for (const id of replicaNodes) replicaIds.add(id);
    }
    this.#replicaIds = replicaIds;
  }

  async #configs(
    names: readonly string[],
    problems: MirrorProblem[],
  ): Promise<Map<string, ReadonlyMap<string, string>>> {
    const byTopic = new Map<string, ReadonlyMap<string, string>>();
    // Brokers may have different defaults, between which the copies must not alternate.
    let target: Target = Math.min(...this.#client.cluster.metadata.brokers.keys());
    for (const chunk of chunksOf(names, TOPICS_PER_REQUEST)) {
      let response = await this.#describeConfigs(target, chunk).catch(asClientError);
      if (response instanceof Error) {
        target = 'any';
        response = await this.#describeConfigs(target, chunk);
      }
      for (const { resourceName, errorCode, configs } of response.results) {
        const values = new Map<string, string>();
        for (const { name, value } of configs) if (value !== null) values.set(name, value);
        if (errorCode === ErrorCode.NONE) byTopic.set(resourceName, values);
        else problems.push(configsProblem(resourceName, errorCode));
      }
    }
    return byTopic;
  }

  #describeConfigs(target: Target, names: readonly string[]): Promise<DescribeConfigsResponse> {
    const resources = names.map((resourceName) => ({
      resourceType: ResourceType.TOPIC,
      resourceName,
      configurationKeys: SOURCE_CONFIGS,
    }));
    return this.#client.send(target, DESCRIBE_CONFIGS, () => ({ resources }));
  }

  async #listOffsets(partitions: readonly TopicPartition[], timestampMs: number): Promise<number[]> {
    const queries = partitions.map((partition) => ({ ...partition, timestampMs }));
    const results = await new Promise<OffsetLookupResult[]>((resolve) => {
      listOffsets(this.#client.cluster, queries, resolve);
    });
    return results.map(({ offset, error }) => {
      if (error !== null) throw error;
      return offset;
    });
  }
}

async function reading<T>(subject: string, read: () => Promise<T>): Promise<T> {
  try {
    return await read();
  } catch (error) {
    throw new SourceError(`Cannot read the source's ${subject}: ${asClientError(error).message}`, {
      cause: error,
    });
  }
}

function toListing(response: MetadataResponse, isSelected: (topic: string) => boolean): SourceTopics {
  const topics: SourceTopic[] = [];
  const problems: MirrorProblem[] = [];
  for (const { name, topicId, errorCode, partitions } of response.topics) {
    if (name === null || errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION || !isSelected(name)) continue;
    if (errorCode !== ErrorCode.NONE || partitions.length === 0) {
      const cause = errorName(errorCode || ErrorCode.LEADER_NOT_AVAILABLE);
      problems.push(blocker('source-unavailable', name, `The source cannot describe ${name}: ${cause}.`));
      continue;
    }
    // A partition has extra replicas while it is being reassigned.
    const replicas = partitions.reduce(
      (min, { replicaNodes }) => Math.min(min, replicaNodes.length),
      Infinity,
    );
    const partitionCount = partitions.length;
    topics.push({ name, topicId, partitionCount, replicationFactor: replicas || null, configs: null });
  }
  return { clusterId: response.clusterId ?? '', topics, backupMs: null, problems };
}

function configsProblem(topic: string, errorCode: ErrorCode): MirrorProblem {
  const message = `Cannot read the configs of ${topic} on the source: ${errorName(errorCode)}.`;
  return errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED
    ? blocker('configs-unreadable', topic, `${message} Grant DescribeConfigs, or add it to topics.exclude.`)
    : blocker('source-unavailable', topic, message);
}
