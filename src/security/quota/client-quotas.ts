import { SampledRate } from '../../base/sampled-rate.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import type { Requester } from '../authorizer.ts';
import { MAX_THROTTLE_MS, type MeteredRequest, type Quotas, type MutationQuota } from '../quotas.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { cachedQuota } from './connection-quota-cache.ts';
import type { ResolvedQuota, QuotaName, QuotaTable } from './resolve-quota.ts';
import { QuotaMeters } from './quota-meters.ts';
import { TokenBucket } from '../../base/token-bucket.ts';
import { TokenBucketMutationQuota } from './mutation-quota.ts';

/** CPU milliseconds per second that correspond to a `request_percentage` of 1. */
const MS_PER_PERCENT = 10;
/** AddPartitionsToTxn is an inter-broker request from this version on. */
const FIRST_INTER_BROKER_ADD_PARTITIONS_VERSION = 4;

/**
 * Creates the client quota manager, backed by the latest metadata image.
 * @param canActAsBroker whether a client is authorized to send inter-broker requests.
 */
export function createClientQuotas(
  config: BrokerConfig,
  metadataCache: { readonly image: MetadataImage },
  clock: Clock,
  canActAsBroker: (requester: Requester) => boolean,
): Quotas {
  const sampleMs = config.get('quota.window.size.seconds') * 1000;
  const windowSeconds =
    config.get('controller.quota.window.num') * config.get('controller.quota.window.size.seconds');
  return new ClientQuotas({
    metadataCache,
    canActAsBroker,
    monotonicMs: () => clock.monotonicMs(),
    sampleCount: config.get('quota.window.num'),
    sampleMs,
    mutationWindowSeconds: windowSeconds,
    defaultPartitions: config.get('num.partitions'),
  });
}

export interface ClientQuotasOptions {
  readonly metadataCache: { readonly image: MetadataImage };
  /** Whether a client is authorized to send inter-broker requests. */
  readonly canActAsBroker: (requester: Requester) => boolean;
  readonly monotonicMs: () => number;
  /** `quota.window.num`, and `quota.window.size.seconds` converted to milliseconds. */
  readonly sampleCount: number;
  readonly sampleMs: number;
  /** `controller.quota.window.num` times `controller.quota.window.size.seconds`. */
  readonly mutationWindowSeconds: number;
  /** `num.partitions`. */
  readonly defaultPartitions: number;
}

/**
 * Measures client usage and computes throttle times by the rules of Kafka's `ClientQuotaManager`, separately
 * for each quota type. Followers are exempt from the fetch quota, and authorized inter-broker requests from
 * the request quota. No state is kept while no quotas are defined.
 */
export class ClientQuotas implements Quotas {
  readonly #options: ClientQuotasOptions;
  readonly #produce: QuotaMeters<SampledRate>;
  readonly #fetch: QuotaMeters<SampledRate>;
  readonly #requestTime: QuotaMeters<SampledRate>;
  readonly #mutations: QuotaMeters<TokenBucket>;
  #table: QuotaTable | null = null;

