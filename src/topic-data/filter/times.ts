/** Exact times. The CEL library's timestamps are Dates, which have only whole milliseconds. */
import { EvaluationError } from '@marcbachmann/cel-js';
import { Duration } from '@marcbachmann/cel-js/evaluator';
import Big from 'big.js';
import { LRUCache } from 'lru-cache';
import { parseInstant } from '../../base/time.ts';

const UTC_OFFSET = /GMT([+-])(\d\d):(\d\d)(?::(\d\d))?$/;
/** The zone may come from the record, so this covers the time zone database. */
const MAX_ZONES = 600;
const DAY_MS = 86_400_000;
const NANOS_PER_MS = 1_000_000n;
const NANOS_PER_SECOND = 1_000_000_000n;

/** What a Date omits, in [0, 1). The library would not recognize a subclass as a timestamp. */
const fractionsMs = new WeakMap<Date, Big>();
/** A formatter is slow to create, and its native memory does not prompt a garbage collection. */
const offsetFormatters = new LRUCache<string, Intl.DateTimeFormat>({
  max: MAX_ZONES,
  memoMethod: (timeZone) =>
    new Intl.DateTimeFormat('en-US', { timeZone, timeZoneName: 'longOffset', second: 'numeric' }),
});

/** Converts only timestamps and valid ISO 8601 strings. A fractional result is a decimal string. */
export function timeMsOf(value: unknown): unknown {
  if (value instanceof Date) return fractionsMs.has(value) ? exactMsOf(value).toFixed() : value.getTime();
  return typeof value === 'string' ? (parseTimeMs(value) ?? value) : value;
}

/** Replaces the library's `timestamp()`, which truncates, accepts February 30 and defaults to local time. */
export function toTimestamp(value: unknown): Date {
  if (value instanceof Date) return value;
  if (typeof value === 'bigint') return timestampAt(new Big(String(1000n * value)));
  const timeMs = typeof value === 'string' ? parseTimeMs(value) : null;
  if (timeMs === null) throw new EvaluationError('timestamp() requires a valid ISO 8601 string or an int');
  return timestampAt(new Big(timeMs));
}

export function printTimestamp(timestamp: Date): string {
  const digits = fractionsMs.get(timestamp)?.toFixed().slice('0.'.length) ?? '';
  return JSON.stringify(timestamp).replace('Z', `${digits}Z`);
}

/** Shifts a timestamp so that its UTC fields show the time in the zone. */
export function inZone(timestamp: Date, timeZone: string): Date {
  const text = offsetFormatters.memo(timeZone).format(timestamp);
  const [, sign, hours = 0, minutes = 0, seconds = 0] = UTC_OFFSET.exec(text) ?? [];
  const offsetMs = 1000 * (3600 * Number(hours) + 60 * Number(minutes) + Number(seconds));
  return new Date(timestamp.getTime() + (sign === '-' ? -offsetMs : offsetMs));
}

export function dayOfYear(timestamp: Date): bigint {
  return BigInt((timestamp.getTime() - new Date(timestamp).setUTCMonth(0, 1)) / DAY_MS);
}

export function durationMsOf({ seconds, nanos }: Duration): Big {
  return new Big(`${seconds * NANOS_PER_SECOND + BigInt(nanos)}e-6`);
}

/** Both fields have the same sign, which the library's getters assume but its sums do not ensure. */
export function durationOf(durationMs: Big): Duration {
  const nanos = BigInt(durationMs.times(1e6).toFixed(0));
  return new Duration(nanos / NANOS_PER_SECOND, Number(nanos % NANOS_PER_SECOND));
}

/** A timestamp as an operand. It needs its own type because the library's operators cannot be overridden. */
export class Instant {
  readonly #timeMs: Big;

  constructor(timestamp: Date) {
    this.#timeMs = exactMsOf(timestamp);
  }

  plus(duration: Duration): Date {
    return timestampAt(this.#timeMs.plus(durationMsOf(duration)));
  }

  minus(duration: Duration): Date {
    return timestampAt(this.#timeMs.minus(durationMsOf(duration)));
  }

  since(other: Instant): Duration {
    return durationOf(this.#timeMs.minus(other.#timeMs));
  }
}

function parseTimeMs(text: string): number | string | null {
  const nanos = parseInstant(text)?.epochNanoseconds;
  if (nanos === undefined) return null;
  return nanos % NANOS_PER_MS === 0n ? Number(nanos / NANOS_PER_MS) : new Big(`${nanos}e-6`).toFixed();
}

function exactMsOf(timestamp: Date): Big {
  return new Big(timestamp.getTime()).plus(fractionsMs.get(timestamp) ?? 0);
}

function timestampAt(timeMs: Big): Date {
  const wholeMs = timeMs.round(0, timeMs.lt(0) ? Big.roundUp : Big.roundDown);
  const timestamp = new Date(wholeMs.toNumber());
  const year = timestamp.getUTCFullYear();
  if (!(year >= 0 && year <= 9999)) throw new EvaluationError('The timestamp is out of range');
  if (!wholeMs.eq(timeMs)) fractionsMs.set(timestamp, timeMs.minus(wholeMs));
  return timestamp;
}
