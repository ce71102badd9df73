/**
 * Parses the times and durations that users write in options, HTTP parameters, files and filters. No result
 * depends on the local time zone, and text that could mean two things is rejected.
 */
import { BrokerError } from './broker-error.ts';

/** A usage error whose message names the input and says how to correct it. */
export class InvalidTimeError extends BrokerError {
  override readonly name = 'InvalidTimeError';
  /** The advice alone, for callers that name the input themselves. */
  readonly expected: string;

  constructor(origin: string, text: string, expected: string) {
    super('USAGE', `invalid ${origin} "${text}": ${expected}`);
    this.expected = expected;
  }
}

export type PointInTime =
  /** An absolute time, in milliseconds since the Unix epoch. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** `ms` milliseconds before the current time. */
  | { readonly kind: 'relative'; readonly ms: number };

export interface TimeOptions {
  /** Rejects a time without a zone, for text that a program such as a spreadsheet may have written. */
  readonly requireZone?: boolean;
}

/** A zone name may follow the offset, as in Java's `ZonedDateTime`. The offset decides. */
const ISO_TIME =
  /^(\d{4})(?:-(\d\d)(?:-(\d\d)(?:[T ](\d\d:\d\d(?::[0-5]\d(?:\.\d{1,9})?)?)(?:(?<=\.\d{9})\d{1,90})?(?:(Z|[+-]\d\d(?::?\d\d)?)(?:\[[\w/:+-]+\])?)?)?)?)?$/i;
/** From 2001 to 2286. Other lengths are more likely seconds, microseconds or a date without separators. */
const EPOCH_MS = /^(0|[1-9]\d{12})$/;
const SHORT_DURATION = /^(\d+(?:\.\d+)?)(ms|s|m|h|d)$/;
const UNITS_MS: Readonly<Record<string, number>> = { ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };

/**
 * Parses an ISO 8601 time with nanosecond precision. It may end after the year, and it is in UTC by default.
 * @returns null if the text is anything else, or names a day that does not exist
 */
export function parseInstant(text: string, { requireZone }: TimeOptions = {}): Temporal.Instant | null {
  const match = ISO_TIME.exec(text);
  if (match === null) return null;
  const [, year, month = '01', day = '01', time = '00:00', zone] = match;
  if (requireZone === true && zone === undefined) return null;
  try {
    return Temporal.Instant.from(`${year}-${month}-${day}T${time}${zone ?? 'Z'}`);
  } catch {
    return null;
  }
}

/**
 * Parses an ISO 8601 time or epoch milliseconds. The result is in whole milliseconds, and is never negative,
 * because ListOffsets gives negative timestamps special meanings.
 * @param origin the option, parameter or column that the text came from, for the error message
 * @throws InvalidTimeError
 */
export function parseTimeMs(origin: string, text: string, options: TimeOptions = {}): number {
  if (EPOCH_MS.test(text)) return Number(text);
  if (/^\d+$/.test(text)) throw new InvalidTimeError(origin, text, adviceForNumber(text));
  const timeMs = parseInstant(text, options)?.epochMilliseconds;
  if (timeMs !== undefined && timeMs >= 0) return timeMs;
  if (timeMs !== undefined) throw new InvalidTimeError(origin, text, 'expected a time in or after 1970');
  const examples =
    options.requireZone === true
      ? 'with a zone such as 2026-01-31T15:00:00Z'
      : 'such as 2026-01-31, 2026-01-31T15:00:00 (UTC) or 2026-01-31T15:00:00+02:00';
  throw new InvalidTimeError(origin, text, `expected a time ${examples}, or milliseconds since the epoch`);
}

/**
 * Parses a duration such as `90m`, or the ISO 8601 form that Kafka's tools use, such as `PT1H30M`. A day is
 * 24 hours.
 * @throws InvalidTimeError
 */
export function parseDurationMs(origin: string, text: string): number {
  const [, count, unit = ''] = SHORT_DURATION.exec(text) ?? [];
  const ms = Math.round(count === undefined ? isoDurationMs(text) : Number(count) * (UNITS_MS[unit] ?? NaN));
  if (Number.isSafeInteger(ms) && ms >= 0) return ms;
  throw new InvalidTimeError(origin, text, 'expected a duration such as 500ms, 30s, 2m, 1h or 7d');
}

/**
 * Parses either a time or a duration before the current time.
 * @throws InvalidTimeError
 */
export function parsePointInTime(origin: string, text: string): PointInTime {
  return /^(\d+(\.\d+)? ?[a-z]+|P.*)$/i.test(text)
    ? { kind: 'relative', ms: parseDurationMs(origin, text) }
    : { kind: 'time', timeMs: parseTimeMs(origin, text) };
}

/** Resolves a point in time. No record is older than the epoch, so a longer duration ends there. */
export function toEpochMs(point: PointInTime, nowMs: number): number {
  return point.kind === 'time' ? point.timeMs : Math.max(0, Math.floor(nowMs - point.ms));
}

/** NaN for invalid text, and for months and years, which have no fixed length. */
function isoDurationMs(text: string): number {
  try {
    return Temporal.Duration.from(text).total('milliseconds');
  } catch {
    return NaN;
  }
}

function adviceForNumber(digits: string): string {
  if (digits.length === 10) return `this looks like seconds since the epoch; write ${digits}000`;
  const date = digits.replace(/^(\d{4})(\d\d)(\d\d)$/, '$1-$2-$3');
  if (date !== digits && parseInstant(date) !== null) return `this looks like a date; write ${date}`;
  return 'expected milliseconds since the epoch (13 digits), or a time such as 2026-01-31T15:00:00Z';
}
