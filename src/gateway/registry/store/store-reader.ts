/** Keeps the registry's state up to date with the schemas topic. */
import { ErrorCode } from '../../../base/errors.ts';
import type { Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { ClientError, responseError } from '../../../client/client-error.ts';
import type { RecordView } from '../../../records/reader.ts';
import { RegistryError } from '../../../schema/registry-client.ts';
import { registryError } from '../errors.ts';
import type { RegistryOptions } from '../service.ts';
import { RegistryState } from '../state/registry-state.ts';
import type { Lifetime } from './lifetime.ts';
import type { SchemasPartition } from './schemas-partition.ts';
import { SchemasTopic } from './schemas-topic.ts';

/** How long a request may wait for the topic. */
export const STORE_TIMEOUT_MS = 30_000;
export const RETRY_BACKOFF_MS = 100;
/** Requests catch up on demand. Polling keeps the state fresh for lookups during an outage. */
const POLL_INTERVAL_MS = 1_000;
/** Retriable failures are normal during startup and leader changes, and are not logged before this time. */
const QUIET_PERIOD_MS = 20_000;
/** Further skipped records are only counted. */
const MAX_LOGGED_SKIPS = 100;

type Failure = ClientError | RegistryError;

/** What has been read from one incarnation of the topic. */
interface Progress {
  readonly topicId: Uuid | null;
  readonly state: RegistryState;
  offset: number;
  lastEpoch: number;
  nextSequence: number;
  skipped: number;
  isLoaded: boolean;
}

export class StoreReader {
  /** Called for every batch that a registry has committed, with the ID that its writer chose. */
  onCommit: (writeId: string) => void = () => undefined;
  readonly #options: RegistryOptions;
  readonly #logger: Logger;
  readonly #partition: SchemasPartition;
  readonly #topic: SchemasTopic;
  readonly #lifetime: Lifetime;
  #progress = startAt(null, 0);
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<Failure | null> | null = null;
  #outage: { readonly sinceMs: number; failure: Failure; isLogged: boolean } | null = null;

  constructor(options: RegistryOptions, partition: SchemasPartition, lifetime: Lifetime) {
    this.#options = options;
    this.#logger = options.logger.child({ topic: options.topic });
    this.#partition = partition;
    this.#topic = new SchemasTopic(options);
    this.#lifetime = lifetime;
  }

  get state(): RegistryState {
    return this.#progress.state;
  }

  /** The sequence number that the partition accepts next, if `state` is still current. */
  get nextSequence(): number {
    return this.#progress.nextSequence;
  }

  /** Runs until the registry is closed. */
  async poll(): Promise<void> {
    while (!this.#lifetime.isClosed) {
      await this.#nextRound();
      await this.#lifetime.sleep(POLL_INTERVAL_MS);
    }
  }

  /**
   * Returns the state once it includes every write that was acknowledged before the call.
   * @throws RegistryError
   */
  async catchUp(timeoutMs: number = STORE_TIMEOUT_MS): Promise<RegistryState> {
    const lifetime = this.#lifetime;
    const deadlineMs = lifetime.clock.monotonicMs() + timeoutMs;
    for (let leftMs = timeoutMs; leftMs > 0; leftMs = deadlineMs - lifetime.clock.monotonicMs()) {
      const failure = await lifetime.within(leftMs, this.#nextRound());
      lifetime.requireOpen();
      if (failure === null && this.#progress.isLoaded) return this.state;
      if (failure && !isTransient(failure)) throw storeError(failure);
      await lifetime.sleep(RETRY_BACKOFF_MS);
    }
    const reason = this.#outage === null ? '' : `: ${this.#outage.failure.message}`;
    throw registryError('OPERATION_TIMEOUT', `Timed out reading topic ${this.#options.topic}${reason}`);
  }

  /** Tries to catch up for at most `waitMs`. Returns a possibly stale state, or null if none is loaded. */
  async bestEffort(waitMs: number): Promise<RegistryState | null> {
    const round = this.#nextRound();
    const isDown =
      this.#outage !== null && this.#lifetime.clock.monotonicMs() - this.#outage.sinceMs > waitMs;
    await this.#lifetime.within(isDown ? waitMs / 10 : waitMs, round);
    return this.#progress.isLoaded ? this.state : null;
  }

  close(): void {
    this.#topic.close();
  }

  /** A round in flight may predate the caller's write, so all callers share the one that follows it. */
  #nextRound(): Promise<Failure | null> {
    this.#next ??= this.#running.then(() => {
      this.#next = null;
      const round = this.#runRound();
      this.#running = round.catch(() => undefined);
      return round;
    });
    return this.#next;
  }

  async #runRound(): Promise<Failure | null> {
    try {
      await this.#readToEnd();
      if (this.#outage?.isLogged)
        this.#logger.info('Schema registry recovered', { event: 'registry.recovered' });
      this.#outage = null;
      return null;
    } catch (error) {
      if (!(error instanceof ClientError || error instanceof RegistryError)) throw error;
      this.#partition.invalidateMetadata();
      if (!this.#lifetime.isClosed) this.#reportFailure(error);
      return error;
    }
  }

  async #readToEnd(): Promise<void> {
    const partition = this.#partition;
    const topic = await partition.describe();
    if (topic === null && this.#options.readOnly && this.#progress.topicId === null) {
      this.#progress.isLoaded = true;
      return;
    }
    if (topic === null) {
      if (!this.#options.readOnly) await this.#topic.create();
      throw responseError(`read ${this.#options.topic}`, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    }
    if (topic.topicId !== this.#progress.topicId) {
      await this.#topic.validate(topic);
      await this.#startOver(topic.topicId, 'the topic was recreated');
    }
    const endOffset = await partition.offset('LATEST');
    while (this.#progress.offset !== endOffset) {
      const progress = this.#progress;
      const fetched = await partition.fetch(progress.offset, progress.lastEpoch);
      if (fetched === null) await this.#startOver(topic.topicId, 'the log was truncated');
      if (fetched === null || fetched.nextOffset === progress.offset)
        throw responseError(`read ${this.#options.topic}`, ErrorCode.OFFSET_NOT_AVAILABLE);
      for (const record of fetched.records) this.#replay(record);
      progress.offset = fetched.nextOffset;
      progress.lastEpoch = fetched.lastEpoch;
      progress.nextSequence = fetched.nextSequence ?? progress.nextSequence;
      if (progress.offset > endOffset) break;
    }
    const { isLoaded, offset, skipped } = this.#progress;
    if (!isLoaded)
      this.#logger.info('Loaded the schemas topic', { event: 'registry.loaded', offset, skipped });
    this.#progress.isLoaded = true;
  }

  async #startOver(topicId: Uuid, reason: string): Promise<void> {
    const startOffset = await this.#partition.offset('EARLIEST');
    if (this.#progress.topicId !== null)
      this.#logger.warn('Reloading the schemas topic', { event: 'registry.reloading', reason });
    this.#progress = startAt(topicId, startOffset);
  }

  #replay({ key, value, offset, timestampMs }: RecordView): void {
    const result = key === null ? 'the record has no key' : this.state.replay({ key, value }, timestampMs);
    if (typeof result !== 'string') {
      if (result?.type === 'COMMIT' && result.value !== null) this.onCommit(result.value.writeId);
    } else if (++this.#progress.skipped <= MAX_LOGGED_SKIPS) {
      this.#logger.warn('Skipping an invalid record in the schemas topic', {
        event: 'registry.record_skipped',
        offset,
        reason: result,
      });
    }
  }

  #reportFailure(failure: Failure): void {
    const nowMs = this.#lifetime.clock.monotonicMs();
    const outage = (this.#outage ??= { sinceMs: nowMs, failure, isLogged: false });
    outage.failure = failure;
    if (outage.isLogged || (isTransient(failure) && nowMs - outage.sinceMs < QUIET_PERIOD_MS)) return;
    outage.isLogged = true;
    this.#logger.warn('Schema registry cannot read its topic', {
      event: 'registry.unavailable',
      reason: failure.message,
    });
  }
}

export function storeError(failure: Failure): RegistryError {
  if (failure instanceof RegistryError) return failure;
  return registryError('STORE_ERROR', `Error in the backend data store: ${failure.message}`);
}

function isTransient(failure: Failure): boolean {
  return failure instanceof ClientError && failure.retriable;
}

function startAt(topicId: Uuid | null, offset: number): Progress {
  return {
    topicId,
    state: new RegistryState(),
    offset,
    lastEpoch: -1,
    nextSequence: 0,
    skipped: 0,
    isLoaded: false,
  };
}
