import { ErrorCode } from '../../../base/errors.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { ConnectionInfo } from '../../../server/request-context.ts';
import type { RequestedMetrics } from './subscriptions.ts';

/** The size of Kafka's cache. */
export const MAX_CLIENT_INSTANCES = 16_384;
const MIN_RETENTION_MS = 60_000;
const RETAINED_INTERVALS = 3;
/** Clients measure the interval in whole milliseconds on their own clocks, so it may appear shorter here. */
const CLOCK_TOLERANCE_MS = 2;

/** How long a client's state outlives its last request. */
export function retentionMs(pushIntervalMs: number): number {
  return Math.max(MIN_RETENTION_MS, RETAINED_INTERVALS * pushIntervalMs);
}

export interface InstanceSubscription extends RequestedMetrics {
  readonly id: number;
  /** The `Subscriptions.version` from which it was resolved. */
  readonly version: number;
}

/** The subscription of one client, and the timing of its requests. Times are monotonic. */
export class ClientInstance {
  readonly subscription: InstanceSubscription;
  /** The instance is evicted when this connection closes. */
  readonly connection: Pick<ConnectionInfo, 'closing'>;
  expiresMs = 0;
  /** The `terminating` flag of the last push. */
  isTerminating = false;
  lastPushError: ErrorCode = ErrorCode.NONE;
  #lastGetMs = Number.NEGATIVE_INFINITY;
  #lastPushMs = Number.NEGATIVE_INFINITY;
  #isFirstPush = true;

  constructor(subscription: InstanceSubscription, connection: ClientInstance['connection']) {
    this.subscription = subscription;
    this.connection = connection;
  }

  /** Admits one GetTelemetrySubscriptions per interval, or one after an error that calls for it. */
  admitGet(nowMs: number): boolean {
    if (this.#hasIntervalElapsed(Math.max(this.#lastGetMs, this.#lastPushMs), nowMs)) {
      this.#lastGetMs = nowMs;
      this.#isFirstPush = true;
    } else if (
      this.lastPushError !== ErrorCode.UNKNOWN_SUBSCRIPTION_ID &&
      this.lastPushError !== ErrorCode.UNSUPPORTED_COMPRESSION_TYPE
    ) {
      return false;
    }
    this.lastPushError = ErrorCode.NONE;
    return true;
  }

  /** Admits one push per interval. The first push of a subscription may be early, as clients add jitter. */
  admitPush(nowMs: number): boolean {
    if (!this.#isFirstPush && !this.#hasIntervalElapsed(this.#lastPushMs, nowMs)) return false;
    this.#isFirstPush = false;
    this.#lastPushMs = nowMs;
    return true;
  }

  #hasIntervalElapsed(sinceMs: number, nowMs: number): boolean {
    return nowMs - sinceMs >= this.subscription.pushIntervalMs - CLOCK_TOLERANCE_MS;
  }
}

/** An LRU cache of client instances. An evicted client is resolved again on its next request. */
export class ClientInstances {
  /** Least recently used first. */
  readonly #byId = new Map<Uuid, ClientInstance>();

  get size(): number {
    return this.#byId.size;
  }

  get(id: Uuid, nowMs: number): ClientInstance | undefined {
    const instance = this.#byId.get(id);
    return instance === undefined || isStale(instance, nowMs) ? undefined : instance;
  }

  /** Adds an instance, or marks it as recently used. */
  touch(id: Uuid, instance: ClientInstance, nowMs: number): void {
    instance.expiresMs = nowMs + retentionMs(instance.subscription.pushIntervalMs);
    this.#byId.delete(id);
    this.#byId.set(id, instance);
    if (this.#byId.size > MAX_CLIENT_INSTANCES) this.#byId.delete(this.#byId.keys().next().value as Uuid);
  }

  expire(nowMs: number): void {
    for (const [id, instance] of this.#byId) if (isStale(instance, nowMs)) this.#byId.delete(id);
  }
}

function isStale({ connection, expiresMs }: ClientInstance, nowMs: number): boolean {
  return connection.closing === true || nowMs >= expiresMs;
}
