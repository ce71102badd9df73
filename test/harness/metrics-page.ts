import type { BrokerProcess } from './brokers/broker-process.ts';
import { isEvent } from './logged-events.ts';

/** Returns the metrics page of a node whose admin port is enabled. */
export async function fetchMetrics({ lines }: BrokerProcess): Promise<string> {
  const { admin } = JSON.parse(lines.findLast(isEvent('node.ready')) ?? '{}') as { readonly admin: string };
  return await (await fetch(`http://${admin}/metrics`)).text();
}

/** Parses a metrics page into its values, keyed by name and labels as they appear on the page. */
export function parseMetrics(page: string): Map<string, number> {
  const series = new Map<string, number>();
  for (const line of page.split('\n')) {
    if (line === '' || line.startsWith('#')) continue;
    const key = line.slice(0, line.lastIndexOf(' '));
    if (series.has(key)) throw new Error(`duplicate series ${key}`);
    series.set(key, Number(line.slice(key.length + 1)));
  }
  return series;
}

/** Returns the series of one metric, keyed by their label values joined with `/`. */
export function seriesOf(series: Iterable<[string, number]>, name: string): Record<string, number> {
  const found: Record<string, number> = {};
  for (const [key, value] of series) {
    if (key !== name && !key.startsWith(`${name}{`)) continue;
    const labels = [...key.matchAll(/="((?:[^"\\]|\\.)*)"/g)].map(([, label]) => label).join('/');
    if (labels in found) throw new Error(`${key} is exported twice`);
    found[labels] = value;
  }
  return found;
}
