/** Keeps the registry's state up to date with the schemas topic. */
import { ErrorCode } from '../../../base/errors.ts';
import type { LogFields, Logger } from '../../../base/logger.ts';
import type { Uuid } from '../../../base/uuid.ts';
import { ClientError, responseError } from '../../../client/client-error.ts';
import { RegistryError } from '../../../schema/registry-client.ts';
import { registryError } from '../errors.ts';
import type { RegistryOptions } from '../service.ts';
import { encodeKey, type LogPosition } from '../state/records.ts';
import type { RegistryState } from '../state/registry-state.ts';
import type { Lifetime } from './lifetime.ts';
import { lostChanges, lostVersions } from './repair.ts';
import { SchemasMirror } from './schemas-mirror.ts';
import type { SchemasPartition } from './schemas-partition.ts';
import type { SchemasTopic } from './schemas-topic.ts';
import { StoreImage } from './store-image.ts';

/** How long a request may wait for the topic. */
export const STORE_TIMEOUT_MS = 30_000;
export const RETRY_BACKOFF_MS = 100;
/** Requests catch up on demand. Polling keeps the state fresh for lookups during an outage. */
const POLL_INTERVAL_MS = 1_000;
/** Retriable failures are normal during startup and leader changes, and are not logged before this time. */
const QUIET_PERIOD_MS = 20_000;
const MAX_LISTED_KEYS = 100;

type Failure = ClientError | RegistryError;

/** The topic no longer contains changes that this instance has read from it. */
interface Loss {
  readonly retained: StoreImage;
  readonly reason: string;
  /** The offset at which the topic was last compared with `retained`. */
  comparedOffset: number | null;
}

export class StoreReader {
  /** Called for every batch that a registry has committed, with the ID that its writer chose. */
  onCommit: (writeId: string) => void = () => undefined;
  /** By context, the highest ID before any reload, including those of permanently deleted schemas. */
  readonly earlierMaxIds = new Map<string, number>();
  readonly #options: RegistryOptions;
  readonly #logger: Logger;
  readonly #partition: SchemasPartition;
  readonly #topic: SchemasTopic;
  readonly #mirror: SchemasMirror;
  readonly #lifetime: Lifetime;
  #image: StoreImage;
  #loss: Loss | null = null;
  #hasLoggedUnknownKeys = false;
  #running: Promise<unknown> = Promise.resolve();
  #next: Promise<Failure | null> | null = null;
  #outage: { readonly sinceMs: number; failure: Failure; isLogged: boolean } | null = null;

  constructor(
    options: RegistryOptions,
    topic: SchemasTopic,
    partition: SchemasPartition,
    lifetime: Lifetime,
  ) {
    this.#options = options;
    this.#logger = options.logger.child({ topic: options.topic });
    this.#partition = partition;
    this.#topic = topic;
    this.#mirror = new SchemasMirror(lifetime.clock, topic, partition);
    this.#lifetime = lifetime;
    this.#image = new StoreImage(null, 0, this.#logger);
  }

  /** The state to serve. After a loss, it is the state before the loss. */
  get state(): RegistryState {
    return this.#loss?.retained.state ?? this.#image.state;
  }

  /** After a loss, how far the lost log had been read. */
  get retainedPosition(): LogPosition | undefined {
    return this.#loss?.retained.position;
  }

  /** The topic's actual contents. */
  get image(): StoreImage {
    return this.#image;
  }

