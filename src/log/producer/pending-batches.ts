const NO_BATCHES: readonly never[] = [];

/**
 * The reserved batches of one log, by producer and in reservation order. Most of the time only one producer
 * has any, so that producer needs no map entry: inserting and deleting one would rehash the map every few
 * batches.
 */
export class PendingBatches<Batch> {
  /** The first producer that reserved a batch while there was none. Its ID is meaningless without batches. */
  #firstProducerId = 0;
  #firstBatches: Batch[] | null = null;
  /** The other producers. Null if there are none. */
  #others: Map<number, Batch[]> | null = null;

  get isEmpty(): boolean {
    return this.#firstBatches === null && this.#others === null;
  }

  /** Returns the producer's batches, oldest first. */
  of(producerId: number): readonly Batch[] {
    return this.#find(producerId) ?? NO_BATCHES;
  }

  has(producerId: number): boolean {
    return this.#find(producerId) !== undefined;
  }

  push(producerId: number, batch: Batch): void {
    const batches = this.#find(producerId);
    if (batches !== undefined) {
      batches.push(batch);
    } else if (this.isEmpty) {
      this.#firstProducerId = producerId;
      this.#firstBatches = [batch];
    } else {
      (this.#others ??= new Map()).set(producerId, [batch]);
    }
  }

  /** Removes and returns the producer's oldest batch. */
  shift(producerId: number): Batch | undefined {
    const batches = this.#find(producerId);
    if (batches === undefined || batches.length > 1) return batches?.shift();
    if (batches === this.#firstBatches) this.#firstBatches = null;
    else if (this.#others?.size === 1) this.#others = null;
    else this.#others?.delete(producerId);
    return batches[0];
  }

  /** Removes all batches and returns them by producer ID. */
  drain(): [number, Batch[]][] {
    const producers = [...(this.#others ?? [])];
    if (this.#firstBatches !== null) producers.unshift([this.#firstProducerId, this.#firstBatches]);
    this.#firstBatches = null;
    this.#others = null;
    return producers;
  }

  #find(producerId: number): Batch[] | undefined {
    if (this.#firstBatches !== null && producerId === this.#firstProducerId) return this.#firstBatches;
    return this.#others?.get(producerId);
  }
}
