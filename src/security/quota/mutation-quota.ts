import { MAX_NEW_PARTITIONS } from '../../metadata/topics/topic-limits.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { MAX_THROTTLE_MS, type MeteredRequest, type MutationQuota } from '../quotas.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { Metered } from './quota-meters.ts';
import type { TokenBucket } from '../../base/token-bucket.ts';

/** The first version of each API that supports THROTTLING_QUOTA_EXCEEDED. */
const FIRST_STRICT_VERSIONS: Readonly<Record<number, number>> = {
  [ApiKey.CREATE_TOPICS]: 6,
  [ApiKey.DELETE_TOPICS]: 5,
  [ApiKey.CREATE_PARTITIONS]: 3,
};

export interface MutationQuotaOptions {
  readonly request: MeteredRequest;
  readonly metered: Metered<TokenBucket>;
  readonly image: MetadataImage;
  /** `num.partitions`, for topics created without a partition count. */
  readonly defaultPartitions: number;
  readonly monotonicMs: () => number;
}

/**
 * Charges the partitions that one request creates or deletes to a quota. Changes that the controller will
 * reject anyway are free: creating an existing topic, deleting an unknown one, or exceeding the partition
 * limit.
 */
export class TokenBucketMutationQuota implements MutationQuota {
  readonly #options: MutationQuotaOptions;
  /** Whether topics over the quota are rejected. Otherwise they are accepted and the client is throttled. */
  readonly #isStrict: boolean;
  #wasRejected = false;
  /** The number of new partitions charged for this request so far. */
  #newPartitionCount = 0;

  constructor(options: MutationQuotaOptions) {
    this.#options = options;
    const { apiKey, apiVersion } = options.request;
    this.#isStrict = apiVersion >= (FIRST_STRICT_VERSIONS[apiKey] ?? 0);
  }

  get throttleMs(): number {
    // In strict mode, a client is throttled only once a topic has been rejected.
    if (this.#isStrict && !this.#wasRejected) return 0;
    const { metered, monotonicMs } = this.#options;
    return Math.min(metered.meter.debtMs(metered.limit, monotonicMs()), MAX_THROTTLE_MS);
  }

  admitCreate(topic: Parameters<MutationQuota['admitCreate']>[0]): boolean {
    const { image, defaultPartitions } = this.#options;
    if (image.topics.byName(topic.name) !== undefined) return true;
    const requested = topic.numPartitions > 0 ? topic.numPartitions : defaultPartitions;
    return this.#chargeNewPartitions(topic.assignments.length || requested);
  }

  admitDelete({ name, topicId }: Parameters<MutationQuota['admitDelete']>[0]): boolean {
    const { topics } = this.#options.image;
    const topic = name === null ? topics.byId(topicId ?? '') : topics.byName(name);
    return this.#charge(topic?.partitionCount ?? 0);
  }

  admitAddPartitions({ name, count }: Parameters<MutationQuota['admitAddPartitions']>[0]): boolean {
    const currentCount = this.#options.image.topics.byName(name)?.partitionCount ?? count;
    return this.#chargeNewPartitions(Math.max(0, count - currentCount));
  }

  #chargeNewPartitions(partitions: number): boolean {
    // Admitted without charge, because the controller will reject it.
    if (this.#newPartitionCount + partitions > MAX_NEW_PARTITIONS) return true;
    const isAdmitted = this.#charge(partitions);
    if (isAdmitted) this.#newPartitionCount += partitions;
    return isAdmitted;
  }

  /** Charges the partitions to the quota. Returns false if the topic must be rejected instead. */
  #charge(partitions: number): boolean {
    if (partitions === 0) return true;
    const { metered, monotonicMs } = this.#options;
    const { limit, meter } = metered;
    const nowMs = monotonicMs();
    if (this.#isStrict && meter.debtMs(limit, nowMs) > 0) {
      this.#wasRejected = true;
      return false;
    }
    meter.take(partitions, limit, nowMs);
    return true;
  }
}
