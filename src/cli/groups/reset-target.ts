import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { isCalendarDate } from '../../topic-data/calendar-date.ts';
import { parseDurationMs, UsageError, parseInteger } from '../command-options.ts';

/** Mutually exclusive options that select the reset target. Exactly one is required. */
export interface ResetFlags {
  readonly toEarliest?: boolean;
  readonly toLatest?: boolean;
  readonly toCurrent?: boolean;
  readonly toOffset?: string;
  readonly shiftBy?: string;
  readonly toDatetime?: string;
  readonly byDuration?: string;
  readonly fromFile?: string;
}

export type ResetTarget =
  | { readonly kind: 'earliest' | 'latest' | 'current' }
  | { readonly kind: 'offset'; readonly offset: number }
  | { readonly kind: 'shift'; readonly count: number }
  /** An absolute time, in milliseconds since the Unix epoch. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** `ms` milliseconds before the current time. */
  | { readonly kind: 'relative'; readonly ms: number }
  | { readonly kind: 'file'; readonly path: string };

const TARGET_OPTIONS =
  '--to-earliest, --to-latest, --to-current, --to-offset, --shift-by, --to-datetime, --by-duration or --from-file';

/** @throws UsageError unless exactly one target option is set and its value is valid */
export function parseResetTarget(flags: ResetFlags): ResetTarget {
  const targets: ResetTarget[] = [];
  if (flags.toEarliest === true) targets.push({ kind: 'earliest' });
  if (flags.toLatest === true) targets.push({ kind: 'latest' });
  if (flags.toCurrent === true) targets.push({ kind: 'current' });
  const { toOffset, shiftBy, toDatetime, byDuration, fromFile } = flags;
  const max = Number.MAX_SAFE_INTEGER;
  if (toOffset !== undefined)
    targets.push({ kind: 'offset', offset: parseInteger('--to-offset', toOffset, -max, max) });
  if (shiftBy !== undefined)
    targets.push({ kind: 'shift', count: parseInteger('--shift-by', shiftBy, -max, max) });
  if (toDatetime !== undefined)
    targets.push({ kind: 'time', timeMs: parseTimestampMs('--to-datetime', toDatetime) });
  if (byDuration !== undefined)
    targets.push({ kind: 'relative', ms: parseShortOrIsoDurationMs('--by-duration', byDuration) });
  if (fromFile !== undefined) targets.push({ kind: 'file', path: fromFile });
  const [target] = targets;
  if (target === undefined || targets.length > 1)
    throw new UsageError(`specify exactly one of ${TARGET_OPTIONS}`);
  return target;
}

/**
 * Parses a timestamp such as `2026-01-31T12:00:00`, `2026-01-31` or epoch milliseconds. The time zone
 * defaults to UTC, as in Kafka's tools.
 * @throws UsageError
 */
export function parseTimestampMs(option: string, text: string): number {
  if (/^\d+$/.test(text)) return parseInteger(option, text, 0, Number.MAX_SAFE_INTEGER);
  // `Date.parse` would read a time without a zone as local time.
  const iso = text.replace(/^(\d{4}-\d\d-\d\d) (?=\S+$)/, '$1T');
  const zoned = /T.*(Z|[+-]\d\d(:?\d\d)?)$/i.test(iso) || !iso.includes('T') ? iso : `${iso}Z`;
  // Normalize the zone offsets +02 and +0200 to +02:00. Without a `T`, the match is the `-DD` of a date and
  // must stay as it is.
  const value = Date.parse(
    zoned.replace(/([+-]\d\d)(\d\d)?$/, (all, hours: string, minutes?: string) =>
      iso.includes('T') ? `${hours}:${minutes ?? '00'}` : all,
    ),
  );
  if (/^\d{4}-\d\d-\d\d/.test(text) && isCalendarDate(text.slice(0, 10)) && !Number.isNaN(value))
    return value;
  throw new UsageError(
    `invalid ${option} "${text}": expected a timestamp such as 2026-01-31T12:00:00 or ` +
      '2026-01-31T12:00:00+02:00',
  );
}

/** An absolute or relative point in time. */
export type PointInTime =
  /** An absolute time, in milliseconds since the Unix epoch. */
  | { readonly kind: 'time'; readonly timeMs: number }
  /** `ms` milliseconds before the current time. */
  | { readonly kind: 'relative'; readonly ms: number };

/**
 * Parses either a timestamp or a duration before the current time.
 * @throws UsageError
 */
export function parsePointInTime(option: string, text: string): PointInTime {
  return /^(\d+(\.\d+)?(ms|s|m|h|d)|P.*)$/i.test(text)
    ? { kind: 'relative', ms: parseShortOrIsoDurationMs(option, text) }
    : { kind: 'time', timeMs: parseTimestampMs(option, text) };
}

/** Resolves a point in time to milliseconds since the Unix epoch. */
export function toEpochMs(point: PointInTime, nowMs: number): number {
  return point.kind === 'time' ? point.timeMs : nowMs - point.ms;
}

const ISO_DURATION = /^P(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/i;
const ISO_UNITS_MS = [86_400_000, 3_600_000, 60_000, 1000];

/**
 * Parses a duration such as `90m`, or the ISO 8601 form that Kafka's tools use, such as `PT1H30M`.
 * @throws UsageError
 */
export function parseShortOrIsoDurationMs(option: string, text: string): number {
  const match = ISO_DURATION.exec(text);
  // The pattern also matches a bare `P` or `PT`, which is not a valid duration.
  if (match === null || !/\d/.test(text)) return parseDurationMs(option, text);
  return match.slice(1).reduce((sum, value, i) => sum + Number(value ?? 0) * (ISO_UNITS_MS[i] ?? 0), 0);
}

/**
 * Parses a CSV file written by `--export` or Kafka's tools. Each line is `topic,partition,offset` or
 * `group,topic,partition,offset`; lines for other groups are ignored.
 * @throws UsageError with the line number of the first invalid line
 */
export function parseOffsetFile(
  path: string,
  content: string,
  groupId: string,
): (TopicPartition & { readonly offset: number })[] {
  const offsets: (TopicPartition & { readonly offset: number })[] = [];
  for (const [i, line] of content.split(/\r?\n/).entries()) {
    if (line.trim() === '') continue;
    const columns = line.split(',').map((column) => column.trim().replace(/^"(.*)"$/, '$1'));
    const [topic = '', partition = '', offset = ''] = columns.length === 4 ? columns.slice(1) : columns;
    if (topic === '' || !/^\d+$/.test(partition) || !/^\d+$/.test(offset) || columns.length > 4)
      throw new UsageError(`${path}:${i + 1}: invalid line "${line}": expected topic,partition,offset`);
    if (columns.length === 4 && columns[0] !== groupId) continue;
    offsets.push({ topic, partition: Number(partition), offset: Number(offset) });
  }
  return offsets;
}
