/** The rows of the traffic table: sliding-window counts of a client, and of its use of one topic. */
import {
  addCounts,
  type ClientKind,
  MAX_TRAFFIC_WINDOW_MS,
  TRAFFIC_BUCKET_MS,
  type TrafficCounts,
} from '../../protocol/extensions/client-traffic.ts';

export const CLOSED_BUCKETS = MAX_TRAFFIC_WINDOW_MS / TRAFFIC_BUCKET_MS;
const COUNTS_PER_BUCKET = 5;
/** In the eviction order, a request, an error and a millisecond of throttling each weigh this many bytes. */
const EVENT_WEIGHT = 1024;
/** Sizes with a history and a map entry, but without strings. */
const TOPIC_ACCOUNT_BYTES = 1000;
const CLIENT_ACCOUNT_BYTES = 1300;

/** The count fields are those of the open bucket. */
export class Account implements TrafficCounts {
  bytesIn = 0;
  bytesOut = 0;
  requests = 0;
  errors = 0;
  throttleMs = 0;
  /** The weight that the account may have lost in earlier evictions. It is never reported. */
  credit = 0;
  isRemoved = false;
  /** The closed buckets, newest first. Null until there is one. */
  #history: Float64Array | null = null;
  #historyWeight = 0;

  /** How busy the account has been in all buckets; 0 if it was idle. */
  get weight(): number {
    return this.#historyWeight + weightOf(this);
  }

  /** Closes the open bucket, which began `elapsed` buckets before the new one. */
  rotate(elapsed: number): void {
    const history = (this.#history ??= emptyHistory());
    const end = elapsed * COUNTS_PER_BUCKET;
    history.copyWithin(end, 0).fill(0, 0, end);
    if (elapsed <= CLOSED_BUCKETS)
      history.set(
        [this.bytesIn, this.bytesOut, this.requests, this.errors, this.throttleMs],
        end - COUNTS_PER_BUCKET,
      );
    this.bytesIn = this.bytesOut = this.requests = this.errors = this.throttleMs = 0;
    this.#historyWeight = weightOf(this.sum(CLOSED_BUCKETS));
    this.credit = decay(this.credit, elapsed);
  }

  /** Sums the open bucket and the newest closed ones. */
  sum(closedBuckets: number): TrafficCounts {
    let { bytesIn, bytesOut, requests, errors, throttleMs }: TrafficCounts = this;
    const history = this.#history;
    for (let i = 0; history !== null && i < closedBuckets * COUNTS_PER_BUCKET; i += COUNTS_PER_BUCKET) {
      bytesIn += history[i] as number;
      bytesOut += history[i + 1] as number;
      requests += history[i + 2] as number;
      errors += history[i + 3] as number;
      throttleMs += history[i + 4] as number;
    }
    return { bytesIn, bytesOut, requests, errors, throttleMs: Math.ceil(throttleMs) };
  }

  /** Adds another account's counts, bucket by bucket. */
  absorb(other: Account): void {
    addCounts(this, other);
    const added = other.#history;
    if (added === null) return;
    const history = (this.#history ??= emptyHistory());
    for (let i = 0; i < history.length; i++) history[i] = (history[i] as number) + (added[i] as number);
    this.#historyWeight += other.#historyWeight;
  }

  /** Frees the history, because an idle connection may still refer to the account. */
  markRemoved(): void {
    this.isRemoved = true;
    this.#history = null;
  }
}

/** A null principal or client ID stands for all evicted ones. */
export interface ClientIdentity {
  readonly kind: ClientKind;
  readonly principal: string | null;
  readonly clientId: string | null;
}

export class ClientAccount extends Account implements ClientIdentity {
  readonly key: string;
  readonly kind: ClientKind;
  readonly principal: string | null;
  readonly clientId: string | null;
  readonly topics = new Map<string, TopicAccount>();
  /** Saves a map lookup while the client keeps using one topic. */
  lastTopic: TopicAccount | null = null;

  constructor(key: string, { kind, principal, clientId }: ClientIdentity) {
    super();
    this.key = key;
    this.kind = kind;
    this.principal = principal;
    this.clientId = clientId;
  }

  /** Excludes the topics. The key repeats the names, and a character takes up to two bytes. */
  get sizeBytes(): number {
    return CLIENT_ACCOUNT_BYTES + 4 * this.key.length;
  }
}

export class TopicAccount extends Account {
  readonly client: ClientAccount;
  readonly name: string;
  /** The serial numbers of the last requests counted, so that one with many partitions counts once. */
  lastRequest = 0;
  lastError = 0;
  lastThrottle = 0;

  constructor(client: ClientAccount, name: string) {
    super();
    this.client = client;
    this.name = name;
  }

  get sizeBytes(): number {
    return TOPIC_ACCOUNT_BYTES + this.name.length;
  }
}

/** Ages a credit at about the pace at which counts leave the window. */
export function decay(credit: number, elapsedBuckets: number): number {
  return Math.floor(credit * Math.max(0, 1 - elapsedBuckets / CLOSED_BUCKETS));
}

function weightOf({ bytesIn, bytesOut, requests, errors, throttleMs }: TrafficCounts): number {
  return bytesIn + bytesOut + EVENT_WEIGHT * (requests + errors + throttleMs);
}

function emptyHistory(): Float64Array {
  return new Float64Array(CLOSED_BUCKETS * COUNTS_PER_BUCKET);
}
