import { ErrorCode } from '../../base/errors.ts';
import { INIT_PRODUCER_ID } from '../apis.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { Cluster } from '../cluster.ts';

/**
 * The producer ID and epoch of an idempotent producer. They are requested before the first batch, and again
 * after they are invalidated, which happens when a batch fails with an unknown outcome or the broker rejects
 * the producer's ID, epoch or sequence. For a transactional producer, `TransactionManager` requests them
 * instead.
 */
export class ProducerIdentity {
  /** If false, no producer ID is requested and batches have no sequence numbers. */
  readonly idempotent: boolean;
  /** -1 until an ID is assigned. */
  producerId = -1;
  producerEpoch = -1;
  /** Why the current ID was invalidated, or null if it is still valid. */
  #invalidationReason: string | null = null;
  #requestInFlight = false;
  readonly #cluster: Cluster;

  constructor(cluster: Cluster, idempotent: boolean) {
    this.#cluster = cluster;
    this.idempotent = idempotent;
  }

  /** Whether batches can be built and sent. */
  get usable(): boolean {
    return !this.idempotent || (this.producerId >= 0 && !this.invalidated);
  }

  get invalidated(): boolean {
    return this.#invalidationReason !== null;
  }

  /** Invalidates the ID. No new batches are sent until another one is assigned. */
  invalidate(reason: string): void {
    this.#invalidationReason ??= reason;
  }

  /** Switches to the given ID and epoch. Pass -1 to clear them. */
  assign(producerId: number, producerEpoch: number): void {
    this.producerId = producerId;
    this.producerEpoch = producerEpoch;
    this.#invalidationReason = null;
  }

  /**
   * Requests a new ID. `done` receives null on success. If a request is already in flight, this does nothing
   * and `done` is not called.
   */
  acquire(done: (error: ClientError | null) => void): void {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    // The broker ignores the timeout when there is no transactional ID.
    const request = { transactionalId: null, transactionTimeoutMs: 0x7fffffff };
    this.#cluster.send(
      'any',
      INIT_PRODUCER_ID,
      () => request,
      {},
      (response) => {
        this.#requestInFlight = false;
        if (response instanceof ClientError) {
          done(response);
        } else if (response.errorCode === ErrorCode.NONE) {
          this.assign(response.producerId, response.producerEpoch);
          done(null);
        } else {
          done(responseError('InitProducerId', response.errorCode));
        }
      },
    );
  }
}
