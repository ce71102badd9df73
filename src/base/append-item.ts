/**
 * Returns `items` with `item` appended, or a new array if `items` is empty. For short-lived arrays that
 * usually have one item, since pushing to an empty array allocates room for 17.
 */
export function appendItem<T>(items: T[] | null, item: T): T[] {
  if (items === null || items.length === 0) return [item];
  items.push(item);
  return items;
}
