/** Defines the tools that describe the cluster, which serve as health checks. */
import { Command } from 'commander';
import { BrokerError } from '../../base/broker-error.ts';
import { pluralize } from '../../base/units.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { describeQuorum, type QuorumReplica } from '../../client/admin/quorum-admin.ts';
import { ClientError } from '../../client/client-error.ts';
import type { ApiVersionRange } from '../../client/connection/api-version-table.ts';
import { uptimeMs } from '../../io/process/process.ts';
import { apiName } from '../../protocol/api-keys.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { type Session, withSession } from '../session.ts';
import { waitForBrokers } from './wait.ts';
import { CONNECTION_OPTIONS, toolConnection, type ToolFlags, toolWithOptions, withOptions } from './tool.ts';

interface ClusterFlags extends ToolFlags {
  /** The older name of `--command-config`. */
  readonly config?: string;
}

/** Short enough for a health check in a container that cannot reach its own published port. */
const BROKER_TIMEOUT_MS = 1_000;

export function brokerApiVersionsTool(): Command {
  return toolWithOptions(CONNECTION_OPTIONS).action((flags: ToolFlags) =>
    withSession({ ...toolConnection(flags), toleratesUnreachableBrokers: true }, async (session) => {
      await requireBrokers(session, 1);
      const { brokers } = await session.admin.describeCluster();
      const reports = brokers.map(async ({ nodeId, host, port, rack }) => {
        // Kafka reports an unreachable broker without failing.
        const [first, ...rest] = await session.admin.apiVersions(nodeId, BROKER_TIMEOUT_MS).then(
          (ranges) => [
            '(',
            ...ranges.map((range, i) => formatApiVersions(range) + (i < ranges.length - 1 ? ',' : '')),
            ')',
          ],
          (error: unknown) =>
            error instanceof ClientError ? [`ERROR: ${error.message}`] : Promise.reject(error),
        );
        return [`${host}:${port} (id: ${nodeId} rack: ${rack} isFenced: false) -> ${first}`, ...rest];
      });
      for (const line of (await Promise.all(reports)).flat()) session.out(line);
    }),
  );
}

function formatApiVersions({ apiKey, minVersion, maxVersion }: ApiVersionRange): string {
  const range = minVersion === maxVersion ? minVersion : `${minVersion} to ${maxVersion}`;
  return `\t${apiName(apiKey)}(${apiKey}): ${range} [usable: ${maxVersion}]`;
}

export function clusterTool(): Command {
  const tool = new Command();
  withOptions(tool.command('cluster-id'), [
    '-b, --bootstrap-server <host:port>',
    '-C, --bootstrap-controller <host:port>',
    '-c, --command-config <file>',
    '--config <file>',
  ]).action((flags: ClusterFlags) =>
    withSession(toolConnection({ commandConfig: flags.config, ...flags }), async (session) => {
      session.out(`Cluster ID: ${(await session.admin.describeCluster()).clusterId}`);
    }),
  );
  return tool;
}

export function metadataQuorumTool(): Command {
  const tool = withOptions(new Command(), [...CONNECTION_OPTIONS, '--bootstrap-controller <host:port>']);
  withOptions(tool.command('describe'), ['--status', '--replication']).action(
    (flags: { readonly status?: boolean; readonly replication?: boolean }) => {
      if (flags.status === flags.replication)
        throw new UsageError('specify either --status or --replication');
      return withSession(toolConnection(tool.opts()), flags.status === true ? printStatus : printReplication);
    },
  );
  return tool;
}

async function printStatus(session: Session): Promise<void> {
  const { leaderId, leaderEpoch, highWatermark, replicas } = await describeQuorum(session.admin);
  const voters = replicas.filter(({ role }) => role !== 'observer');
  const [slowest] = voters.toSorted((a, b) => b.lag - a.lag);
  const leaderMs = voters.find(({ role }) => role === 'leader')?.lastCaughtUpMs ?? null;
  const slowestMs = slowest?.lastCaughtUpMs ?? null;
  const status = {
    ClusterId: (await session.admin.describeCluster()).clusterId,
    LeaderId: leaderId,
    LeaderEpoch: leaderEpoch,
    HighWatermark: highWatermark,
    MaxFollowerLag: slowest?.lag ?? 0,
    MaxFollowerLagTimeMs: leaderMs === null || slowestMs === null ? -1 : leaderMs - slowestMs,
    CurrentVoters: formatReplicas(voters),
    CurrentObservers: formatReplicas(replicas.filter(({ role }) => role === 'observer')),
  };
  for (const [name, value] of Object.entries(status)) session.out(`${`${name}:`.padEnd(24)}${value}`);
}

function formatReplicas(replicas: readonly QuorumReplica[]): string {
  const nodes = replicas.map(({ nodeId, directoryId, endpoints }) => ({
    id: nodeId,
    ...(directoryId === ZERO_UUID ? {} : { directoryId }),
    ...(endpoints.length === 0 ? {} : { endpoints }),
  }));
  return JSON.stringify(nodes).replaceAll(/":|,/g, '$& ');
}

const ROLE_NAMES = { leader: 'Leader', follower: 'Follower', observer: 'Observer' } as const;

async function printReplication(session: Session): Promise<void> {
  const { replicas } = await describeQuorum(session.admin);
  const header = 'NodeId DirectoryId LogEndOffset Lag LastFetchTimestamp LastCaughtUpTimestamp Status';
  const rows = replicas
    .toSorted((a, b) => Number(b.role === 'leader') - Number(a.role === 'leader'))
    .map(({ nodeId, directoryId, logEndOffset, lag, lastFetchMs, lastCaughtUpMs, role }) =>
      [nodeId, directoryId, logEndOffset, lag, lastFetchMs ?? -1, lastCaughtUpMs ?? -1, ROLE_NAMES[role]].map(
        String,
      ),
    );
  for (const line of formatTable(header.split(' '), rows)) session.out(line);
}

/** `cub` is the readiness utility of Confluent's images. */
export function cubTool(): Command {
  const tool = new Command();
  withOptions(tool.command('kafka-ready <brokers> <timeout-seconds>'), [
    '-b, --bootstrap-server <host:port>',
    '-c, --config <file>',
  ]).action((brokers: string, seconds: string, flags: ClusterFlags) => {
    const count = parseInteger('broker count', brokers);
    const connection = toolConnection({ ...flags, commandConfig: flags.config });
    const timeout = `${parseInteger('timeout', seconds, 1)}s`;
    return withSession({ ...connection, timeout }, (session) => requireBrokers(session, count));
  });
  return tool;
}

/** The timeout includes the wait for the first connection. */
async function requireBrokers(session: Session, count: number): Promise<void> {
  const live = await waitForBrokers(session, count, session.timeoutMs - uptimeMs());
  if (live < count)
    throw new BrokerError('UNHEALTHY', `expected ${pluralize(count, 'broker')} but found only ${live}`);
}
