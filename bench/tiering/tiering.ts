/** Measures uploads, remote reads and the memory of remote segments. */
import { type Report, reportOf } from '../report.ts';
import { comparisonRows } from './kafka-comparison.ts';
import { planOf } from './plan.ts';
import { segmentHeapRows } from './segment-heap.ts';
import { storeLatencyRow } from './store-latency.ts';

export async function tieringRows(_baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const plan = planOf(flags);
  const needsKafka = (['upload', 'read', 'tail'] as const).some(plan.includes);
  const rows = [
    ...(needsKafka ? await comparisonRows(plan) : []),
    ...(plan.includes('latency') ? [await storeLatencyRow(plan)] : []),
    ...(plan.includes('heap') ? await segmentHeapRows(plan) : []),
  ];
  const caption =
    `A consumer reads ${plan.dataBytes / 2 ** 20} MiB through a cache of ${plan.cacheBytes / 2 ** 20} MiB. ` +
    `The plugin’s chunk cache: ${plan.kafkaCache}.`;
  return { ...reportOf(rows), caption };
}
