import { assert } from '../assert.ts';
import type { TimelineKey } from './key-hash.ts';
import { type MutableMap, PersistentMap } from './persistent-map.ts';

/**
 * Versioned state with rollback. A state machine creates all of its collections and values from one
 * `Timeline` and mutates them in place. It takes a snapshot at each point it may need to roll back to,
 * identified by an increasing position such as a log offset.
 *
 * A snapshot takes O(number of collections) time and retains only what has changed since. An update costs the
 * same as in a persistent map. Stored values must be immutable: frozen objects, or persistent maps and sets.
 */
export class Timeline {
  readonly #parts: TimelinePart[] = [];
  /** Sorted by position. Entries before `#first` have been released. */
  #snapshots: Snapshot[] = [];
  #first = 0;

  /** Creates a versioned map. All maps and values must be created before the first snapshot. */
  createMap<K extends TimelineKey, V>(): TimelineMap<K, V> {
    return this.#register(new TimelineMap<K, V>());
  }

  /** Creates a versioned value. */
  createValue<T>(initial: T): TimelineValue<T> {
    return this.#register(new TimelineValue<T>(initial));
  }

  /** Takes a snapshot at `position`, which must be greater than that of every retained snapshot. */
  snapshot(position: number): void {
    const newest = this.newestPosition;
    assert(
      newest === null || position > newest,
      `snapshot position ${position} must be greater than ${newest}`,
    );
    this.#snapshots.push({ position, states: this.#parts.map((part) => part.save()) });
  }

  /** Restores the snapshot at `position`, which must exist, and discards all later snapshots. */
  rollbackTo(position: number): void {
    for (let top = this.#snapshots.length - 1; top >= this.#first; top--) {
      const snapshot = this.#snapshots[top] as Snapshot;
      if (snapshot.position === position) {
        this.#parts.forEach((part, i) => part.load(snapshot.states[i]));
        return;
      }
      this.#snapshots.pop();
    }
    assert(false, `no snapshot at position ${position} to roll back to`);
  }

  /** Releases all snapshots below `position`. */
  releaseBelow(position: number): void {
    while (this.#first < this.#snapshots.length && this.#positionAt(this.#first) < position)
      (this.#snapshots[this.#first++] as Snapshot).states = RELEASED;
    // Compact only when more than half of the array is released, so that releasing takes amortized O(1) time.
    if (this.#first > 32 && this.#first * 2 > this.#snapshots.length) {
      this.#snapshots = this.#snapshots.slice(this.#first);
      this.#first = 0;
    }
  }

  hasSnapshot(position: number): boolean {
    for (let i = this.#snapshots.length - 1; i >= this.#first; i--) {
      if (this.#positionAt(i) <= position) return this.#positionAt(i) === position;
    }
    return false;
  }

  /**
   * Returns the contents of `map` as of the newest snapshot at or below `position`, or null if there is no
   * such snapshot. Takes O(log(snapshots)) time.
   */
  viewAt<K extends TimelineKey, V>(map: TimelineMap<K, V>, position: number): PersistentMap<K, V> | null {
    const snapshot = this.#newestAtOrBelow(position);
    if (snapshot === null) return null;
    return snapshot.states[this.#parts.indexOf(map)] as PersistentMap<K, V>;
  }

  /** Releases all snapshots that are not needed to serve `viewAt` at or above `position`. */
  releaseUnneededFor(position: number): void {
    const snapshot = this.#newestAtOrBelow(position);
    if (snapshot !== null) this.releaseBelow(snapshot.position);
  }

  #newestAtOrBelow(position: number): Snapshot | null {
    let low = this.#first;
    let high = this.#snapshots.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.#positionAt(middle) <= position) low = middle + 1;
      else high = middle;
    }
    return low === this.#first ? null : (this.#snapshots[low - 1] as Snapshot);
  }

  get snapshotCount(): number {
    return this.#snapshots.length - this.#first;
  }

  /** The earliest position that can be rolled back to, or null if there are no snapshots. */
  get oldestPosition(): number | null {
    return this.#first < this.#snapshots.length ? this.#positionAt(this.#first) : null;
  }

  get newestPosition(): number | null {
    return this.snapshotCount === 0 ? null : this.#positionAt(this.#snapshots.length - 1);
  }

  #positionAt(i: number): number {
    return (this.#snapshots[i] as Snapshot).position;
  }

  #register<T extends TimelinePart>(part: T): T {
    assert(
      this.#snapshots.length === 0,
      'timeline maps and values must be created before the first snapshot',
    );
    this.#parts.push(part);
    return part;
  }
}

interface Snapshot {
  readonly position: number;
  /** The saved state of each part, in creation order. */
  states: readonly unknown[];
}

/** A released snapshot stays in the array for a while, but must not keep old state in memory. */
const RELEASED: readonly unknown[] = [];

interface TimelinePart {
  save(): unknown;
  load(state: unknown): void;
}

/** A mutable map that is versioned by a `Timeline`. */
export class TimelineMap<K extends TimelineKey, V> implements TimelinePart {
  readonly #map: MutableMap<K, V> = PersistentMap.empty<K, V>().toMutable();

  get size(): number {
    return this.#map.size;
  }

  get(key: K): V | undefined {
    return this.#map.get(key);
  }

  has(key: K): boolean {
    return this.#map.has(key);
  }

  set(key: K, value: V): void {
    this.#map.set(key, value);
  }

  /** Returns false if the key was absent. */
  delete(key: K): boolean {
    return this.#map.delete(key);
  }

  /** Returns an immutable view in O(1), which is safe to iterate while this map is modified. */
  view(): PersistentMap<K, V> {
    return this.#map.freeze();
  }

  /** Called only by `Timeline`. */
  save(): unknown {
    return this.#map.freeze();
  }

  /** Called only by `Timeline`. */
  load(state: unknown): void {
    this.#map.restore(state as PersistentMap<K, V>);
  }
}

/** A mutable value that is versioned by a `Timeline`. */
export class TimelineValue<T> implements TimelinePart {
  #value: T;

  constructor(initial: T) {
    this.#value = initial;
  }

  get value(): T {
    return this.#value;
  }

  set value(value: T) {
    this.#value = value;
  }

  /** Called only by `Timeline`. */
  save(): unknown {
    return this.#value;
  }

  /** Called only by `Timeline`. */
  load(state: unknown): void {
    this.#value = state as T;
  }
}
