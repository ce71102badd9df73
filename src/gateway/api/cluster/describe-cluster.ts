/** Builds the responses of the cluster routes. */
import { ErrorCode } from '../../../base/errors.ts';
import { findHealthProblems } from '../../../client/admin/cluster-health.ts';
import { describeConfigs, ResourceType } from '../../../client/admin/configs.ts';
import { isSilent, leaderTimeMs } from '../../../client/admin/quorum-admin.ts';
import { ClientError } from '../../../client/client-error.ts';
import { ConfigSource } from '../../../config/dynamic/config-synonyms.ts';
import { ApiError } from '../../http/api-error.ts';
import { type ClusterView, orClientError } from './cluster-view.ts';
import type { BrokerConfig, ClusterHealth, ClusterSummary, LogDirList, Quorum } from './model.ts';
import { sortByMachine } from '../../../client/machines.ts';

const CONFIG_SOURCES: Readonly<Record<number, BrokerConfig['source']>> = {
  [ConfigSource.DYNAMIC_BROKER]: 'dynamic-broker',
  [ConfigSource.DYNAMIC_DEFAULT_BROKER]: 'dynamic-cluster',
  [ConfigSource.STATIC_BROKER]: 'static-broker',
  [ConfigSource.DEFAULT]: 'default',
};

export async function summarizeCluster(view: ClusterView): Promise<ClusterSummary> {
  const [{ clusterId }, described, topics] = await Promise.all([
    view.admin.describeCluster(),
    view.brokers(),
    view.topics(),
  ]);
  const probed = await Promise.all(
    described.map(async (broker) => ({
      ...broker,
      isResponding: !broker.isFenced && (await view.isResponding(broker.nodeId)),
    })),
  );
  const brokers = new Map(probed.map((broker) => [broker.nodeId, { ...broker, leaders: 0, replicas: 0 }]));
  const partitions = topics.flatMap((topic) => topic.partitions);
  for (const { leader, replicas } of partitions) {
    for (const broker of replicas.flatMap((nodeId) => brokers.get(nodeId) ?? [])) {
      broker.replicas++;
      if (broker.nodeId === leader) broker.leaders++;
    }
  }
  const internalTopics = topics.filter(({ isInternal }) => isInternal).length;
  return {
    clusterId,
    brokers: sortByMachine([...brokers.values()]),
    topics: topics.length - internalTopics,
    internalTopics,
    partitions: partitions.length,
  };
}

export async function checkClusterHealth(view: ClusterView): Promise<ClusterHealth> {
  const results = await findHealthProblems(view);
  // A rejected check says nothing about the cluster's health.
  const findings = results.filter(({ code }) => code !== 'check_failed');
  const skippedChecks = results.filter(({ code }) => code === 'check_failed').map(({ message }) => message);
  let status: ClusterHealth['status'] = skippedChecks.length > 0 ? 'unknown' : 'healthy';
  if (findings.length > 0)
    status = findings.some(({ severity }) => severity === 'error') ? 'unhealthy' : 'warning';
  return { status, findings, skippedChecks };
}

export async function listLogDirs(view: ClusterView): Promise<LogDirList> {
  const results = await Promise.all(
    sortByMachine(await view.brokers()).map(async ({ nodeId, machineId, isFenced }) => ({
      nodeId,
      machineId,
      logDirs: isFenced ? null : await orClientError(view.logDirs(nodeId)),
    })),
  );
  const list: LogDirList = { logDirs: [], unavailableBrokers: [] };
  for (const { nodeId, machineId, logDirs } of results) {
    if (logDirs === null || logDirs instanceof ClientError) {
      if (logDirs?.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) throw logDirs;
      list.unavailableBrokers.push({ nodeId, message: logDirs?.message ?? 'the broker is fenced' });
      continue;
    }
    for (const { path, error, isCordoned, replicas, totalBytes, usableBytes } of logDirs) {
      list.logDirs.push({
        nodeId,
        machineId,
        path,
        state: error !== null ? 'offline' : isCordoned ? 'cordoned' : 'online',
        replicas: replicas.length,
        sizeBytes: String(replicas.reduce((total, { sizeBytes }) => total + sizeBytes, 0)),
        totalBytes: totalBytes === null ? null : BigInt(totalBytes).toString(),
        usableBytes: usableBytes === null ? null : BigInt(usableBytes).toString(),
      });
    }
  }
  return list;
}

export async function summarizeQuorum(view: ClusterView): Promise<Quorum> {
  const quorum = await view.quorum();
  const nowMs = leaderTimeMs(quorum);
  const members = quorum.replicas.map((replica) => {
    const { nodeId, directoryId, role, logEndOffset, lag, lastFetchMs } = replica;
    return {
      nodeId,
      directoryId,
      role,
      logEndOffset: logEndOffset < 0 ? null : String(logEndOffset),
      lag: logEndOffset < 0 ? null : String(lag),
      lastFetchAgeMs: nowMs === null || lastFetchMs === null ? null : Math.max(nowMs - lastFetchMs, 0),
      isFetching: !isSilent(replica, quorum),
    };
  });
  const { leaderId, leaderEpoch, highWatermark } = quorum;
  return { leaderId, leaderEpoch, highWatermark: String(highWatermark), members };
}

export async function listBrokerConfigs(view: ClusterView, nodeId: number): Promise<BrokerConfig[]> {
  const broker = (await view.brokers()).find((candidate) => candidate.nodeId === nodeId);
  if (broker === undefined)
    throw new ApiError(404, 'BROKER_ID_NOT_REGISTERED', `Broker ${nodeId} is not registered`);
  if (broker.isFenced) throw new ApiError(503, 'BROKER_NOT_AVAILABLE', `Broker ${nodeId} is fenced`);
  await view.admin.describeCluster();
  if (!(await view.isResponding(nodeId)))
    throw new ApiError(503, 'BROKER_NOT_AVAILABLE', `Broker ${nodeId} does not respond`);
  const [result] = await describeConfigs(view.admin, [{ type: ResourceType.BROKER, name: String(nodeId) }]);
  if (result?.error) throw result.error;
  return (result?.configs ?? [])
    .map(({ name, value, source, isSensitive, isReadOnly }) => ({
      name,
      value,
      source: CONFIG_SOURCES[source] ?? 'unknown',
      isSensitive,
      isReadOnly,
    }))
    .sort((a, b) => (a.name < b.name ? -1 : 1));
}
