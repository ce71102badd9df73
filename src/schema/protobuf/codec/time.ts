/** The JSON forms of Timestamp and Duration. Each function returns null for an invalid value. */

export interface SecondsAndNanos {
  readonly seconds: number;
  readonly nanos: number;
}

/** 0001-01-01T00:00:00Z and 9999-12-31T23:59:59Z. */
const MIN_TIMESTAMP_SECONDS = -62_135_596_800;
const MAX_TIMESTAMP_SECONDS = 253_402_300_799;
/** 10,000 years. */
const MAX_DURATION_SECONDS = 315_576_000_000;
const MAX_NANOS = 999_999_999;

const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/;
const DURATION = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?s$/;

export function formatTimestamp({ seconds, nanos }: SecondsAndNanos): string | null {
  if (!isValidTimestamp(seconds) || nanos < 0 || nanos > MAX_NANOS) return null;
  return `${new Date(seconds * 1000).toISOString().slice(0, 19)}${fraction(nanos)}Z`;
}

export function parseTimestamp(text: string): SecondsAndNanos | null {
  const [, local = '', digits = '', zone = ''] = TIMESTAMP.exec(text) ?? [];
  const seconds = Date.parse(local + zone) / 1000;
  // Date.parse moves a day such as February 30 into the next month.
  if (!isValidTimestamp(seconds) || !new Date(`${local}Z`).toISOString().startsWith(local)) return null;
  return { seconds, nanos: Number(digits.padEnd(9, '0')) };
}

export function formatDuration({ seconds, nanos }: SecondsAndNanos): string | null {
  if (Math.abs(seconds) > MAX_DURATION_SECONDS || Math.abs(nanos) > MAX_NANOS || seconds * nanos < 0)
    return null;
  return `${seconds < 0 || nanos < 0 ? '-' : ''}${Math.abs(seconds)}${fraction(Math.abs(nanos))}s`;
}

export function parseDuration(text: string): SecondsAndNanos | null {
  const [, sign, whole, digits = ''] = DURATION.exec(text) ?? [];
  if (whole === undefined || Number(whole) > MAX_DURATION_SECONDS) return null;
  const signed = (magnitude: string): number => Number(BigInt(`${sign}${magnitude}`));
  return { seconds: signed(whole), nanos: signed(digits.padEnd(9, '0')) };
}

function isValidTimestamp(seconds: number): boolean {
  return seconds >= MIN_TIMESTAMP_SECONDS && seconds <= MAX_TIMESTAMP_SECONDS;
}

/** Prints 0, 3, 6 or 9 digits. */
function fraction(nanos: number): string {
  return nanos === 0
    ? ''
    : `.${String(nanos)
        .padStart(9, '0')
        .replace(/(?:000)+$/, '')}`;
}
