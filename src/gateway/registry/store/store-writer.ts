/**
 * Appends the registry's decisions to the schemas topic. A batch carries the sequence number that follows the
 * state it was decided on, so the partition rejects it if any instance has written since. It also names its
 * offset, so that readers ignore it if a leader without the producer's state accepts it anyway (ADR 47).
 */
import { nextBackoffMs } from '../../../base/backoff.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { ClientError } from '../../../client/client-error.ts';
import { RegistryError } from '../../../schema/registry-client.ts';
import type { GatewayPorts } from '../../auth/caller.ts';
import { registryError } from '../errors.ts';
import { encodeRecord, type StoreRecord } from '../state/records.ts';
import type { Decision, RegistryState } from '../state/registry-state.ts';
import type { Lifetime } from './lifetime.ts';
import { currentRecord, idReservations, lostChanges, lostVersions, restorationRecords } from './repair.ts';
import type { SchemasPartition } from './schemas-partition.ts';
import type { SchemasTopic } from './schemas-topic.ts';
import { RETRY_BACKOFF_MS, STORE_TIMEOUT_MS, storeError, type StoreReader } from './store-reader.ts';

export const MAX_PENDING_WRITES = 1_000;
const MAX_BATCH_WRITES = 100;
/** A batch exceeds this size only if it holds a single write. */
const MAX_BATCH_BYTES = 256 * 1024;
/** After a conflict, the backoff is random below a limit that doubles between these values. */
const MIN_CONFLICT_BACKOFF_MS = 4;
const MAX_CONFLICT_BACKOFF_MS = 64;

/** Another instance has used the sequence number. */
const CONFLICT_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
  ErrorCode.DUPLICATE_SEQUENCE_NUMBER,
]);
const SIZE_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
]);

export interface Restoration {
  readonly restoredVersions: number;
  /** Configs, modes, contexts and deleted versions. */
  readonly restoredChanges: number;
}

interface PendingWrite {
  readonly deadlineMs: number;
  /** The response of the decision is a function that delivers the result. */
  decide(): Decision<() => void>;
  reject(error: unknown): void;
}

interface Batch {
  readonly records: StoreRecord[];
  /** Maps each write to the function that delivers its result or error. */
  readonly writes: Map<PendingWrite, () => void>;
}

export class StoreWriter {
  readonly #ports: GatewayPorts;
  readonly #topic: SchemasTopic;
  readonly #partition: SchemasPartition;
  readonly #reader: StoreReader;
  readonly #lifetime: Lifetime;
  /** In arrival order. A write stays here until it is settled. */
  readonly #pending = new Set<PendingWrite>();
  #isDraining = false;

  constructor(
    ports: GatewayPorts,
    topic: SchemasTopic,
    partition: SchemasPartition,
    reader: StoreReader,
    lifetime: Lifetime,
  ) {
    this.#ports = ports;
    this.#topic = topic;
    this.#partition = partition;
    this.#reader = reader;
    this.#lifetime = lifetime;
  }

