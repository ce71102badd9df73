/**
 * Returns the first index in `[0, count)` that `isAbove`, or `count`. Even if the entries are unsorted, the
 * result is above and its predecessor is not.
 */
export function bisect(count: number, isAbove: (index: number) => boolean): number {
  let low = 0;
  let high = count;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isAbove(middle)) high = middle;
    else low = middle + 1;
  }
  return low;
}
