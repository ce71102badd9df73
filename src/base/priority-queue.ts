interface Entry<T> {
  readonly item: T;
  priority: number;
  /** Position in the heap. */
  index: number;
}

/** A binary min-heap of distinct items. Adding, reprioritizing or removing an item costs O(log n). */
export class PriorityQueue<T> {
  readonly #heap: Entry<T>[] = [];
  readonly #entries = new Map<T, Entry<T>>();

  get size(): number {
    return this.#heap.length;
  }

  /** Infinity if the queue is empty. */
  get minPriority(): number {
    return this.#heap[0]?.priority ?? Number.POSITIVE_INFINITY;
  }

  /** Adds `item`, or lowers its priority. Does nothing if it is already queued with a lower one. */
  add(item: T, priority: number): void {
    let entry = this.#entries.get(item);
    if (entry === undefined) {
      entry = { item, priority, index: this.#heap.length };
      this.#entries.set(item, entry);
    } else if (priority < entry.priority) entry.priority = priority;
    else return;
    this.#siftUp(entry);
  }

  delete(item: T): void {
    const entry = this.#entries.get(item);
    if (entry === undefined) return;
    this.#entries.delete(item);
    const last = this.#heap.pop() as Entry<T>;
    if (last === entry) return;
    last.index = entry.index;
    this.#siftUp(last);
    this.#siftDown(last);
  }

  /** Removes and returns up to `maxCount` items with a priority of at most `limit`, lowest first. */
  takeUpTo(limit: number, maxCount = Number.POSITIVE_INFINITY): T[] {
    const items: T[] = [];
    for (let first = this.#heap[0]; first !== undefined && first.priority <= limit; first = this.#heap[0]) {
      if (items.length === maxCount) break;
      items.push(first.item);
      this.delete(first.item);
    }
    return items;
  }

  #siftUp(entry: Entry<T>): void {
    let { index } = entry;
    while (index > 0) {
      const parentIndex = (index - 1) >> 1;
      const parent = this.#heap[parentIndex] as Entry<T>;
      if (parent.priority <= entry.priority) break;
      this.#place(parent, index);
      index = parentIndex;
    }
    this.#place(entry, index);
  }

  #siftDown(entry: Entry<T>): void {
    let { index } = entry;
    for (;;) {
      const left = this.#heap[2 * index + 1];
      if (left === undefined) break;
      const right = this.#heap[2 * index + 2];
      const child = right !== undefined && right.priority < left.priority ? right : left;
      if (entry.priority <= child.priority) break;
      const childIndex = child.index;
      this.#place(child, index);
      index = childIndex;
    }
    this.#place(entry, index);
  }

  #place(entry: Entry<T>, index: number): void {
    this.#heap[index] = entry;
    entry.index = index;
  }
}
