/** Maximum registry requests in flight for one API request. */
const MAX_CONCURRENT_REQUESTS = 8;

export async function mapConcurrently<T, R>(items: readonly T[], map: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = [];
  for (let start = 0; start < items.length; start += MAX_CONCURRENT_REQUESTS)
    results.push(...(await Promise.all(items.slice(start, start + MAX_CONCURRENT_REQUESTS).map(map))));
  return results;
}
