/**
 * Counts a broker's traffic by principal, client ID and topic (ADR 62). The connection layer records every
 * request, and the handlers that move records add the topics. A connection caches its account, so the usual
 * request needs no lookup, allocation or clock read.
 */
import { isValidTopicName } from '../../metadata/topics/topic-names.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import {
  addCounts,
  CLIENT_KINDS,
  type ClientTraffic,
  LumpedTopic,
  TRAFFIC_BUCKET_MS,
  type TrafficCounts,
  type TrafficReport,
  zeroCounts,
} from '../../protocol/extensions/client-traffic.ts';
import { decodeRequestHeader } from '../../protocol/headers.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import type { Requester } from '../../security/authorizer.ts';
import type { Frame } from '../frame.ts';
import type { ConnectionInfo, RequestContext } from '../request-context.ts';
import { CLOSED_BUCKETS, type ClientAccount, type TopicAccount } from './accounts.ts';
import { clientKind } from './client-kind.ts';
import { TrafficTable } from './traffic-table.ts';

const SIZE_PREFIX_BYTES = 4;
/** Longer principals and client IDs are truncated. */
const MAX_NAME_LENGTH = 512;
/** Serial numbers wrap so that they remain small integers. */
const MAX_SERIAL = 2 ** 30 - 1;

export class TrafficAccounting {
  /** Whether a connection has ClusterAction. The owner replaces it once there is an authorizer. */
  canActAsBroker: (requester: Requester) => boolean = () => false;
  /** Without one, DescribeAcls returns SECURITY_DISABLED, which is how a healthy client finds that out. */
  hasAuthorizer = true;
  readonly #table: TrafficTable;
  readonly #startedMs: number;
  #bucketEndMs: number;
  #lastSerial = 0;

  /** All times are monotonic. */
  constructor(maxBytes: number, nowMs: number) {
    this.#table = new TrafficTable(maxBytes);
    this.#startedMs = nowMs;
    this.#bucketEndMs = nowMs + TRAFFIC_BUCKET_MS;
  }

