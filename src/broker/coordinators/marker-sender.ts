import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  isSameAddress,
  type PeerAddress,
  type PeerConnections,
} from '../../client/connection/peer-connections.ts';
import { WRITE_TXN_MARKERS } from '../../client/transaction-apis.ts';
import type { EndedTransaction } from '../../coordinator/transaction/transaction-shard.ts';
import type { Clock } from '../../io/clock.ts';
import type {
  WriteTxnMarkersRequest,
  WriteTxnMarkersResponse,
} from '../../protocol/messages/write-txn-markers.ts';
import type { InputOf, MessageOf } from '../../protocol/schema.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';

/** Maximum number of markers per request. There is one marker per transaction and partition. */
const MAX_MARKERS_PER_REQUEST = 10_000;
const RETRY_BACKOFF_MS = 50;
/**
 * The producer has started a later transaction or another coordinator has taken over, so the remaining
 * markers are obsolete.
 */
const FENCING_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.INVALID_PRODUCER_EPOCH,
  ErrorCode.TRANSACTION_COORDINATOR_FENCED,
]);

/**
 * Errors expected after a leader change or with a lagging follower. Other errors are also retried, but
 * logged.
 */
const EXPECTED_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

type MarkerEntry = InputOf<typeof WriteTxnMarkersRequest>['markers'][number];
type MarkersResponse = MessageOf<typeof WriteTxnMarkersResponse>;

/** A transaction whose markers have not all been written yet. */
interface PendingTransaction {
  readonly statePartition: number;
  readonly coordinatorEpoch: number;
  readonly ended: EndedTransaction;
  remainingMarkers: number;
  cancelled: boolean;
  hasWarned: boolean;
}

interface PendingMarker {
  readonly transaction: PendingTransaction;
  readonly topic: string;
  readonly partition: number;
}

/** An in-flight request and the markers that still depend on its response. */
interface InFlightRequest {
  readonly address: PeerAddress;
  pending: readonly PendingMarker[];
}

interface BrokerQueue {
  pending: PendingMarker[];
  inFlight: InFlightRequest | null;
}

export interface MarkerSenderOptions {
  readonly metadataCache: MetadataCache;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  /** Dedicated connections. Their request timeout bounds each WriteTxnMarkers request. */
  readonly peerConnections: PeerConnections;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called when all markers of a transaction have been written. */
  readonly onWritten: (statePartition: number, ended: EndedTransaction) => void;
}

/**
 * Sends the markers of ended transactions to the partition leaders (WriteTxnMarkers) and retries until they
 * are written. Markers are batched per broker, so an unresponsive broker delays only its own markers.
 */
export class MarkerSender {
  readonly #options: MarkerSenderOptions;
  readonly #queues = new Map<number, BrokerQueue>();
  readonly #transactions = new Set<PendingTransaction>();
  #closed = false;

  constructor(options: MarkerSenderOptions) {
    this.#options = options;
    // Runs now and after every metadata update until the sender is closed.
    options.metadataCache.wait(() => {
      this.#rerouteMovedMarkers();
      return this.#closed;
    });
  }

  /** Number of transactions with unwritten markers. */
  get size(): number {
    return this.#transactions.size;
  }

  /** Writes the markers of a transaction that the coordinator of `statePartition` has ended. */
  send(statePartition: number, coordinatorEpoch: number, ended: EndedTransaction): void {
    const transaction: PendingTransaction = {
      statePartition,
      coordinatorEpoch,
      ended,
      // Starts at 1 so that the transaction cannot complete while its markers are still being routed.
      remainingMarkers: 1,
      cancelled: false,
      hasWarned: false,
    };
    this.#transactions.add(transaction);
    for (const [topic, partitions] of ended.partitions)
      for (const partition of partitions) {
        transaction.remainingMarkers++;
        this.#route({ transaction, topic, partition });
      }
    // Release the initial count.
    this.#decrementRemaining(transaction);
  }

