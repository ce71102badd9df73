/** Formatters. Each shows a missing value as a dash. 64-bit integers arrive as decimal strings. */

type Numeric = string | number | bigint | null | undefined;

export const MISSING = '–';

const INTEGER = new Intl.NumberFormat('en-US', { maximumFractionDigits: 0 });
const COMPACT = new Intl.NumberFormat('en-US', { notation: 'compact', maximumSignificantDigits: 3 });
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB', 'EiB'];
const DURATION_UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Exact, with thousands separators: `9,007,199,254,740,993`. */
export function formatInt(value: Numeric): string {
  if (value === null || value === undefined) return MISSING;
  return INTEGER.format(typeof value === 'string' ? BigInt(value) : value);
}

/** `1 partition`, `1,200 partitions`. */
export function formatCount(
  value: string | number | bigint,
  singular: string,
  plural = `${singular}s`,
): string {
  return `${formatInt(value)} ${String(value) === '1' ? singular : plural}`;
}

/** Rounded to three digits, for rates and chart axes: `12.3K`. */
export function formatCompact(value: number | null | undefined): string {
  return value === null || value === undefined ? MISSING : COMPACT.format(value);
}

/** Rounded to three digits: `1.5 MiB`. */
export function formatBytes(value: Numeric): string {
  if (value === null || value === undefined) return MISSING;
  let size = Number(value);
  let unit = 0;
  for (; Math.abs(size) >= 1023.5 && unit < BYTE_UNITS.length - 1; unit++) size /= 1024;
  const rounded = unit === 0 || Math.abs(size) >= 100 ? Math.round(size) : Number(size.toPrecision(3));
  return `${rounded} ${BYTE_UNITS[unit]}`;
}

export function formatRate(perSecond: number | null | undefined): string {
  return perSecond === null || perSecond === undefined ? MISSING : `${formatCompact(perSecond)}/s`;
}

export function formatByteRate(bytesPerSecond: Numeric): string {
  return bytesPerSecond === null || bytesPerSecond === undefined
    ? MISSING
    : `${formatBytes(bytesPerSecond)}/s`;
}

/** The largest unit and the next one: `250 ms`, `1 min 30 s`, `7 d`. */
export function formatDuration(durationMs: Numeric): string {
  if (durationMs === null || durationMs === undefined) return MISSING;
  const ms = Number(durationMs);
  if (ms < 0) return `-${formatDuration(-ms)}`;
  const index = DURATION_UNITS.findIndex(([, unitMs]) => ms >= unitMs);
  const major = DURATION_UNITS[index];
  if (major === undefined) return `${Math.round(ms)} ms`;
  const minor = DURATION_UNITS[index + 1];
  if (minor === undefined) return `${Math.floor(ms / 100) / 10} s`;
  const remainder = Math.floor((ms % major[1]) / minor[1]);
  return `${formatInt(Math.floor(ms / major[1]))} ${major[0]}${remainder > 0 ? ` ${remainder} ${minor[0]}` : ''}`;
}

/** Local time, as `2026-03-01 14:05:09`. Kafka's -1 is missing; a value that is no date is shown as is. */
export function formatTime(epochMs: Numeric, options: { readonly milliseconds?: boolean } = {}): string {
  if (epochMs === null || epochMs === undefined || Number(epochMs) === -1) return MISSING;
  const date = new Date(Number(epochMs));
  if (Number.isNaN(date.getTime())) return String(epochMs);
  const pad = (value: number, digits = 2): string => String(value).padStart(digits, '0');
  const day = `${date.getFullYear()}-${pad(date.getMonth() + 1)}-${pad(date.getDate())}`;
  const time = `${pad(date.getHours())}:${pad(date.getMinutes())}:${pad(date.getSeconds())}`;
  return `${day} ${time}${options.milliseconds ? `.${pad(date.getMilliseconds(), 3)}` : ''}`;
}

/** `just now`, `5 min 3 s ago`, `in 2 h`. */
export function formatAgo(epochMs: Numeric, nowMs: number = Date.now()): string {
  if (epochMs === null || epochMs === undefined || Number(epochMs) === -1) return MISSING;
  const seconds = Math.trunc((nowMs - Number(epochMs)) / 1_000);
  if (seconds === 0) return 'just now';
  const duration = formatDuration(Math.abs(seconds) * 1_000);
  return seconds > 0 ? `${duration} ago` : `in ${duration}`;
}
