/**
 * Notified whenever a read of a watched partition may have a different result: an offset has moved, or the
 * role, the assignment or the state of the log has changed. Fetch sessions rely on this to skip idle
 * partitions.
 */
export interface ProgressWatcher {
  /** May unlink `link`, but must not link or unlink anything else during the call. */
  onProgress(link: ProgressLink): void;
}

/** A watcher's entry in the list of one partition. */
export class ProgressLink {
  readonly watcher: ProgressWatcher;
  /** Identifies the partition to the watcher, which chooses the value. */
  readonly index: number;
  next: ProgressLink = this;
  previous: ProgressLink = this;

  constructor(watcher: ProgressWatcher, index: number) {
    this.watcher = watcher;
    this.index = index;
  }

  get isLinked(): boolean {
    return this.next !== this;
  }

  /** Does nothing if the link is not in a list. */
  unlink(): void {
    this.next.previous = this.previous;
    this.previous.next = this.next;
    this.next = this;
    this.previous = this;
  }
}

const NO_OP_WATCHER: ProgressWatcher = { onProgress() {} };

/** The watchers of one partition, as a circular doubly linked list that is its own sentinel. */
export class ProgressList extends ProgressLink {
  constructor() {
    super(NO_OP_WATCHER, -1);
  }

  /** Appends `link`, which must not be in a list. */
  add(link: ProgressLink): void {
    link.previous = this.previous;
    link.next = this;
    this.previous.next = link;
    this.previous = link;
  }

  notify(): void {
    for (let link = this.next; link !== this;) {
      const { next } = link;
      link.watcher.onProgress(link);
      link = next;
    }
  }
}
