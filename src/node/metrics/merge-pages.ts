const FAMILY_START = '\n# HELP ';

/**
 * Merges pages from `renderFamilies` without copying them, so that each family has one header and its series
 * are contiguous. Relies on chunks that end at a line break and do not split a header.
 */
export function mergePages(pages: readonly (readonly Buffer[])[]): Buffer[] {
  const families = new Map<string, Buffer[]>();
  let parts: Buffer[] = [];
  for (const chunk of pages.flat()) {
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf(FAMILY_START, start) + 1 || chunk.length;
      if (chunk.toString('latin1', start, start + 1) === '#') {
        const header = chunk.subarray(start, chunk.indexOf('\n', chunk.indexOf('\n', start) + 1) + 1);
        const name = header.toString().split(' ')[2] ?? '';
        parts = families.get(name) ?? [header];
        families.set(name, parts);
        start += header.length;
      }
      if (start < end) parts.push(chunk.subarray(start, end));
      start = end;
    }
  }
  return [...families.values()].flat();
}
