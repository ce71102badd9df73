import { backoffMsFor } from '../../base/backoff.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { awaitResult, type Steps } from '../../base/steps.ts';
import type { MirrorSettings } from '../../config/mirror/mirror-settings.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import type { AppendResult } from '../../log/append/append-request.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import type { ProducerEntry } from '../../log/producer/producer-entry.ts';
import type { PartitionUpdate } from '../../protocol/mirrors/mirror-commands.ts';
import {
  isWritablePhase,
  type MirrorDefinition,
  type MirrorPartitionState,
  type MirrorTopicState,
  type OpenTransaction,
} from '../../protocol/mirrors/mirror-state.ts';
import { assignOffsetAndEpoch, BatchView } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { CallbackWaiter } from '../../replication/acknowledgement.ts';
import { rejectedAppend } from '../../replication/leader-append.ts';
import type { Partition } from '../../replication/partition.ts';
import type { RecordSource, SourceThrottle } from '../record-source.ts';
import { Sleeper } from '../sleeper.ts';
import { sourceProducerId } from './source-batches.ts';

export const MAX_LISTED_TRANSACTIONS = 200;
const INITIAL_POLL_MS = 10;
const MAX_POLL_MS = 500;

/** What a mirror provides to its partitions. */
export interface CopyHost {
  readonly brokerId: number;
  readonly clock: Clock;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly definition: MirrorDefinition;
  readonly settings: MirrorSettings;
  readonly schemasTopic: string;
  copiedBytes: number;
  /** Spaces out the retries that download records in vain, as with a full disk. */
  readonly retryThrottle: SourceThrottle;
  /** Returns the reason if this broker cannot use the source's settings. */
  source(): RecordSource | string;
  /** Sends the replica's `proposal` to the controller for as long as it has one. */
  propose(replica: MirrorReplica): void;
}

/** A mirrored partition's log and stored state, as its leader uses them during one leader epoch. */
export class MirrorReplica {
  readonly host: CopyHost;
  readonly partition: Partition;
  readonly leaderEpoch: number;
  topic: MirrorTopicState;
  state: MirrorPartitionState;
  /** Set until the metadata shows that the update has been applied, or that it never will be. */
  proposal: PartitionUpdate | null = null;
  /** The source's log start offset, as of the last time that the source continued this log. */
  sourceStartOffset = 0;
  /** The `unverifiedMs` that this leader last proposed. A predecessor's may have had a later sync point. */
  gapMs = 0;
  #isClosed = false;
  readonly #sleeper: Sleeper;

  constructor(host: CopyHost, partition: Partition, topic: MirrorTopicState, state: MirrorPartitionState) {
    this.host = host;
    this.#sleeper = new Sleeper(host.clock);
    this.partition = partition;
    this.leaderEpoch = partition.leaderEpoch;
    this.topic = topic;
    this.state = state;
  }

  /** The other members may be used only while this is true. */
  get isCurrent(): boolean {
    return !this.#isClosed && this.partition.checkLeader(this.leaderEpoch) === ErrorCode.NONE;
  }

  /** Changes when the replica moves to another log directory. */
  get log(): PartitionLog {
    return this.partition.log as PartitionLog;
  }

  /** Whether the log has nothing but padding. */
  get isEmpty(): boolean {
    const { log, state } = this;
    return log.logEndOffset <= Math.max(log.logStartOffset, state.startOffset ?? 0);
  }

  get logFields(): { topic: string; partition: number } {
    return { topic: this.partition.topic, partition: this.partition.partition };
  }

  update(topic: MirrorTopicState, state: MirrorPartitionState): void {
    const isSettled = topic.generation !== this.topic.generation || state.version !== this.state.version;
    this.topic = topic;
    this.state = state;
    if (!isSettled) return;
    this.proposal = null;
    this.#sleeper.wake();
  }

  close(): void {
    this.#isClosed = true;
    this.proposal = null;
    this.#sleeper.close();
  }

  /** Does nothing while another proposal is pending. An operator's concurrent change also overrides it. */
  propose(changes: Partial<MirrorPartitionState>): void {
    if (this.proposal !== null) return;
    const {
      leaderEpoch,
      topic: { topicId, generation },
    } = this;
    const state = { ...this.state, ...changes, version: this.state.version + 1 };
    this.proposal = { ...this.logFields, topicId, generation, leaderEpoch, state };
    this.host.propose(this);
  }

