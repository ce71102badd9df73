/** The catalog of all metrics. */
import { apiName } from '../../protocol/api-keys.ts';
import { LATENCY_BOUNDS_MS } from '../../server/latency-histogram.ts';
import type { Series } from './exposition.ts';
import { GROUP_FAMILIES } from './group-families.ts';
import { KAFKA_FAMILIES } from './kafka-families.ts';
import { LAG_FAMILIES } from './lag/lag-families.ts';
import type { Metric } from './metric.ts';
import { BACKUP_FAMILIES } from './mirroring/backup-families.ts';
import { MIRROR_FAMILIES } from './mirroring/mirror-families.ts';
import { NODE_METRICS } from './node-metrics.ts';
import { QUORUM_METRICS } from './quorum-metrics.ts';
import { REPLICA_METRICS } from './replica-metrics.ts';
import { type Scrape, type ScrapeFamily, seriesByKey } from './scrape.ts';
import { SYSTEM_FAMILIES } from './system-families.ts';
import { TELEMETRY_FAMILIES } from './telemetry-families.ts';
import { TIERING_FAMILIES } from './tiering-families.ts';
import { TOPIC_FAMILIES } from './topic-families.ts';
import { MEMORY_FAMILIES } from './memory-families.ts';

const REQUEST_DURATION: ScrapeFamily = {
  kind: 'histogram',
  name: 'odradek_request_duration_seconds',
  help: 'Time from receiving a request to sending its response, including the wait of a Fetch for new records.',
  labels: ['api', 'le'],
  series: requestDurations,
};

/** In output order, by the heading under which they are documented. */
export const FAMILIES: Readonly<Record<string, readonly ScrapeFamily[]>> = {
  Node: [REQUEST_DURATION, ...NODE_METRICS.map(toFamily)],
  Replication: REPLICA_METRICS.map(toFamily),
  Quorum: QUORUM_METRICS.map(toFamily),
  'Process, disks and TLS': SYSTEM_FAMILIES,
  'Memory budget': MEMORY_FAMILIES,
  "Kafka's names for node metrics": KAFKA_FAMILIES,
  'Topics and partitions': TOPIC_FAMILIES,
  'Tiered storage': TIERING_FAMILIES,
  Backup: BACKUP_FAMILIES,
  Mirrors: MIRROR_FAMILIES,
  'Consumer groups': LAG_FAMILIES,
  'Share groups and streams groups': GROUP_FAMILIES,
  'Client telemetry': TELEMETRY_FAMILIES,
};

function toFamily({ kind, name, help, label, value }: Metric): ScrapeFamily {
  return {
    kind,
    name: `odradek_${name}`,
    help,
    labels: label === undefined ? [] : [label],
    series({ counters, gauges }) {
      const sampled = value(counters, gauges);
      return typeof sampled === 'number' ? [{ labels: [], value: sampled }] : seriesByKey(sampled);
    },
  };
}

/** Returns an array, so that the buckets and the count of an API are read in one step. */
function requestDurations({ counters }: Scrape): Series[] {
  return counters.apiKeys().flatMap((key): Series[] => {
    const api = apiName(key);
    const { durations, durationMsSum } = counters.api(key);
    let count = 0;
    const buckets = Array.from(durations.counts, (inBucket, i): Series => {
      const boundMs = LATENCY_BOUNDS_MS[i];
      count += inBucket;
      return {
        suffix: '_bucket',
        labels: [api, boundMs === undefined ? '+Inf' : boundMs / 1000],
        value: count,
      };
    });
    return [
      ...buckets,
      { suffix: '_sum', labels: [api], value: durationMsSum / 1000 },
      { suffix: '_count', labels: [api], value: count },
    ];
  });
}
