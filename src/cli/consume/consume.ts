import { ErrorCode } from '../../base/errors.ts';
import { brokerAnswer } from '../../client/client-error.ts';
import { Consumer } from '../../client/consumer.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { byteSink } from '../../io/node/streams.ts';
import { type ConnectionFlags, durationMs, UsageError, wholeNumber } from '../command-options.ts';
import { EndRequest } from '../end-request.ts';
import { CLIENT_ID, inSession, type Session } from '../session.ts';
import { compileFormat, jsonLine } from './format.ts';
import { consumeInGroup } from './group-reading.ts';
import { beginnings, parseStart, spansOf, type StartFlags } from './places.ts';
import { Printer } from './printer.ts';
import { assignSpans, isRead, POLL_MS, type Reading, readOnce } from './reading.ts';

export interface ConsumeFlags extends ConnectionFlags, StartFlags {
  readonly partition?: string;
  readonly follow?: boolean;
  readonly maxMessages?: string;
  readonly group?: string;
  readonly sessionTimeout: string;
  readonly format: string;
  readonly isolation: string;
  readonly rack?: string;
}

/** Implements `odradek consume`. */
export async function consume(topics: readonly string[], flags: ConsumeFlags): Promise<void> {
  const start = parseStart(flags);
  const write = flags.json === true ? jsonLine : compileFormat(flags.format);
  const partitions =
    flags.partition?.split(',').map((text) => wholeNumber('--partition', text.trim())) ?? null;
  const max = flags.maxMessages === undefined ? null : wholeNumber('--max-messages', flags.maxMessages);
  if (flags.isolation !== 'read_uncommitted' && flags.isolation !== 'read_committed')
    throw new UsageError(
      `invalid --isolation "${flags.isolation}": expected read_uncommitted or read_committed`,
    );
  if (flags.group !== undefined && partitions !== null)
    throw new UsageError('--partition cannot be used with --group because the group assigns the partitions');
  const isolationLevel = flags.isolation;
  const sessionTimeoutMs = durationMs('--session-timeout', flags.sessionTimeout);
  await inSession(flags, async (session) => {
    const { ports, bootstrap, security, timeoutMs } = session;
    const consumer = new Consumer(ports, {
      bootstrap,
      security,
      clientId: CLIENT_ID,
      requestTimeoutMs: timeoutMs,
      isolationLevel,
      maxWaitMs: POLL_MS,
      ...(flags.rack === undefined ? {} : { rack: flags.rack }),
    });
    const printer = new Printer(byteSink(), write, max);
    const end = new EndRequest();
    const reading: Reading = {
      session,
      consumer,
      printer,
      follow: flags.follow ?? false,
      readCommitted: isolationLevel === 'read_committed',
      over: () => end.came || printer.over,
    };
    try {
      if (flags.group !== undefined)
        await consumeInGroup(reading, { groupId: flags.group, topics, start, sessionTimeoutMs });
      else await consumeAlone(reading, await placesOf(session, topics, partitions), start);
    } finally {
      consumer.close();
    }
    if (printer.count === 0 && !reading.follow && !session.json && max !== 0)
      session.note('No records found.');
  });
}

async function consumeAlone(
  reading: Reading,
  places: readonly TopicPartition[],
  start: ReturnType<typeof parseStart>,
): Promise<void> {
  const { session, follow, over } = reading;
  const begun = await beginnings(session, places, start ?? { kind: 'earliest' }, follow);
  const spans = await spansOf(session, begun, reading);
  assignSpans(reading, spans);
  while (!over() && !isRead(reading, spans)) await readOnce(reading);
}

/**
 * Returns the requested partitions of each topic, or all of them if `partitions` is null. @throws
 * ClientError, UsageError
 */
async function placesOf(
  session: Session,
  topics: readonly string[],
  partitions: readonly number[] | null,
): Promise<TopicPartition[]> {
  const described = await session.admin.describeTopics([...new Set(topics)]);
  return described.flatMap(({ name, errorCode, partitions: all }) => {
    if (errorCode !== ErrorCode.NONE) throw brokerAnswer(`topic ${name}`, errorCode);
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
