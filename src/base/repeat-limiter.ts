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

interface Repeats {
  readonly level: LogLevel;
  readonly message: string;
  readonly event: unknown;
  readonly startedMs: number;
  lines: number;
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
  const open = new Map<string, Repeats>();
  const maxMessages = limits.maxMessages ?? DEFAULT_MAX_MESSAGES;

  function close(key: string, repeats: Repeats): void {
    open.delete(key);
    const suppressed = repeats.lines - limits.maxPerInterval;
    if (suppressed > 0) {
      target[repeats.level]('Suppressed repeated log lines', {
        event: 'logger.repeats_suppressed',
        line: repeats.message,
        suppressed,
        suppressedEvent: repeats.event,
      });
    }
  }

  function closeExpired(nowMs: number): void {
    for (const [key, repeats] of open) {
      if (nowMs - repeats.startedMs < limits.intervalMs) return;
      close(key, repeats);
    }
  }

  function write(level: LogLevel, message: string, inherited: LogFields, fields?: LogFields): void {
    const nowMs = limits.monotonicMs();
    closeExpired(nowMs);
    const key = `${level} ${message}`;
    let repeats = open.get(key);
    if (repeats === undefined) {
      for (const [oldest, oldestRepeats] of open) {
        if (open.size < maxMessages) break;
        close(oldest, oldestRepeats);
      }
      repeats = { level, message, event: fields?.['event'], startedMs: nowMs, lines: 0 };
      open.set(key, repeats);
    }
    if (++repeats.lines <= limits.maxPerInterval) target[level](message, { ...inherited, ...fields });
  }

  return {
    logger: new LineLogger({}, write),
    flush() {
      for (const [key, repeats] of open) close(key, repeats);
    },
  };
}
