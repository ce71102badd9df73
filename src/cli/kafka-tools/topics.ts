/** Defines `kafka-topics`. */
import type { Command } from 'commander';
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { describeConfigs, ResourceType } from '../../client/admin/configs.ts';
import { filterPartitions } from '../../client/admin/partition-filter.ts';
import type { OngoingReassignment } from '../../client/admin/reassignments.ts';
import { type EligibleReplicas, tryListReassignments } from '../../client/admin/replica-states.ts';
import type { PartitionInfo, TopicInfo } from '../../client/metadata-cache.ts';
import { ConfigSource } from '../../config/dynamic/config-synonyms.ts';
import { type ConnectionFlags, parseInteger, UsageError } from '../command-options.ts';
import { type Session, withSession } from '../session.ts';
import { type NewTopicFlags, parseNewTopic } from '../topics/create.ts';
import { fetchEligibleReplicas } from '../topics/eligible-replicas.ts';
import { skipRegistryTopics, visibleTopics } from '../topics/matching.ts';
import { hasReplicaFilter } from '../topics/replica-filter.ts';
import { checkRisks, checkScriptRisks } from '../topics/risks.ts';
import { waitForBrokers } from './wait.ts';
import { type ToolFlags, toolWithActions } from './tool.ts';
import { compileTopicPattern } from './topic-pattern.ts';

interface TopicsFlags extends ToolFlags, NewTopicFlags {
  readonly topic?: string;
  readonly replicaAssignment?: string;
  readonly ifExists?: boolean;
  readonly ifNotExists?: boolean;
  readonly excludeInternal?: boolean;
  readonly topicsWithOverrides?: boolean;
  readonly underReplicatedPartitions?: boolean;
  readonly underMinIsrPartitions?: boolean;
  readonly atMinIsrPartitions?: boolean;
  readonly unavailablePartitions?: boolean;
}

const TOPIC = '--topic <topic>';
const PARTITIONS = '--partitions <count>';

/** Init containers often wait for one broker only, and rely on the JVM's startup time for the others. */
const REPLICA_WAIT_MS = 5_000;

export function topicsTool(): Command {
  return toolWithActions<TopicsFlags>({
    '--list': { optional: [TOPIC, '--exclude-internal'], run: list },
    '--create': {
      required: [TOPIC],
      optional: [
        PARTITIONS,
        '--replication-factor <count>',
        '--replica-assignment <id:id,...>',
        '--config <name=value>...',
        '--if-not-exists',
      ],
      run: create,
    },
    '--describe': {
      optional: [
        TOPIC,
        '--if-exists',
        '--exclude-internal',
        '--topics-with-overrides',
        '--under-replicated-partitions',
        '--under-min-isr-partitions',
        '--at-min-isr-partitions',
        '--unavailable-partitions',
      ],
      run: describe,
    },
    '--alter': { required: [TOPIC, PARTITIONS], optional: ['--if-exists'], run: alter },
    '--delete': { required: [TOPIC], optional: ['--if-exists'], run: remove },
  });
}

function list(flags: TopicsFlags, connection: ConnectionFlags): Promise<void> {
  return withSession(connection, async (session) => {
    const topics = await findTopics(session, { ...flags, ifExists: true });
    for (const { name } of topics) session.out(name);
    // Kafka prints an empty line for an empty list.
    if (topics.length === 0) session.out('');
  });
}

function create(flags: TopicsFlags, connection: ConnectionFlags): Promise<void> {
  const topic = { name: flags.topic ?? '', ...parseNewTopic(flags), ...parseAssignments(flags) };
  return withSession(connection, async (session) => {
    await waitForBrokers(session, topic.replicationFactor ?? 1, REPLICA_WAIT_MS);
    for (const { name, error } of await session.admin.createTopics([topic])) {
      if (error === null) session.out(`Created topic ${name}.`);
      else if (error.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS || flags.ifNotExists !== true) throw error;
    }
  });
}

function parseAssignments({ replicaAssignment, partitions, replicationFactor }: TopicsFlags) {
  if (replicaAssignment === undefined) return {};
  if ((partitions ?? replicationFactor) !== undefined)
    throw new UsageError('--replica-assignment cannot be combined with --partitions or --replication-factor');
  const assignments = replicaAssignment.split(',').map((replicas, partitionIndex) => ({
    partitionIndex,
    brokerIds: replicas.split(':').map((id) => parseInteger('--replica-assignment', id.trim())),
  }));
  return { assignments };
}

function alter(flags: TopicsFlags, connection: ConnectionFlags): Promise<void> {
  const count = parseInteger('--partitions', flags.partitions ?? '', 1);
  return withSession(connection, async (session) => {
    const names = await findTopicsToChange(session, flags);
    if (names.length === 0) return;
    await checkScriptRisks(session, [{ kind: 'add-partitions', topics: names }], 'odradek topics alter');
    for (const { error } of await session.admin.createPartitions(names, count))
      if (error !== null) session.fail(error);
  });
}

