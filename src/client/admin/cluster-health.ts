/** The health checks behind `odradek cluster health` and the console's overview. */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey, topicsOf } from '../../base/partition-key.ts';
import { formatBytes, pluralize } from '../../base/units.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import {
  type Finding,
  NodeFindingsRequest,
  NodeFindingsResponse,
} from '../../protocol/extensions/node-findings.ts';
import { defineCall } from '../apis.ts';
import { ClientError, WrongClusterError } from '../client-error.ts';
import { formatSomePartitions } from '../format-partitions.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import type { Admin } from './admin.ts';
import { checkAwaitedReplicas } from './awaited-replicas.ts';
import { checkBalancer } from './balancer-findings.ts';
import {
  type BrokerDescription,
  describeBrokers,
  describeLogDirs,
  type LogDirDescription,
} from './cluster-description.ts';
import { describeConfigs, type ResourceConfigs, ResourceType } from './configs.ts';
import { checkInheritedMinIsr, checkStateMinIsr } from './inherited-min-isr.ts';
import { findUndersizedInternalTopics, stateTopicNames } from './internal-replicas.ts';
import { INTERNAL_REPLICATION_FACTORS } from '../../protocol/internal-replication-factors.ts';
import { filterPartitions } from './partition-filter.ts';
import { describeQuorum, isSilent, type QuorumDescription, type QuorumReplica } from './quorum-admin.ts';
import { hasWorkers, machinesById } from '../machines.ts';
import { checkSingleReplicas } from './single-replica-topics.ts';
import { tryListReassignments } from './replica-states.ts';

const MIN_FREE_DISK_SHARE = 0.05;
const MAX_TOPICS_PER_REQUEST = 1_000;
/** How long a failed connection is retried. A slow one has the full request timeout. */
const CONNECT_RETRY_MS = 4_000;
export const NODE_FINDINGS = defineCall(NodeFindingsRequest, NodeFindingsResponse);

/** Supplies the descriptions that the checks read, so that a caller can share them with other work. */
export interface HealthSource {
  readonly admin: Admin;
  brokers(): Promise<readonly BrokerDescription[]>;
  topics(): Promise<readonly TopicInfo[]>;
  quorum(): Promise<QuorumDescription>;
  logDirs(broker: number): Promise<readonly LogDirDescription[]>;
}

/** Most severe first. A partition is reported only under the first that applies. */
const PARTITION_CHECKS = [
  {
    filter: { unavailable: true },
    code: 'offline_partitions',
    summary: 'without a leader',
    action:
      'Start a broker that was in sync. "odradek topics elect-leaders --unclean --all" may lose records.',
  },
  {
    filter: { underMinIsr: true },
    code: 'under_min_isr_partitions',
    summary: 'below min.insync.replicas, rejecting acks=all writes',
    action: 'Bring the missing replicas back; see "odradek topics describe --under-min-isr".',
  },
  {
    filter: { underReplicated: true },
    code: 'under_replicated_partitions',
    summary: 'with out-of-sync replicas',
    action: 'Check for a stopped or slow broker; see "odradek topics describe --under-replicated".',
  },
] as const;

export function uncachedSource(admin: Admin): HealthSource {
  return {
    admin,
    brokers: () => describeBrokers(admin),
    topics: () => admin.describeTopics(null),
    quorum: () => describeQuorum(admin),
    logDirs: (broker) => describeLogDirs(admin, broker),
  };
}

/**
 * A check that the cluster rejects, for example for lack of an ACL, yields the code `check_failed`.
 * @throws ClientError if the brokers cannot be listed
 */
export async function findHealthProblems(source: HealthSource): Promise<Finding[]> {
  const brokers = await source.brokers();
  // Refreshes the addresses that the broker checks connect to.
  const { clusterId } = await source.admin.describeCluster();
  const brokerFindings = Promise.all(brokers.map((broker) => checkBroker(source, broker, clusterId))).then(
    (all) =>
      brokers.flatMap(({ nodeId }, i) => (all[i] ?? []).map((found) => ({ ...found, brokers: [nodeId] }))),
  );
  const topics = source.topics();
  const minIsrs = topics.then((all) => describeMinIsr(source.admin, all));
  // The checks run concurrently, so that their timeouts do not add up.
  const results = await Promise.all([
    checkQuorum(source).catch(
      asFinding(
        'quorum_unavailable',
        'No active controller responds',
        'Start a majority of the controllers.',
      ),
    ),
    brokerFindings.then(mergeIdentical),
    Promise.all([topics, minIsrs])
      .then(async ([all, configs]) => [
        ...(await checkPartitions(source, all, configs)),
        ...(await checkSharedMachines(source.admin, brokers, all)),
      ])
      .catch(asFinding('check_failed', 'Cannot check the partitions', 'Try another broker.')),
    brokerFindings
      .then(async (found) =>
        found.some(({ code }) => code === 'broker_unreachable' || code === 'wrong_advertised_address')
          ? []
          : checkOutgrownTopics(source, brokers, await topics, await minIsrs),
      )
      .catch((error: unknown) => {
        if (!(error instanceof ClientError)) throw error;
        // The check of the broker that was asked reports a timeout or a failed connection.
        return error.retriable ? [] : [skippedInternalTopics(error)];
      }),
    checkBalancer(source.admin, brokers),
  ]);
  return [...checkDuplicateAddresses(brokers), ...results.flat()];
}