  constructor(options: ClientQuotasOptions) {
    this.#options = options;
    const { sampleCount, sampleMs, mutationWindowSeconds } = options;
    const createMeter = () => new SampledRate(sampleCount, sampleMs);
    const idleMs = sampleCount * sampleMs;
    this.#produce = new QuotaMeters({ createMeter, idleMs });
    this.#fetch = new QuotaMeters({ createMeter, idleMs });
    this.#requestTime = new QuotaMeters({ createMeter, idleMs });
    this.#mutations = new QuotaMeters({
      createMeter: () => new TokenBucket(mutationWindowSeconds),
      idleMs: mutationWindowSeconds * 1000,
      shouldRetain: (bucket, nowMs) => !bucket.isFull(nowMs),
    });
  }

  /** The total number of meters across all quota types. */
  get meterCount(): number {
    return this.#produce.size + this.#fetch.size + this.#requestTime.size + this.#mutations.size;
  }

  produceThrottleMs(request: MeteredRequest): number {
    const quota = this.#quotaOf(request, 'producer_byte_rate');
    if (quota === null) return request.throttleMs;
    const nowMs = this.#options.monotonicMs();
    const meter = this.#produce.meterFor(quota, nowMs);
    meter.record(request.requestBytes, nowMs);
    return combineThrottleMs(request.throttleMs, meter.delayMs(quota.limit, nowMs));
  }

  /**
   * Returns the largest response that stays within the client's fetch quota. Rates are measured over at least
   * `sampleCount - 1` samples, so the limit is the quota for that period.
   */
  maxFetchBytes(request: MeteredRequest): number {
    const quota = request.connection.isReplica ? null : this.#quotaOf(request, 'consumer_byte_rate');
    if (quota === null) return Number.POSITIVE_INFINITY;
    const { sampleCount, sampleMs } = this.#options;
    return Math.max(1, Math.floor((quota.limit * Math.max(1, sampleCount - 1) * sampleMs) / 1000));
  }

  /**
   * A client within its quota gets the entire response and is throttled on its next fetch. Otherwise it could
   * never read a batch that is larger than the quota window.
   */
  fetchThrottleMs(request: MeteredRequest, recordBytes: number): number {
    if (request.connection.isReplica) return 0;
    const quota = this.#quotaOf(request, 'consumer_byte_rate');
    if (quota === null) return request.throttleMs;
    const nowMs = this.#options.monotonicMs();
    const meter = this.#fetch.meterFor(quota, nowMs);
    const throttleMs = combineThrottleMs(request.throttleMs, meter.delayMs(quota.limit, nowMs));
    if (throttleMs === 0) meter.record(recordBytes, nowMs);
    return throttleMs;
  }

  /** As in Kafka, the throttle time is capped at the length of one sample. */
  requestThrottleMs(request: MeteredRequest): number | null {
    const quota = this.#quotaOf(request, 'request_percentage');
    if (quota === null || this.#isExempt(request)) return null;
    const { monotonicMs, sampleMs } = this.#options;
    const nowMs = monotonicMs();
    return Math.min(
      this.#requestTime.meterFor(quota, nowMs).delayMs(quota.limit * MS_PER_PERCENT, nowMs),
      sampleMs,
    );
  }

  recordRequestTime(request: MeteredRequest, cpuMs: number): void {
    const quota = this.#quotaOf(request, 'request_percentage');
    if (quota === null) return;
    const nowMs = this.#options.monotonicMs();
    this.#requestTime.meterFor(quota, nowMs).record(cpuMs, nowMs);
  }

  mutationQuota(request: MeteredRequest): MutationQuota | null {
    const quota = this.#quotaOf(request, 'controller_mutation_rate');
    if (quota === null) return null;
    const { metadataCache, monotonicMs, defaultPartitions } = this.#options;
    const metered = { limit: quota.limit, meter: this.#mutations.meterFor(quota, monotonicMs()) };
    return new TokenBucketMutationQuota({
      request,
      metered,
      image: metadataCache.image,
      defaultPartitions,
      monotonicMs,
    });
  }

  /** Returns the quota that applies to the request's client, or null if there is none. */
  #quotaOf(request: MeteredRequest, name: QuotaName): ResolvedQuota | null {
    const table = this.#currentTable();
    return table === null ? null : cachedQuota(request, table, name);
  }

  /**
   * Whether this is an authorized inter-broker request. Unauthorized ones are rejected but still charged to
   * the quota.
   */
  #isExempt(request: MeteredRequest): boolean {
    return (
      request.connection.isReplica || (isInterBrokerRequest(request) && this.#options.canActAsBroker(request))
    );
  }

  /** Returns the current quota table, or null if no quotas are defined. */
  #currentTable(): QuotaTable | null {
    const table = this.#options.metadataCache.image.clientQuotas;
    if (table.records.size > 0) return (this.#table = table);
    if (this.#table === null) return null;
    // The last quota has just been removed, so release the meters.
    this.#table = null;
    for (const meters of [this.#produce, this.#fetch, this.#requestTime, this.#mutations]) meters.clear();
    return null;
  }
}

function isInterBrokerRequest({ apiKey, apiVersion }: MeteredRequest): boolean {
  if (apiKey === ApiKey.WRITE_TXN_MARKERS) return true;
  return apiKey === ApiKey.ADD_PARTITIONS_TO_TXN && apiVersion >= FIRST_INTER_BROKER_ADD_PARTITIONS_VERSION;
}

function combineThrottleMs(throttleMs: number, delayMs: number): number {
  return Math.min(Math.max(throttleMs, delayMs), MAX_THROTTLE_MS);
}
