import { ErrorCode } from '../../base/errors.ts';
import { responseError } from '../../client/client-error.ts';
import { Consumer } from '../../client/consumer/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { parseDurationMs, UsageError, parseInteger } from '../command-options.ts';
import type { RegistryFlags } from '../schemas/registry-options.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { CLIENT_ID, withSession, type Session } from '../session.ts';
import { compileFormat, formatJsonLine, type RecordDecoder } from './format.ts';
import { consumeInGroup } from './consume-in-group.ts';
import {
  consumeInShareGroup,
  parseShareGroupOptions,
  type ShareGroupFlags,
} from './consume-in-share-group.ts';
import {
  resolveStartOffsets,
  parseStartPosition,
  resolveOffsetRanges,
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

/** Implements `odradek consume`. */
export async function consume(topics: readonly string[], flags: ConsumeFlags): Promise<void> {
  const start = parseStartPosition(flags);
  const formatRecord = flags.json === true ? formatJsonLine : compileFormat(flags.format);
  const partitions =
    flags.partition?.split(',').map((text) => parseInteger('--partition', text.trim())) ?? null;
  const maxMessages =
    flags.maxMessages === undefined ? null : parseInteger('--max-messages', flags.maxMessages);
  if (flags.isolation !== 'read_uncommitted' && flags.isolation !== 'read_committed')
    throw new UsageError(
      `invalid --isolation "${flags.isolation}": expected read_uncommitted or read_committed`,
    );
  if (flags.group !== undefined && partitions !== null)
    throw new UsageError('--partition cannot be used with --group because the group assigns the partitions');
  const isolationLevel = flags.isolation;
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
    const { ports, bootstrap, security, timeoutMs } = session;
    const consumer = new Consumer(ports, {
      bootstrap,
      security,
      clientId: CLIENT_ID,
      requestTimeoutMs: timeoutMs,
      isolationLevel,
      maxWaitMs: POLL_TIMEOUT_MS,
      ...(flags.rack === undefined ? {} : { rack: flags.rack }),
    });
    const shutdown = new ShutdownSignal();
    const printer = new RecordPrinter(shutdown.abortSignal, formatRecord, maxMessages, decode);
    const context: ConsumeContext = {
      session,
      consumer,
      printer,
      follow: flags.follow ?? false,
      readCommitted: isolationLevel === 'read_committed',
      shouldStop: () => shutdown.isRequested || printer.isDone,
    };
    try {
      if (flags.group !== undefined)
        await consumeInGroup(context, { groupId: flags.group, topics, start, sessionTimeoutMs });
      else await consumeWithoutGroup(context, await resolvePartitions(session, topics, partitions), start);
    } finally {
      consumer.close();
    }
    if (printer.count === 0 && !context.follow && !session.json && maxMessages !== 0)
      session.note('No records found.');
  });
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