/** Every broker reports a problem of the whole cluster. */
function mergeIdentical(findings: readonly Finding[]): Finding[] {
  const merged = new Map<string, Finding>();
  for (const { brokers = [], ...finding } of findings) {
    const key = JSON.stringify(finding);
    merged.set(key, { ...finding, brokers: [...new Set([...(merged.get(key)?.brokers ?? []), ...brokers])] });
  }
  return [...merged.values()];
}

/** A fenced broker may have been replaced at the same address. */
function checkDuplicateAddresses(brokers: readonly BrokerDescription[]): Finding[] {
  const live = brokers.filter(({ isFenced }) => !isFenced);
  return [...Map.groupBy(live, ({ host, port }) => `${host}:${port}`)]
    .filter(([, sharing]) => sharing.length > 1)
    .map(([address, sharing]) => ({
      ...wrongAddress(`Brokers ${sharing.map(({ nodeId }) => nodeId).join(', ')} all advertise ${address}.`),
      brokers: sharing.map(({ nodeId }) => nodeId),
    }));
}

function wrongAddress(message: string): Finding {
  const action = "Set advertised.listeners to each broker's own address, and restart it.";
  return { severity: 'error', code: 'wrong_advertised_address', message, action };
}

async function checkQuorum(source: HealthSource): Promise<Finding[]> {
  const quorum = await source.quorum();
  return quorum.replicas
    .filter((replica) => replica.role === 'follower' && isSilent(replica, quorum))
    .map((voter) => ({ severity: 'error', code: 'voter_down', ...explainSilentVoter(voter, quorum) }));
}

function explainSilentVoter(
  { nodeId, directoryId }: QuorumReplica,
  quorum: QuorumDescription,
): Pick<Finding, 'message' | 'action'> {
  const message = `Controller ${nodeId} is not fetching from the quorum leader.`;
  // Only the voters of a dynamic quorum have directory IDs.
  if (directoryId === ZERO_UUID)
    return { message, action: 'Start it. A voter cannot be removed from a static quorum.' };
  const remove = `"odradek cluster remove-controller ${nodeId}"`;
  const isObserving = quorum.replicas.some(
    (replica) => replica.nodeId === nodeId && !isSilent(replica, quorum),
  );
  if (!isObserving) return { message, action: `Start it, or run ${remove} if it is permanently lost.` };
  return {
    message: `Controller ${nodeId} is running with a new metadata directory, so it cannot vote.`,
    action: `Run ${remove}, then "odradek cluster add-controller ${nodeId}".`,
  };
}

async function checkBroker(
  source: HealthSource,
  { nodeId, host, port, isFenced, machineId, workerIndex = 0 }: BrokerDescription,
  clusterId: string | null,
): Promise<Finding[]> {
  const worker = workerIndex === 0 ? '' : ` (worker ${workerIndex} of node ${machineId})`;
  const name = `Broker ${nodeId}${worker} at ${host}:${port}`;
  if (isFenced) {
    const action = `Start it. If it is permanently lost, add a replacement and run "odradek cluster decommission ${nodeId}".`;
    return [{ severity: 'error', code: 'broker_fenced', message: `${name} is fenced.`, action }];
  }
  const onError = asFinding(
    'broker_unreachable',
    `${name} does not respond`,
    'Start it if it is down. Otherwise, check the network and its advertised.listeners.',
  );
  const wrongCluster = wrongAddress(
    `Broker ${nodeId} advertises ${host}:${port}, which belongs to another cluster.`,
  );
  const findings: Finding[] = [];
  try {
    // The client does not verify an address that is also a bootstrap address.
    if ((await source.admin.clusterIdAt(nodeId, CONNECT_RETRY_MS)) !== clusterId) return [wrongCluster];
    // In this order, because describing the directories may wait for a disk.
    findings.push(...(await describeFindings(source.admin, nodeId)));
    const diskFindings = await checkLogDirs(source, nodeId);
    // Worker 0 reports the space that all workers share.
    findings.push(...diskFindings.filter(({ code }) => workerIndex === 0 || code !== 'low_disk_space'));
  } catch (error) {
    if (error instanceof WrongClusterError) return [wrongCluster];
    findings.push(...onError(error));
  }
  return findings;
}

