import type { Steps } from '../base/steps.ts';

const ITEMS_PER_STEP = 1024;

/** A stable merge sort. Returns a new array. */
export function* sortInSteps<T>(items: readonly T[], compare: (a: T, b: T) => number): Steps<T[]> {
  yield;
  if (items.length <= ITEMS_PER_STEP) return items.toSorted(compare);
  const left = yield* sortInSteps(items.slice(0, items.length >> 1), compare);
  const right = yield* sortInSteps(items.slice(items.length >> 1), compare);
  const merged: T[] = [];
  for (let i = 0, j = 0; merged.length < items.length;) {
    const isLeft = j === right.length || (i < left.length && compare(left[i] as T, right[j] as T) <= 0);
    if (merged.push((isLeft ? left[i++] : right[j++]) as T) % ITEMS_PER_STEP === 0) yield;
  }
  return merged;
}
