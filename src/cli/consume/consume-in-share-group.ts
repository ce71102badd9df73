import { partitionKeyOf } from '../../base/partition-key.ts';
import { shellQuote } from '../../base/shell-quote.ts';
import { parseDurationMs } from '../../base/time.ts';
import { GroupAdmin } from '../../client/admin/group-admin.ts';
import type { Position } from '../../client/admin/groups/next-record.ts';
import { ClientError } from '../../client/client-error.ts';
import type { AcknowledgeType } from '../../client/consumer/share/acknowledgements.ts';
import { ShareConsumer } from '../../client/consumer/share/share-consumer.ts';
import type { AcknowledgeFailure } from '../../client/consumer/share/share-session.ts';
import { writeBytes } from '../../io/process/output.ts';
import type { SchemaEpoch } from '../../topic-data/codec/schema-epoch.ts';
import { UsageError } from '../command-options.ts';
import { showProgress } from '../output/progress.ts';
import { type Session } from '../session.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { exactRecord } from './format.ts';
import type { StartPositionFlags } from './offset-ranges.ts';
import { POLL_TIMEOUT_MS } from './poll.ts';
import { formatRecords, type RecordFormatter } from './printer.ts';
import { remotePositions, RemoteTimeoutError } from './remote-wait.ts';

export interface ShareGroupFlags {
  readonly shareGroup?: string;
  readonly release?: boolean;
  readonly reject?: boolean;
  readonly idleTimeout?: string;
}

/** The other options of `consume` that concern a share group. */
interface RelatedFlags extends StartPositionFlags {
  readonly group?: string;
  readonly partition?: string;
  readonly follow?: boolean;
  readonly isolation?: string;
  readonly rack?: string;
}

export interface ShareGroupOptions {
  readonly groupId: string;
  readonly acknowledgeType: AcknowledgeType;
  /** Null with `--follow`. */
  readonly idleTimeoutMs: number | null;
  readonly rack?: string;
}

export interface ShareConsumeOptions extends ShareGroupOptions {
  readonly topics: readonly string[];
  readonly maxMessages: number | null;
  readonly formatRecord: RecordFormatter;
  readonly schemaEpoch?: SchemaEpoch;
}

const MAX_RECORDS_PER_POLL = 500;
const DEFAULT_IDLE_TIMEOUT = '2s';

/**
 * Returns null without `--share-group`.
 * @throws UsageError for options that do not apply to the kind of consumer
 */
export function parseShareGroupOptions(flags: ShareGroupFlags & RelatedFlags): ShareGroupOptions | null {
  const { shareGroup: groupId, release = false, reject = false, idleTimeout, rack } = flags;
  if (groupId === undefined) {
    if (release || reject || idleTimeout !== undefined)
      throw new UsageError('--release, --reject and --idle-timeout require --share-group');
    return null;
  }
  if (release && reject) throw new UsageError('--release and --reject are mutually exclusive');
  if (flags.group !== undefined || flags.partition !== undefined)
    throw new UsageError('--share-group cannot be combined with --group or --partition');
  if ((flags.offset ?? flags.fromBeginning ?? flags.newest ?? flags.since) !== undefined)
    throw new UsageError(`a member cannot choose where a share group starts; use "${resetCommand(groupId)}"`);
  if (flags.isolation !== undefined)
    throw new UsageError(
      'the isolation level is a config of the share group; use ' +
        `"odradek configs alter group ${shellQuote(groupId)} -c share.isolation.level=${flags.isolation}"`,
    );
  if (flags.follow === true && idleTimeout !== undefined)
    throw new UsageError('--follow and --idle-timeout are mutually exclusive');
  return {
    groupId,
    acknowledgeType: release ? 'release' : reject ? 'reject' : 'accept',
    idleTimeoutMs:
      flags.follow === true ? null : parseDurationMs('--idle-timeout', idleTimeout ?? DEFAULT_IDLE_TIMEOUT),
    ...(rack === undefined ? {} : { rack }),
  };
}

/** Acknowledges each record after it has been written. The others are released when the consumer closes. */
export async function consumeInShareGroup(session: Session, options: ShareConsumeOptions): Promise<void> {
  const { ports, clientOptions } = session;
  const { groupId, topics, rack, maxMessages, idleTimeoutMs } = options;
  const consumer = new ShareConsumer(ports, {
    ...clientOptions,
    groupId,
    topics,
    maxWaitMs: POLL_TIMEOUT_MS,
    // Acquiring a record uses up one of its delivery attempts, so do not acquire beyond the limit.
    acquireMode: maxMessages === null ? 'batch_optimized' : 'record_limit',
    ...(rack === undefined ? {} : { rack }),
  });
  try {
    const count = await printRecords(session, consumer, options);
    if (count === 0 && idleTimeoutMs !== null && !session.json && maxMessages !== 0)
      session.note(
        'No records found. By default, a new share group starts at the end of each partition; to rewind it, ' +
          `use "${resetCommand(groupId)}".`,
      );
  } finally {
    reportFailures(session, await consumer.close());
  }
}

