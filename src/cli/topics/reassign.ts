import { BrokerError } from '../../base/broker-error.ts';
import { describeBrokers } from '../../client/cluster-description.ts';
import { byPartition, type TopicPartition } from '../../client/consumer-protocol.ts';
import { type PlacedPartition, type PlannedBroker, planPlacement } from '../../client/placement-plan.ts';
import {
  movePartitions,
  movesUnderWay,
  type OngoingMove,
  type PartitionMove,
} from '../../client/reassignments.ts';
import { isInternalTopic } from '../../metadata/internal-topics.ts';
import { type ConnectionFlags, UsageError, wholeNumber } from '../command-options.ts';
import { EndRequest } from '../end-request.ts';
import { partitionsOf, placesText } from '../groups/topic-argument.ts';
import { progress } from '../progress.ts';
import { inSession, type Session } from '../session.ts';
import { counted, tableLines } from '../table.ts';
import { lackingInternalTopics } from './internal-replicas.ts';
import { endThrottle, removeThrottle, startThrottle } from './reassignment-throttle.ts';

export interface ReassignFlags extends ConnectionFlags {
  readonly all?: boolean;
  readonly internal?: boolean;
  readonly brokers?: string;
  readonly awayFrom?: string;
  readonly replicationFactor?: string;
  readonly throttle?: string;
  readonly dryRun?: boolean;
  readonly wait?: boolean;
  readonly status?: boolean;
  readonly cancel?: boolean;
  readonly removeThrottle?: boolean;
}

const POLL_MS = 500;

/** Implements `odradek topics reassign`. */
export async function reassignTopics(texts: readonly string[], flags: ReassignFlags): Promise<void> {
  const { all = false, internal = false, status = false, cancel = false, dryRun = false } = flags;
  if (flags.removeThrottle === true) {
    const values = [flags.throttle, flags.brokers, flags.awayFrom, flags.replicationFactor, ...texts];
    if (all || internal || status || cancel || values.some((value) => value !== undefined))
      throw new UsageError(
        '--remove-throttle applies to the whole cluster and cannot be combined with topics or other ' +
          'reassignment options',
      );
    return await inSession(flags, (session) => removeThrottle(session, dryRun));
  }
  if (status && cancel)
    throw new UsageError('--status and --cancel are mutually exclusive; specify only one');
  if ((status || cancel) && flags.throttle !== undefined)
    throw new UsageError(
      '--throttle cannot be combined with --status or --cancel; to change the throttle of a running ' +
        'reassignment, repeat the original command with the new value',
    );
  if (!status && !cancel && [all, internal, texts.length > 0].filter(Boolean).length !== 1)
    throw new UsageError(
      'specify exactly one of: topics (use topic:0,1 to select partitions), --all or --internal',
    );
  if (internal && flags.replicationFactor !== undefined)
    throw new UsageError(
      '--replication-factor cannot be combined with --internal, which uses the replication factors from ' +
        'the broker config',
    );
  return await inSession(flags, async (session) => {
    const wanted = texts.length === 0 ? null : await partitionsOf(session, texts);
    if (status) showMoves(session, await movesOf(session, wanted));
    else if (cancel) await cancelMoves(session, wanted, dryRun);
    else await move(session, wanted, flags);
    if ((status || cancel) && !dryRun) await endThrottle(session);
  });
}

/**
 * Lists the reassignments in progress for the selected partitions, or for all partitions if `selected` is
 * null.
 */
async function movesOf(
  session: Session,
  wanted: readonly TopicPartition[] | null,
): Promise<readonly OngoingMove[]> {
  const names = wanted && new Set(wanted.map(nameOf));
  const moves = await movesUnderWay(session.admin);
  return moves.filter((one) => names === null || names.has(nameOf(one))).sort(byPartition);
}

function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}

function showMoves(session: Session, moves: readonly OngoingMove[]): void {
  if (session.json) return session.out(JSON.stringify(moves, null, 2));
  if (moves.length === 0) return session.note('No reassignments in progress.');
  const rows = moves.map(({ topic, partition, replicas, adding, removing }) => [
    topic,
    String(partition),
    replicas.join(),
    adding.join(),
    removing.join(),
  ]);
  for (const line of tableLines(['TOPIC', 'PARTITION', 'REPLICAS', 'ADDING', 'REMOVING'], rows))
    session.out(line);
}

