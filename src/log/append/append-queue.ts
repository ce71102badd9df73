import type { PendingAppend } from './pending-append.ts';

/**
 * A FIFO queue of appends, linked through `PendingAppend.next`. The queue usually alternates between zero and
 * one entry, and an array would be reallocated each time.
 */
export class AppendQueue {
  length = 0;
  first: PendingAppend | null = null;
  #last: PendingAppend | null = null;

  /** `entry` must not be in a queue. */
  push(entry: PendingAppend): void {
    if (this.#last === null) this.first = entry;
    else this.#last.next = entry;
    this.#last = entry;
    this.length++;
  }

  /** The queue must not be empty. */
  shift(): PendingAppend {
    const entry = this.first as PendingAppend;
    this.first = entry.next;
    entry.next = null;
    if (--this.length === 0) this.#last = null;
    return entry;
  }

  /** Removes and returns all entries. */
  drain(): PendingAppend[] {
    return Array.from({ length: this.length }, () => this.shift());
  }

  *[Symbol.iterator](): Iterator<PendingAppend> {
    for (let entry = this.first; entry !== null; entry = entry.next) yield entry;
  }
}
