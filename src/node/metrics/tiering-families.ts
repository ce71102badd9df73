/** Metrics of tiered storage. The `kafka_*` names are those of the JMX exporter. */
import type { TieringCounters } from '../../tiering/tiering-status.ts';
import type { Family } from './exposition.ts';
import type { Scrape } from './scrape.ts';
import type { TieredTopicSample, TieringSample } from './tiering-sample.ts';

type TieringFamily = Family<Pick<Scrape, 'tiering'>>;

const KAFKA_PREFIX = 'kafka_server_brokertopicmetrics_';

export const TIERING_FAMILIES: readonly TieringFamily[] = [
  kafkaCounter('remotecopyrequests', 'Segment uploads.', 'copyRequests'),
  kafkaCounter('remotecopyerrors', 'Failed segment uploads.', 'copyErrors'),
  kafkaCounter('remotecopybytes', 'Bytes uploaded.', 'copyBytes'),
  kafkaCounter('remotefetchrequests', 'Downloads.', 'fetchRequests'),
  kafkaCounter('remotefetcherrors', 'Failed downloads.', 'fetchErrors'),
  kafkaCounter('remotefetchbytes', 'Bytes downloaded.', 'fetchBytes'),
  kafkaCounter('remotedeleterequests', 'Deletions of remote segments.', 'deleteRequests'),
  kafkaCounter('remotedeleteerrors', 'Failed deletions of remote segments.', 'deleteErrors'),
  kafkaCounter(
    'buildremotelogauxstaterequests',
    'Attempts of followers to restore leader epochs and producer state from a remote segment.',
    'restoreRequests',
  ),
  kafkaCounter(
    'buildremotelogauxstateerrors',
    'Failed attempts of followers to restore their state.',
    'restoreErrors',
  ),
  kafkaGauge(
    'remotelogsizebytes',
    'Size of the remote segments, including those that are also local.',
    'remoteBytes',
  ),
  kafkaGauge('remotelogmetadatacount', 'Remote segments.', 'remoteSegments'),
  kafkaGauge('remotecopylagbytes', 'Size of the rolled segments that await upload.', 'copyLagBytes'),
  kafkaGauge('remotecopylagsegments', 'Rolled segments that await upload.', 'copyLagSegments'),
  kafkaGauge('remotedeletelagbytes', 'Size of the remote segments that await deletion.', 'deleteLagBytes'),
  kafkaGauge('remotedeletelagsegments', 'Remote segments that await deletion.', 'deleteLagSegments'),
  perTopic(
    'odradek_tiered_local_bytes',
    'Local size of the tiered partitions that this broker leads.',
    ({ localBytes }) => localBytes,
  ),
  {
    ...perTopic(
      'odradek_remote_upload_overdue_seconds',
      'Longest time for which a segment has been due for upload.',
      ({ copyOverdueMs }) => copyOverdueMs / 1000,
    ),
    overflow: 'max',
  },
  {
    kind: 'gauge',
    name: 'odradek_remote_failing_replicas',
    help: 'Tiered replicas with a problem, by reason: store, metadata, local (unreadable segment), missing (offsets without a segment) or read.',
    labels: ['reason'],
    series: ({ tiering }) =>
      Object.entries(tiering?.problems ?? {}).map(([reason, value]) => ({ labels: [reason], value })),
  },
  perNode(
    'gauge',
    'loading_replicas',
    'Tiered replicas whose remote metadata has not been replayed. The sizes and lags omit them.',
    ({ loadingReplicas }) => loadingReplicas,
  ),
  perNode(
    'gauge',
    'deleted_topic_bytes',
    'Remote size of deleted topics that this broker has yet to remove.',
    ({ deletedTopicBytes }) => deletedTopicBytes,
  ),
  perNode('gauge', 'cache_used_bytes', 'Size of the disk cache.', ({ cache }) => cache.usedBytes),
  perNode('gauge', 'cache_limit_bytes', 'Maximum size of the disk cache.', ({ cache }) => cache.maxBytes),
  perNode('counter', 'cache_hits_total', 'Remote reads served from the cache.', ({ cache }) => cache.hits),
  perNode(
    'counter',
    'cache_misses_total',
    'Chunks that a read had to wait for.',
    ({ cache }) => cache.misses,
  ),
  perNode('gauge', 'active_downloads', 'Downloads in flight.', ({ cache }) => cache.activeDownloads),
  perNode('gauge', 'queued_downloads', 'Downloads waiting to start.', ({ cache }) => cache.queuedDownloads),
];

/** As in Kafka, the series without a topic is the total. */
function kafkaCounter(name: string, help: string, field: keyof TieringCounters): TieringFamily {
  return {
    kind: 'counter',
    name: `${KAFKA_PREFIX}${name}_total`,
    help,
    labels: ['topic'],
    overflow: 'drop',
    *series({ tiering }) {
      if (tiering === null) return;
      // Summed in one step, or a topic that is deleted meanwhile would count twice or not at all.
      yield { labels: [], value: [...tiering.counters.values()].reduce((sum, each) => sum + each[field], 0) };
      for (const [topic, counters] of Array.from(tiering.counters))
        if (topic !== '') yield { labels: [topic], value: counters[field] };
    },
  };
}

function kafkaGauge(name: string, help: string, field: keyof TieredTopicSample): TieringFamily {
  const family = perTopic(KAFKA_PREFIX + name, help, (sample) => sample[field]);
  return {
    ...family,
    *series({ tiering }) {
      if (tiering === null) return;
      yield { labels: [], value: [...tiering.topics.values()].reduce((sum, each) => sum + each[field], 0) };
      yield* family.series({ tiering });
    },
  };
}

function perTopic(name: string, help: string, read: (sample: TieredTopicSample) => number): TieringFamily {
  return {
    kind: 'gauge',
    name,
    help,
    labels: ['topic'],
    overflow: 'sum',
    *series({ tiering }) {
      for (const [topic, sample] of tiering?.topics ?? []) yield { labels: [topic], value: read(sample) };
    },
  };
}

function perNode(
  kind: TieringFamily['kind'],
  name: string,
  help: string,
  read: (sample: TieringSample) => number,
): TieringFamily {
  return {
    kind,
    name: `odradek_remote_${name}`,
    help,
    labels: [],
    series: ({ tiering }) => (tiering === null ? [] : [{ labels: [], value: read(tiering) }]),
  };
}