/** Returns the number of records printed. */
async function printRecords(
  session: Session,
  consumer: ShareConsumer,
  options: ShareConsumeOptions,
): Promise<number> {
  const { maxMessages, formatRecord, acknowledgeType } = options;
  const shutdown = new ShutdownSignal();
  const idle = new IdleTimer(session, consumer, options);
  const limit = maxMessages ?? Number.POSITIVE_INFINITY;
  let count = 0;
  while (!shutdown.isRequested && count < limit) {
    const remaining = limit - count;
    const records = await consumer.poll(
      POLL_TIMEOUT_MS,
      Math.min(remaining, MAX_RECORDS_PER_POLL),
      remaining,
    );
    if (shutdown.isRequested || (records.length === 0 && (await idle.hasExpired()))) break;
    if (records.length === 0) continue;
    await options.schemaEpoch?.onShareFetch(records.map(({ record }) => record.timestampMs));
    const { lines, failure } = await formatRecords(
      records,
      (consumed) => formatRecord({ ...consumed, record: exactRecord(consumed.record) }),
      remaining,
    );
    const printed = lines.filter((line) => line !== null);
    if (!(await writeBytes(Buffer.concat(printed), shutdown.abortSignal))) break;
    count += printed.length;
    // An unmatched record that was released would return to this member until it was archived.
    for (const [i, record] of records.slice(0, lines.length).entries())
      consumer.acknowledge(record, lines[i] === null ? 'accept' : acknowledgeType);
    reportFailures(session, await consumer.commit());
    if (failure !== null) throw failure.error;
    idle.restart();
    showProgress(`${count} records read`, { printing: true });
  }
  return count;
}

/** A share consumer has no end offset to reach, because other members take an unknown part of the records. */
class IdleTimer {
  readonly #session: Session;
  readonly #consumer: ShareConsumer;
  readonly #options: ShareGroupOptions;
  #lastRecordMs = 0;
  #drainedSinceMs: number | null = null;

  constructor(session: Session, consumer: ShareConsumer, options: ShareGroupOptions) {
    this.#session = session;
    this.#consumer = consumer;
    this.#options = options;
    this.restart();
  }

  restart(): void {
    this.#lastRecordMs = this.#session.ports.clock.monotonicMs();
    this.#drainedSinceMs = null;
  }

  /** @throws ClientError if the partitions cannot be fetched, which must not look like the end of the data */
  async hasExpired(): Promise<boolean> {
    const { idleTimeoutMs, groupId } = this.#options;
    if (idleTimeoutMs === null) return false;
    const { ports, timeoutMs } = this.#session;
    const nowMs = ports.clock.monotonicMs();
    this.#drainedSinceMs = this.#consumer.isDrained ? (this.#drainedSinceMs ?? nowMs) : null;
    const hasTimedOut = nowMs - this.#lastRecordMs >= timeoutMs + idleTimeoutMs;
    if (this.#drainedSinceMs !== null) {
      if (nowMs - this.#drainedSinceMs < idleTimeoutMs) return false;
      const remote = await this.#remoteStartOffsets();
      if (remote.length > 0 && hasTimedOut)
        throw new RemoteTimeoutError(remote, ', or for another member to release those records');
      this.#drainedSinceMs = null;
      return remote.length === 0;
    }
    if (!hasTimedOut) return false;
    const remote = await this.#remoteStartOffsets();
    if (remote.length > 0) throw new RemoteTimeoutError(remote);
    const problem =
      this.#consumer.assignment.length === 0
        ? 'no partitions were assigned'
        : 'some partitions are unavailable';
    throw new ClientError('REQUEST_TIMEOUT', `consume in share group ${groupId}: ${problem}`);
  }

  /** Returns the assigned partitions in which the group has yet to consume remote records. */
  async #remoteStartOffsets(): Promise<Position[]> {
    const session = this.#session;
    const tiered = await remotePositions(
      session,
      this.#consumer.assignment.map((partition) => ({ ...partition, offset: 0 })),
    );
    if (tiered.length === 0) return [];
    const groups = new GroupAdmin(session.ports, session.clientOptions);
    try {
      const described = await groups.shareOffsets.describe(this.#options.groupId);
      const starts = new Map(described.map((start) => [partitionKeyOf(start), start]));
      // A partition without a start offset may be waiting for a remote timestamp lookup.
      return await remotePositions(
        session,
        tiered.map((partition) => starts.get(partitionKeyOf(partition)) ?? partition),
      );
    } finally {
      groups.close();
    }
  }
}

function reportFailures(session: Session, failures: readonly AcknowledgeFailure[]): void {
  for (const { topic, partition, error } of failures)
    session.note(
      `odradek: printed records of ${topic}-${partition} may be delivered again (${error.message})`,
    );
}

function resetCommand(groupId: string): string {
  return `odradek groups reset-offsets ${shellQuote(groupId)} --type share`;
}
