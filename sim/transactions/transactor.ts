import { ClientError } from '../../src/client/client-error.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import type { ProducerIdentity } from '../../src/coordinator/transaction/transaction-shard.ts';
import { parseRecordKey, type RecordIdentity, recordKey } from '../core/events.ts';
import type { ClientHost } from '../replication/client-host.ts';
import type { CommitStage } from './commit-faults.ts';
import { RetryingClient, RequestFailedError } from './retrying-client.ts';
import {
  type Batch,
  committedOffset,
  type GroupTopicPartition,
  isSamePartition,
  type TopicPartition,
  type ProducerPlan,
  ProducerSession,
  type Straggler,
} from './producer-session.ts';
import type { ConsumedRange } from './transaction-events.ts';

export interface TransactorPlan extends ProducerPlan {
  /** Number that identifies this application in record keys. It is not the Kafka producer ID. */
  readonly id: number;
  /** The transaction timeout. */
  readonly timeoutMs: number;
  readonly outputs: readonly TopicPartition[];
  /**
   * The partition whose offsets are committed in each transaction, or null for a produce-only application.
   */
  readonly input: GroupTopicPartition | null;
  /** If false, the offset of `input` is advanced by one per transaction without fetching. */
  readonly fetchesInput: boolean;
  /** Fraction of transactions that also write to the newest topic. */
  readonly newTopicShare: number;
  readonly pauseMs: number;
  /** Mean time for which a transaction stays open after its writes. None by default. */
  readonly holdMs?: number;
  /** Maximum number of records in a batch. */
  readonly burst: number;
  readonly abortShare: number;
  /**
   * Fraction of aborts during which more requests of the transaction are in flight on a second connection.
   */
  readonly stragglerShare: number;
  /**
   * Fraction of transactions during which the application crashes with requests in flight. It restarts either
   * immediately or after a random delay that averages the transaction timeout.
   */
  readonly crashShare: number;
  /**
   * How long a commit is retried before the application restarts. Defaults to the timeout of other requests.
   */
  readonly commitRetryTimeoutMs?: number;
  /** Fraction of transactions that abort while their first TxnOffsetCommit is in flight. None by default. */
  readonly offsetRaceShare?: number;
}

/** State shared by all transactors in a run. */
export interface TransactorContext {
  /** Allocates the next transaction number. */
  readonly nextId: () => number;
  /** Returns a partition of the most recently created topic, or null if none has been created yet. */
  readonly newestPartition: () => TopicPartition | null;
  /** Called before EndTxn is sent for a commit, and after it has succeeded. */
  readonly onCommit: (transactionalId: string, stage: CommitStage) => void;
  /** Called before a TxnOffsetCommit that an abort will race. */
  readonly onOffsetRace?: () => void;
}

interface WrittenRecord {
  readonly partition: string;
  readonly offset: number;
  readonly record: RecordIdentity;
}

/**
 * Initial restart backoff. It doubles with each consecutive failure, up to `MAX_DOUBLINGS` times, because
 * competing producers would otherwise fence each other forever.
 */
const RESTART_BACKOFF_MS = 150;
const MAX_DOUBLINGS = 5;
/**
 * After this many consecutive failures, the application uses a long transaction timeout. On slow disks, every
 * transaction can take longer than a short one.
 */
const FAILURES_BEFORE_LONG_TIMEOUT = 10;
const LONG_TIMEOUT_MS = 6_000;
const POLL_MS = 200;
const MAX_BATCHES = 4;
/** Fraction of transactions that are followed by a delayed batch or marker. */
const LATE_SHARE = 0.1;
/** Mean delay before markers are resent, chosen so that the next transaction is open, or about to be. */
const LATE_MS = 50;
/**
 * Maximum number of Produce stragglers per abort. Matches the default
 * `max.in.flight.requests.per.connection`.
 */
const MAX_STRAGGLERS = 5;
/** Mean gaps between stragglers, chosen so that together they span the duration of an abort. */
const STRAGGLER_GAPS_MS = [1, 2, 5] as const;
/** Mean head start of a TxnOffsetCommit, chosen so that its verification usually precedes the abort. */
const OFFSET_RACE_GAP_MS = 10;

