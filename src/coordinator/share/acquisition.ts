import { type Cohort, type InFlightRecords, isAcquirable, type Lock, type Run } from './in-flight-records.ts';
import { RecordState } from './state-batches.ts';

/** The configs that govern a share partition. They may change between calls. */
export interface DeliveryLimits {
  /** `share.delivery.count.limit`. */
  readonly maxDeliveryCount: number;
  /** `share.partition.max.record.locks`: how far past the start offset records are delivered. */
  readonly maxInFlight: number;
  readonly hasDeadLetterTopic: boolean;
  readonly isRenewEnabled: boolean;
}

export interface AcquireRequest {
  readonly lock: Lock;
  readonly maxRecords: number;
  /** New records are reported in ranges of about this many, which end at batch boundaries. */
  readonly batchSize: number;
  /** Whether `maxRecords` is exact (KIP-1206). Otherwise the last batch is acquired to its end. */
  readonly isRecordLimit: boolean;
}

export interface AcquiredRange {
  readonly firstOffset: number;
  /** Inclusive. */
  lastOffset: number;
  readonly deliveryCount: number;
}

/** The lowest delivery count at which records are redelivered in smaller groups. */
const MIN_SUSPECT_DELIVERY_COUNT = 2;
/**
 * Offsets by which the window may be exceeded to complete a batch. Each can add 20 bytes to the stored state,
 * which must fit in one record.
 */
const MAX_WINDOW_OVERSHOOT = 10_000;

/** Locks records for one fetch, a record batch at a time. */
export class Acquisition {
  readonly ranges: AcquiredRange[] = [];
  count = 0;
  readonly #records: InFlightRecords;
  readonly #request: AcquireRequest;
  readonly #limits: DeliveryLimits;
  #cohort: Cohort | null = null;
  /** Set if the acquisition is limited to records that have failed repeatedly. */
  #suspects: { readonly deliveryCount: number; readonly maxRecords: number } | null = null;
  #isStopped = false;

  constructor(records: InFlightRecords, request: AcquireRequest, limits: DeliveryLimits) {
    this.#records = records;
    this.#request = request;
    this.#limits = limits;
  }

  get isComplete(): boolean {
    return this.#isStopped || this.count >= this.#request.maxRecords;
  }

  /** Acquires what it may of a batch. Returns whether it acquired anything. */
  take(baseOffset: number, batchEnd: number): boolean {
    const records = this.#records;
    const { isRecordLimit, maxRecords } = this.#request;
    const windowEnd = records.startOffset + this.#limits.maxInFlight;
    // Records that are already in flight can be redelivered even if the window is full.
    let end = Math.min(batchEnd, Math.max(windowEnd, records.endOffset));
    if (!isRecordLimit && Math.max(baseOffset, records.endOffset) < windowEnd)
      end = Math.min(batchEnd, windowEnd + MAX_WINDOW_OVERSHOOT);
    const countBefore = this.count;
    for (const run of records.isolate(baseOffset, end)) {
      if (!isAcquirable(run)) continue;
      const allowed = Math.min(isRecordLimit ? maxRecords : Infinity, this.#maxRecordsWith(run)) - this.count;
      if (allowed <= run.end - run.first) this.#isStopped = true;
      if (allowed <= 0) break;
      records.splitAt(Math.min(run.first + allowed, run.end));
      this.#lock(run);
      if (this.#isStopped) break;
    }
    return this.count > countBefore;
  }

  /**
   * Keeps a record that crashes its consumer from using up the deliveries of its neighbors. From half the
   * delivery limit on, records are redelivered apart from others, in groups that halve with each attempt. The
   * last attempt is a single record.
   */
  #maxRecordsWith({ deliveryCount, cohort }: Run): number {
    if (this.#suspects !== null)
      return deliveryCount === this.#suspects.deliveryCount && cohort === this.#cohort
        ? this.#suspects.maxRecords
        : 0;
    const { maxDeliveryCount } = this.#limits;
    const threshold = Math.max(MIN_SUSPECT_DELIVERY_COUNT, Math.ceil(maxDeliveryCount / 2));
    if (deliveryCount < threshold) return Infinity;
    if (this.count > 0) return 0;
    const groupSize = Math.floor((cohort?.size ?? 1) / 2 ** (deliveryCount - threshold + 1));
    this.#suspects = {
      deliveryCount,
      maxRecords: deliveryCount >= maxDeliveryCount - 1 ? 1 : Math.max(groupSize, 1),
    };
    return this.#suspects.maxRecords;
  }

  #lock(run: Run): void {
    const { lock, batchSize, isRecordLimit } = this.#request;
    run.state = RecordState.ACQUIRED;
    run.lock = lock;
    const deliveryCount = ++run.deliveryCount;
    const last = this.ranges.at(-1);
    const isAdjacent = last?.lastOffset === run.first - 1 && last.deliveryCount === deliveryCount;
    if (deliveryCount === 1) {
      const fits = isAdjacent && (isRecordLimit || run.first - last.firstOffset < batchSize);
      run.cohort = (fits ? this.#cohort : null) ?? { size: 0 };
      run.cohort.size += run.end - run.first;
    }
    if (isAdjacent && run.cohort === this.#cohort) last.lastOffset = run.end - 1;
    else this.ranges.push({ firstOffset: run.first, lastOffset: run.end - 1, deliveryCount });
    this.#cohort = run.cohort;
    this.count += run.end - run.first;
  }
}
