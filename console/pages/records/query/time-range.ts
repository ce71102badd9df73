/** Time ranges, in the browser's time zone. */
import { formatTime } from '../../../ui/format.ts';

export const TIME_RANGES = ['any', '15m', '1h', '24h', 'today', 'yesterday', '7d', 'custom'] as const;
export type TimeRange = (typeof TIME_RANGES)[number];

/** Epoch milliseconds. `until` is exclusive, and an empty string is unbounded. */
export interface TimeBounds {
  readonly since: string;
  readonly until: string;
}

const HOUR_MS = 3_600_000;
const LOOKBACK_MS = { '15m': HOUR_MS / 4, '1h': HOUR_MS, '24h': 24 * HOUR_MS, '7d': 7 * 24 * HOUR_MS };

export function presetBounds(range: Exclude<TimeRange, 'custom'>, now: Date): TimeBounds {
  // A day does not have 24 hours when daylight saving time starts or ends.
  const midnight = (dayOffset: number): string =>
    String(new Date(now.getFullYear(), now.getMonth(), now.getDate() + dayOffset).getTime());
  if (range === 'any') return { since: '', until: '' };
  if (range === 'today') return { since: midnight(0), until: midnight(1) };
  if (range === 'yesterday') return { since: midnight(-1), until: midnight(0) };
  return { since: String(now.getTime() - LOOKBACK_MS[range]), until: '' };
}

/** Undefined unless the range ends now. */
export function lookbackMsOf(range: TimeRange): number | undefined {
  return (LOOKBACK_MS as Partial<Record<TimeRange, number>>)[range];
}

/** Such as `Europe/Prague`. */
export function timeZoneName(): string {
  return new Intl.DateTimeFormat().resolvedOptions().timeZone;
}

/** Empty if the range is unbounded. */
export function describeBounds({ since, until }: TimeBounds): string {
  return [since && `from ${formatTime(since)}`, until && `until ${formatTime(until)}`].join(' ').trim();
}
