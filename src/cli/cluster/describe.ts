import type { ClusterInfo } from '../../client/admin/admin.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  type BrokerDescription,
  describeBrokers,
  describeFeatures,
  type FeatureDescription,
} from '../../client/admin/cluster-description.ts';
import { describeConfigs, ResourceType } from '../../client/admin/configs.ts';
import { describeQuorum, type QuorumDescription } from '../../client/admin/quorum-admin.ts';
import { METADATA_VERSION_FEATURE } from '../../metadata/features/metadata-version.ts';
import { releaseOf } from '../../metadata/features/releases.ts';
import { MAINTENANCE_CONFIG, parseBrokerList } from '../../placement/balancer-status.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';
import {
  type UndersizedInternalTopic,
  findUndersizedInternalTopics,
} from '../../client/admin/internal-replicas.ts';
import { formatTable } from '../output/table.ts';
import { pluralize } from '../../base/units.ts';
import { type ControllerEndpointMap, tryFindControllers } from './controllers.ts';
import { type NodeDescription, mergeNodeDescriptions } from './nodes.ts';
import { hasWorkers, sortByMachine } from '../../client/machines.ts';

/** Implements `odradek cluster` without a subcommand. */
export async function describeCluster(flags: ConnectionFlags): Promise<void> {
  await withSession(flags, async (session) => {
    const { admin } = session;
    const { clusterId, ...clusterInfo } = await admin.describeCluster();
    const features = await describeFeatures(admin);
    const quorum = await nullIfUnsupported(describeQuorum(admin)).catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error;
      session.fail(error);
      return null;
    });
    // Brokers report an arbitrary broker as the controller, so use the quorum leader instead.
    const controllerId = quorum?.leaderId ?? null;
    // Controllers do not serve broker or topic metadata.
    const brokers = session.bootstrapsFromControllers ? [] : await fetchBrokers(session, clusterInfo);
    const nodes = mergeNodeDescriptions({
      brokers,
      quorum,
      controllers: await fetchControllers(session, brokers, quorum),
    });
    const maintenance = await fetchMaintenance(session);
    // This needs an advertised address, so it must not hold back the table that shows those addresses.
    const findUndersized = async () =>
      session.bootstrapsFromControllers ? [] : await findUndersizedInternalTopics(admin);
    if (session.json) {
      const undersizedInternalTopics = (await findUndersized()).map(
        ({ topic, replicas, configured, setting }) => ({
          topic,
          replicas,
          configured,
          setting,
        }),
      );
      const output = {
        clusterId,
        controllerId,
        nodes,
        brokers,
        features,
        quorum,
        maintenance,
        undersizedInternalTopics,
      };
      session.out(JSON.stringify(output, null, 2));
      return;
    }
    const controller = controllerId === null ? '' : `, controller ${controllerId}`;
    session.out(`cluster ${clusterId ?? '(unknown ID)'}${controller}`);
    printNodes(session, nodes);
    if (maintenance !== null && maintenance.length > 0) {
      session.out('');
      session.out(`in maintenance: ${maintenance.join(', ')}`);
    }
    printFeatures(session, features);
    if (quorum !== null) printQuorum(session, quorum);
    printUndersizedInternalTopics(session, await findUndersized());
  });
}

/** Includes fenced brokers if the cluster can report them; otherwise returns only the live brokers. */
async function fetchBrokers({ admin }: Session, clusterInfo: Pick<ClusterInfo, 'brokers'>) {
  const described = await nullIfUnsupported(describeBrokers(admin));
  return described ?? clusterInfo.brokers.map((broker) => ({ ...broker, isFenced: false }));
}

/** Reads a broker's copy, which exists under any controller. Returns null if the broker withholds it. */
async function fetchMaintenance({ admin }: Session): Promise<number[] | null> {
  const defaults = { type: ResourceType.BROKER, name: '' };
  const [result] = (await nullIfUnsupported(describeConfigs(admin, [defaults], [MAINTENANCE_CONFIG]))) ?? [];
  if (result?.error !== null) return null;
  const value = result.configs.find(({ name }) => name === MAINTENANCE_CONFIG)?.value;
  return value === null ? null : parseBrokerList(value ?? '');
}