/** The application crashed with an open transaction. */
class SimulatedCrash extends Error {}
/** The producer needs a new epoch before its next transaction. */
class EpochBumpRequired extends Error {}

/**
 * An application that writes to several partitions per transaction, optionally as a consume-transform-produce
 * loop. It restarts when it is fenced or cannot determine the outcome of a transaction.
 */
export class Transactor {
  readonly plan: TransactorPlan;
  readonly #host: ClientHost;
  readonly #client: RetryingClient;
  /**
   * Sends stragglers over separate connections. A straggler is a request that is still in flight while its
   * transaction aborts.
   */
  readonly #stragglerClient: RetryingClient;
  readonly #consumer: Consumer;
  readonly #context: TransactorContext;
  /** The next record number for each partition. */
  readonly #nextRecordNumbers = new Map<string, number>();
  /**
   * The identity that the next InitProducerId sends to bump the epoch (KIP-360), or null to start as a new
   * producer.
   */
  #previousIdentity: ProducerIdentity | null = null;
  /** Consecutive failures since the last commit. */
  #failures = 0;
  #isFinishing = false;
  #isStopped = false;
  /** Whether the application has stopped writing. */
  isFinished = false;
  /** Number of acknowledged commits. */
  committed = 0;

  constructor(plan: TransactorPlan, host: ClientHost, context: TransactorContext) {
    this.plan = plan;
    this.#host = host;
    this.#context = context;
    this.#stragglerClient = new RetryingClient(host);
    this.#client = new RetryingClient(host);
    this.#consumer = new Consumer(host.ports, {
      ...host.options,
      isolationLevel: 'read_committed',
      maxWaitMs: POLL_MS / 2,
      partitionMaxBytes: 1_000,
    });
  }

  get name(): string {
    return this.#host.name;
  }

  start(): void {
    this.#run().catch((error: Error) => this.#host.world.fail(error));
  }

  /** Lets the current transaction complete and starts no new one. */
  finish(): void {
    this.#isFinishing = true;
  }

  stop(): void {
    this.#isStopped = true;
    this.#client.close();
    this.#stragglerClient.close();
    this.#consumer.close();
  }

  async #run(): Promise<void> {
    const { world } = this.#host;
    while (!this.#isFinishing && !this.#isStopped) {
      try {
        await this.#runSession();
      } catch (error) {
        if (error instanceof EpochBumpRequired) continue;
        const isExpected =
          error instanceof RequestFailedError ||
          error instanceof SimulatedCrash ||
          error instanceof ClientError;
        if (!isExpected) throw error;
        world.note(`${this.name} restarts: ${error.message}`);
        if (error instanceof SimulatedCrash)
          await this.#client.sleep(this.#host.random.chance(0.5) ? this.plan.timeoutMs : 1);
        else await this.#client.sleep(RESTART_BACKOFF_MS * 2 ** Math.min(this.#failures++, MAX_DOUBLINGS));
      }
    }
    this.isFinished = true;
  }

  async #runSession(): Promise<void> {
    const { transactionalId, isLegacyProtocol, timeoutMs, input, pauseMs } = this.plan;
    const session = new ProducerSession(this.#client, this.plan);
    const previousIdentity = this.#previousIdentity;
    this.#previousIdentity = null;
    const minTimeoutMs = this.#failures < FAILURES_BEFORE_LONG_TIMEOUT ? 0 : LONG_TIMEOUT_MS;
    await session.initialize(Math.max(timeoutMs, minTimeoutMs), previousIdentity);
    const { producerId, producerEpoch } = session.identity;
    this.#host.world.note(
      `${this.name} is producer ${producerId}, epoch ${producerEpoch}, of ${transactionalId}`,
    );
    while (!this.#isFinishing && !this.#isStopped) {
      const lostResponsesBefore = this.#client.lostResponses;
      const consumed = input === null ? null : await this.#consume(input);
      if (consumed === null || consumed.to > consumed.from) await this.#runTransaction(session, consumed);
      const isLate = this.#host.random.chance(LATE_SHARE);
      if (isLate) await this.#sendDelayedRequest(session);
      // With the legacy protocol, a request that is still in flight could land in the next transaction.
      if (isLegacyProtocol && (isLate || this.#client.lostResponses > lostResponsesBefore)) {
        this.#previousIdentity = session.identity;
        return;
      }
      await this.#client.sleep(pauseMs);
    }
  }

  /** Consumes from the group's committed offset. */
  async #consume(input: GroupTopicPartition): Promise<ConsumedRange> {
    const { topic, partition, group } = input;
    const from = await committedOffset(this.#client, input);
    if (!this.plan.fetchesInput) return { group, from, to: from + 1 };
    this.#consumer.assign([{ topic, partition, offset: from }]);
    const chunks = await this.#consumer.fetch(POLL_MS);
    for (const { records } of chunks)
      for (const { offset, key } of records) {
        const record = parseRecordKey(String(key));
        const name = `${topic}-${partition}`;
        if (record !== null)
          this.#host.world.emit({ kind: 'observed', partition: name, offset, record, durable: true });
      }
    const last = chunks.at(-1)?.records.at(-1)?.offset ?? from - 1;
    return { group, from, to: last + 1 };
  }

  async #runTransaction(session: ProducerSession, consumed: ConsumedRange | null): Promise<void> {
    const { random } = this.#host;
    const { abortShare, crashShare, offsetRaceShare, input } = this.plan;
    const writing = this.#write(session);
    if (random.chance(crashShare)) {
      writing.catch((error: Error) => this.#ignoreRequestFailure('request failed after a crash', error));
      throw new SimulatedCrash('crashed during a transaction');
    }
    const hasOffset = input !== null && consumed !== null;
    const isRacing = hasOffset && offsetRaceShare !== undefined && random.chance(offsetRaceShare);
    let written: WrittenRecord[];
    try {
      written = await writing;
      if (isRacing) await session.enlistGroup(input.group);
      else if (hasOffset) await session.sendOffset(input, consumed.to);
    } catch (error) {
      if (!(error instanceof RequestFailedError)) throw error;
      this.#host.world.note(`${this.name} aborts: ${error.message}`);
      await session.end(false);
      // With the legacy protocol, requests that were already sent could land in the next transaction, so
      // restart with a new epoch.
      if (this.plan.isLegacyProtocol) this.#previousIdentity = session.identity;
      if (this.plan.isLegacyProtocol) throw error;
      return;
    }
    if (isRacing) {
      this.#context.onOffsetRace?.();
      this.#sendStraggler(session.prepareOffsetStraggler(input, consumed.to));
      await this.#client.sleep(OFFSET_RACE_GAP_MS);
      await session.end(false);
      return this.#fenceStragglers(session);
    }
    if (this.plan.holdMs !== undefined) await this.#client.sleep(this.plan.holdMs);
    if (!random.chance(abortShare)) await this.#commit(session, written, consumed);
    else if (random.chance(this.plan.stragglerShare)) await this.#abortWithStragglers(session, consumed);
    else await session.end(false);
  }

  /**
   * Aborts while more requests of the transaction are in flight. Each must either land before the marker or
   * be rejected.
   */
  async #abortWithStragglers(session: ProducerSession, consumed: ConsumedRange | null): Promise<void> {
    const { random, world } = this.#host;
    const topicPartition = random.pick(session.partitions);
    const sends: Straggler[] = [];
    for (let i = random.between(1, MAX_STRAGGLERS); i > 0; i--) {
      const other = random.pick(this.plan.outputs);
      const partitions =
        isSamePartition(topicPartition, other) || random.chance(0.5)
          ? [topicPartition]
          : [topicPartition, other];
      const batches = partitions.map((target) => this.#nextBatch(target, 1));
      sends.push(await session.prepareStraggler(batches, world.clock.wallMs()));
    }
    const { input } = this.plan;
    if (input !== null && consumed !== null)
      sends.splice(random.below(sends.length + 1), 0, session.prepareOffsetStraggler(input, consumed.to));
    const gapMs = random.pick(STRAGGLER_GAPS_MS);
    let sent = Promise.resolve();
    for (const send of sends)
      sent = sent.then(() => this.#client.sleep(gapMs)).then(() => this.#sendStraggler(send));
    await Promise.all([session.end(false), sent]);
    this.#fenceStragglers(session);
  }

  #sendStraggler(send: Straggler): void {
    send(this.#stragglerClient).catch((error: Error) =>
      this.#ignoreRequestFailure('straggler failed', error),
    );
  }

  /** With the legacy protocol, only a new epoch keeps the stragglers out of the next transaction. */
  #fenceStragglers(session: ProducerSession): void {
    if (!this.plan.isLegacyProtocol) return;
    this.#previousIdentity = session.identity;
    throw new EpochBumpRequired('aborted with requests in flight');
  }

  #ignoreRequestFailure(description: string, error: Error): void {
    const { world } = this.#host;
    if (error instanceof RequestFailedError) world.note(`${this.name} ${description}: ${error.message}`);
    else world.fail(error);
  }

  #nextBatch(topicPartition: TopicPartition, count: number): Batch {
    const name = `${topicPartition.topic}-${topicPartition.partition}`;
    const first = this.#nextRecordNumbers.get(name) ?? 0;
    this.#nextRecordNumbers.set(name, first + count);
    return {
      topicPartition,
      records: Array.from({ length: count }, (_, i) => ({ producer: this.plan.id, number: first + i })),
    };
  }

  /**
   * Resends the previous transaction's markers or, with the legacy protocol, sends a late batch. Until the
   * marker arrives, a late batch is indistinguishable from the transaction's other batches, so it goes to a
   * partition that the transaction did not write to.
   */
  async #sendDelayedRequest(session: ProducerSession): Promise<void> {
    const { world, random } = this.#host;
    const onError = (error: Error): void => this.#ignoreRequestFailure('delayed request failed', error);
    if (!this.plan.isLegacyProtocol) {
      const repeated = this.#client.sleep(LATE_MS).then(() => session.repeatMarkers());
      repeated.catch(onError);
      return;
    }
    const partitions = this.plan.outputs.filter(
      (topicPartition) => !session.previousTransactionWroteTo(topicPartition),
    );
    if (partitions.length === 0) return;
    const { topicPartition, records } = this.#nextBatch(random.pick(partitions), 1);
    await session.produceLate(topicPartition, records, world.clock.wallMs()).catch(onError);
  }

  /** Writes to several partitions concurrently. */
  async #write(session: ProducerSession): Promise<WrittenRecord[]> {
    const { random, world } = this.#host;
    const { outputs, burst } = this.plan;
    const partitions = new Set(
      Array.from({ length: random.between(1, MAX_BATCHES) }, () => random.pick(outputs)),
    );
    const newest = this.#context.newestPartition();
    if (newest !== null && random.chance(this.plan.newTopicShare)) partitions.add(newest);
    const outcomes = await Promise.allSettled(
      [...partitions].map(async (topicPartition): Promise<WrittenRecord[]> => {
        const partition = `${topicPartition.topic}-${topicPartition.partition}`;
        const { records } = this.#nextBatch(topicPartition, random.between(1, burst));
        const offset = await session.produce(topicPartition, records, world.clock.wallMs());
        return records.map((record, i) => ({ partition, record, offset: offset < 0 ? -1 : offset + i }));
      }),
    );
    return outcomes.flatMap((outcome) => {
      if (outcome.status === 'rejected') throw outcome.reason;
      return outcome.value;
    });
  }

  async #commit(
    session: ProducerSession,
    written: readonly WrittenRecord[],
    consumed: ConsumedRange | null,
  ): Promise<void> {
    const { world } = this.#host;
    const id = this.#context.nextId();
    const records = written.map(({ partition, record }) => ({ partition, key: recordKey(record) }));
    world.emit({ kind: 'commit-request', transaction: { id, records, consumed } });
    const { transactionalId, commitRetryTimeoutMs } = this.plan;
    this.#context.onCommit(transactionalId, 'requested');
    try {
      await session.end(true, commitRetryTimeoutMs);
    } catch (error) {
      if (error instanceof RequestFailedError && error.isFirstAttempt)
        world.emit({ kind: 'commit-response', id, isCommitted: false });
      throw error;
    }
    world.emit({ kind: 'commit-response', id, isCommitted: true });
    this.#context.onCommit(transactionalId, 'decided');
    this.committed++;
    this.#failures = 0;
    for (const { partition, offset, record } of written)
      if (offset >= 0) world.emit({ kind: 'acknowledged', partition, offset, record, durable: true });
  }
}
