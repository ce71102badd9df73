/** Metrics of the memory budget. */
import type { ScrapeFamily } from './scrape.ts';

export const MEMORY_FAMILIES: readonly ScrapeFamily[] = [
  {
    kind: 'gauge',
    name: 'odradek_memory_limit_bytes',
    help: "A component's share of the memory budget.",
    ...byComponent('limitBytes'),
  },
  {
    kind: 'gauge',
    name: 'odradek_memory_used_bytes',
    help: 'Estimated memory of a component. 0 for the cleaner and the metrics, which are only sized by their share.',
    ...byComponent('usedBytes'),
  },
  {
    kind: 'counter',
    name: 'odradek_memory_rejections_total',
    help: 'Times that a component rejected or delayed a new entry because its share was full.',
    ...byComponent('rejections'),
  },
  {
    kind: 'counter',
    name: 'odradek_memory_evictions_total',
    help: 'Entries evicted to stay within a share.',
    ...byComponent('evictions'),
  },
];

function byComponent(
  field: 'limitBytes' | 'usedBytes' | 'rejections' | 'evictions',
): Pick<ScrapeFamily, 'labels' | 'series'> {
  return {
    labels: ['component'],
    series: ({ memory }) =>
      Object.entries(memory)
        .map(([component, share]) => ({ labels: [component], value: share[field] }))
        .filter(({ value }) => Number.isFinite(value)),
  };
}
