import { ErrorCode, isRetriable } from '../../base/errors.ts';
import { parseDurationMs } from '../../base/time.ts';
import { responseError } from '../../client/client-error.ts';
import { Consumer } from '../../client/consumer/consumer.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import { formatJsonLine } from '../../topic-data/export/json-lines.ts';
import { parseChoice, UsageError, parseInteger } from '../command-options.ts';
import { type DecodingFlags, wantsDecoding, wantsSchemas } from '../schemas/codec-options.ts';
import { NO_REGISTRY } from '../schemas/registry-options.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { withSession, type Session } from '../session.ts';
import { compileFormat, type ConsumedRecord } from './format.ts';
import { consumeInGroup, type GroupConsumeOptions } from './consume-in-group.ts';
import {
  consumeInShareGroup,
  parseShareGroupOptions,
  type ShareGroupFlags,
} from './consume-in-share-group.ts';
import { parseStartPosition, type StartPosition, type StartPositionFlags } from './offset-ranges.ts';
import { awaitOpenTransactions } from './open-transactions.ts';
import { type RecordFormatter, RecordPrinter } from './printer.ts';
import { consumeWithoutGroup } from './consume-without-group.ts';
import { POLL_TIMEOUT_MS, type ConsumeContext } from './poll.ts';
import { RemoteWait } from './remote-wait.ts';
import { checkSearchOptions, type SearchFlags } from './search-options.ts';
import { Subscription, type TopicFinder } from './subscription.ts';

export interface ConsumeFlags extends DecodingFlags, SearchFlags, StartPositionFlags, ShareGroupFlags {
  readonly partition?: string;
  readonly follow?: boolean;
  readonly maxMessages?: string;
  readonly group?: string;
  readonly sessionTimeout: string;
  readonly format: string;
  readonly isolation?: string;
  readonly rack?: string;
  readonly decode?: boolean;
  readonly decodeOnly?: 'key' | 'value';
}

export const ISOLATION_LEVELS = {
  read_uncommitted: 'read_uncommitted',
  read_committed: 'read_committed',
} as const;

export interface ConsumePlan {
  /** With `follow`, called repeatedly. */
  readonly findTopics: TopicFinder;
  readonly ignoresDeletedTopics?: boolean;
  /** Null selects all partitions. */
  readonly partitions: readonly number[] | null;
  readonly group: Omit<GroupConsumeOptions, 'start'> | null;
  readonly start: StartPosition | null;
  /** Where to continue if an offset is out of range. By default, that is an error. */
  readonly offsetReset?: 'earliest' | 'latest';
  readonly follow: boolean;
  /** Stop when no record has arrived for this long. */
  readonly idleTimeoutMs?: number;
  readonly maxMessages: number | null;
  readonly isolationLevel: keyof typeof ISOLATION_LEVELS;
  readonly rack: string | undefined;
  readonly formatRecord: RecordFormatter;
  readonly schemaEpoch?: SchemaEpoch;
}

/** Implements `odradek consume`. */
export async function consume(topics: readonly string[], flags: ConsumeFlags): Promise<void> {
  const start = parseStartPosition(flags);
  const isSearch = checkSearchOptions(flags);
  const format =
    flags.json === true
      ? (consumed: ConsumedRecord) => Buffer.from(formatJsonLine(consumed))
      : compileFormat(flags.format);
  const partitions =
    flags.partition?.split(',').map((text) => parseInteger('--partition', text.trim())) ?? null;
  const maxMessages =
    flags.maxMessages === undefined ? null : parseInteger('--max-messages', flags.maxMessages);
  if (flags.group !== undefined && partitions !== null)
    throw new UsageError('--partition cannot be used with --group because the group assigns the partitions');
  const isolationLevel = parseChoice('--isolation', flags.isolation ?? 'read_committed', ISOLATION_LEVELS);
  const sessionTimeoutMs = parseDurationMs('--session-timeout', flags.sessionTimeout);
  const share = parseShareGroupOptions(flags);
  await withSession(flags, async (session) => {
    const schemaEpoch = new SchemaEpoch(session.ports.clock);
    const decoding = await withDecoding(session, flags, format, schemaEpoch);
    const search = isSearch
      ? new (await import('./search.ts')).Search(session, topics, flags, { format: decoding, schemaEpoch })
      : null;
    const output = { formatRecord: search?.formatRecord ?? decoding, maxMessages, schemaEpoch };
    const { follow = false, rack } = flags;
    const group =
      flags.group === undefined
        ? null
        : { groupId: flags.group, sessionTimeoutMs, commits: 'printed' as const };
    const findTopics: TopicFinder = async (admin) => {
      const described = await admin.describeTopics([...new Set(topics)]);
      // A group may subscribe to a topic that does not exist yet.
      checkTopics(
        described.filter(({ errorCode }) => group === null || !isRetriable(errorCode)),
        partitions,
      );
      return described;
    };
    const source = { findTopics, partitions, group, start, follow, isolationLevel, rack };
    const readsToEnd = group === null && share === null && !follow;
    const isScan = search !== null && readsToEnd;
    // With --follow, a share group waits for a missing topic to be created.
    const described = group === null && !follow ? await findTopics(session.admin) : [];
    const incomplete =
      readsToEnd && flags.isolation === undefined
        ? await awaitOpenTransactions(
            session,
            described,
            partitions,
            'use --isolation read_committed to stop there without failing',
          )
        : null;
    await search?.printHeader();
    try {
      if (share !== null) return await consumeInShareGroup(session, { ...share, ...output, topics });
      const count = isScan
        ? await search.scan({ partitions, start, maxMessages, isolation: isolationLevel })
        : await consumeRecords(session, { ...source, ...output });
      // A limit that was reached makes the rest irrelevant, unless the read starts at the end.
      const isSatisfied = count === maxMessages && flags.newestFirst !== true;
      if (incomplete !== null && !isSatisfied) session.fail(incomplete);
      if (count === 0 && !follow && !session.json && maxMessages !== 0 && !session.hasFailed())
        session.note('No records found.');
    } finally {
      search?.reportOmissions();
    }
  });
}