/** Returns the problems that a broker reports about itself. Apache Kafka reports none. */
async function describeFindings(admin: Admin, broker: number): Promise<Finding[]> {
  const { findings } = await admin.request(NODE_FINDINGS, () => ({ topics: [], findingsOnly: true }), broker);
  return findings.map(({ severity, code, message, action }) => ({
    severity: severity === 'error' ? 'error' : 'warning',
    code,
    message,
    action,
  }));
}

async function checkLogDirs(source: HealthSource, broker: number): Promise<Finding[]> {
  return (await source.logDirs(broker)).flatMap(({ path, error, totalBytes, usableBytes }): Finding[] => {
    const name = `Log directory ${path} of broker ${broker}`;
    if (error !== null) {
      const action = 'Replace the disk and restart the broker.';
      return [{ severity: 'error', code: 'log_dir_offline', message: `${name} is offline.`, action }];
    }
    if (totalBytes === null || usableBytes === null || usableBytes >= totalBytes * MIN_FREE_DISK_SHARE)
      return [];
    const message = `${name} has only ${formatBytes(usableBytes)} of ${formatBytes(totalBytes)} free.`;
    return [
      { severity: 'warning', code: 'low_disk_space', message, action: 'Shorten retention or add space.' },
    ];
  });
}

async function checkPartitions(
  source: HealthSource,
  topics: readonly TopicInfo[],
  configs: readonly ResourceConfigs[],
): Promise<Finding[]> {
  const findings: Finding[] = [];
  const reported = new Set<object>();
  for (const { filter, code, summary, action } of PARTITION_CHECKS) {
    // Brokers cap min.insync.replicas at the number of replicas, so a full ISR never blocks writes.
    const matches = (await filterPartitions(source.admin, topics, configs, filter)).filter(
      ({ info }) =>
        !reported.has(info) && ('unavailable' in filter || info.isr.length < info.replicas.length),
    );
    if (matches.length === 0) continue;
    for (const { info } of matches) reported.add(info);
    const partitions = matches.map(({ topic, info }) => ({ topic, partition: info.partition }));
    const message = `${pluralize(matches.length, 'partition')} ${summary}: ${formatSomePartitions(partitions)}.`;
    const missing = matches.flatMap(({ info }) =>
      info.replicas.filter((id) => info.leader < 0 || !info.isr.includes(id)),
    );
    const brokers = [...new Set(missing)].sort((a, b) => a - b);
    findings.push({ severity: 'error', code, message, action, topics: topicsOf(matches).sort(), brokers });
  }
  return [
    ...findings,
    ...checkReplicationFactors(topics, configs),
    ...checkInheritedMinIsr(topics, configs),
    ...(await checkAwaitedReplicas(source.admin, topics)),
  ];
}

/** Such a topic accepts acks=all writes with fewer copies than its minimum ISR promises. */
function checkReplicationFactors(
  topics: readonly TopicInfo[],
  configs: readonly ResourceConfigs[],
): Finding[] {
  const minIsrs = new Map(configs.map(({ name, configs: [minIsr] }) => [name, Number(minIsr?.value)]));
  const matches = topics.flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ replicas }) => replicas.length < (minIsrs.get(topic) ?? 0))
      .map(({ partition }) => ({ topic, partition })),
  );
  const findings: Finding[] = [];
  if (matches.length > 0)
    findings.push({
      severity: 'warning',
      code: 'replication_factor_below_min_isr',
      message: `${pluralize(matches.length, 'partition')} with fewer replicas than min.insync.replicas: ${formatSomePartitions(matches)}.`,
      action:
        'Add replicas with "odradek topics reassign TOPIC -r COUNT", or lower min.insync.replicas for these topics.',
      topics: topicsOf(matches).sort(),
    });
  const failure = configs.find(
    ({ error }) => error?.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  )?.error;
  if (failure)
    findings.push({
      severity: 'warning',
      code: 'check_failed',
      message: `Cannot check min.insync.replicas of every topic (${failure.message}).`,
      action: 'This check needs DescribeConfigs on the topics.',
    });
  return findings;
}

