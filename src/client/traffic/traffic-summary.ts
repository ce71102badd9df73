/** Merges the brokers' reports into filtered, grouped and sorted rows with rates. */
import {
  addCounts,
  CLIENT_KINDS,
  type ClientKind,
  type ClientTraffic,
  type TrafficCounts,
  zeroCounts,
} from '../../protocol/extensions/client-traffic.ts';
import type { TrafficSample, TrafficWarning } from './traffic-sample.ts';

const MAX_LISTED_TOPICS = 3;

export type TrafficDimension = 'principal' | 'clientId' | 'topic';
/** `bytes` is the sum of both directions. */
export type TrafficOrder = 'bytes' | keyof TrafficCounts;

export interface TrafficQuery {
  readonly groupBy: readonly TrafficDimension[];
  readonly sort: TrafficOrder;
  readonly limit: number;
  readonly includeReplication: boolean;
  readonly principal?: string | undefined;
  readonly clientId?: string | undefined;
  readonly topic?: string | undefined;
}

export interface TrafficAmounts {
  readonly counts: TrafficCounts;
  /** Each broker's counts are divided by the length of its own window. */
  readonly perSecond: TrafficCounts;
}

/** A dimension is absent unless the rows are grouped by it. Null stands for evicted names. */
interface RowKey {
  readonly kind: ClientKind;
  readonly principal?: string | null | undefined;
  readonly clientId?: string | null | undefined;
  /** A topic name or a `LumpedTopic`. */
  readonly topic?: string | undefined;
}

export interface TrafficRow extends RowKey, TrafficAmounts {
  readonly busiestTopics: string[];
  /** A `LumpedTopic` counts as one. */
  readonly topicCount: number;
}

export interface TrafficSummary {
  /** Busiest first. */
  readonly rows: TrafficRow[];
  /** Rows beyond the limit. */
  readonly omittedRows: number;
  /** Includes the omitted rows. */
  readonly total: TrafficAmounts;
  /** `windowMs` is null if the broker's traffic is unknown. */
  readonly brokers: { readonly nodeId: number; readonly windowMs: number | null }[];
  readonly warnings: TrafficWarning[];
}

interface Group extends TrafficAmounts {
  readonly key: RowKey;
  readonly bytesByTopic: Map<string, number>;
}

/** A query that involves topics counts record batches. Any other counts complete requests and responses. */
export function summarizeTraffic(sample: TrafficSample, query: TrafficQuery): TrafficSummary {
  const groups = new Map<string, Group>();
  const total: TrafficAmounts = { counts: zeroCounts(), perSecond: zeroCounts() };
  for (const { clients, windowMs } of sample.reports.values()) {
    for (const { key, counts, topics } of clients.flatMap((client) => selectEntries(client, query))) {
      const id = JSON.stringify(key);
      const group: Group = groups.get(id) ?? {
        key,
        counts: zeroCounts(),
        perSecond: zeroCounts(),
        bytesByTopic: new Map(),
      };
      groups.set(id, group);
      for (const amounts of [group, total]) {
        addCounts(amounts.counts, counts);
        addCounts(amounts.perSecond, counts, 1000 / windowMs);
      }
      for (const topic of topics)
        group.bytesByTopic.set(
          topic.name,
          (group.bytesByTopic.get(topic.name) ?? 0) + valueOf(topic.counts, 'bytes'),
        );
    }
  }
  const compare = (a: Group, b: Group, order: TrafficOrder): number =>
    valueOf(b.perSecond, order) - valueOf(a.perSecond, order);
  const rows = [...groups.values()]
    .sort((a, b) => compare(a, b, query.sort) || compare(a, b, 'bytes'))
    .slice(0, query.limit)
    .map(toRow);
  const brokers = [...sample.reports.keys(), ...sample.missingBrokers]
    .sort((a, b) => a - b)
    .map((nodeId) => ({ nodeId, windowMs: sample.reports.get(nodeId)?.windowMs ?? null }));
  return { rows, omittedRows: groups.size - rows.length, total, brokers, warnings: [...sample.warnings] };
}

function selectEntries(
  { kind: kindCode, principal, clientId, counts, topics }: ClientTraffic,
  query: TrafficQuery,
): { key: RowKey; counts: TrafficCounts; topics: ClientTraffic['topics'] }[] {
  // A later release may add kinds.
  const kind = CLIENT_KINDS[kindCode] ?? 'application';
  if (kind === 'replication' && !query.includeReplication) return [];
  if ((query.principal ?? principal) !== principal || (query.clientId ?? clientId) !== clientId) return [];
  const key: RowKey = {
    kind,
    ...(query.groupBy.includes('principal') && { principal }),
    ...(query.groupBy.includes('clientId') && { clientId }),
  };
  // The console probes for features, permissions and group types, and reports its real failures itself.
  const counted = (all: TrafficCounts): TrafficCounts => (kind === 'console' ? { ...all, errors: 0 } : all);
  const isByTopic = query.groupBy.includes('topic');
  if (!isByTopic && query.topic === undefined) return [{ key, counts: counted(counts), topics }];
  return topics
    .filter(({ name }) => (query.topic ?? name) === name)
    .map((topic) => ({
      key: isByTopic ? { ...key, topic: topic.name } : key,
      counts: counted(topic.counts),
      topics: [topic],
    }));
}

function toRow({ key, counts, perSecond, bytesByTopic }: Group): TrafficRow {
  const busiestTopics = [...bytesByTopic]
    .sort(([, a], [, b]) => b - a)
    .slice(0, MAX_LISTED_TOPICS)
    .map(([name]) => name);
  return { ...key, counts, perSecond, busiestTopics, topicCount: bytesByTopic.size };
}

function valueOf(counts: TrafficCounts, order: TrafficOrder): number {
  return order === 'bytes' ? counts.bytesIn + counts.bytesOut : counts[order];
}
