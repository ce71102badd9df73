/** Filtering and sorting of table rows. */

/** Use a bigint for a 64-bit integer. Strings are in natural order, and missing values always come last. */
export type SortValue = string | number | bigint | boolean | null | undefined;

const COLLATOR = new Intl.Collator('en', { numeric: true });

/** Keeps the rows whose text contains every word of `filter`, ignoring case. */
export function filterRows<Row>(
  rows: readonly Row[],
  filter: string,
  textOf: (row: Row) => string,
): readonly Row[] {
  const words = filter.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return rows;
  return rows.filter((row) => {
    const text = textOf(row).toLowerCase();
    return words.every((word) => text.includes(word));
  });
}

export function sortRows<Row>(
  rows: readonly Row[],
  valueOf: (row: Row) => SortValue,
  isDescending: boolean,
): Row[] {
  const direction = isDescending ? -1 : 1;
  return rows
    .map((row) => ({ row, value: valueOf(row) ?? null }))
    .sort(({ value: a }, { value: b }) => {
      if (a === null || b === null) return Number(a === null) - Number(b === null);
      if (typeof a === 'string' && typeof b === 'string') return direction * COLLATOR.compare(a, b);
      return direction * (Number(a > b) - Number(a < b));
    })
    .map(({ row }) => row);
}