  /** Why the registry is read-only, or null if it is not. */
  get readOnlyReason(): string | null {
    const { mirror } = this.#image;
    if (mirror !== null)
      return (
        `The registry is read-only because mirror ${mirror.name} copies ${this.#options.topic}. ` +
        "Use the source's registry, or promote the topic."
      );
    if (this.#loss === null) return this.#describeUnknownKeys() ?? this.#topic.readOnlyReason;
    return (
      `The registry is read-only because changes are missing from ${this.#options.topic}: ` +
      `${this.#loss.reason}. It serves them from memory. Send POST /restore to the registry to write them ` +
      'back; restarting it discards them.'
    );
  }

  /** Whether a restore is the remedy for `readOnlyReason`. */
  get needsRestore(): boolean {
    return this.#loss !== null || this.#describeUnknownKeys() !== null;
  }

  /** Runs until the registry is closed. */
  async poll(onCaughtUp: () => Promise<void>): Promise<void> {
    while (!this.#lifetime.isClosed) {
      if ((await this.#nextRound()) === null) await onCaughtUp();
      await this.#lifetime.sleep(POLL_INTERVAL_MS);
    }
  }

  /**
   * Returns the state once it includes every write that was acknowledged before the call.
   * @throws RegistryError, also during a mirror's initial copy, because clients cache what they do not find
   */
  async catchUp(timeoutMs: number = STORE_TIMEOUT_MS): Promise<RegistryState> {
    const state = await this.catchUpLocally(timeoutMs);
    const { mirror } = this.#image;
    if (mirror === null || mirror.isCopied) return state;
    throw registryError(
      'UNAVAILABLE',
      `Mirror ${mirror.name} has not completed the initial copy of ${this.#options.topic}. ` +
        `See "odradek mirror status ${mirror.name}".`,
    );
  }

  /** Like `catchUp`, but accepts an incomplete copy. */
  async catchUpLocally(timeoutMs: number = STORE_TIMEOUT_MS): Promise<RegistryState> {
    const lifetime = this.#lifetime;
    const deadlineMs = lifetime.clock.monotonicMs() + timeoutMs;
    for (let leftMs = timeoutMs; leftMs > 0; leftMs = deadlineMs - lifetime.clock.monotonicMs()) {
      const failure = await lifetime.within(leftMs, this.#nextRound());
      lifetime.requireOpen();
      if (failure === null && this.#image.isLoaded) return this.state;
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
    return this.#image.isLoaded || this.#loss !== null ? this.state : null;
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
      if (this.#lifetime.isClosed) return error;
      this.#reportFailure(error);
      if (this.#loss === null || this.#image.topicId !== null || isTransient(error)) return error;
      // The topic cannot be created or used. Without this warning, the operator would try a restart.
      this.#assessLoss(this.#loss);
      const reason = this.needsRestore ? this.readOnlyReason : null;
      return reason === null
        ? error
        : registryError('STORE_ERROR', `${reason} Fix this first: ${error.message}`);
    }
  }

  async #readToEnd(): Promise<void> {
    const topic = await this.#partition.describe();
    if (topic === null) {
      if (this.#image.topicId !== null) this.#startOver(null, 0, 'the topic was deleted');
      if (!this.#options.readOnly) {
        await this.#topic.create();
        throw responseError(`read ${this.#options.topic}`, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
      }
    } else {
      if (topic.topicId !== this.#image.topicId) {
        this.#startOver(null, 0, 'the topic was recreated');
        await this.#topic.prepare(topic, (await this.#partition.mirror()) !== null);
        this.#image = new StoreImage(topic.topicId, await this.#partition.offset('EARLIEST'), this.#logger);
      }
      const image = this.#image;
      const mirror = await this.#mirror.check(image);
      // The mirror has replaced the configs that writes need with those of its source.
      if (image.mirror !== null && mirror === null) await this.#topic.prepare(topic, false);
      await this.#topic.recheckLags();
      image.mirror ??= mirror && { ...mirror, isCopied: false };
      // The IDs in mirrored records refer to the source's schemas, not to those of a deleted topic.
      if (mirror !== null) this.#loss = null;
      await this.#fetchToEnd(image);
      image.mirror = mirror;
    }
    this.#image.isLoaded = true;
    if (this.#loss !== null) this.#assessLoss(this.#loss);
    const reason = this.#describeUnknownKeys();
    if (reason !== null && !this.#hasLoggedUnknownKeys) this.#logLoss({ reason });
    this.#hasLoggedUnknownKeys = reason !== null;
  }

  #describeUnknownKeys(): string | null {
    const { unknownKeys, mirror } = this.#image;
    if (unknownKeys.size === 0 || mirror !== null) return null;
    const names = [...unknownKeys.values()]
      .slice(0, MAX_LISTED_KEYS)
      .map((key) => (key.type === 'SCHEMA' ? `version ${key.version} of ${key.subject}` : encodeKey(key)));
    if (unknownKeys.size > names.length) names.push(`and ${unknownKeys.size - names.length} more`);
    return (
      `The registry is read-only because compaction may have removed ${names.join(', ')} from ` +
      `${this.#options.topic} after a conflicting write. An instance that has them in memory writes them ` +
      'back. If there is none, send POST /restore to the registry to continue without them. ' +
      'Then import any imported version again, or its ID may be assigned to another schema.'
    );
  }

  async #fetchToEnd(image: StoreImage): Promise<void> {
    const partition = this.#partition;
    const operation = `read ${this.#options.topic}`;
    const endOffset = await partition.offset('LATEST');
    // ListOffsets refreshes the metadata when it retries.
    const topic = await partition.describe();
    if (topic?.topicId !== image.topicId) throw responseError(operation, ErrorCode.UNKNOWN_TOPIC_ID);
    // A new leader's log can differ even if it ends at the same offset.
    const leaderEpoch = topic.partitions[0]?.leaderEpoch;
    while (image.offset !== endOffset || image.validatedEpoch !== leaderEpoch) {
      const fetched = await partition.fetch(image.offset, image.lastEpoch);
      if (fetched === null)
        this.#startOver(image.topicId, await partition.offset('EARLIEST'), 'the log was truncated');
      if (fetched === null || (fetched.nextOffset === image.offset && image.offset !== endOffset))
        throw responseError(operation, ErrorCode.OFFSET_NOT_AVAILABLE);
      image.validatedEpoch = leaderEpoch;
      if (fetched.nextOffset === image.offset) break;
      for (const batch of fetched.batches) {
        const writeId = image.apply(batch, this.#loss?.retained ?? null);
        if (writeId !== null) this.onCommit(writeId);
      }
      image.offset = fetched.nextOffset;
      image.lastEpoch = fetched.lastEpoch;
      if (image.offset > endOffset) break;
    }
    const { isLoaded, offset, skipped } = image;
    if (!isLoaded)
      this.#logger.info('Loaded the schemas topic', { event: 'registry.loaded', offset, skipped });
  }

  #startOver(topicId: Uuid | null, startOffset: number, reason: string): void {
    // A mirror copies a deleted topic again, but only if no ID reservation has been written to its successor.
    if (this.#image.topicId !== null && this.#image.mirror === null) {
      this.#logger.warn('Reloading the schemas topic', { event: 'registry.reloading', reason });
      this.#loss = { retained: this.#loss?.retained ?? this.#image, reason, comparedOffset: null };
      const { state } = this.#image;
      for (const context of state.contextsWithIds())
        this.earlierMaxIds.set(context, Math.max(state.maxId(context), this.earlierMaxIds.get(context) ?? 0));
    }
    this.#image = new StoreImage(topicId, startOffset, this.#logger);
  }

  /** Logs missing changes once, and leaves read-only mode when the topic contains them all again. */
  #assessLoss(loss: Loss): void {
    const { state, offset } = this.#image;
    if (loss.comparedOffset === offset) return;
    const isReported = loss.comparedOffset !== null;
    loss.comparedOffset = offset;
    const versions = lostVersions(loss.retained.state, state).length;
    const changes = lostChanges(loss.retained.state, this.#image).length;
    if (versions + changes === 0) {
      this.#loss = null;
      if (isReported) this.#logger.info('Schema registry recovered', { event: 'registry.recovered' });
    } else if (!isReported) this.#logLoss({ versions, changes, reason: this.readOnlyReason });
  }

  #logLoss(fields: LogFields): void {
    this.#logger.error('The schemas topic has lost schemas', { event: 'registry.schemas_lost', ...fields });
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