  /** Proposes the changes and waits for the outcome, which the caller must read from `state`. */
  *record(changes: Partial<MirrorPartitionState>): Steps<void> {
    yield* this.awaitProposal();
    this.propose(changes);
    yield* this.awaitProposal();
  }

  *awaitProposal(): Steps<void> {
    while (this.proposal !== null) yield* this.sleep(MAX_POLL_MS);
  }

  *awaitCondition(isMet: () => boolean): Steps<void> {
    for (let polls = 0; !isMet(); polls++)
      yield* this.sleep(backoffMsFor(polls, INITIAL_POLL_MS, MAX_POLL_MS));
  }

  /** Ends early if the stored state changes or the replica is closed. */
  sleep(durationMs: number): Steps<void> {
    return this.#sleeper.sleep(durationMs);
  }

  /** Returns the reason if it fails. */
  *append(buffer: Buffer): Steps<string | null> {
    const origin = isWritablePhase(this.topic.phase) ? 'coordinator' : 'mirror';
    const nowMs = this.host.clock.wallMs();
    const { errorCode, errorMessage } = yield* awaitResult<AppendResult>((done) => {
      const rejection = this.partition.append(
        { buffer, start: 0, end: buffer.length, origin, produceVersion: 0, nowMs, acks: -1 },
        done,
      );
      if (rejection !== ErrorCode.NONE) done(rejectedAppend(rejection));
    });
    return errorCode === ErrorCode.NONE
      ? null
      : `Cannot append to the local log: ${errorMessage ?? errorName(errorCode)}`;
  }

  /** Waits until the high watermark has reached the log end offset. */
  *awaitReplication(): Steps<void> {
    if (this.partition.highWatermark >= this.log.logEndOffset) return;
    yield (resume) => {
      const waiter = new CallbackWaiter(this.log.logEndOffset, () => this.host.clock.defer(resume));
      if (this.partition.awaitAcknowledgement(waiter, this.leaderEpoch) !== null) resume();
    };
  }

  /** Deletes the offsets before the start of the copy and, if retention follows it, of the source. */
  trim(maxOffset: number = Infinity): void {
    const followed = this.host.settings.retention === 'source' ? this.sourceStartOffset : 0;
    const offset = Math.max(this.state.startOffset ?? 0, followed);
    this.log.advanceLogStart(Math.min(offset, maxOffset, this.partition.highWatermark));
  }

  /** An initial copy brings the producers of months within minutes, and followers cannot reject them. */
  admitsProducers(batches: Buffer): boolean {
    if (!this.log.isProducerMemoryFull) return true;
    const view = new BatchView();
    for (let position = 0; position < batches.length; position += view.sizeBytes)
      if (view.moveTo(batches, position).hasProducerId && this.log.producer(view.producerId) === null)
        return false;
    return true;
  }

  /** The producers with an open transaction, oldest first. */
  openProducers(): ProducerEntry[] {
    if (this.log.openTransactionCount === 0) return [];
    return [...this.log.producers()]
      .filter(({ hasOpenTransaction }) => hasOpenTransaction)
      .sort((a, b) => a.currentTxnFirstOffset - b.currentTxnFirstOffset);
  }

  openTransactions(): OpenTransaction[] {
    return this.openProducers()
      .slice(0, MAX_LISTED_TRANSACTIONS)
      .map(({ producerId, currentTxnFirstOffset }) => ({
        sourceProducerId: sourceProducerId(producerId, this.host.definition.salt),
        firstOffset: currentTxnFirstOffset,
      }));
  }

  /** Appends an abort marker for each producer. Returns the reason if it fails. */
  *abort(producers: readonly ProducerEntry[]): Steps<string | null> {
    const { clock, compute, logger, definition } = this.host;
    const markers = producers.map(
      ({ producerId, epoch: producerEpoch, coordinatorEpoch, currentTxnFirstOffset }, i) => {
        logger.warn('Aborting a mirrored transaction whose marker was not copied', {
          event: 'mirror.transaction_aborted',
          ...this.logFields,
          sourceProducerId: sourceProducerId(producerId, definition.salt),
          firstOffset: currentTxnFirstOffset,
        });
        const records = [{ type: 'ABORT', coordinatorEpoch: Math.max(coordinatorEpoch, 0) }] as const;
        const marker = buildControlBatch(
          { records, timestampMs: clock.wallMs(), producerId, producerEpoch },
          compute,
        );
        assignOffsetAndEpoch(marker, 0, this.log.logEndOffset + i, this.leaderEpoch);
        return marker;
      },
    );
    return markers.length === 0 ? null : yield* this.append(Buffer.concat(markers));
  }
}
