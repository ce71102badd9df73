import { LineLogger, type LogFields, type Logger, type LogLevel } from './logger.ts';

export interface RepeatLimits {
  /** Maximum lines with the same level and message that are logged per interval. */
  readonly maxPerInterval: number;
  readonly intervalMs: number;
  /** Maximum distinct messages tracked. The oldest is evicted when the limit is reached. */
  readonly maxMessages?: number;
  readonly monotonicMs: () => number;
}

export interface RepeatLimiter {
  readonly logger: Logger;
  /** Reports the suppressed counts of all open intervals. Called on shutdown. */
  flush(): void;
}

interface RepeatCounter {
  readonly level: LogLevel;
  readonly message: string;
  readonly event: unknown;
  readonly startedMs: number;
  count: number;
}

const DEFAULT_MAX_MESSAGES = 256;

/**
 * Wraps a logger so that a misbehaving client cannot flood the log. Lines with the same level and message are
 * limited per interval regardless of their fields, so messages must be constant strings. The number of
 * suppressed lines is reported when any line is logged after the interval ends. Child loggers share the
 * counters.
 */
export function limitRepeats(target: Logger, limits: RepeatLimits): RepeatLimiter {
  /** Ordered by interval start time, because a new interval is always inserted at the end. */
  const counters = new Map<string, RepeatCounter>();
  const maxMessages = limits.maxMessages ?? DEFAULT_MAX_MESSAGES;

  function closeInterval(key: string, counter: RepeatCounter): void {
    counters.delete(key);
    const suppressed = counter.count - limits.maxPerInterval;
    if (suppressed > 0) {
      target[counter.level]('Suppressed repeated log lines', {
        event: 'logger.repeats_suppressed',
        line: counter.message,
        suppressed,
        suppressedEvent: counter.event,
      });
    }
  }

  function closeExpired(nowMs: number): void {
    for (const [key, counter] of counters) {
      if (nowMs - counter.startedMs < limits.intervalMs) return;
      closeInterval(key, counter);
    }
  }

  function write(level: LogLevel, message: string, inherited: LogFields, fields?: LogFields): void {
    const nowMs = limits.monotonicMs();
    closeExpired(nowMs);
    const key = `${level} ${message}`;
    let counter = counters.get(key);
    if (counter === undefined) {
      for (const [oldestKey, oldestCounter] of counters) {
        if (counters.size < maxMessages) break;
        closeInterval(oldestKey, oldestCounter);
      }
      counter = { level, message, event: fields?.['event'], startedMs: nowMs, count: 0 };
      counters.set(key, counter);
    }
    if (++counter.count <= limits.maxPerInterval) target[level](message, { ...inherited, ...fields });
  }

  return {
    logger: new LineLogger({}, write),
    flush() {
      for (const [key, counter] of counters) closeInterval(key, counter);
    },
  };
}
