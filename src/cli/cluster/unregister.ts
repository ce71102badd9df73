import { isOperationalError } from '../../base/printable.ts';
import { type BrokerDescription, describeBrokers } from '../../client/admin/cluster-description.ts';
import {
  isSilent,
  describeQuorum,
  unregisterBroker,
  unregisterController,
} from '../../client/admin/quorum-admin.ts';
import { type ConnectionFlags, parseInteger } from '../command-options.ts';
import { formatSomePartitions } from '../../client/format-partitions.ts';
import { withSession, type Session } from '../session.ts';
import { PreconditionError } from './precondition-error.ts';
import { sleep } from '../../io/sleep.ts';

export interface UnregisterFlags extends ConnectionFlags {
  readonly force?: boolean;
}

/** A partition that may be left without a complete replica. */
interface AtRiskPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Longer than the 500 ms between a running broker's metadata fetches. */
const POLL_INTERVAL_MS = 1_000;
/** Number of consecutive polls in which the fetch time must advance; see `isFetching`. */
const POLL_COUNT = 2;
/** The reported timestamp of a single fetch can vary slightly between responses. */
const CLOCK_JITTER_MS = 100;

/** Implements `odradek cluster unregister`. */
export async function unregisterBrokers(brokers: readonly string[], flags: UnregisterFlags): Promise<void> {
  const ids = [...new Set(brokers.map((text) => parseInteger('broker', text)))];
  await withSession(flags, async (session) => {
    // Controllers cannot list brokers, so the registration check is skipped when connected to one.
    const registered = session.bootstrapsFromControllers ? null : await describeBrokers(session.admin);
    for (const id of ids) {
      const broker = registered?.find(({ nodeId }) => nodeId === id);
      if (registered !== null && broker === undefined)
        throw new PreconditionError(
          `broker ${id} is not registered; registered brokers: ` +
            `${registered.map(({ nodeId }) => nodeId).join(', ')}`,
        );
      if (flags.force !== true) await checkBrokerStopped(session, id, broker);
    }
    if (flags.force !== true) await checkNoPartitionsAtRisk(session, ids);
    for (const id of ids) {
      await unregisterBroker(session.admin, id);
      if (!session.json) session.out(`Unregistered broker ${id}.`);
    }
    if (session.json) session.out(JSON.stringify({ unregistered: ids }, null, 2));
  });
}

/** Implements `odradek cluster unregister-controller`. */
export async function unregisterControllers(
  controllers: readonly string[],
  flags: ConnectionFlags,
): Promise<void> {
  const ids = [...new Set(controllers.map((text) => parseInteger('controller', text)))];
  await withSession(flags, async (session) => {
    const { replicas } = await describeQuorum(session.admin);
    // A voter can become the active controller, so its supported feature levels must keep counting.
    const voter = replicas.find(({ nodeId, role }) => ids.includes(nodeId) && role !== 'observer');
    if (voter !== undefined)
      throw new PreconditionError(
        `controller ${voter.nodeId} is a voter; run "odradek cluster remove-controller ${voter.nodeId}" and ` +
          'stop it first',
      );
    for (const id of ids) {
      await unregisterController(session.admin, id);
      if (!session.json) session.out(`Unregistered controller ${id}.`);
    }
    if (session.json) session.out(JSON.stringify({ unregistered: ids }, null, 2));
  });
}

/** @throws PreconditionError if the brokers may hold the only complete replica of a partition */
async function checkNoPartitionsAtRisk(session: Session, ids: readonly number[]): Promise<void> {
  const atRisk = await (session.bootstrapsFromControllers ? findAtRiskViaController : findAtRiskViaBroker)(
    session,
    ids,
  );
  if (atRisk.length === 0) return;
  throw new PreconditionError(
    `broker ${ids.join(', ')} may have the only complete replica of ` +
      `${formatSomePartitions(atRisk)}; start the broker and run "odradek cluster ` +
      `decommission ${ids.join(' ')}", or use --force to leave these partitions offline`,
  );
}

/**
 * Metadata responses omit eligible leader replicas, so only a leader on another broker proves that a copy
 * exists.
 */
async function findAtRiskViaBroker(session: Session, ids: readonly number[]): Promise<AtRiskPartition[]> {
  return (await session.admin.describeTopics(null)).flatMap(({ name: topic, partitions }) =>
    partitions
      .filter(({ leader }) => leader < 0 || ids.includes(leader))
      .filter(({ replicas }) => replicas.some((id) => ids.includes(id)))
      .map(({ partition }) => ({ topic, partition })),
  );
}

/** @throws PreconditionError if the metadata log cannot be read */
async function findAtRiskViaController(session: Session, ids: readonly number[]): Promise<AtRiskPartition[]> {
  const { readControllerMetadata } = await import('./controller-metadata.ts');
  const image = await readControllerMetadata(session).catch((error: unknown) => {
    if (!(error instanceof Error && isOperationalError(error))) throw error;
    throw new PreconditionError(
      `cannot check whether broker ${ids.join(', ')} has the only replica of a partition ` +
        `(${error.message}); use --bootstrap-server, or skip the check with --force`,
    );
  });
  const { cluster, topics } = image;
  const isLeaving = (id: number): boolean => cluster.brokers.has(id) && ids.includes(id);
  const isRemaining = (id: number): boolean => cluster.brokers.has(id) && !ids.includes(id);
  return [...topics.all()].flatMap((topic) =>
    [...topic.inOrder()]
      .filter(
        ([, { replicas, isr, elr }]) =>
          replicas.some(isLeaving) && !isr.some(isRemaining) && !elr.some(isRemaining),
      )
      .map(([partition]) => ({ topic: topic.name, partition })),
  );
}

/**
 * Rejects a running broker. Brokers register only at startup, so it would stay out of the cluster until it
 * restarts.
 * @throws PreconditionError if the broker is running
 */
async function checkBrokerStopped(
  session: Session,
  id: number,
  broker: BrokerDescription | undefined,
): Promise<void> {
  const address = broker === undefined ? '' : ` at ${broker.host}:${broker.port}`;
  const advice = 'stop it first, or use --force to exclude it from the cluster until it restarts';
  if (broker?.isFenced === false)
    throw new PreconditionError(`broker ${id}${address} is active or was active very recently; ${advice}`);
  if (!(await isFetching(session, id))) return;
  const status = broker === undefined ? 'is running' : 'is fenced but still running';
  throw new PreconditionError(`broker ${id}${address} ${status} and fetching metadata; ${advice}`);
}

/**
 * Whether the node is still fetching metadata. A stopped node's last fetch can complete shortly after it
 * exits, so the fetch time must advance on every poll.
 */
export async function isFetching(session: Session, id: number): Promise<boolean> {
  const { clock } = session.ports;
  let previous = await lastFetchTimeMs(session, id);
  for (let poll = 0; poll < POLL_COUNT; poll++) {
    if (previous === null) return false;
    await sleep(clock, POLL_INTERVAL_MS);
    const latest = await lastFetchTimeMs(session, id);
    if (latest === null || latest - previous < CLOCK_JITTER_MS) return false;
    previous = latest;
  }
  return true;
}

/** Returns the time of the node's last metadata fetch, or null if it has not fetched recently. */
async function lastFetchTimeMs({ admin }: Session, id: number): Promise<number | null> {
  const quorum = await describeQuorum(admin);
  const times = quorum.replicas
    .filter((replica) => replica.nodeId === id && !isSilent(replica, quorum))
    .map(({ lastFetchMs }) => lastFetchMs ?? 0);
  return times.length === 0 ? null : Math.max(...times);
}
