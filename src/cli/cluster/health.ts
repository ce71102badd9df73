/** Implements `odradek cluster health`. */
import {
  type BrokerDescription,
  describeBrokers,
  describeLogDirs,
} from '../../client/admin/cluster-description.ts';
import { describeQuorum } from '../../client/admin/quorum-admin.ts';
import { ClientError } from '../../client/client-error.ts';
import { BrokerError } from '../../base/broker-error.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { formatSomePartitions } from '../groups/topic-argument.ts';
import { formatBytes, pluralize } from '../output/table.ts';
import { type Session, withSession } from '../session.ts';
import { findUndersizedInternalTopics } from '../topics/internal-replicas.ts';
import { filterPartitions } from '../topics/replica-filter.ts';
import { isSilent } from './nodes.ts';

const MIN_FREE_DISK_SHARE = 0.05;

interface Finding {
  /** A warning does not make the cluster unhealthy. */
  readonly severity: 'error' | 'warning';
  /** Stable, for scripts. */
  readonly code: string;
  readonly message: string;
  readonly action: string;
}

/** Most severe first. A partition is reported only under the first that applies. */
const PARTITION_CHECKS = [
  {
    filter: { unavailable: true },
    code: 'offline_partitions',
    summary: 'without a leader',
    action: 'Start a broker that was in sync. "odradek topics elect-leaders --unclean" may lose records.',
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

export async function checkHealth(flags: ConnectionFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const brokers = await describeBrokers(session.admin);
    // The checks run concurrently, so that their timeouts do not add up.
    const results = await Promise.all([
      checkQuorum(session).catch(
        asFinding(
          'quorum_unavailable',
          'No active controller responds',
          'Start a majority of the controllers.',
        ),
      ),
      ...brokers.map((broker) => checkBroker(session, broker)),
      checkPartitions(session).catch(
        asFinding('check_failed', 'Cannot check the partitions', 'Try another broker.'),
      ),
      checkInternalTopics(session).catch((error: unknown) => {
        if (!(error instanceof ClientError)) throw error;
        // The check of the broker that was asked reports a timeout or a failed connection.
        return error.retriable ? [] : [skippedInternalTopics(error)];
      }),
    ]);
    const findings = results.flat();
    const errorCount = findings.filter(({ severity }) => severity === 'error').length;
    if (session.json) session.out(JSON.stringify({ healthy: errorCount === 0, findings }, null, 2));
    else {
      for (const { severity, message, action } of findings) {
        session.out(`${severity}: ${message}`);
        session.out(`  ${action}`);
      }
      if (errorCount === 0) session.out('The cluster is healthy.');
    }
    if (errorCount > 0)
      session.fail(
        new BrokerError('UNHEALTHY', `the cluster is unhealthy: ${pluralize(errorCount, 'error')}`),
      );
  });
}

async function checkQuorum({ admin }: Session): Promise<Finding[]> {
  const quorum = await describeQuorum(admin);
  return quorum.replicas
    .filter((replica) => replica.role === 'follower' && isSilent(replica, quorum))
    .map(({ nodeId }) => ({
      severity: 'error',
      code: 'voter_down',
      message: `Controller ${nodeId} is not fetching from the quorum leader.`,
      action: `Start it, or run "odradek cluster remove-controller ${nodeId}" if it is permanently lost.`,
    }));
}

async function checkBroker(
  session: Session,
  { nodeId, host, port, isFenced }: BrokerDescription,
): Promise<Finding[]> {
  const name = `Broker ${nodeId} at ${host}:${port}`;
  if (isFenced) {
    const action = `Start it, or run "odradek cluster decommission ${nodeId}" if it is permanently lost.`;
    return [{ severity: 'error', code: 'broker_fenced', message: `${name} is fenced.`, action }];
  }
  return await checkLogDirs(session, nodeId).catch(
    asFinding(
      'broker_unreachable',
      `${name} does not respond`,
      'Check the process and its advertised.listeners.',
    ),
  );
}

async function checkLogDirs({ admin }: Session, broker: number): Promise<Finding[]> {
  return (await describeLogDirs(admin, broker)).flatMap(
    ({ path, error, totalBytes, usableBytes }): Finding[] => {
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
    },
  );
}

async function checkPartitions(session: Session): Promise<Finding[]> {
  const topics = await session.admin.describeTopics(null);
  const configs = await session.admin.describeTopicConfigs(topics.map(({ name }) => name));
  const findings: Finding[] = [];
  const reported = new Set<object>();
  for (const { filter, code, summary, action } of PARTITION_CHECKS) {
    // Brokers cap min.insync.replicas at the number of replicas, so a full ISR is never a problem.
    const matches = (await filterPartitions(session, topics, configs, filter)).filter(
      ({ info }) =>
        !reported.has(info) && ('unavailable' in filter || info.isr.length < info.replicas.length),
    );
    if (matches.length === 0) continue;
    for (const { info } of matches) reported.add(info);
    const partitions = matches.map(({ topic, info }) => ({ topic, partition: info.partition }));
    const message = `${pluralize(matches.length, 'partition')} ${summary}: ${formatSomePartitions(partitions)}.`;
    findings.push({ severity: 'error', code, message, action });
  }
  return findings;
}

async function checkInternalTopics({ admin }: Session): Promise<Finding[]> {
  return (await findUndersizedInternalTopics(admin)).map(({ topic, replicas, configured, setting }) => ({
    severity: 'warning',
    code: 'undersized_internal_topic',
    message: `${topic} has ${pluralize(replicas, 'replica')}, but ${setting} is ${configured}.`,
    action: 'Run "odradek topics reassign --internal".',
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
