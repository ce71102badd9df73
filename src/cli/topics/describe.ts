import { ErrorCode } from '../../base/errors.ts';
import type { TopicConfigs } from '../../client/admin.ts';
import { brokerAnswer } from '../../client/client-error.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata.ts';
import type { EligibleReplicas } from '../../client/replica-states.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { inSession, type Session } from '../session.ts';
import { withNearestTopic } from '../suggestion.ts';
import { counted } from '../table.ts';
import { eligibleReplicas, withEligible } from './eligible-replicas.ts';
import { topicSummary } from './list.ts';
import { type RegexFlags, selectedTopics, visible } from './matching.ts';
import { describePicked, picksPartitions, type ReplicaFilterFlags } from './replica-filter.ts';

export interface DescribeFlags extends ConnectionFlags, RegexFlags, ReplicaFilterFlags {
  readonly internal?: boolean;
  readonly allConfigs?: boolean;
}

/** `earliest` and `latest` are null if the partition's leader is unavailable. */
interface DescribedPartition extends EligibleReplicas {
  readonly partition: number;
  readonly leader: number | null;
  readonly leaderEpoch: number | null;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly earliest: number | null;
  readonly latest: number | null;
}

/** Implements `odradek topics describe`. */
export function describeTopics(names: readonly string[], flags: DescribeFlags): Promise<void> {
  return inSession(flags, async (session) => {
    const wanted = await selectedTopics(session, names, flags);
    const found = await session.admin.describeTopics(wanted.length === 0 ? null : wanted);
    const isPicked = picksPartitions(flags);
    // Replica health filters always include internal topics, whose availability matters just as much.
    const topics = wanted.length === 0 ? visible(found, isPicked || (flags.internal ?? false)) : found;
    const known = topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
    for (const { name, errorCode } of topics) {
      if (errorCode === ErrorCode.NONE) continue;
      const error = brokerAnswer(`describe topic ${name}`, errorCode);
      session.fail(await withNearestTopic(session, error, name));
    }
    const configs = await session.admin.describeTopicConfigs(known.map(({ name }) => name));
    for (const { error } of configs) if (error !== null) session.fail(error);
    if (isPicked) {
      await describePicked(session, known, configs, flags);
      return;
    }
    const partitions = await describedPartitions(session, known);
    const described = known.map((topic, i) => ({
      ...topicSummary(topic),
      configs: configsOf(configs[i], flags.allConfigs ?? false),
      partitions: partitions.get(topic.name) ?? [],
    }));
    if (session.json) session.out(JSON.stringify(described, null, 2));
    else for (const [i, topic] of described.entries()) print(session, topic, i === 0);
  });
}

interface DescribedTopic {
  readonly name: string;
  readonly topicId: string;
  readonly internal: boolean;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string | null>>;
  readonly partitions: readonly DescribedPartition[];
}

function configsOf(configs: TopicConfigs | undefined, all: boolean): Record<string, string | null> {
  const wanted = configs?.configs.filter(({ isDefault }) => all || !isDefault) ?? [];
  return Object.fromEntries(wanted.map(({ name, value }) => [name, value]));
}

async function describedPartitions(
  session: Session,
  topics: readonly TopicInfo[],
): Promise<Map<string, DescribedPartition[]>> {
  const led = topics.flatMap(({ name, partitions }) =>
    partitions.filter(({ leader }) => leader >= 0).map(({ partition }) => ({ topic: name, partition })),
  );
  const offsets = async (timestampMs: number) => {
    const queries = led.map((place) => ({ ...place, timestampMs }));
    // A partition may have lost its leader since the metadata was fetched.
    const answers = await session.admin.listOffsets(queries, undefined, { passesLeaderless: true });
    const found = answers.filter(({ error }) => error === null);
    return new Map(found.map(({ topic, partition, offset }) => [`${topic}-${partition}`, offset]));
  };
  const earliest = await offsets(OffsetSpec.EARLIEST);
  const latest = await offsets(OffsetSpec.LATEST);
  const eligible = await eligibleReplicas(session, topics);
  return new Map(
    topics.map(({ name, partitions }) => [
      name,
      partitions.map(({ partition, leader, leaderEpoch, replicas, isr }) => ({
        partition,
        leader: leader < 0 ? null : leader,
        leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch,
        replicas,
        isr,
        ...eligible(name, partition),
        earliest: earliest.get(`${name}-${partition}`) ?? null,
        latest: latest.get(`${name}-${partition}`) ?? null,
      })),
    ]),
  );
}

function print(session: Session, topic: DescribedTopic, isFirst: boolean): void {
  if (!isFirst) session.out('');
  const { name, topicId, internal, partitions, replicationFactor } = topic;
  const kind = internal ? ', internal' : '';
  session.out(
    `${name}  ${counted(partitions.length, 'partition')}, replication factor ${replicationFactor}${kind}, id ${topicId}`,
  );
  for (const [config, value] of Object.entries(topic.configs)) session.out(`  ${config}=${value ?? ''}`);
  const rows = partitions.map((partition) => [
    partition.partition,
    partition.leader,
    partition.replicas.join(','),
    partition.isr.join(','),
    partition.earliest,
    partition.latest,
  ]);
  const head = ['PARTITION', 'LEADER', 'REPLICAS', 'IN SYNC', 'EARLIEST', 'LATEST'];
  for (const line of withEligible(head, rows, partitions)) session.out(`  ${line}`);
}
