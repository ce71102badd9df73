import type { Random } from '../../base/random.ts';
import type { PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { TimelineKey } from '../../base/timeline/key-hash.ts';
import type { Timeline, TimelineMap } from '../../base/timeline/timeline.ts';
import type { Timer } from '../../base/timer-wheel.ts';
import type { MemoryShare } from '../../base/memory-budget.ts';
import type { CoordinatorRecord } from './coordinator-record.ts';
import type { CoordinatorResult } from './coordinator-result.ts';

/**
 * The state machine for one partition of an internal topic. Operations read the state and return records, and
 * `replay` applies them, both when they are written and when the partition is loaded. The exception is an
 * operation that returns `appliedWriteResult`, which changes the state itself. Non-durable state (sessions,
 * pending requests) is kept separately and set up in `onLoaded`.
 */
export interface Coordinator {
  /** Estimated size of the state. Must take constant time. */
  readonly memoryBytes?: number;
  /** The part of `memoryBytes` that is freed when clients leave. */
  readonly transientBytes?: number;
  /** Called instead of `replay` for the records of an `appliedWriteResult`. */
  onApplied?(record: CoordinatorRecord): void;
  /**
   * Applies a record. A transactional record takes effect when its transaction commits.
   * @param producerId the transactional producer's id, or -1 for a non-transactional record
   */
  replay(record: CoordinatorRecord, offset: number, producerId: number): void;
  /** Applies a transaction marker. */
  replayTransactionEnd(producerId: number, committed: boolean): void;
  /** Called after the whole log has been replayed. Timers may start from here on. */
  onLoaded(): void;
  /**
   * Called when a loaded shard is closed, for example because this broker lost leadership of the partition.
   * The coordinator must complete its pending requests and drop its timers.
   */
  onUnloaded(): void;
  /** Asserts the invariants that must hold between events. */
  checkInvariants(): void;
}

/** The services that a shard provides to its coordinator. */
export interface ShardContext {
  /** The coordinator creates its collections on this timeline, so that failed writes can be rolled back. */
  readonly timeline: Timeline;
  readonly random: Random;
  /** Shared by all shards. Operations check it before they add state; `replay` never does. */
  readonly memory: MemoryShare;
  /** Monotonic time of the current event. */
  readonly nowMs: number;
  /** Wall-clock time of the current event. */
  readonly wallMs: number;
  /** Returns the committed snapshot of a map. */
  committed<K extends TimelineKey, V>(map: TimelineMap<K, V>): PersistentMap<K, V>;
  /** Schedules or reschedules a timer. Its `onDeadline` must use `perform` to change state. */
  schedule(timer: Timer, delayMs: number): void;
  cancel(timer: Timer): void;
  /**
   * Runs an internal operation that has no client request, such as handling a timeout. Does nothing unless
   * the shard is active.
   */
  perform(operation: () => CoordinatorResult<unknown>): void;
}
