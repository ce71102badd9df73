import { ErrorCode } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { TopicConfigs } from '../../client/admin/admin.ts';
import type { PartitionTiering, TieringReport } from '../../client/admin/tiering-report.ts';
import { responseError } from '../../client/client-error.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { EligibleReplicas } from '../../client/admin/replica-states.ts';
import { MIRROR_CONFIG } from '../../config/topic-config.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';
import { withTopicSuggestion } from '../output/suggestion.ts';
import { pluralize } from '../../base/units.ts';
import { fetchEligibleReplicas, formatTableWithElr } from './eligible-replicas.ts';
import { topicSummary } from './list.ts';
import { type RegexFlags, selectTopics, visibleTopics } from './matching.ts';
import type { ReplicaFilterFlags } from '../../client/admin/partition-filter.ts';
import { describeFilteredPartitions, hasReplicaFilter } from './replica-filter.ts';
import { fetchTiering, TIERING_HEADER, tieringCells } from './tiering.ts';

export interface DescribeTopicsFlags extends ConnectionFlags, RegexFlags, ReplicaFilterFlags {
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
  readonly tiering: PartitionTiering | undefined;
}

/** Implements `odradek topics describe`. */
export function describeTopics(names: readonly string[], flags: DescribeTopicsFlags): Promise<void> {
  return withSession(flags, async (session) => {
    const topicNames = await selectTopics(session, names, flags);
    const metadata = await session.admin.describeTopics(topicNames.length === 0 ? null : topicNames);
    const isFiltered = hasReplicaFilter(flags);
    // With a replica health filter, include internal topics even without `--internal`, because their
    // availability matters just as much.
    const topics =
      topicNames.length === 0 ? visibleTopics(metadata, isFiltered || (flags.internal ?? false)) : metadata;
    const existing = topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE);
    for (const { name, errorCode } of topics) {
      if (errorCode === ErrorCode.NONE) continue;
      const error = responseError(`describe topic ${name}`, errorCode);
      session.fail(await withTopicSuggestion(session, error, name));
    }
    const configs = await session.admin.describeTopicConfigs(existing.map(({ name }) => name));
    for (const { error } of configs) if (error !== null) session.fail(error);
    if (isFiltered) {
      await describeFilteredPartitions(session, existing, configs, flags);
      return;
    }
    const tiered = existing.filter(
      (_, i) => selectConfigs(configs[i], true)['remote.storage.enable']?.toLowerCase() === 'true',
    );
    const report = await fetchTiering(session, tiered);
    const partitions = await describePartitions(session, existing, report);
    const described = existing.map((topic, i) => ({
      ...topicSummary(topic, report),
      configs: selectConfigs(configs[i], flags.allConfigs ?? false),
      partitions: partitions.get(topic.name) ?? [],
    }));
    if (session.json) session.out(JSON.stringify(described, null, 2));
    else for (const [i, topic] of described.entries()) printTopic(session, topic, i === 0);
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

function selectConfigs(
  configs: TopicConfigs | undefined,
  includeDefaults: boolean,
): Record<string, string | null> {
  const selected = configs?.configs.filter(({ isDefault }) => includeDefaults || !isDefault) ?? [];
  return Object.fromEntries(selected.map(({ name, value }) => [name, value]));
}

async function describePartitions(
  session: Session,
  topics: readonly TopicInfo[],
  report: TieringReport,
): Promise<Map<string, DescribedPartition[]>> {
  const withLeader = topics.flatMap(({ name, partitions }) =>
    partitions.filter(({ leader }) => leader >= 0).map(({ partition }) => ({ topic: name, partition })),
  );
  const fetchOffsets = async (timestampMs: number) => {
    const queries = withLeader.map((topicPartition) => ({ ...topicPartition, timestampMs }));
    // A partition may have lost its leader since the metadata was fetched.
    const results = await session.admin.listOffsets(queries, undefined, { allowLeaderless: true });
    const successful = results.filter(({ error }) => error === null);
    return new Map(
      successful.map(({ topic, partition, offset }) => [partitionKey(topic, partition), offset]),
    );
  };
  const earliest = await fetchOffsets(OffsetSpec.EARLIEST);
  const latest = await fetchOffsets(OffsetSpec.LATEST);
  const elrFor = await fetchEligibleReplicas(session, topics);
  return new Map(
    topics.map(({ name, partitions }) => [
      name,
      partitions.map(({ partition, leader, leaderEpoch, replicas, isr }) => ({
        partition,
        leader: leader < 0 ? null : leader,
        leaderEpoch: leaderEpoch < 0 ? null : leaderEpoch,
        replicas,
        isr,
        ...elrFor(name, partition),
        earliest: earliest.get(partitionKey(name, partition)) ?? null,
        latest: latest.get(partitionKey(name, partition)) ?? null,
        tiering: report.partition(name, partition),
      })),
    ]),
  );
}

function printTopic(session: Session, topic: DescribedTopic, isFirst: boolean): void {
  if (!isFirst) session.out('');
  const { name, topicId, internal, partitions, replicationFactor } = topic;
  const kind = internal ? ', internal' : '';
  session.out(
    `${name}  ${pluralize(partitions.length, 'partition')}, replication factor ${replicationFactor}${kind}, id ${topicId}`,
  );
  const mirror = topic.configs[MIRROR_CONFIG];
  if (mirror) session.out(`  Read-only until it is promoted; see "odradek mirror status ${mirror}".`);
  for (const [config, value] of Object.entries(topic.configs)) session.out(`  ${config}=${value ?? ''}`);
  const isTiered = partitions.some(({ tiering }) => tiering !== undefined);
  const rows = partitions.map((partition) => [
    partition.partition,
    partition.leader,
    partition.replicas.join(','),
    partition.isr.join(','),
    partition.earliest,
    partition.latest,
    ...(isTiered ? [partition.tiering?.localStartOffset ?? null, ...tieringCells(partition.tiering)] : []),
  ]);
  const header = ['PARTITION', 'LEADER', 'REPLICAS', 'IN SYNC', 'EARLIEST', 'LATEST'];
  if (isTiered) header.push('LOCAL START', ...TIERING_HEADER);
  for (const line of formatTableWithElr(header, rows, partitions)) session.out(`  ${line}`);
}
