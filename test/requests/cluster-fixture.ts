import assert from 'node:assert/strict';
import { isReservedDirectory } from '../../src/metadata/cluster/directory-id.ts';
import { type ApiDescription, apiByKey } from '../../src/protocol/api-keys.ts';
import type { UntypedMessage } from '../../src/protocol/schema.ts';
import { stableVersions } from '../../src/protocol/versions.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { errorsIn, fill, toJson, type Values, valuesIn } from './schema-values.ts';
import { CLUSTER_ID } from '../harness/cluster/virtual-node.ts';
import { apiByName, NODES, AclCluster } from './acl-cluster.ts';

/** Long enough that no session or transaction expires during a test. */
const LONG_TIMEOUT_MS = 900_000;
const COORDINATOR_LOAD_MS = 200;

/** An API with the versions that a listener advertises for it. */
export interface AdvertisedApi {
  readonly api: ApiDescription;
  readonly versions: readonly number[];
}

/** A cluster in which one node leads all partitions and coordinates all groups and transactions. */
export class ClusterFixture {
  readonly cluster: AclCluster;
  readonly nodeId: number;
  readonly admin: TestClient;
  #count = 0;
  #topics: string[] = [];

  private constructor(cluster: AclCluster, nodeId: number, admin: TestClient) {
    this.cluster = cluster;
    this.nodeId = nodeId;
    this.admin = admin;
  }

  /** Starts a cluster and loads the coordinators on the node. */
  static async open(seed: number, nodeId: number): Promise<ClusterFixture> {
    const cluster = await new AclCluster({}, seed).startAll();
    const fixture = new ClusterFixture(cluster, nodeId, await cluster.connectAs(nodeId, 'admin'));
    const configs = [{ name: 'cleanup.policy', value: 'compact' }];
    for (const name of ['__consumer_offsets', '__transaction_state'])
      await fixture.send('CreateTopics', { name, configs, numPartitions: -1, replicationFactor: -1 });
    await fixture.send('CreateTopics', {
      name: '__share_group_state',
      configs: [],
      numPartitions: -1,
      replicationFactor: -1,
    });
    await cluster.runFor(COORDINATOR_LOAD_MS);
    return fixture;
  }

  /** The node that leads no partitions. */
  get otherNodeId(): number {
    return NODES.find((id) => id !== this.nodeId) ?? -1;
  }

  /** Default field values for a valid request. */
  get defaults(): Values {
    const timeouts = {
      sessionTimeoutMs: LONG_TIMEOUT_MS,
      rebalanceTimeoutMs: LONG_TIMEOUT_MS,
      transactionTimeoutMs: LONG_TIMEOUT_MS,
    };
    const partitions = { partitionIndexes: 0 };
    return { ...timeouts, ...partitions, timeoutMs: 5_000, clusterId: CLUSTER_ID, brokerIds: this.nodeId };
  }

  /** Returns the APIs that the connection's listener advertises. */
  async advertisedApis(client: TestClient): Promise<AdvertisedApi[]> {
    const software = { clientSoftwareName: 'test', clientSoftwareVersion: '1' };
    const { apiKeys } = await this.cluster.call(client, 'ApiVersions', 3, software);
    return (apiKeys as { apiKey: number; minVersion: number; maxVersion: number }[]).map((advertised) => {
      const api = apiByKey(advertised.apiKey);
      assert.ok(api !== null);
      // Produce advertises versions that no longer have a schema.
      const first = Math.max(advertised.minVersion, stableVersions(api.request).minVersion);
      return {
        api,
        versions: Array.from({ length: advertised.maxVersion - first + 1 }, (_, i) => first + i),
      };
    });
  }

  /**
   * Sends a request and asserts that it succeeds. By default, uses the latest version and the super user's
   * connection.
   */
  async send(name: string, values: Values, version?: number, client = this.admin): Promise<UntypedMessage> {
    const { request } = apiByName(name);
    const sentVersion = version ?? stableVersions(request).maxVersion;
    const body = fill(request.fields(), sentVersion, { ...this.defaults, ...values });
    const response = await this.cluster.call(client, name, sentVersion, body);
    assert.deepEqual(errorsIn(response), [], `${name} failed during setup`);
    return response;
  }

  /** Returns a name that is unique within this fixture. */
  newName(kind: string): string {
    return `${kind}-${++this.#count}`;
  }

  /** Returns a unique topic name and registers it for `deleteTopics`. */
  newTopicName(): string {
    const name = this.newName('topic');
    this.#topics.push(name);
    return name;
  }

