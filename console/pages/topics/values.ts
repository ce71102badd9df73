/** Parsing and formatting for the topic and group pages. */
import { formatBytes, formatDuration } from '../../ui/format.ts';

const LONG_MAX = '9223372036854775807';

/** The path of both the page and the API resource. */
export function topicPath(topic: string): string {
  return `topics/${encodeURIComponent(topic)}`;
}

export function toBigInt(value: string | null): bigint | null {
  return value === null ? null : BigInt(value);
}

/** Parses distinct IDs separated by commas or spaces. Returns null if the text is invalid. */
export function parseIds(text: string): number[] | null {
  const words = text.split(/[\s,]+/).filter(Boolean);
  if (!words.every((word) => /^\d{1,9}$/.test(word))) return null;
  const ids = words.map(Number);
  return new Set(ids).size === ids.length ? ids : null;
}

/** Formats ascending partitions as `0–3, 7`. */
export function formatRanges(partitions: readonly number[]): string {
  const ranges: [number, number][] = [];
  for (const partition of partitions) {
    const last = ranges.at(-1);
    if (last?.[1] === partition - 1) last[1] = partition;
    else ranges.push([partition, partition]);
  }
  return ranges.map(([first, last]) => (first === last ? first : `${first}–${last}`)).join(', ');
}

/** Restates a duration or size in a readable unit. Returns null if that would add nothing. */
export function explainConfigValue(name: string, value: string | null): string | null {
  if (value === LONG_MAX || (value === '-1' && name.startsWith('retention.'))) return 'unlimited';
  if (value === null || !/^\d{4,19}$/.test(value)) return null;
  if (name.endsWith('.ms')) return formatDuration(value);
  return name.endsWith('.bytes') ? formatBytes(value) : null;
}
