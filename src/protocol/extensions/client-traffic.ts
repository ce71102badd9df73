/** DescribeLogDirs with tagged fields through which a broker reports the traffic of its clients (ADR 62). */
import {
  commonStruct,
  int8,
  int32,
  int64,
  message,
  type MessageOf,
  nested,
  single,
  string,
  structs,
  bool,
} from '../schema.ts';
import { NodeFindingsRequest, NodeFindingsResponse } from './node-findings.ts';

/** Kafka and earlier releases ignore it. */
const TRAFFIC_TAG = 16_001;

/** A broker counts in buckets of this length, and rounds a window up to the start of a bucket. */
export const TRAFFIC_BUCKET_MS = 5_000;
export const MAX_TRAFFIC_WINDOW_MS = 60_000;

/** A kind's index is its code on the wire. */
export const CLIENT_KINDS = ['application', 'replication', 'console', 'unauthenticated'] as const;
export type ClientKind = (typeof CLIENT_KINDS)[number];

/** Placeholders for topics that are counted together. None is a valid topic name. */
export const LumpedTopic = {
  /** Evicted to stay within the memory limit. */
  EVICTED: '(evicted)',
  /** The caller may not describe them. */
  HIDDEN: '(hidden)',
  /** Invalid names and unknown topic IDs. */
  INVALID: '(invalid)',
} as const;

export const ClientTrafficRequest = message(NodeFindingsRequest, () => ({
  ...NodeFindingsRequest.fields(),
  /** If positive, requests the traffic of this period instead of the log directories. */
  trafficWindowMs: int32('2+', { tag: TRAFFIC_TAG, default: 0, ignorable: true }),
}));

export const ClientTrafficResponse = message(NodeFindingsResponse, () => {
  const counts = commonStruct('TrafficCounts', '2+', {
    bytesIn: int64('2+'),
    bytesOut: int64('2+'),
    requests: int64('2+'),
    errors: int64('2+'),
    throttleMs: int64('2+'),
  });
  const clients = structs('2+', 'ClientTraffic', {
    kind: int8('2+'),
    /** Null for the sum of evicted principals. */
    principal: string('2+', { nullable: '2+' }),
    /** Null for the sum of evicted client IDs. */
    clientId: string('2+', { nullable: '2+' }),
    /** All requests. The bytes are those of complete frames. */
    counts: single('2+', counts),
    /** Requests that write, read or acknowledge records. The bytes are those of record batches. */
    topics: structs('2+', 'ClientTopicTraffic', { name: string('2+'), counts: single('2+', counts) }),
  });
  return {
    ...NodeFindingsResponse.fields(),
    traffic: nested(
      '2+',
      'TrafficReport',
      {
        isEnabled: bool('2+'),
        /** The period that the counts cover. Shorter than requested if the broker has just started. */
        windowMs: int32('2+'),
        clients,
      },
      { tag: TRAFFIC_TAG, nullable: '2+', default: null, ignorable: true },
    ),
  };
});

export type TrafficReport = NonNullable<MessageOf<typeof ClientTrafficResponse>['traffic']>;
export type ClientTraffic = TrafficReport['clients'][number];
export type TrafficCounts = Omit<ClientTraffic['counts'], 'unknownTaggedFields'>;

export function zeroCounts(): TrafficCounts {
  return { bytesIn: 0, bytesOut: 0, requests: 0, errors: 0, throttleMs: 0 };
}

export function addCounts(sum: TrafficCounts, counts: TrafficCounts, factor = 1): void {
  sum.bytesIn += counts.bytesIn * factor;
  sum.bytesOut += counts.bytesOut * factor;
  sum.requests += counts.requests * factor;
  sum.errors += counts.errors * factor;
  sum.throttleMs += counts.throttleMs * factor;
}
