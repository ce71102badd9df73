const UNITS: readonly (readonly [name: string, ms: number])[] = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
  ['s', 1000],
];

/** Formats a duration with at most two units: `1h30m`, `45s`, `250ms`. */
export function formatDuration(ms: number): string {
  const unitIndex = UNITS.findIndex(([, unitMs]) => ms >= unitMs);
  const [name, unitMs] = UNITS[unitIndex] ?? [];
  if (name === undefined || unitMs === undefined) return `${Math.max(0, Math.round(ms))}ms`;
  // Seconds have no smaller unit; a divisor larger than `ms` makes the remainder 0.
  const [nextName, nextUnitMs] = UNITS[unitIndex + 1] ?? ['', ms + 1];
  const rest = Math.floor((ms % unitMs) / nextUnitMs);
  return `${Math.floor(ms / unitMs)}${name}${rest > 0 ? `${rest}${nextName}` : ''}`;
}

/** Formats a timestamp as ISO 8601 in UTC, with second precision. */
export function formatTimestamp(ms: number): string {
  return `${new Date(ms).toISOString().slice(0, 19)}Z`;
}
