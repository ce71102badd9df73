import { formatBytes } from '../../base/units.ts';
import { isUploadOverdue } from '../../broker/api/cluster/tiering-report.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import type { Finding } from '../../protocol/extensions/node-findings.ts';
import type { TieredReplicaStatus, TieringProblem } from '../../tiering/tiering-status.ts';
import type { NodeContext } from '../node-context.ts';
import type { NodeParts } from '../node-parts.ts';

/** A more recent problem is only a warning, because a retry usually resolves it. */
const PERSISTENT_PROBLEM_MS = 60_000;
const MAX_CAUSE_LENGTH = 500;

const PROBLEMS: Readonly<Record<TieringProblem['kind'], Omit<Finding, 'severity'>>> = {
  store: {
    code: 'remote_store_failing',
    message: 'cannot use the remote store for',
    action:
      'Check the store, its credentials, and that all brokers use the same one. Local logs grow until it works.',
  },
  metadata: {
    code: 'remote_metadata_unavailable',
    message: 'cannot read or write the remote log metadata of',
    action:
      'Check that __remote_log_metadata has enough in-sync replicas and that the brokers may read and write it.',
  },
  local: {
    code: 'remote_upload_blocked',
    message: 'cannot upload a local segment of',
    action: 'Check its disks, or move the leadership to another replica. Later segments wait for this one.',
  },
  missing: {
    code: 'remote_segments_missing',
    message: 'has neither local nor remote segments for some offsets of',
    action:
      'A segment was lost before its upload, or __remote_log_metadata has lost records. Move consumers past the offsets, or run "odradek topics trim".',
  },
  read: {
    code: 'remote_read_failing',
    message: 'cannot read remote segments of',
    action:
      'Check the store, that its bucket and prefix are unchanged, and the object. Consumers of these records wait.',
  },
};

/** Returns one finding for each kind of problem, with its oldest cause, and one for overdue uploads. */
export function tieringFindings(
  replicas: readonly TieredReplicaStatus[],
  nodeId: number,
  wallMs: number,
): Finding[] {
  const problems = replicas.flatMap(({ topic, partition, problem }) =>
    problem === null ? [] : [{ topic, partition, ...problem }],
  );
  const findings = [...Map.groupBy(problems, ({ kind }) => kind)].map(([kind, affected]): Finding => {
    const oldest = affected.reduce((a, b) => (a.sinceMs <= b.sinceMs ? a : b));
    const cause = oldest.message.slice(0, MAX_CAUSE_LENGTH);
    return {
      ...PROBLEMS[kind],
      severity: wallMs - oldest.sinceMs >= PERSISTENT_PROBLEM_MS ? 'error' : 'warning',
      message: `Broker ${nodeId} ${PROBLEMS[kind].message} ${formatSomePartitions(affected)} (${cause}).`,
    };
  });
  const overdue = replicas.filter(isUploadOverdue);
  return overdue.length === 0 ? findings : [...findings, overdueFinding(overdue, nodeId)];
}

function overdueFinding(replicas: readonly TieredReplicaStatus[], nodeId: number): Finding {
  const lagBytes = replicas.reduce((sum, { copyLagBytes }) => sum + copyLagBytes, 0);
  const overdueMs = replicas.reduce((max, { copyOverdueMs }) => Math.max(max, copyOverdueMs), 0);
  return {
    severity: 'warning',
    code: 'remote_upload_overdue',
    message: `Broker ${nodeId} has ${formatBytes(lagBytes)} of ${formatSomePartitions(replicas)} to upload, overdue by up to ${Math.floor(overdueMs / 60_000)} minutes.`,
    action:
      'Check the speed of the store and remote.log.manager.copy.max.bytes.per.second, and run "odradek transactions find-hanging". Local logs grow meanwhile.',
  };
}

/** The controller does not learn that such a replica is offline if it is the only one. */
export function missingStoreFindings({ partitions }: NodeParts, context: NodeContext): Finding[] {
  const { topicSettings, metadataCache, config } = context;
  const offline = [...(partitions?.topics() ?? [])].flatMap((topic) => {
    const [first] = topic.partitions.values();
    const isAffected =
      first?.isOffline && topicSettings.settingsFor(topic.name, metadataCache.image).lacksRemoteStorage;
    return isAffected ? [...topic.partitions.values()] : [];
  });
  if (offline.length === 0) return [];
  return [
    {
      severity: 'error',
      code: 'remote_storage_disabled',
      message: `Broker ${config.nodeId} has no remote storage, so its replicas of ${formatSomePartitions(offline)} are offline.`,
      action: 'Restart it with --remote-storage.',
    },
  ];
}
