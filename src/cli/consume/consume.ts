import { ErrorCode } from '../../base/errors.ts';
import { responseError } from '../../client/client-error.ts';
import { Consumer } from '../../client/consumer/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { parseChoice, parseDurationMs, UsageError, parseInteger } from '../command-options.ts';
import type { RegistryFlags } from '../schemas/registry-options.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { withSession, type Session } from '../session.ts';
import { compileFormat, type ConsumedRecord, formatJsonLine, type RecordDecoder } from './format.ts';
import { consumeInGroup, type GroupConsumeOptions } from './consume-in-group.ts';
import {
  consumeInShareGroup,
  parseShareGroupOptions,
  type ShareGroupFlags,
} from './consume-in-share-group.ts';
import {
  resolveStartOffsets,
  parseStartPosition,
  resolveOffsetRanges,
  type StartPosition,
  type StartPositionFlags,
} from './offset-ranges.ts';
import { RecordPrinter } from './printer.ts';
import { assignRanges, hasReachedEnd, POLL_TIMEOUT_MS, type ConsumeContext, pollAndPrint } from './poll.ts';

export interface ConsumeFlags extends RegistryFlags, StartPositionFlags, ShareGroupFlags {
  readonly partition?: string;
  readonly follow?: boolean;
  readonly maxMessages?: string;
  readonly group?: string;
  readonly sessionTimeout: string;
  readonly format: string;
  readonly isolation: string;
  readonly rack?: string;
  readonly decode?: boolean;
  readonly decodeOnly?: 'key' | 'value';
}

export const ISOLATION_LEVELS = {
  read_uncommitted: 'read_uncommitted',
  read_committed: 'read_committed',
} as const;

export interface ConsumePlan {
  readonly topics: readonly string[];
  /** Null selects all partitions. */
  readonly partitions: readonly number[] | null;
  readonly group: Omit<GroupConsumeOptions, 'topics' | 'start'> | null;
  readonly start: StartPosition | null;
  /** Where to continue if an offset is out of range. By default, that is an error. */
  readonly offsetReset?: 'earliest' | 'latest';
  readonly follow: boolean;
  /** Stop when no record has arrived for this long. */
  readonly idleTimeoutMs?: number;
  readonly maxMessages: number | null;
  readonly isolationLevel: keyof typeof ISOLATION_LEVELS;
  readonly rack: string | undefined;
  readonly formatRecord: (consumed: ConsumedRecord) => Buffer;
  readonly decode: RecordDecoder | null;
}

/** Implements `odradek consume`. */
export async function consume(topics: readonly string[], flags: ConsumeFlags): Promise<void> {
  const start = parseStartPosition(flags);
  const formatRecord = flags.json === true ? formatJsonLine : compileFormat(flags.format);
  const partitions =
    flags.partition?.split(',').map((text) => parseInteger('--partition', text.trim())) ?? null;
  const maxMessages =
    flags.maxMessages === undefined ? null : parseInteger('--max-messages', flags.maxMessages);
  if (flags.group !== undefined && partitions !== null)
    throw new UsageError('--partition cannot be used with --group because the group assigns the partitions');
  const isolationLevel = parseChoice('--isolation', flags.isolation, ISOLATION_LEVELS);
  const sessionTimeoutMs = parseDurationMs('--session-timeout', flags.sessionTimeout);
  const share = parseShareGroupOptions(flags);
  await withSession(flags, async (session) => {
    const decode = await loadDecoder(session, flags);
    if (share !== null) {
      // With --follow, wait for a missing topic to be created.
      if (flags.follow !== true) await resolvePartitions(session, topics, null);
      await consumeInShareGroup(session, { ...share, topics, maxMessages, formatRecord, decode });
      return;
    }
    const { follow = false, rack } = flags;
    const group = flags.group === undefined ? null : { groupId: flags.group, sessionTimeoutMs };
    const source = { topics, partitions, group, start, follow, isolationLevel, rack };
    const count = await consumeRecords(session, { ...source, formatRecord, decode, maxMessages });
    if (count === 0 && !follow && !session.json && maxMessages !== 0) session.note('No records found.');
  });
}

/** Prints records and returns their number. */
export async function consumeRecords(session: Session, plan: ConsumePlan): Promise<number> {
  const { ports, clientOptions } = session;
  const { topics, partitions, group, start, isolationLevel, rack } = plan;
  const consumer = new Consumer(ports, {
    ...clientOptions,
    isolationLevel,
    maxWaitMs: POLL_TIMEOUT_MS,
    offsetReset: plan.offsetReset ?? 'error',
    ...(rack === undefined ? {} : { rack }),
  });
  const shutdown = new ShutdownSignal();
  const printer = new RecordPrinter(shutdown.abortSignal, plan.formatRecord, plan.maxMessages, plan.decode);
  let lastProgress = { count: 0, timeMs: ports.clock.monotonicMs() };
  const isIdle = (): boolean => {
    const nowMs = ports.clock.monotonicMs();
    if (printer.count > lastProgress.count) lastProgress = { count: printer.count, timeMs: nowMs };
    return nowMs - lastProgress.timeMs > (plan.idleTimeoutMs ?? Number.POSITIVE_INFINITY);
  };
  const context: ConsumeContext = {
    session,
    consumer,
    printer,
    follow: plan.follow,
    readCommitted: isolationLevel === 'read_committed',
    shouldStop: () => shutdown.isRequested || printer.isDone || isIdle(),
  };
  try {
    if (group !== null) await consumeInGroup(context, { ...group, topics, start });
    else await consumeWithoutGroup(context, await resolvePartitions(session, topics, partitions), start);
  } finally {
    consumer.close();
  }
  return printer.count;
}

/** Returns null unless an option requests decoding, which naming a registry does too. */
async function loadDecoder(session: Session, flags: ConsumeFlags): Promise<RecordDecoder | null> {
  if ((flags.decode ?? flags.decodeOnly ?? flags.schemaRegistryUrl) === undefined) return null;
  const { createRecordDecoder } = await import('../schemas/record-decoder.ts');
  return createRecordDecoder(session, flags, flags.decodeOnly ?? null);
}

async function consumeWithoutGroup(
  context: ConsumeContext,
  partitions: readonly TopicPartition[],
  start: ReturnType<typeof parseStartPosition>,
): Promise<void> {
  const { session, follow, shouldStop } = context;
  const assignments = await resolveStartOffsets(session, partitions, start ?? { kind: 'earliest' }, follow);
  const ranges = await resolveOffsetRanges(session, assignments, context);
  assignRanges(context, ranges);
  while (!shouldStop() && !hasReachedEnd(context, ranges)) await pollAndPrint(context);
}

/**
 * Returns the requested partitions of each topic, or all of them if `partitions` is null.
 * @throws ClientError if a topic cannot be described
 * @throws UsageError if a partition does not exist
 */
async function resolvePartitions(
  session: Session,
  topics: readonly string[],
  partitions: readonly number[] | null,
): Promise<TopicPartition[]> {
  const described = await session.admin.describeTopics([...new Set(topics)]);
  return described.flatMap(({ name, errorCode, partitions: all }) => {
    if (errorCode !== ErrorCode.NONE) throw responseError(`topic ${name}`, errorCode);
    for (const partition of partitions ?? []) {
      if (partition >= all.length)
        throw new UsageError(
          `invalid --partition ${partition}: topic ${name} has partitions 0 to ${all.length - 1}`,
        );
    }
    return (partitions ?? all.map(({ partition }) => partition)).map((partition) => ({
      topic: name,
      partition,
    }));
  });
}