/** Prints records and returns their number. */
export async function consumeRecords(session: Session, plan: ConsumePlan): Promise<number> {
  const { ports, clientOptions } = session;
  const { partitions, group, start, isolationLevel, rack } = plan;
  const consumer = new Consumer(ports, {
    ...clientOptions,
    isolationLevel,
    maxWaitMs: POLL_TIMEOUT_MS,
    offsetReset: plan.offsetReset ?? 'error',
    ...(rack === undefined ? {} : { rack }),
  });
  const shutdown = new ShutdownSignal();
  const printer = new RecordPrinter(shutdown.abortSignal, plan.formatRecord, plan.maxMessages);
  let lastProgress = { count: 0, timeMs: ports.clock.monotonicMs() };
  const isIdle = (): boolean => {
    const nowMs = ports.clock.monotonicMs();
    if (printer.count > lastProgress.count) lastProgress = { count: printer.count, timeMs: nowMs };
    return nowMs - lastProgress.timeMs > (plan.idleTimeoutMs ?? Number.POSITIVE_INFINITY);
  };
  const subscription = new Subscription(session, plan.findTopics);
  const context: ConsumeContext = {
    session,
    consumer,
    remoteWait: new RemoteWait(session, consumer),
    printer,
    subscription,
    schemaEpoch: plan.schemaEpoch,
    ignoresDeletedTopics: plan.ignoresDeletedTopics ?? false,
    follow: plan.follow,
    readCommitted: isolationLevel === 'read_committed',
    corruptPartitions: new Set(),
    shouldStop: () => shutdown.isRequested || printer.isDone || isIdle(),
  };
  try {
    await subscription.start();
    if (group !== null) await consumeInGroup(context, { ...group, start });
    else await consumeWithoutGroup(context, partitions, start);
    if (!shutdown.isRequested && !printer.isDone && isIdle()) await context.remoteWait.onIdleTimeout();
  } finally {
    subscription.close();
    consumer.close();
  }
  return printer.count;
}

/** Returns `format` unless an option requests decoding, which naming a registry does too. */
async function withDecoding(
  session: Session,
  flags: ConsumeFlags,
  format: (consumed: ConsumedRecord) => Buffer,
  schemaEpoch: SchemaEpoch,
): Promise<RecordFormatter> {
  const usesRegistry =
    (flags.decode ?? flags.decodeOnly) !== undefined ||
    (flags.schemaRegistryUrl ?? NO_REGISTRY) !== NO_REGISTRY ||
    wantsSchemas(flags);
  if (!usesRegistry && !wantsDecoding(flags)) return format;
  const { createRecordDecoder } = await import('./record-decoder.ts');
  const decode = createRecordDecoder(session, flags, usesRegistry, schemaEpoch);
  return async (consumed) => format(await decode(consumed));
}

/**
 * @throws ClientError if a topic could not be described
 * @throws UsageError if a topic lacks one of the partitions
 */
export function checkTopics(topics: readonly TopicInfo[], partitions: readonly number[] | null): void {
  for (const { name, errorCode, partitions: all } of topics) {
    if (errorCode !== ErrorCode.NONE) throw responseError(`topic ${name}`, errorCode);
    const missing = partitions?.find((partition) => partition >= all.length);
    if (missing !== undefined)
      throw new UsageError(
        `invalid --partition ${missing}: topic ${name} has partitions 0 to ${all.length - 1}`,
      );
  }
}
