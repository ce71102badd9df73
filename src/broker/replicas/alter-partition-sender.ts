import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';
import type { IsrProposal } from '../../replication/replica-host.ts';
import type { Counters } from '../../server/counters.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';

const MAX_PARTITIONS_PER_REQUEST = 4096;
const RETRY_BACKOFF_MS = 50;
const LEADER_RECOVERED = 0;
/** Errors that mean the controller rejected the proposal and left the partition unchanged. */
const REJECTION_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.INELIGIBLE_REPLICA,
  ErrorCode.OPERATION_NOT_ATTEMPTED,
  ErrorCode.INVALID_REQUEST,
]);

/**
 * Errors after which the proposal is resent, because the controller's metadata is older than this broker's or
 * the outcome is unknown.
 */
const RETRIABLE_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_CONTROLLER,
  ErrorCode.UNKNOWN_SERVER_ERROR,
]);

type Request = ControllerApis[typeof ApiKey.ALTER_PARTITION]['request'];
type Response = ControllerApis[typeof ApiKey.ALTER_PARTITION]['response'];
type PartitionResult = Response['topics'][number]['partitions'][number];

export interface AlterPartitionSenderOptions {
  readonly brokerId: number;
  /** Returns -1 while the broker is unregistered, in which case nothing is sent. */
  readonly brokerEpoch: () => number;
  readonly channel: Pick<ControllerChannel, 'alterPartition'>;
  readonly counters: Counters;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Sends the ISR changes proposed by this broker's leaders to the controller (AlterPartition). Proposals are
 * batched, with one request in flight at a time, and retried until the controller returns a definite result.
 */
export class AlterPartitionSender {
  readonly #options: AlterPartitionSenderOptions;
  /** The latest proposal for each partition, by topic id and partition. */
  readonly #pending = new Map<string, IsrProposal>();
  #scheduled = false;
  #inFlight = false;
  #retryTimer: TimerHandle | null = null;
  #closed = false;

  constructor(options: AlterPartitionSenderOptions) {
    this.#options = options;
  }

  /** Queues a proposal, replacing any pending proposal for the same partition. */
  propose(proposal: IsrProposal): void {
    this.#pending.set(partitionKey(proposal.topicId, proposal.partition), proposal);
    this.#flush();
  }

  close(): void {
    this.#closed = true;
    this.#pending.clear();
    if (this.#retryTimer !== null) this.#options.clock.cancel(this.#retryTimer);
  }

  /** Defers the request so that the proposals of one event loop iteration are batched. */
  #flush(): void {
    if (this.#scheduled || this.#closed || this.#pending.size === 0) return;
    this.#scheduled = true;
    this.#options.clock.defer(() => {
      this.#scheduled = false;
      this.#send();
    });
  }

  #send(): void {
    const { brokerId, channel } = this.#options;
    const brokerEpoch = this.#options.brokerEpoch();
    if (this.#closed || this.#inFlight || this.#retryTimer !== null || this.#pending.size === 0) return;
    if (brokerEpoch < 0) return this.#retryLater();
    const proposals = [...this.#pending.values()].slice(0, MAX_PARTITIONS_PER_REQUEST);
    this.#inFlight = true;
    return channel.alterPartition(
      { brokerId, brokerEpoch, topics: groupByTopic(proposals) },
      (code, response) => {
        this.#inFlight = false;
        if (this.#closed) return;
        const errorCode = response?.errorCode ?? code;
        if (errorCode !== ErrorCode.NONE || response === null) return this.#onError(errorCode);
        return this.#completeProposals(proposals, response) ? this.#flush() : this.#retryLater();
      },
    );
  }

  /** Completes the proposals from the response. Returns false if any of them must be resent. */
  #completeProposals(proposals: readonly IsrProposal[], response: Response): boolean {
    let isComplete = true;
    const results = new Map<string, PartitionResult>();
    for (const { topicId, partitions } of response.topics)
      for (const result of partitions)
        results.set(partitionKey(topicId ?? '', result.partitionIndex), result);
    for (const proposal of proposals) {
      const key = partitionKey(proposal.topicId, proposal.partition);
      const result = results.get(key);
      if (result === undefined || RETRIABLE_ERRORS.has(result.errorCode)) {
        isComplete = false;
        continue;
      }
      // Keep a newer proposal that was queued while the request was in flight.
      if (this.#pending.get(key) === proposal) this.#pending.delete(key);
      if (result.errorCode !== ErrorCode.NONE) this.#options.counters.failedIsrUpdates++;
      if (REJECTION_ERRORS.has(result.errorCode)) proposal.onResult({ kind: 'rejected' });
      // A new leader epoch or any other error means that the metadata has changed. The metadata update
      // supersedes the proposal.
      else if (result.errorCode === ErrorCode.NONE && result.leaderEpoch === proposal.leaderEpoch)
        proposal.onResult({ kind: 'changed', isr: result.isr ?? [], partitionEpoch: result.partitionEpoch });
    }
    return isComplete;
  }

  #onError(errorCode: number): void {
    this.#options.logger.debug('AlterPartition request failed; retrying', {
      event: 'replica.alter_partition_failed',
      error: errorName(errorCode),
    });
    this.#retryLater();
  }

  #retryLater(): void {
    const { clock } = this.#options;
    assert(!this.#inFlight && this.#retryTimer === null, 'only one request may be in flight or backing off');
    this.#retryTimer = clock.schedule(clock.monotonicMs() + RETRY_BACKOFF_MS, () => {
      this.#retryTimer = null;
      this.#send();
    });
  }
}

function groupByTopic(proposals: readonly IsrProposal[]): Request['topics'] {
  const topics = new Map<Uuid, Request['topics'][number]['partitions'][number][]>();
  for (const { topicId, partition, leaderEpoch, partitionEpoch, isr } of proposals) {
    const partitions = topics.get(topicId) ?? [];
    topics.set(topicId, partitions);
    partitions.push({
      partitionIndex: partition,
      leaderEpoch,
      // Replaced by `newIsrWithEpochs` (KIP-903).
      newIsr: [],
      newIsrWithEpochs: isr.map((member) => ({ ...member })),
      leaderRecoveryState: LEADER_RECOVERED,
      partitionEpoch,
    });
  }
  return [...topics].map(([topicId, partitions]) => ({ topicId, partitions }));
}
