interface Link<T> {
  readonly item: T;
  next: Link<T> | null;
}

/**
 * A first-in, first-out queue. Unlike with an array or a set, taking the first item is O(1) at any length.
 */
export class Fifo<T> {
  #head: Link<T> | null = null;
  #tail: Link<T> | null = null;

  get isEmpty(): boolean {
    return this.#head === null;
  }

  peek(): T | undefined {
    return this.#head?.item;
  }

  push(item: T): void {
    const link = { item, next: null };
    if (this.#tail === null) this.#head = link;
    else this.#tail.next = link;
    this.#tail = link;
  }

  /** Removes and returns the oldest item, or undefined if there is none. */
  shift(): T | undefined {
    const head = this.#head;
    if (head === null) return undefined;
    this.#head = head.next;
    if (head.next === null) this.#tail = null;
    return head.item;
  }
}