  /**
   * Cancels the markers of a `__transaction_state` partition that has moved. The new coordinator resends
   * them.
   */
  cancelPartition(statePartition: number): void {
    for (const transaction of this.#transactions)
      if (transaction.statePartition === statePartition) this.#cancel(transaction);
  }

  close(): void {
    this.#closed = true;
    for (const transaction of this.#transactions) this.#cancel(transaction);
  }

  #cancel(transaction: PendingTransaction): void {
    transaction.cancelled = true;
    this.#transactions.delete(transaction);
  }

  #decrementRemaining(transaction: PendingTransaction): void {
    assert(transaction.remainingMarkers > 0, 'each marker must complete once');
    if (--transaction.remainingMarkers > 0 || transaction.cancelled) return;
    this.#transactions.delete(transaction);
    this.#options.clock.defer(() => {
      if (!transaction.cancelled) this.#options.onWritten(transaction.statePartition, transaction.ended);
    });
  }

  #route(pending: PendingMarker): void {
    const { metadataCache, clock } = this.#options;
    if (pending.transaction.cancelled || this.#closed) return undefined;
    // A partition can join a transaction only if the coordinator's metadata has it, so an unknown partition
    // has been deleted.
    if (!metadataCache.hasPartition(pending.topic, pending.partition))
      return this.#decrementRemaining(pending.transaction);
    const { leaderId } = metadataCache.leader(pending.topic, pending.partition);
    if (leaderId < 0) return this.#retry([pending]);
    const queue = this.#queues.get(leaderId) ?? { pending: [], inFlight: null };
    this.#queues.set(leaderId, queue);
    // Defer the request so that all markers queued in this event loop iteration share it.
    if (queue.pending.push(pending) === 1 && queue.inFlight === null)
      clock.defer(() => this.#sendNext(leaderId, queue));
    return undefined;
  }

  #retry(markers: readonly PendingMarker[]): void {
    const { clock } = this.#options;
    if (markers.length > 0)
      clock.schedule(clock.monotonicMs() + RETRY_BACKOFF_MS, () =>
        markers.forEach((marker) => this.#route(marker)),
      );
  }

  #sendNext(brokerId: number, queue: BrokerQueue): void {
    if (queue.inFlight !== null || this.#closed) return undefined;
    queue.pending = queue.pending.filter(({ transaction }) => !transaction.cancelled);
    if (queue.pending.length === 0) return undefined;
    const address = this.#options.addressOf(brokerId);
    if (address === null) return this.#retry(queue.pending.splice(0));
    const request: InFlightRequest = { address, pending: queue.pending.splice(0, MAX_MARKERS_PER_REQUEST) };
    queue.inFlight = request;
    const markers = toMarkerEntries(request.pending);
    return this.#options.peerConnections.send(address, WRITE_TXN_MARKERS, { markers }, {}, (outcome) => {
      // The request was abandoned and its markers were rerouted.
      if (queue.inFlight !== request) return;
      queue.inFlight = null;
      if (outcome instanceof ClientError) this.#retry(request.pending);
      else this.#onResponse(request.pending, outcome);
      this.#sendNext(brokerId, queue);
    });
  }

  /**
   * Reroutes the markers of partitions whose leader or leader address has changed, since the previous leader
   * may never respond. Other markers stay in flight, because a duplicate marker could end the producer's next
   * transaction.
   */
  #rerouteMovedMarkers(): void {
    const { metadataCache, addressOf, peerConnections } = this.#options;
    const moved: PendingMarker[] = [];
    for (const [brokerId, queue] of this.#queues) {
      const request = queue.inFlight;
      if (request === null) continue;
      const hasSameAddress = isSameAddress(request.address, addressOf(brokerId));
      const retainUnmoved = (pending: readonly PendingMarker[]): PendingMarker[] =>
        pending.filter((marker) => {
          const isUnmoved =
            hasSameAddress && metadataCache.leader(marker.topic, marker.partition).leaderId === brokerId;
          if (!isUnmoved) moved.push(marker);
          return isUnmoved;
        });
      request.pending = retainUnmoved(request.pending);
      queue.pending = retainUnmoved(queue.pending);
      if (request.pending.length > 0) continue;
      // Abandon the request. Disconnect, or the next request would wait behind its response.
      queue.inFlight = null;
      peerConnections.disconnect(request.address);
      this.#sendNext(brokerId, queue);
    }
    for (const pending of moved) this.#route(pending);
  }

  #onResponse(pending: readonly PendingMarker[], response: MarkersResponse): void {
    const codes = new Map<string, number>();
    for (const { producerId, topics } of response.markers)
      for (const { name, partitions } of topics)
        for (const { partitionIndex, errorCode } of partitions)
          codes.set(`${producerId}:${partitionKey(name, partitionIndex)}`, errorCode);
    const toRetry: PendingMarker[] = [];
    for (const marker of pending) {
      const { transaction, topic, partition } = marker;
      const code =
        codes.get(`${transaction.ended.producerId}:${partitionKey(topic, partition)}`) ??
        ErrorCode.UNKNOWN_SERVER_ERROR;
      if (code === ErrorCode.NONE) this.#decrementRemaining(transaction);
      else if (FENCING_ERRORS.has(code)) this.#onFenced(transaction, code);
      else {
        if (!EXPECTED_ERRORS.has(code)) this.#warn(marker, code);
        toRetry.push(marker);
      }
    }
    this.#retry(toRetry);
  }

  #warn({ transaction, topic, partition }: PendingMarker, errorCode: number): void {
    if (transaction.hasWarned) return;
    transaction.hasWarned = true;
    this.#options.logger.warn('Failed to write transaction marker; retrying', {
      event: 'transaction.marker_write_failed',
      transactionalId: transaction.ended.transactionalId,
      topic,
      partition,
      error: errorName(errorCode),
    });
  }

  #onFenced(transaction: PendingTransaction, errorCode: number): void {
    if (transaction.cancelled) return;
    const { transactionalId } = transaction.ended;
    this.#options.logger.info(
      'Transaction marker was fenced by a newer epoch; canceling the remaining markers',
      { event: 'transaction.marker_fenced', transactionalId, error: errorName(errorCode) },
    );
    this.#cancel(transaction);
  }
}

/** Builds one request entry per transaction, listing the partitions that it has in `pending`. */
function toMarkerEntries(pending: readonly PendingMarker[]): MarkerEntry[] {
  const byTransaction = new Map<PendingTransaction, Map<string, number[]>>();
  for (const { transaction, topic, partition } of pending) {
    const topics = byTransaction.get(transaction) ?? new Map<string, number[]>();
    byTransaction.set(transaction, topics);
    const partitions = topics.get(topic);
    if (partitions === undefined) topics.set(topic, [partition]);
    else partitions.push(partition);
  }
  return [...byTransaction].map(([{ ended, coordinatorEpoch }, topics]) => ({
    producerId: ended.producerId,
    producerEpoch: ended.producerEpoch,
    transactionResult: ended.isCommitted,
    topics: [...topics].map(([name, partitionIndexes]) => ({ name, partitionIndexes })),
    coordinatorEpoch,
    transactionVersion: ended.version,
  }));
}