  /** Call once per request, when it has completed or was cancelled. */
  recordRequest(context: RequestContext, responseBytes: number, nowMs: number): void {
    if (nowMs >= this.#bucketEndMs) this.#rotate(nowMs);
    const client = this.#client(context.connection, context.clientId);
    client.requests++;
    client.bytesIn += context.requestBytes + SIZE_PREFIX_BYTES;
    client.bytesOut += responseBytes;
    if (context.hasError && (this.hasAuthorizer || context.apiKey !== ApiKey.DESCRIBE_ACLS)) client.errors++;
    if (context.throttleMs > 0) client.throttleMs += context.throttleMs;
  }

  /** Records a frame that was rejected before it became a request. */
  recordMalformed(connection: ConnectionInfo, frame: Frame, nowMs: number): void {
    if (nowMs >= this.#bucketEndMs) this.#rotate(nowMs);
    const client = this.#client(connection, clientIdOf(frame) ?? connection.trafficAccount?.clientId ?? '');
    client.requests++;
    client.bytesIn += frame.end - frame.start + SIZE_PREFIX_BYTES;
    client.errors++;
  }

  /** Adds the bytes of record batches. Like the next two methods, it may be called for each partition. */
  recordTopic(context: RequestContext, name: string, bytesIn: number, bytesOut: number): void {
    const topic = this.#topic(context, name);
    topic.bytesIn += bytesIn;
    topic.bytesOut += bytesOut;
    if (topic.lastRequest !== context.trafficSerial) topic.requests++;
    topic.lastRequest = context.trafficSerial;
  }

  recordTopicError(context: RequestContext, name: string): void {
    const topic = this.#topic(context, name);
    if (topic.lastError !== context.trafficSerial) topic.errors++;
    topic.lastError = context.trafficSerial;
  }

  /** Quotas apply to clients, so each topic of a request is charged its entire throttle time. */
  recordTopicThrottle(context: RequestContext, name: string): void {
    const topic = this.#topic(context, name);
    if (topic.lastThrottle !== context.trafficSerial) topic.throttleMs += context.throttleMs;
    topic.lastThrottle = context.trafficSerial;
  }

  /** Returns the counts of at least the last `windowMs`, as far as they are retained. */
  report(windowMs: number, nowMs: number, canDescribe: (topic: string) => boolean): TrafficReport {
    if (nowMs >= this.#bucketEndMs) this.#rotate(nowMs);
    const openMs = nowMs - this.#bucketEndMs + TRAFFIC_BUCKET_MS;
    const closedBuckets = Math.min(CLOSED_BUCKETS, Math.ceil((windowMs - openMs) / TRAFFIC_BUCKET_MS));
    const clients: ClientTraffic[] = [];
    for (const client of this.#table.clients()) {
      const { kind, principal, clientId } = client;
      const counts = client.sum(closedBuckets);
      const topics = reportTopics(client, closedBuckets, canDescribe);
      if (!isIdle(counts) || topics.length > 0)
        clients.push({ kind: CLIENT_KINDS.indexOf(kind), principal, clientId, counts, topics });
    }
    const coveredMs = Math.min(openMs + closedBuckets * TRAFFIC_BUCKET_MS, nowMs - this.#startedMs);
    return { isEnabled: true, windowMs: Math.max(1, Math.ceil(coveredMs)), clients };
  }

  #rotate(nowMs: number): void {
    const elapsedBuckets = 1 + Math.floor((nowMs - this.#bucketEndMs) / TRAFFIC_BUCKET_MS);
    this.#bucketEndMs += elapsedBuckets * TRAFFIC_BUCKET_MS;
    this.#table.rotate(elapsedBuckets);
  }

  #client(connection: ConnectionInfo, clientId: string): ClientAccount {
    const cached = connection.trafficAccount;
    if (cached !== undefined && cached.clientId === clientId && !cached.isRemoved) return cached;
    return this.#lookUpClient(connection, clientId);
  }

  #lookUpClient(connection: ConnectionInfo, clientId: string): ClientAccount {
    this.#table.ensureCapacity();
    return (connection.trafficAccount = this.#table.client({
      kind: clientKind(connection, clientId, this.canActAsBroker),
      principal: truncate(connection.principal),
      clientId: truncate(clientId),
    }));
  }

  #topic(context: RequestContext, name: string): TopicAccount {
    if (context.trafficSerial === 0) {
      context.trafficSerial = this.#lastSerial = this.#lastSerial === MAX_SERIAL ? 1 : this.#lastSerial + 1;
      if (context.receivedMs >= this.#bucketEndMs) this.#rotate(context.receivedMs);
    }
    const { lastTopic } = this.#client(context.connection, context.clientId);
    return lastTopic !== null && lastTopic.name === name ? lastTopic : this.#lookUpTopic(context, name);
  }

  #lookUpTopic({ connection, clientId }: RequestContext, name: string): TopicAccount {
    this.#table.ensureCapacity();
    const client = this.#client(connection, clientId);
    const known = name === LumpedTopic.EVICTED ? undefined : client.topics.get(name);
    return (client.lastTopic =
      known ?? this.#table.topic(client, isValidTopicName(name) ? name : LumpedTopic.INVALID));
  }
}

function reportTopics(
  client: ClientAccount,
  closedBuckets: number,
  canDescribe: (topic: string) => boolean,
): ClientTraffic['topics'] {
  const topics: ClientTraffic['topics'] = [];
  const hidden = zeroCounts();
  for (const [name, topic] of client.topics) {
    const counts = topic.sum(closedBuckets);
    if (isIdle(counts)) continue;
    if (name === LumpedTopic.EVICTED || name === LumpedTopic.INVALID || canDescribe(name))
      topics.push({ name, counts });
    else addCounts(hidden, counts);
  }
  if (!isIdle(hidden)) topics.push({ name: LumpedTopic.HIDDEN, counts: hidden });
  return topics;
}

function isIdle({ bytesIn, bytesOut, requests, errors, throttleMs }: TrafficCounts): boolean {
  return bytesIn + bytesOut + requests + errors + throttleMs === 0;
}

/** Copies the prefix, because a slice would keep the entire string in memory. */
function truncate(name: string): string {
  return name.length <= MAX_NAME_LENGTH ? name : Buffer.from(`${name.slice(0, MAX_NAME_LENGTH)}…`).toString();
}

function clientIdOf({ buffer, start, end }: Frame): string | null {
  try {
    return decodeRequestHeader(buffer, start, end).clientId;
  } catch (error) {
    if (error instanceof ProtocolError) return null;
    throw error;
  }
}
