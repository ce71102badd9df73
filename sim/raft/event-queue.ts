/** An event scheduled at a virtual time. */
export interface ScheduledEvent {
  readonly atMs: number;
  readonly order: number;
  readonly run: () => void;
}

/** A binary heap of scheduled events, ordered by time and then by insertion order. */
export class EventQueue {
  readonly #heap: ScheduledEvent[] = [];
  #order = 0;

  get size(): number {
    return this.#heap.length;
  }

  push(atMs: number, run: () => void): void {
    const heap = this.#heap;
    const event: ScheduledEvent = { atMs, order: ++this.#order, run };
    let i = heap.length;
    heap.push(event);
    while (i > 0) {
      const parent = (i - 1) >> 1;
      const parentEvent = heap[parent] as ScheduledEvent;
      if (!isBefore(event, parentEvent)) break;
      heap[i] = parentEvent;
      i = parent;
    }
    heap[i] = event;
  }

  /** Removes and returns the earliest event, or null if the queue is empty. */
  pop(): ScheduledEvent | null {
    const heap = this.#heap;
    const first = heap[0];
    const last = heap.pop();
    if (first === undefined || last === undefined) return null;
    if (heap.length > 0) this.#siftDown(last);
    return first;
  }

  #siftDown(event: ScheduledEvent): void {
    const heap = this.#heap;
    let i = 0;
    for (;;) {
      let child = 2 * i + 1;
      const left = heap[child];
      if (left === undefined) break;
      const right = heap[child + 1];
      let earliest = left;
      if (right !== undefined && isBefore(right, left)) {
        child++;
        earliest = right;
      }
      if (!isBefore(earliest, event)) break;
      heap[i] = earliest;
      i = child;
    }
    heap[i] = event;
  }
}

function isBefore(a: ScheduledEvent, b: ScheduledEvent): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.order < b.order);
}