/** Queries the controllers only if the quorum has an observer that is not a registered broker. */
async function fetchControllers(
  session: Session,
  brokers: readonly BrokerDescription[],
  quorum: QuorumDescription | null,
): Promise<ControllerEndpointMap> {
  if (quorum === null) return new Map();
  const brokerIds = new Set(brokers.map(({ nodeId }) => nodeId));
  const allObserversAreBrokers = quorum.replicas.every(
    ({ nodeId, role }) => role !== 'observer' || brokerIds.has(nodeId),
  );
  return allObserversAreBrokers ? new Map() : await tryFindControllers(session, quorum);
}

/** Resolves to null if the broker does not support the API. */
async function nullIfUnsupported<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof ClientError && error.reason === 'VERSION_UNSUPPORTED') return null;
    throw error;
  }
}

function printNodes(session: Session, nodes: readonly NodeDescription[]): void {
  const workerHeader = hasWorkers(nodes) ? ['MACHINE', 'WORKER'] : [];
  const rows = sortByMachine(nodes).map(
    ({ nodeId, machineId, workerIndex, roles, host, port, rack, state }) => [
      nodeId,
      ...(workerHeader.length > 0 ? [machineId ?? nodeId, workerIndex ?? 0] : []),
      roles.join(', '),
      host === null ? '' : `${host.includes(':') ? `[${host}]` : host}:${port}`,
      rack ?? '',
      state ?? '',
    ],
  );
  printTable(session, ['NODE', ...workerHeader, 'ROLES', 'ADDRESS', 'RACK', 'STATE'], rows);
}

function printFeatures(session: Session, features: readonly FeatureDescription[]): void {
  const formatLevel = (name: string, level: number) => {
    const release = name === METADATA_VERSION_FEATURE ? releaseOf(level) : null;
    return release === null ? String(level) : `${level} (${release})`;
  };
  const rows = features.map(({ name, level, supported }) => [
    name,
    formatLevel(name, level),
    supported === null
      ? ''
      : supported.map((supportedLevel) => formatLevel(name, supportedLevel)).join(' to '),
  ]);
  if (rows.length > 0) printTable(session, ['FEATURE', 'LEVEL', 'SUPPORTED'], rows);
}

function printQuorum(session: Session, quorum: QuorumDescription): void {
  const { leaderId, leaderEpoch, highWatermark, replicas } = quorum;
  session.out('');
  session.out(`quorum  leader ${leaderId}, epoch ${leaderEpoch}, high watermark ${highWatermark}`);
  const nowMs = session.ports.clock.wallMs();
  const rows = replicas.map(({ nodeId, role, logEndOffset, lag, lastCaughtUpMs, endpoints }) => [
    nodeId,
    role,
    logEndOffset,
    lag,
    lastCaughtUpMs === null ? '' : `${Math.max(0, Math.round((nowMs - lastCaughtUpMs) / 1000))} s ago`,
    endpoints.join(' '),
  ]);
  for (const line of formatTable(['NODE', 'ROLE', 'END', 'LAG', 'CAUGHT UP', 'ADDRESS'], rows))
    session.out(`  ${line}`);
}

function printUndersizedInternalTopics(
  session: Session,
  undersized: readonly UndersizedInternalTopic[],
): void {
  if (undersized.length === 0) return;
  session.out('');
  for (const { topic, replicas, configured, setting } of undersized)
    session.out(`${topic} has ${pluralize(replicas, 'replica')}, but ${setting} is ${configured}.`);
  session.out('Run "odradek topics reassign --internal" to add the missing replicas.');
}

function printTable(session: Session, header: readonly string[], rows: readonly (string | number)[][]): void {
  session.out('');
  for (const line of formatTable(header, rows)) session.out(`  ${line}`);
}
