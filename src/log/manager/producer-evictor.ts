import type { MemoryShare } from '../../base/memory-budget.ts';
import type { Steps } from '../../base/steps.ts';
import type { Clock } from '../../io/clock.ts';
import type { PartitionLog } from '../partition-log.ts';

/** Far above the default delivery timeouts of Java (2 minutes) and librdkafka (5 minutes). */
const MIN_IDLE_MS = 3_600_000;
/** From this part of the share on, logs are watched, so that the idle producers are known in time. */
const WATCH_FRACTION = 0.5;
/** Below the limit, so that eviction begins before new producers are rejected. */
const EVICTION_FRACTION = 0.9;

/** The high watermark of a log at some monotonic time. */
interface Mark {
  readonly offset: number;
  readonly timeMs: number;
  /** The offsets mean nothing once the log has been truncated. */
  readonly truncationCount: number;
  /** The offset of the previous mark, which is at least `MIN_IDLE_MS` old. 0 once it has been applied. */
  idleOffset: number;
}

/**
 * Evicts producers when their memory share is nearly full. A producer is idle if all of its batches were
 * committed `MIN_IDLE_MS` ago, so that it has no reason to retry one. Record timestamps cannot show that,
 * because an active producer may write old ones, and a batch may wait for its replicas for hours.
 */
export class ProducerEvictor {
  readonly #share: MemoryShare;
  readonly #clock: Clock;
  #marks = new WeakMap<PartitionLog, Mark>();

  constructor(share: MemoryShare, clock: Clock) {
    this.#share = share;
    this.#clock = clock;
  }

  /** Returns the logs to pass to `visit`. Call periodically. */
  select(logs: Iterable<PartitionLog>): PartitionLog[] {
    if (this.#hasReached(WATCH_FRACTION)) return [...logs].filter(({ producerCount }) => producerCount > 0);
    this.#marks = new WeakMap();
    return [];
  }

  /** Returns whether any producer was evicted. */
  *visit(log: PartitionLog): Steps<boolean> {
    const mark = this.#advanceMark(log);
    const { idleOffset } = mark;
    if (idleOffset === 0 || !this.#hasReached(EVICTION_FRACTION)) return false;
    mark.idleOffset = 0;
    let count = 0;
    yield* log.removeProducersIf(({ hasOpenTransaction, lastBatch, lastMarkerOffset }) => {
      const lastOffset = Math.max(lastBatch?.lastOffset ?? -1, lastMarkerOffset);
      const isIdle =
        !hasOpenTransaction && lastOffset < idleOffset && log.truncationCount === mark.truncationCount;
      if (isIdle) count++;
      return isIdle;
    });
    this.#share.evictions += count;
    return count > 0;
  }

  #advanceMark(log: PartitionLog): Mark {
    const { highWatermark, truncationCount } = log;
    const timeMs = this.#clock.monotonicMs();
    const last = this.#marks.get(log);
    const isValid = last?.truncationCount === truncationCount;
    if (isValid && timeMs - last.timeMs < MIN_IDLE_MS) return last;
    const mark = { offset: highWatermark, timeMs, truncationCount, idleOffset: isValid ? last.offset : 0 };
    this.#marks.set(log, mark);
    return mark;
  }

  #hasReached(fraction: number): boolean {
    const { usedBytes } = this.#share;
    // The first call of `limitBytes` is slow.
    return usedBytes > 0 && usedBytes >= fraction * this.#share.limitBytes;
  }
}
