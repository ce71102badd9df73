import { formatBytes, pluralize } from '../../base/units.ts';
import type { Admin } from '../../client/admin/admin.ts';
import { describeLogDirs } from '../../client/admin/cluster-description.ts';
import type { GroupAdmin } from '../../client/admin/group-admin.ts';
import { describeMirrors } from '../../client/admin/mirror-admin.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import { normalizeTopicName } from '../../metadata/topics/topic-names.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import { checkFailback } from '../catalog/failback.ts';
import { someNames } from '../catalog/problems.ts';
import type { SourceReport } from './source-report.ts';
import { describeConfigs, ResourceType } from '../../client/admin/configs.ts';
import { DURABILITY_CONFIGS } from '../catalog/topic-configs.ts';

/** Finds the conflicts between a checked source and the cluster that would mirror it. */
export async function checkDestination(
  admin: Admin,
  groups: GroupAdmin,
  settings: MirrorSettings,
  report: SourceReport,
): Promise<void> {
  const { clusterId, brokers } = await admin.describeCluster();
  if (settings.source.kind === 'cluster' && clusterId === report.clusterId)
    return report.addBlocker(
      'same-cluster',
      null,
      'The source and the destination have the same cluster ID.',
    );
  await checkTopicNames(admin, clusterId, settings, report);
  const copied = new Set(report.groupIds);
  const shared = (await groups.listGroups()).map(({ groupId }) => groupId).filter((id) => copied.has(id));
  if (shared.length > 0)
    report.addWarning(
      'group-exists',
      null,
      `These groups exist on both sides, and are copied only while they are inactive on the destination: ${someNames(shared)}.`,
    );
  if ((settings.replicationFactor ?? 0) > brokers.length)
    report.addBlocker(
      'too-few-brokers',
      null,
      `The destination has only ${pluralize(brokers.length, 'broker')}. Lower --replication-factor.`,
    );
  const unreplicated: string[] = [];
  let [neededBytes, freeBytes] = [0, 0];
  for (const { name, replicationFactor } of report.topics) {
    const replicas = Math.min(brokers.length, settings.replicationFactor ?? replicationFactor ?? 1);
    neededBytes += replicas * (report.sizes.get(name)?.bytes ?? 0);
    if (replicas === 1 && (replicationFactor ?? 1) > 1) unreplicated.push(name);
  }
  if (unreplicated.length > 0)
    report.addWarning(
      'unreplicated',
      null,
      `These topics are replicated on the source, but their copies would have one replica: ${someNames(unreplicated)}. ` +
        (brokers.length === 1 ? 'Add brokers to the destination first.' : 'Raise --replication-factor.'),
    );
  if (brokers[0] !== undefined) await checkDurability(admin, brokers[0].nodeId, settings, report);
  for (const { nodeId } of brokers)
    for (const { usableBytes } of await describeLogDirs(admin, nodeId)) freeBytes += usableBytes ?? Infinity;
  if (neededBytes > freeBytes)
    report.addWarning(
      'disk-space',
      null,
      `The replicas need about ${formatBytes(neededBytes)}, but the destination has ${formatBytes(freeBytes)} free.`,
    );
}

async function checkDurability(
  admin: Admin,
  brokerId: number,
  settings: MirrorSettings,
  report: SourceReport,
): Promise<void> {
  const [defaults] = await describeConfigs(
    admin,
    [{ type: ResourceType.BROKER, name: String(brokerId) }],
    DURABILITY_CONFIGS.map(({ brokerName }) => brokerName),
  );
  if (defaults?.error)
    return report.addWarning(
      'less-durable',
      null,
      `The copies may be less durable than the source: ${defaults.error.message}.`,
    );
  for (const { name, brokerName, safety } of DURABILITY_CONFIGS) {
    const value =
      settings.topicConfigs.get(name) ??
      defaults?.configs.find((config) => config.name === brokerName)?.value ??
      '';
    const weakened = report.topics.filter(
      ({ configs }) => safety(configs?.get(name) ?? value) > safety(value),
    );
    if (weakened.length > 0)
      report.addWarning(
        'less-durable',
        null,
        `The copies of these topics would have ${name}=${value}, which is less safe than on the source: ` +
          `${someNames(weakened.map((topic) => topic.name))}. Use --topic-config, or alter the copies.`,
      );
  }
}

async function checkTopicNames(
  admin: Admin,
  clusterId: string | null,
  settings: MirrorSettings,
  report: SourceReport,
): Promise<void> {
  const owners = new Map<string, string>();
  for (const mirror of await describeMirrors(admin, null))
    for (const { name, phase } of mirror.topics) if (!isWritablePhase(phase)) owners.set(name, mirror.name);
  const existing = new Map(
    (await admin.describeTopics(null)).map((topic) => [normalizeTopicName(topic.name), topic]),
  );
  for (const source of report.topics) {
    const { name } = source;
    const local = existing.get(normalizeTopicName(name));
    if (local === undefined) continue;
    if (owners.has(name))
      report.addBlocker('topic-exists', name, `Mirror ${owners.get(name)} already copies ${name}.`);
    else if (
      name === '_schemas' &&
      local.partitions.length <= source.partitionCount &&
      (await isEmpty(admin, local))
    )
      continue;
    else if (settings.isFailback && local.name === name) {
      const endOffsets = await endOffsetsOf(admin, local);
      const outcome = checkFailback(report.mirrors, source, {
        clusterId,
        topicId: local.topicId,
        endOffsets,
      });
      if (typeof outcome !== 'string') continue;
      report.addBlocker(
        'topic-exists',
        name,
        `${name} cannot fail back, because ${outcome}. Save the records that you need and delete it on the ` +
          `destination, or use --exclude-topic ${name}.`,
      );
    } else
      report.addBlocker(
        'topic-exists',
        name,
        `${local.name} exists on the destination. Delete it, or use --exclude-topic ${name}.`,
      );
  }
}

/** The registry creates its topic at startup, and a mirror adopts it while it is empty. */
async function isEmpty(admin: Admin, topic: TopicInfo): Promise<boolean> {
  return (await endOffsetsOf(admin, topic)).every((offset) => offset === 0);
}

async function endOffsetsOf(admin: Admin, { name: topic, partitions }: TopicInfo): Promise<number[]> {
  const queries = partitions.map(({ partition }) => ({ topic, partition, timestampMs: OffsetSpec.LATEST }));
  return (await admin.listOffsets(queries)).map(({ offset }) => offset);
}
