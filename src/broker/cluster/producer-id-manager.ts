import { assert } from '../../base/assert.ts';
import { ErrorCode } from '../../base/errors.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';

/** Fraction of a block that is used before the next block is requested. */
const PREFETCH_FRACTION = 0.9;
/** Maximum number of requests waiting for a block. */
const MAX_WAITING = 10_000;

/** Receives `NONE` and a unique producer id, or an error code and -1. */
export type ProducerIdCallback = (errorCode: ErrorCode, producerId: number) => void;

/**
 * Allocates producer ids from blocks that the controller assigns to this broker. Ids are unique across
 * brokers and restarts.
 */
export class ProducerIdManager {
  readonly #brokerId: number;
  readonly #brokerEpoch: () => number;
  readonly #channel: Pick<ControllerChannel, 'allocateProducerIds'>;
  readonly #waiting: ProducerIdCallback[] = [];
  #nextId = 0;
  #blockEnd = 0;
  #prefetchThreshold = 0;
  #nextBlock: { readonly start: number; readonly length: number } | null = null;
  #requestInFlight = false;

  constructor(
    brokerId: number,
    brokerEpoch: () => number,
    channel: Pick<ControllerChannel, 'allocateProducerIds'>,
  ) {
    this.#brokerId = brokerId;
    this.#brokerEpoch = brokerEpoch;
    this.#channel = channel;
  }

  /** Allocates an id, either synchronously or once the controller has assigned a new block. */
  allocate(done: ProducerIdCallback): void {
    if (this.#nextId >= this.#blockEnd && this.#nextBlock !== null) this.#startBlock(this.#nextBlock);
    if (this.#nextId < this.#blockEnd) {
      done(ErrorCode.NONE, this.#nextId++);
      if (this.#nextId >= this.#prefetchThreshold && this.#nextBlock === null) this.#requestBlock();
      return;
    }
    if (this.#waiting.length >= MAX_WAITING) {
      done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, -1);
      return;
    }
    this.#waiting.push(done);
    this.#requestBlock();
  }

  #startBlock(block: { readonly start: number; readonly length: number }): void {
    this.#nextBlock = null;
    this.#nextId = block.start;
    this.#blockEnd = block.start + block.length;
    this.#prefetchThreshold = block.start + Math.floor(block.length * PREFETCH_FRACTION);
  }

  #requestBlock(): void {
    if (this.#requestInFlight) return;
    this.#requestInFlight = true;
    const request = { brokerId: this.#brokerId, brokerEpoch: this.#brokerEpoch() };
    this.#channel.allocateProducerIds(request, (errorCode, response) => {
      assert(this.#nextBlock === null, 'a new block must not replace an unused one');
      this.#requestInFlight = false;
      const code = response?.errorCode ?? errorCode;
      if (code === ErrorCode.NONE && response !== null) {
        this.#nextBlock = { start: response.producerIdStart, length: response.producerIdLen };
      }
      this.#serveWaiting();
    });
  }

  #serveWaiting(): void {
    for (const done of this.#waiting.splice(0)) {
      // The block request failed or the new block is already used up. Producers retry on this error.
      if (this.#nextId >= this.#blockEnd && this.#nextBlock === null)
        done(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, -1);
      else this.allocate(done);
    }
  }
}
