import { ErrorCode } from '../../base/errors.ts';
import type { Random } from '../../base/random.ts';
import type { MemoryBudget } from '../../base/memory-budget.ts';
import type { PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { appendErrorToResponseError } from '../../coordinator/runtime/append-error.ts';
import type { CoordinatorResult } from '../../coordinator/runtime/coordinator-result.ts';
import { partitionFor } from '../../coordinator/runtime/partition-for.ts';
import type { OperationCallback } from '../../coordinator/runtime/shard.ts';
import {
  isEnding,
  type Transaction,
  type TransactionPartitions,
} from '../../coordinator/transaction/transaction.ts';
import { TRANSACTION_RECORD_TYPES } from '../../coordinator/transaction/transaction-records.ts';
import {
  type EndedTransaction,
  type ProducerIdResult,
  type ProducerIdentity,
  TransactionShard,
} from '../../coordinator/transaction/transaction-shard.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { TRANSACTION_STATE_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { ProducerIdManager } from '../cluster/producer-id-manager.ts';
import { CoordinatorHost, type CoordinatorHostOptions } from './coordinator-host.ts';
import { TransactionCompletionWaiters } from './transaction-completion-waiters.ts';
import { MarkerSender } from './marker-sender.ts';

/** Backoff before retrying the write that completes a transaction. */
const COMPLETION_RETRY_MS = 100;

/** Broker services shared by all coordinators. */
export type TransactionCoordinatorServices = Pick<
  CoordinatorHostOptions<TransactionShard>,
  'clock' | 'timerWheel' | 'wakeQueue' | 'logger' | 'metadataCache' | 'partitions'
> & { readonly memory: MemoryBudget };

export interface TransactionCoordinatorOptions {
  readonly config: BrokerConfig;
  readonly compute: Compute;
  readonly random: Random;
  readonly producerIds: ProducerIdManager;
  /** Dedicated connections for markers, whose responses wait for replication. */
  readonly peerConnections: PeerConnections;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
}

/** Totals for the metrics. */
export interface TransactionCounts {
  /** Transactional ids. */
  readonly ids: number;
  /** Transactional ids with an open transaction. */
  readonly open: number;
  /** Ended transactions with unwritten markers. */
  readonly ending: number;
}

/** Routes transaction operations to the shard that owns the transactional id. */
export class TransactionCoordinator {
  readonly #host: CoordinatorHost<TransactionShard>;
  readonly #metadataCache: MetadataCache;
  readonly #clock: Clock;
  readonly #producerIds: ProducerIdManager;
  readonly #markers: MarkerSender;
  readonly #completionWaiters: TransactionCompletionWaiters;

  constructor(services: TransactionCoordinatorServices, options: TransactionCoordinatorOptions) {
    const { config, compute, random, producerIds } = options;
    this.#metadataCache = services.metadataCache;
    this.#clock = services.clock;
    this.#producerIds = producerIds;
    this.#completionWaiters = new TransactionCompletionWaiters(services.clock);
    this.#markers = new MarkerSender({
      ...services,
      peerConnections: options.peerConnections,
      addressOf: options.addressOf,
      onWritten: (statePartition, ended) => this.#complete(statePartition, ended),
    });
    const shardConfig = {
      abortIntervalMs: config.get('transaction.abort.timed.out.transaction.cleanup.interval.ms'),
      expiryIntervalMs: config.get('transaction.remove.expired.transaction.cleanup.interval.ms'),
      idExpirationMs: config.get('transactional.id.expiration.ms'),
    };
    this.#host = new CoordinatorHost<TransactionShard>({
      ...services,
      topic: TRANSACTION_STATE_TOPIC,
      types: TRANSACTION_RECORD_TYPES,
      memoryShare: services.memory.transactions,
      create: (context, { partition, leaderEpoch }) =>
        new TransactionShard(context, shardConfig, {
          version: () => this.version,
          hasOtherReplicas: () => this.#hasOtherReplicas(partition),
          writeMarkers: (ended) => this.#markers.send(partition, leaderEpoch, ended),
          stopMarkers: () => this.#markers.cancelPartition(partition),
        }),
      // Operations in the same event loop iteration share a batch, without further delay.
      lingerMs: -1,
      writeTimeoutMs: config.get('request.timeout.ms'),
      loadBufferBytes: config.get('transaction.state.log.load.buffer.size'),
      // The transaction log is never compressed.
      compression: 0,
      compute,
      random,
    });
  }

  /**
   * Completes a transaction whose markers have all been written, retrying while this broker is the
   * coordinator. The producer cannot start another transaction until this succeeds.
   */
  #complete(statePartition: number, ended: EndedTransaction): void {
    this.#host.write(
      statePartition,
      (shard) => shard.onMarkersWritten(ended),
      (errorCode) => {
        this.#completionWaiters.notifyCompleted(ended.transactionalId);
        // After NOT_COORDINATOR, the new coordinator resends the markers.
        if (errorCode === ErrorCode.NONE || errorCode === ErrorCode.NOT_COORDINATOR) return;
        const retryAtMs = this.#clock.monotonicMs() + COMPLETION_RETRY_MS;
        this.#clock.schedule(retryAtMs, () => this.#complete(statePartition, ended));
      },
    );
  }

  /** The finalized `transaction.version`. */
  get version(): number {
    return this.#metadataCache.image.features.level('transaction.version');
  }

  /**
   * Returns the `__transaction_state` partition that owns a transactional id, or -1 if the topic does not
   * exist yet.
   */
  partitionFor(transactionalId: string): number {
    const { partitionCount } = this.#host;
    return partitionCount === 0 ? -1 : partitionFor(transactionalId, partitionCount);
  }

  /** Runs an operation on the id's shard. Append errors are translated to client-facing error codes. */
  write<R>(
    transactionalId: string,
    operation: (shard: TransactionShard) => CoordinatorResult<R>,
    done: OperationCallback<R>,
  ): void {
    this.#host.write(this.partitionFor(transactionalId), operation, (errorCode, response) =>
      done(appendErrorToResponseError(errorCode), response),
    );
  }

  #hasOtherReplicas(partition: number): boolean {
    const state = this.#metadataCache.image.topics.byName(TRANSACTION_STATE_TOPIC)?.partitions.get(partition);
    return state?.replicas.length !== 1;
  }

  /**
   * Adds partitions to a transaction at the client's request. If the markers of the previous transaction are
   * still in flight, waits briefly and retries once, because the client's retry backoff would take longer.
   */
  addPartitions(
    transactionalId: string,
    producer: ProducerIdentity,
    partitions: TransactionPartitions,
    done: OperationCallback<ErrorCode>,
  ): void {
    const add = (callback: OperationCallback<ErrorCode>): void =>
      this.write(
        transactionalId,
        // Pass transaction version 0, because version 2 clients do not add partitions themselves (KIP-890).
        (shard) => shard.addPartitions(transactionalId, producer, partitions, 0),
        callback,
      );
    add((errorCode, result) => {
      if (result === ErrorCode.CONCURRENT_TRANSACTIONS)
        this.#completionWaiters.wait(transactionalId, () => add(done));
      else done(errorCode, result);
    });
  }

  /** Like `write`, but allocates a producer id and retries if the operation returns `NEEDS_PRODUCER_ID`. */
  writeWithProducerId(
    transactionalId: string,
    operation: (shard: TransactionShard, newProducerId: number | null) => CoordinatorResult<ProducerIdResult>,
    done: OperationCallback<ProducerIdResult>,
  ): void {
    this.write(
      transactionalId,
      (shard) => operation(shard, null),
      (errorCode, response) => {
        // `NEEDS_PRODUCER_ID` is the only result with this error code.
        if (response?.errorCode !== ErrorCode.UNKNOWN_PRODUCER_ID) return done(errorCode, response);
        return this.#producerIds.allocate((idError, producerId) => {
          if (idError !== ErrorCode.NONE) return done(idError, null);
          return this.write(transactionalId, (shard) => operation(shard, producerId), done);
        });
      },
    );
  }

  /** Reads the committed state of a transactional id, or null if the id is unknown. */
  read(transactionalId: string, done: OperationCallback<Transaction | null>): void {
    const partition = this.partitionFor(transactionalId);
    this.#host.read(partition, (shard) => shard.committedTransaction(transactionalId) ?? null, done);
  }

  endingTransactions(): Transaction[] {
    const { results } = this.readAll();
    return results.flatMap((shard) => Array.from(shard, ([, transaction]) => transaction).filter(isEnding));
  }

  /** Returns the committed transactions of each shard and the first error other than `NOT_COORDINATOR`. */
  readAll(): { readonly errorCode: ErrorCode; readonly results: Iterable<readonly [string, Transaction]>[] } {
    let firstError: ErrorCode = ErrorCode.NONE;
    const results: Iterable<readonly [string, Transaction]>[] = [];
    for (const partition of this.#host.ledPartitions())
      this.#host.read(
        partition,
        (shard) => shard.committedTransactions(),
        (errorCode, transactions) => {
          if (transactions !== null) results.push(transactions);
          else if (firstError === ErrorCode.NONE && errorCode !== ErrorCode.NOT_COORDINATOR)
            firstError = errorCode;
        },
      );
    return { errorCode: firstError, results };
  }

  counts(): TransactionCounts {
    let ids = 0;
    let open = 0;
    for (const shard of this.#host.active()) {
      ids += shard.size;
      open += shard.openCount;
    }
    return { ids, open, ending: this.#markers.size };
  }

  close(): void {
    this.#host.close();
    this.#markers.close();
  }

  checkInvariants(): void {
    this.#host.checkInvariants();
  }
}