async function cancelMoves(
  session: Session,
  wanted: readonly TopicPartition[] | null,
  isDryRun: boolean,
): Promise<void> {
  const moves = (await movesOf(session, wanted)).map(({ topic, partition }) => ({ topic, partition }));
  const cancelled = isDryRun
    ? moves
    : await begin(
        session,
        moves.map((one) => ({ ...one, replicas: null })),
      );
  if (session.json) session.out(JSON.stringify(cancelled, null, 2));
  else if (cancelled.length > 0)
    session.out(`${isDryRun ? 'Would cancel' : 'Canceled'} the reassignment of ${placesText(cancelled)}.`);
  else if (moves.length === 0) session.note('No reassignments in progress.');
}

async function move(
  session: Session,
  wanted: readonly TopicPartition[] | null,
  flags: ReassignFlags,
): Promise<void> {
  const rate =
    flags.throttle === undefined
      ? null
      : wholeNumber('--throttle', flags.throttle, 1, Number.MAX_SAFE_INTEGER);
  const plan = await planned(session, wanted, flags);
  if (flags.dryRun !== true) {
    const journal = rate === null ? undefined : await startThrottle(session, plan, rate);
    // The plan assumes that earlier reassignments will complete, so wait for them too.
    const earlier = (await movesOf(session, wanted)).filter(
      ({ topic }) => flags.internal !== true || isInternalTopic(topic),
    );
    const begun = new Set((await begin(session, plan)).map(nameOf));
    const moving = [
      ...earlier.filter((one) => !begun.has(nameOf(one))),
      ...plan.filter((one) => begun.has(nameOf(one))),
    ];
    const isMoved = flags.wait !== false && (await untilMoved(session, moving));
    if (journal !== undefined) await endThrottle(session, journal);
    if (flags.wait !== false && !isMoved) return;
    if (isMoved) await verifyMoved(session, moving);
  }
  if (session.json) return session.out(JSON.stringify(plan, null, 2));
  if (plan.length === 0) {
    const moving = (await movesOf(session, wanted)).length;
    if (moving === 0) return session.note('No reassignment needed.');
    return session.note(
      `No new reassignment needed; still in progress: ${counted(moving, 'partition')}. Use --status ` +
        'for details.',
    );
  }
  const rows = plan.map(({ topic, partition, replicas }) => [topic, String(partition), replicas.join()]);
  for (const line of tableLines(['TOPIC', 'PARTITION', 'REPLICAS'], rows)) session.out(line);
  return undefined;
}

/** Submits reassignments or cancellations and reports the rejected ones. @returns the accepted partitions */
async function begin(session: Session, moves: readonly PartitionMove[]): Promise<TopicPartition[]> {
  const outcomes = await movePartitions(session.admin, moves);
  for (const { error } of outcomes) if (error !== null) session.fail(error);
  return outcomes.filter(({ error }) => error === null).map(({ topic, partition }) => ({ topic, partition }));
}

async function planned(
  session: Session,
  wanted: readonly TopicPartition[] | null,
  flags: ReassignFlags,
): Promise<PlacedPartition[]> {
  const { replicationFactor } = flags;
  const brokers = await allowedBrokers(session, flags);
  if (flags.internal === true)
    return (await lackingInternalTopics(session.admin)).flatMap(({ partitions, configured }) =>
      planFor(partitions, brokers, configured),
    );
  const factor =
    replicationFactor === undefined ? null : wholeNumber('--replication-factor', replicationFactor);
  if (factor === 0) throw new UsageError('--replication-factor must be at least 1');
  return planFor(await placedPartitions(session, wanted), brokers, factor);
}

function planFor(
  placed: readonly PlacedPartition[],
  brokers: readonly PlannedBroker[],
  replicationFactor: number | null,
): PlacedPartition[] {
  const most =
    replicationFactor ?? placed.reduce((count, { replicas }) => Math.max(count, replicas.length), 0);
  if (most > brokers.length)
    throw new UsageError(
      `cannot place ${counted(most, 'replica')} per partition on ${counted(brokers.length, 'broker')}; ` +
        'add target brokers or lower --replication-factor',
    );
  return planPlacement(placed, { brokers, replicationFactor });
}

