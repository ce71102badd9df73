import type { NodeContext } from '../node-context.ts';

/** The sample of one partition or group, and its lines in all metrics. */
const SERIES_BYTES = 1024;

/** Returns the maximum number of series of one metric. */
export function seriesLimit({ config, memory }: NodeContext): number {
  const affordable = Math.floor(memory.metrics.limitBytes / SERIES_BYTES);
  return Math.min(config.get('odradek.admin.metrics.max.series'), affordable);
}