  /** Creates a topic with one partition and two records. */
  async topic(brokerIds: readonly number[] = [this.nodeId]): Promise<Values> {
    const name = this.newTopicName();
    const shape = { numPartitions: -1, replicationFactor: -1, configs: [], brokerIds };
    const [topicId] = valuesIn(await this.send('CreateTopics', { name, ...shape }), /^topicId$/);
    const topic = { '#topicName': name, topicId };
    await this.send('Produce', { ...topic, acks: 1, records: batchOf(['a', 'b']) });
    return topic;
  }

  /** Deletes the topics created so far, to keep the cluster small. */
  async deleteTopics(): Promise<void> {
    const { topics } = this.cluster.image;
    const topicNames = this.#topics.splice(0).filter((name) => topics.byName(name) !== undefined);
    if (topicNames.length > 0)
      await this.send('DeleteTopics', { topics: topicNames.map((name) => ({ name })) });
  }

  /** Creates a topic and an empty group that has committed an offset for it. */
  async committedOffset(): Promise<Values> {
    const values = { ...(await this.topic()), '#groupId': this.newName('group') };
    await this.send('OffsetCommit', { ...values, committedOffset: 1 });
    return values;
  }

  /** Creates a classic group whose only member has joined, but not yet synced. */
  async joinedMember(): Promise<Values> {
    const group = { '#groupId': this.newName('group'), protocolType: 'test', protocolName: 'range' };
    // Version 3 is the last in which a new member joins without a MEMBER_ID_REQUIRED round trip.
    const { memberId, generationId } = await this.send('JoinGroup', { ...group, name: 'range' }, 3);
    return { ...group, memberId, generationId };
  }

  /** Creates a stable classic group with one member. */
  async stableMember(): Promise<Values> {
    const member = await this.joinedMember();
    await this.send('SyncGroup', member);
    return member;
  }

  /** Creates a topic and initializes a transactional producer. */
  async producer(): Promise<Values> {
    const ids = { '#transactionalId': this.newName('transaction'), '#groupId': this.newName('group') };
    const { producerId, producerEpoch } = await this.send('InitProducerId', ids, 5);
    const epochs = { producerEpoch, v3AndBelowProducerEpoch: producerEpoch };
    return { ...(await this.topic()), ...ids, ...epochs, '#producerId': producerId };
  }

  /** Creates a transaction that has written a record and is still open. */
  async transaction(): Promise<Values> {
    const values = await this.producer();
    const producer = {
      producerId: Number(values['#producerId']),
      producerEpoch: Number(values['producerEpoch']),
    };
    const records = batchOf(['c'], { ...producer, baseSequence: 0, transactional: true });
    await this.send('Produce', { ...values, acks: -1, records });
    return values;
  }

  /** Snapshots all state that a request could change, as strings that each start with the kind of state. */
  async state(): Promise<Set<string>> {
    const { cluster } = this;
    // Brokers report the directories of new replicas in the background.
    await cluster.clock.driveUntilTrue(() => !this.#hasUnassignedReplica(), 5_000);
    const entries = new Set(
      Array.from(cluster.image.toRecords(false), ({ type, value }) => `${type} ${toJson(value)}`),
    );
    for (const { name, id, partitions } of cluster.image.topics.all()) {
      for (const [index, partition] of partitions) {
        entries.add(`Partition ${name}-${index} ${id} ${toJson(partition)}`);
        const log = cluster.broker(this.nodeId).partition(name, index)?.log;
        if (log) entries.add(`Log ${name}-${index} ${log.logStartOffset}..${log.logEndOffset}`);
      }
    }
    const { groups } = await this.send('ListGroups', {});
    const { transactionStates } = await this.send('ListTransactions', { producerIdFilters: [] });
    for (const group of groups as unknown[]) entries.add(`Group ${toJson(group)}`);
    for (const transaction of transactionStates as unknown[])
      entries.add(`Transaction ${toJson(transaction)}`);
    return entries;
  }

  /** Returns the entries that were added or removed since an earlier `state` snapshot. */
  async changesSince(before: ReadonlySet<string>): Promise<string[]> {
    const after = await this.state();
    return [...before, ...after].filter((entry) => before.has(entry) !== after.has(entry));
  }

  #hasUnassignedReplica(): boolean {
    const partitions = [...this.cluster.image.topics.all()].flatMap((topic) => [
      ...topic.partitions.values(),
    ]);
    return partitions.some(({ directories }) => directories.some(isReservedDirectory));
  }
}
