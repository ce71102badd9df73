/**
 * Dates, times, timestamps and durations as ISO 8601 text. A fraction has all the digits of its type, so that
 * the text sorts chronologically. Years outside 0000 to 9999 remain numbers.
 */
import { type Conversion, textConversion } from './conversion.ts';

type FractionDigits = 3 | 6 | 9;

const DAY_SECONDS = 86_400;
const MIN_SECONDS = -62_167_219_200;
const MAX_SECONDS = 253_402_300_799;
const MAX_UINT32 = 0xffff_ffff;

const TIMESTAMP = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:\.(\d{1,9}))?)?(Z|[+-]\d\d:\d\d)$/;
const DURATION_TEXT =
  /^P(?=.)(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)D)?(?:T(?=.)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)(?:\.(\d{1,3}))?S)?)?$/;

export const DATE = textConversion<number>('a date', '2025-01-31', {
  print: (days) => printSeconds(days * DAY_SECONDS)?.slice(0, 10),
  parse(text) {
    const millis = parseInstant(`${text}T00:00Z`, 3);
    return millis === undefined ? undefined : Number(millis) / (1000 * DAY_SECONDS);
  },
});

export function timeConversion(digits: 3 | 6): Conversion {
  return textConversion<number | bigint>('a time', `12:00:00.${'0'.repeat(digits)}`, {
    print: (ticks) =>
      ticks >= 0 && ticks < DAY_SECONDS * 10 ** digits
        ? printInstant(BigInt(ticks), digits)?.slice(11)
        : undefined,
    parse(text) {
      const ticks = parseInstant(`1970-01-01T${text}Z`, digits);
      return ticks !== undefined && digits === 3 ? Number(ticks) : ticks;
    },
  });
}

/** A timestamp must have a UTC offset, and a local timestamp must not. */
export function timestampConversion(digits: FractionDigits, kind: 'utc' | 'local'): Conversion {
  const zone = kind === 'utc' ? 'Z' : '';
  return textConversion<bigint>('a timestamp', `2025-01-31T12:00:00.${'0'.repeat(digits)}${zone}`, {
    print: (ticks) => printInstant(ticks, digits)?.concat(zone),
    parse: (text) => parseInstant(kind === 'utc' ? text : `${text}Z`, digits),
  });
}

/** Months, days and milliseconds, as unsigned little-endian integers. */
export const DURATION = textConversion<Buffer>('a duration', 'P1M2DT3.000S', {
  print: (bytes) =>
    `P${bytes.readUInt32LE(0)}M${bytes.readUInt32LE(4)}DT${(bytes.readUInt32LE(8) / 1000).toFixed(3)}S`,
  parse(text) {
    const match = DURATION_TEXT.exec(text);
    if (match === null) return undefined;
    const [, years = 0, months = 0, days = 0, hours = 0, minutes = 0, seconds = 0, fraction = ''] = match;
    const totalSeconds = 3600 * Number(hours) + 60 * Number(minutes) + Number(seconds);
    const fields = [
      12 * Number(years) + Number(months),
      Number(days),
      1000 * totalSeconds + Number(fraction.padEnd(3, '0')),
    ];
    if (fields.some((field) => field > MAX_UINT32)) return undefined;
    const bytes = Buffer.alloc(12);
    for (const [index, field] of fields.entries()) bytes.writeUInt32LE(field, 4 * index);
    return bytes;
  },
});

function printSeconds(seconds: number): string | undefined {
  if (seconds < MIN_SECONDS || seconds > MAX_SECONDS) return undefined;
  return new Date(1000 * seconds).toISOString().slice(0, 19);
}

function printInstant(ticks: bigint, digits: FractionDigits): string | undefined {
  const perSecond = BigInt(10 ** digits);
  const fraction = ((ticks % perSecond) + perSecond) % perSecond;
  return printSeconds(Number((ticks - fraction) / perSecond))?.concat(
    '.',
    String(fraction).padStart(digits, '0'),
  );
}

function parseInstant(text: string, digits: FractionDigits): bigint | undefined {
  const [, date, time, seconds = '00', fraction = '', zone] = TIMESTAMP.exec(text) ?? [];
  if (date === undefined || /[1-9]/.test(fraction.slice(digits))) return undefined;
  const local = `${date}T${time}:${seconds}`;
  const millis = Date.parse(`${local}${zone}`);
  // Date.parse moves a day such as February 30 into the next month.
  if (Number.isNaN(millis) || printSeconds(Date.parse(`${local}Z`) / 1000) !== local) return undefined;
  const ticks =
    BigInt(millis / 1000) * BigInt(10 ** digits) + BigInt(fraction.slice(0, digits).padEnd(digits, '0'));
  return BigInt.asIntN(64, ticks) === ticks ? ticks : undefined;
}
