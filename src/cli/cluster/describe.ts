import type { ClusterInfo } from '../../client/admin.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  type BrokerDescription,
  describeBrokers,
  describeFeatures,
  type FeatureDescription,
} from '../../client/cluster-description.ts';
import { describeQuorum, type QuorumDescription } from '../../client/quorum-admin.ts';
import { METADATA_VERSION_FEATURE } from '../../metadata/metadata-version.ts';
import { releaseOf } from '../../metadata/releases.ts';
import type { ConnectionFlags } from '../command-options.ts';
import { inSession, type Session } from '../session.ts';
import { type LackingTopic, lackingInternalTopics } from '../topics/internal-replicas.ts';
import { counted, tableLines } from '../table.ts';
import { type Controllers, findControllersIfPossible } from './controllers.ts';
import { type NodeDescription, nodesOf } from './nodes.ts';

/** Implements `odradek cluster` without a subcommand. */
export async function describeCluster(flags: ConnectionFlags): Promise<void> {
  await inSession(flags, async (session) => {
    const { admin } = session;
    const { clusterId, ...known } = await admin.describeCluster();
    const features = await describeFeatures(admin);
    const quorum = await unlessUnsupported(describeQuorum(admin)).catch((error: unknown) => {
      if (!(error instanceof ClientError)) throw error;
      session.fail(error);
      return null;
    });
    // Brokers report an arbitrary broker as the controller, so use the quorum leader instead.
    const controllerId = quorum?.leaderId ?? null;
    const brokers = session.ofControllers ? [] : await brokersOf(session, known);
    const nodes = nodesOf({ brokers, quorum, controllers: await controllersOf(session, brokers, quorum) });
    const lacking = session.ofControllers ? [] : await lackingInternalTopics(admin);
    if (session.json) {
      const lackingTopics = lacking.map(({ topic, replicas, configured, setting }) => ({
        topic,
        replicas,
        configured,
        setting,
      }));
      const described = { clusterId, controllerId, nodes, brokers, features, quorum, lackingTopics };
      session.out(JSON.stringify(described, null, 2));
      return;
    }
    const controller = controllerId === null ? '' : `, controller ${controllerId}`;
    session.out(`cluster ${clusterId ?? '(unknown ID)'}${controller}`);
    printNodes(session, nodes);
    printFeatures(session, features);
    if (quorum !== null) printQuorum(session, quorum);
    printLacking(session, lacking);
  });
}

async function brokersOf({ admin }: Session, known: Pick<ClusterInfo, 'brokers'>) {
  const told = await unlessUnsupported(describeBrokers(admin));
  return told ?? known.brokers.map((broker) => ({ ...broker, isFenced: false }));
}

/** Queries the controllers only if the quorum has an observer that is not a registered broker. */
async function controllersOf(
  session: Session,
  brokers: readonly BrokerDescription[],
  quorum: QuorumDescription | null,
): Promise<Controllers> {
  if (quorum === null) return new Map();
  const known = new Set(brokers.map(({ nodeId }) => nodeId));
  const isClear = quorum.replicas.every(({ nodeId, role }) => role !== 'observer' || known.has(nodeId));
  return isClear ? new Map() : await findControllersIfPossible(session, quorum);
}

/** Resolves to null if the broker does not support the API. */
async function unlessUnsupported<T>(answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ClientError && error.reason === 'VERSION_UNSUPPORTED') return null;
    throw error;
  }
}

function printNodes(session: Session, nodes: readonly NodeDescription[]): void {
  const rows = nodes.map(({ nodeId, roles, host, port, rack, state }) => [
    nodeId,
    roles.join(', '),
    host === null ? '' : `${host.includes(':') ? `[${host}]` : host}:${port}`,
    rack ?? '',
    state ?? '',
  ]);
  print(session, ['NODE', 'ROLES', 'ADDRESS', 'RACK', 'STATE'], rows);
}

function printFeatures(session: Session, features: readonly FeatureDescription[]): void {
  const levelText = (name: string, level: number) => {
    const release = name === METADATA_VERSION_FEATURE ? releaseOf(level) : null;
    return release === null ? String(level) : `${level} (${release})`;
  };
  const rows = features.map(({ name, level, supported }) => [
    name,
    levelText(name, level),
    supported === null ? '' : supported.map((one) => levelText(name, one)).join(' to '),
  ]);
  if (rows.length > 0) print(session, ['FEATURE', 'LEVEL', 'SUPPORTED'], rows);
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
  for (const line of tableLines(['NODE', 'ROLE', 'END', 'LAG', 'CAUGHT UP', 'ADDRESS'], rows))
    session.out(`  ${line}`);
}

function printLacking(session: Session, lacking: readonly LackingTopic[]): void {
  if (lacking.length === 0) return;
  session.out('');
  for (const { topic, replicas, configured, setting } of lacking)
    session.out(`${topic} has ${counted(replicas, 'replica')}, but ${setting} is ${configured}.`);
  session.out('Run "odradek topics reassign --internal" to add the missing replicas.');
}

function print(session: Session, head: readonly string[], rows: readonly (string | number)[][]): void {
  session.out('');
  for (const line of tableLines(head, rows)) session.out(`  ${line}`);
}
