/** Formats a count with its noun: `1 topic`, `3 topics`. */
export function pluralize(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

const SIZE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];

/** Formats a size in binary units: `0 B`, `1023 B`, `1.5 KiB`, `34 GiB`. */
export function formatBytes(bytes: number): string {
  let value = bytes;
  let unit = 0;
  // 1023.5 and above would round to 1024 of the smaller unit.
  while (unit < SIZE_UNITS.length - 1 && value >= 1023.5) {
    value /= 1024;
    unit++;
  }
  // Show one decimal place, except for bytes and for values that round to 100 or more.
  const rounded = unit === 0 || value >= 99.95 ? Math.round(value) : Math.round(value * 10) / 10;
  return `${rounded} ${SIZE_UNITS[unit]}`;
}