function remove(flags: TopicsFlags, connection: ConnectionFlags): Promise<void> {
  return withSession(connection, async (session) => {
    const names = await findTopicsToChange(session, flags);
    if (names.length === 0) return;
    // Deleting a topic by its name does exactly what was asked.
    await checkRisks(session, [{ kind: 'delete-topics', topics: names }], { force: true });
    for (const { error } of await session.admin.deleteTopics(names)) if (error !== null) session.fail(error);
  });
}

function describe(flags: TopicsFlags, connection: ConnectionFlags): Promise<void> {
  const filter = {
    underReplicated: flags.underReplicatedPartitions ?? false,
    underMinIsr: flags.underMinIsrPartitions ?? false,
    atMinIsr: flags.atMinIsrPartitions ?? false,
    unavailable: flags.unavailablePartitions ?? false,
  };
  const onlyOverrides = flags.topicsWithOverrides ?? false;
  if (onlyOverrides && hasReplicaFilter(filter))
    throw new UsageError('--topics-with-overrides cannot be combined with a partition filter');
  return withSession(connection, async (session) => {
    const topics = await findTopics(session, flags);
    const resources = topics.map(({ name }) => ({ type: ResourceType.TOPIC, name }));
    const configs = await describeConfigs(session.admin, resources, null);
    for (const { error } of configs) if (error !== null) throw error;
    const elrFor = await fetchEligibleReplicas(session, topics);
    // A reassignment completes as soon as its replicas are in sync.
    const isInSync = topics.every(({ partitions }) =>
      partitions.every(({ isr, replicas }) => isr.length === replicas.length),
    );
    const reassignments = isInSync ? null : await tryListReassignments(session.admin);
    const reassignmentOf = (topic: string, partition: number) =>
      reassignments?.get(partitionKey(topic, partition));
    const printPartition = (topic: string, info: PartitionInfo): void =>
      session.out(
        formatPartition(
          topic,
          { ...info, ...elrFor(topic, info.partition) },
          reassignmentOf(topic, info.partition),
        ),
      );
    if (hasReplicaFilter(filter)) {
      for (const { topic, info } of await filterPartitions(session.admin, topics, configs, filter))
        printPartition(topic, info);
      return;
    }
    for (const [i, topic] of topics.entries()) {
      const overrides = (configs[i]?.configs ?? [])
        .filter(({ source }) => source !== ConfigSource.DEFAULT)
        .map(({ name, value }) => `${name}=${value}`);
      if (!onlyOverrides || overrides.length > 0)
        session.out(formatTopic(topic, overrides, reassignmentOf(topic.name, 0)));
      if (!onlyOverrides) for (const info of topic.partitions) printPartition(topic.name, info);
    }
  });
}

function formatTopic(
  { name, topicId, partitions }: TopicInfo,
  overrides: readonly string[],
  reassignment?: OngoingReassignment,
): string {
  const replicationFactor = (partitions[0]?.replicas.length ?? 0) - (reassignment?.adding.length ?? 0);
  return (
    `Topic: ${name}\tTopicId: ${topicId}\tPartitionCount: ${partitions.length}` +
    `\tReplicationFactor: ${replicationFactor}\tConfigs: ${overrides.join()}`
  );
}

function formatPartition(
  topic: string,
  state: PartitionInfo & EligibleReplicas,
  reassignment?: OngoingReassignment,
): string {
  const { partition, leader, replicas, isr, elr, lastKnownElr } = state;
  return (
    `\tTopic: ${topic}\tPartition: ${partition}\tLeader: ${leader < 0 ? 'none' : leader}` +
    `\tReplicas: ${replicas.join()}\tIsr: ${isr.join()}` +
    (reassignment
      ? `\tAdding Replicas: ${reassignment.adding.join()}\tRemoving Replicas: ${reassignment.removing.join()}`
      : '') +
    `\tElr: ${elr.join()}\tLastKnownElr: ${lastKnownElr.join()}`
  );
}

/** Patterns skip the topics that the brokers and the registry depend on, unless they spell them out. */
async function findTopicsToChange(session: Session, flags: TopicsFlags): Promise<string[]> {
  const named = flags.topic?.split(/[\s,|"']+/) ?? [];
  const matching = (await findTopics(session, flags))
    .filter(({ name, isInternal }) => !isInternal || named.includes(name))
    .map(({ name }) => name);
  return await skipRegistryTopics(session, matching, named);
}

/** @throws BrokerError if `--topic` matches nothing, unless `--if-exists` is set */
async function findTopics({ admin }: Session, flags: TopicsFlags): Promise<TopicInfo[]> {
  const all = visibleTopics(await admin.describeTopics(null), flags.excludeInternal !== true);
  const topics = all.filter(compileTopicPattern(flags.topic));
  if (topics.length === 0 && flags.topic && flags.ifExists !== true)
    throw new BrokerError('NO_MATCH', `Topic '${flags.topic}' does not exist`);
  return topics;
}