/** Returns the brokers that may host replicas after the reassignment. */
async function allowedBrokers(
  session: Session,
  { brokers: named, awayFrom }: ReassignFlags,
): Promise<PlannedBroker[]> {
  const registered = await describeBrokers(session.admin);
  const idsOf = (what: string, text: string): Set<number> =>
    new Set(
      text.split(',').map((word) => {
        const id = wholeNumber(what, word.trim());
        if (registered.some(({ nodeId }) => nodeId === id)) return id;
        throw new UsageError(
          `broker ${id} not found; registered brokers: ${registered.map((one) => one.nodeId).join(', ')}`,
        );
      }),
    );
  const chosen = named === undefined ? null : idsOf('--brokers', named);
  const left = awayFrom === undefined ? new Set<number>() : idsOf('--away-from', awayFrom);
  // A fenced broker cannot replicate, so exclude it unless --brokers lists it explicitly.
  return registered
    .filter(({ nodeId, isFenced }) => !left.has(nodeId) && (chosen === null ? !isFenced : chosen.has(nodeId)))
    .map(({ nodeId: id, rack }) => ({ id, rack }));
}

/** Returns each partition's replicas, using the target replicas if a reassignment is in progress. */
async function placedPartitions(
  session: Session,
  wanted: readonly TopicPartition[] | null,
): Promise<PlacedPartition[]> {
  const names = wanted && new Set(wanted.map(nameOf));
  const moving = new Map((await movesUnderWay(session.admin)).map((one) => [nameOf(one), one.replicas]));
  const topics = await session.admin.describeTopics(wanted && [...new Set(wanted.map(({ topic }) => topic))]);
  return topics
    .flatMap(({ name: topic, partitions }) =>
      partitions.map(({ partition, replicas }) => ({
        topic,
        partition,
        replicas: moving.get(nameOf({ topic, partition })) ?? replicas,
      })),
    )
    .filter((one) => names === null || names.has(nameOf(one)))
    .sort(byPartition);
}

/** @returns false if a signal interrupted the wait */
async function untilMoved(session: Session, moving: readonly TopicPartition[]): Promise<boolean> {
  const end = new EndRequest();
  for (;;) {
    const left = (await movesOf(session, moving)).length;
    if (left === 0) return true;
    progress(`${moving.length - left} of ${counted(moving.length, 'partition')} reassigned`);
    if (end.came) {
      session.note(
        `Stopped waiting with ${counted(left, 'partition')} remaining. The reassignment continues on the ` +
          'brokers.',
      );
      return false;
    }
    await pause(session);
  }
}

/**
 * Checks that the partitions reached their targets, since a canceled reassignment also stops being listed.
 * Polls because the broker's metadata may lag behind the controller's.
 * @throws BrokerError `REASSIGNMENT_CANCELLED` if they have not done so within `--timeout`
 */
async function verifyMoved(session: Session, moves: readonly PlacedPartition[]): Promise<void> {
  if (moves.length === 0) return;
  const brokersOf = ({ replicas }: PlacedPartition): string => replicas.toSorted((a, b) => a - b).join();
  const targets = new Map(moves.map((one) => [nameOf(one), brokersOf(one)]));
  const { clock } = session.ports;
  const deadlineMs = clock.monotonicMs() + session.timeoutMs;
  for (;;) {
    const misplaced = (await placedPartitions(session, moves)).filter(
      (one) => targets.get(nameOf(one)) !== brokersOf(one),
    );
    if (misplaced.length === 0) return;
    if (clock.monotonicMs() >= deadlineMs)
      throw new BrokerError(
        'REASSIGNMENT_CANCELLED',
        `the reassignment of ${placesText(misplaced)} was canceled or replaced by another reassignment`,
      );
    await pause(session);
  }
}

function pause({ ports: { clock } }: Session): Promise<void> {
  return new Promise((resolve) => {
    clock.schedule(clock.monotonicMs() + POLL_MS, resolve);
  });
}