/** Finds placements by a controller that ignores machines. A move between two workers is not a problem. */
async function checkSharedMachines(
  admin: Admin,
  brokers: readonly BrokerDescription[],
  topics: readonly TopicInfo[],
): Promise<Finding[]> {
  if (!hasWorkers(brokers)) return [];
  const machines = machinesById(brokers);
  const sharesMachine = (ids: readonly number[]): boolean =>
    new Set(ids.map((id) => machines.get(id) ?? id)).size < ids.length;
  const suspects = topics.flatMap(({ name: topic, partitions }) =>
    partitions.filter(({ replicas }) => sharesMachine(replicas)).map((info) => ({ ...info, topic })),
  );
  if (suspects.length === 0) return [];
  const reassignments = await tryListReassignments(admin);
  // A move may have completed since the topics were described.
  const latest = new Map(
    (await admin.describeTopics(topicsOf(suspects))).map(({ name, partitions }) => [name, partitions]),
  );
  const matches = suspects.filter(({ topic, partition }) => {
    const { replicas = [], isr = [] } = latest.get(topic)?.[partition] ?? {};
    // Without the list, any replica outside the ISR may be the target of a move.
    if (reassignments === null) return sharesMachine(isr);
    const removing = reassignments.get(partitionKey(topic, partition))?.removing ?? [];
    return sharesMachine(isr) || sharesMachine(replicas.filter((id) => !removing.includes(id)));
  });
  if (matches.length === 0) return [];
  return [
    {
      severity: 'error',
      code: 'replicas_share_machine',
      message: `${pluralize(matches.length, 'partition')} with several replicas on one machine: ${formatSomePartitions(matches)}.`,
      action:
        'Run "odradek cluster rebalance". The replication factor must not exceed the number of machines.',
      topics: topicsOf(matches).sort(),
    },
  ];
}

async function describeMinIsr(admin: Admin, topics: readonly TopicInfo[]): Promise<ResourceConfigs[]> {
  const resources = topics.map(({ name }) => ({ type: ResourceType.TOPIC, name }));
  const configs: ResourceConfigs[] = [];
  for (let start = 0; start < resources.length; start += MAX_TOPICS_PER_REQUEST) {
    const batch = resources.slice(start, start + MAX_TOPICS_PER_REQUEST);
    configs.push(...(await describeConfigs(admin, batch, ['min.insync.replicas'])));
  }
  return configs;
}

/** Finds the topics that still have the settings of a smaller cluster. */
async function checkOutgrownTopics(
  source: HealthSource,
  brokers: readonly BrokerDescription[],
  topics: readonly TopicInfo[],
  minIsrs: readonly ResourceConfigs[],
): Promise<Finding[]> {
  const stateTopics = await stateTopicNames(source.admin);
  const isState = ({ name }: TopicInfo): boolean => stateTopics.includes(name);
  const others = topics.filter((topic) => !isState(topic));
  return [
    ...(await checkInternalTopics(source, topics)),
    ...checkStateMinIsr(
      topics.filter((topic) => isState(topic) || INTERNAL_REPLICATION_FACTORS.has(topic.name)),
      minIsrs,
    ),
    ...(await checkSingleReplicas(source.admin, brokers, others, minIsrs)),
  ];
}

async function checkInternalTopics(
  { admin }: HealthSource,
  topics: readonly TopicInfo[],
): Promise<Finding[]> {
  const undersized = await findUndersizedInternalTopics(admin, topics);
  return undersized.map(({ topic, replicas, configured, setting, leftoverSetting }) => ({
    severity: 'warning',
    code: 'undersized_internal_topic',
    message: `${topic} has ${pluralize(replicas, 'replica')}, but ${setting} is ${configured}.`,
    action: `Run "odradek topics reassign --internal"${leftoverSetting === null ? '' : `, and remove ${leftoverSetting}=1 from the nodes' files`}.`,
    topics: [topic],
  }));
}

function skippedInternalTopics({ message }: ClientError): Finding {
  return {
    severity: 'warning',
    code: 'check_failed',
    message: `Cannot check the replication factor of the internal topics (${message}).`,
    action: 'This check needs DescribeConfigs on the cluster.',
  };
}

/** Reports a request that timed out or failed to connect as `code`, and a rejected one as `check_failed`. */
function asFinding(code: string, summary: string, action: string): (error: unknown) => Finding[] {
  return (error) => {
    if (!(error instanceof ClientError)) throw error;
    if (error.retriable)
      return [{ severity: 'error', code, message: `${summary} (${error.message}).`, action }];
    const permissions =
      'The checks need Describe on the cluster, and Describe and DescribeConfigs on topics.';
    return [{ severity: 'error', code: 'check_failed', message: error.message, action: permissions }];
  };
}