  /**
   * Returns the decision's response once its records are committed.
   * @param decide must be pure, because it runs again after a conflict
   * @throws RegistryError; after a timeout, the records may or may not have been committed
   */
  write<T>(decide: (state: RegistryState) => Decision<T>): Promise<T> {
    return this.#enqueue(() => {
      const { state, readOnlyReason } = this.#reader;
      const decision = decide(state);
      if (readOnlyReason !== null && decision.records.length > 0)
        throw registryError('OPERATION_NOT_PERMITTED', readOnlyReason);
      return decision;
    });
  }

  /**
   * Writes back what the topic has lost, and gives up the keys whose values are unknown.
   * @throws RegistryError
   */
  async restore(): Promise<Restoration> {
    const reader = this.#reader;
    const retained = await reader.catchUp();
    if (reader.image.mirror !== null)
      throw registryError('OPERATION_NOT_PERMITTED', reader.readOnlyReason ?? '');
    const restoredVersions = lostVersions(retained, reader.image.state).length;
    const restoredChanges = lostChanges(retained, reader.image).length;
    for (let isDone = false; !isDone;)
      isDone = await this.#enqueue(() => {
        const records = takeBatch(this.#restoration(), MAX_BATCH_WRITES);
        return { records, response: records.length === 0 };
      });
    return { restoredVersions, restoredChanges };
  }

  /** Writes the pending repairs without waiting for a request. A failure leaves them to the next call. */
  async repair(): Promise<void> {
    if (this.#repairs().next().done === true) return;
    try {
      await this.#enqueue(() => ({ records: [], response: null }));
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error;
    }
  }

  async #enqueue<T>(decide: () => Decision<T>): Promise<T> {
    if (this.#pending.size >= MAX_PENDING_WRITES)
      throw registryError('TOO_MANY_REQUESTS', `More than ${MAX_PENDING_WRITES} changes are pending`);
    return await new Promise((resolve, reject) => {
      this.#pending.add({
        deadlineMs: this.#ports.clock.monotonicMs() + STORE_TIMEOUT_MS,
        decide: () => {
          const { records, response } = decide();
          return { records, response: () => resolve(response) };
        },
        reject,
      });
      if (!this.#isDraining) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    let backoffMs = MIN_CONFLICT_BACKOFF_MS;
    let maxWrites = MAX_BATCH_WRITES;
    for (const oldest of this.#oldestWrites()) {
      // A write that arrives during the catch-up must see what was acknowledged before it, so it waits.
      const eligible = [...this.#pending].slice(0, maxWrites);
      let batch: Batch | null = null;
      try {
        await this.#reader.catchUp(oldest.deadlineMs - this.#ports.clock.monotonicMs());
        const repairs = takeBatch(this.#repairs(), maxWrites);
        batch = repairs.length > 0 ? { records: repairs, writes: new Map() } : this.#decide(eligible);
        if (batch.records.length === 0 || (await this.#commit(batch, oldest.deadlineMs))) {
          for (const [write, deliver] of batch.writes) if (this.#pending.delete(write)) deliver();
          backoffMs = MIN_CONFLICT_BACKOFF_MS;
        } else {
          await this.#lifetime.sleep(this.#ports.random.below(backoffMs));
          backoffMs = nextBackoffMs(backoffMs, MIN_CONFLICT_BACKOFF_MS, MAX_CONFLICT_BACKOFF_MS);
        }
      } catch (error) {
        const failed = batch === null || batch.writes.size === 0 ? [oldest] : [...batch.writes.keys()];
        // The topic's size limit may still admit the writes one at a time.
        if (isTooLarge(error) && maxWrites > 1 && batch?.writes.size !== 1) maxWrites = 1;
        else
          for (const write of failed) if (this.#pending.delete(write)) write.reject(toResponseError(error));
      }
    }
  }

  /** Yields the head of the queue until the queue is empty. */
  *#oldestWrites(): Generator<PendingWrite> {
    for (let [oldest] = this.#pending; oldest !== undefined; [oldest] = this.#pending) yield oldest;
    this.#isDraining = false;
  }

  /** Yields the records that must precede any other write. */
  *#repairs(): Generator<StoreRecord> {
    const { image, earlierMaxIds } = this.#reader;
    if (image.mirror !== null) return;
    for (const key of image.staleKeys.values()) yield currentRecord(image.state, key);
    yield* idReservations(earlierMaxIds, image.state);
    if (image.unknownKeys.size > 0) yield* idReservations(image.unknownMaxIds, image.state);
  }

  *#restoration(): Generator<StoreRecord> {
    const { state, image } = this.#reader;
    yield* restorationRecords(state, image);
    for (const key of image.unknownKeys.values()) yield currentRecord(state, key);
  }

  /** Each write is decided on the state that the writes before it in the batch produce. */
  #decide(writes: readonly PendingWrite[]): Batch {
    const { state } = this.#reader.image;
    const batch: Batch = { records: [], writes: new Map() };
    let sizeBytes = 0;
    state.speculate(() => {
      for (const write of writes) {
        const { records, response } = decideOrReject(write);
        for (const record of records) sizeBytes += sizeOf(record);
        if (sizeBytes > MAX_BATCH_BYTES && batch.writes.size > 0) break;
        batch.writes.set(write, response);
        for (const record of records) {
          batch.records.push(record);
          state.replay(record, this.#ports.clock.wallMs());
        }
      }
      if (batch.records.length > 0) for (const record of state.maxIdRecords()) batch.records.push(record);
    });
    return batch;
  }

  /**
   * Sends the batch until the log shows which batch took its offset, and returns whether this one did.
   * The Produce response cannot tell: the leader acknowledges a rival's batch as a duplicate.
   */
  async #commit({ records }: Batch, deadlineMs: number): Promise<boolean> {
    const { clock, secrets } = this.#ports;
    const reader = this.#reader;
    const { image } = reader;
    const { offset: baseOffset, nextSequence: sequence } = image;
    const writeId = secrets.random(16).toString('base64url');
    const commit = { writeId, restoredUpTo: reader.retainedPosition };
    const marked = [...records, encodeRecord({ type: 'COMMIT' }, commit)];
    const wasWritable = this.#topic.readOnlyReason === null;
    let isCommitted = false;
    reader.onCommit = (id) => {
      isCommitted ||= id === writeId;
    };
    let reason = 'the request expired';
    while (clock.monotonicMs() < deadlineMs) {
      try {
        await this.#topic.ensureDurability();
        // The writes are decided again, and then rejected.
        if (wasWritable && this.#topic.readOnlyReason !== null) return false;
        await this.#partition.append(marked, sequence, baseOffset);
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        const isConflict = CONFLICT_ERRORS.has(error.errorCode);
        if (!isConflict && !error.retriable) throw error;
        if (!isConflict) this.#partition.invalidateMetadata();
        reason = error.message;
      }
      await reader.catchUp(Math.max(deadlineMs - clock.monotonicMs(), RETRY_BACKOFF_MS));
      if (isCommitted || reader.image !== image || image.offset !== baseOffset) return isCommitted;
      await this.#lifetime.sleep(RETRY_BACKOFF_MS);
    }
    throw registryError('OPERATION_TIMEOUT', `Timed out writing to the schemas topic: ${reason}`);
  }
}

/** A rejection may depend on earlier writes in the batch, so it too is delivered only after the commit. */
function decideOrReject(write: PendingWrite): Decision<() => void> {
  try {
    return write.decide();
  } catch (error) {
    return { records: [], response: () => write.reject(error) };
  }
}

function takeBatch(source: Iterable<StoreRecord>, maxRecords: number): StoreRecord[] {
  const records: StoreRecord[] = [];
  let sizeBytes = 0;
  for (const record of source) {
    sizeBytes += sizeOf(record);
    if (records.length === maxRecords || (sizeBytes > MAX_BATCH_BYTES && records.length > 0)) break;
    records.push(record);
  }
  return records;
}

function sizeOf({ key, value }: StoreRecord): number {
  return key.length + (value?.length ?? 0);
}

function isTooLarge(error: unknown): boolean {
  return error instanceof ClientError && SIZE_ERRORS.has(error.errorCode);
}

function toResponseError(error: unknown): unknown {
  if (isTooLarge(error))
    return registryError('SCHEMA_TOO_LARGE', "The change exceeds the schemas topic's max.message.bytes");
  return error instanceof ClientError ? storeError(error) : error;
}
