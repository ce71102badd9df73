import { backoffMsFor } from '../../base/backoff.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { limitRepeats } from '../../base/repeat-limiter.ts';
import { runStepsDeferred, type Steps } from '../../base/steps.ts';
import { PRODUCE } from '../../client/apis.ts';
import { ClientError } from '../../client/client-error.ts';
import type { PeerAddress, PeerConnections } from '../../client/connection/peer-connections.ts';
import type { DeadLetters } from '../../coordinator/share/share-partition.ts';
import type { Clock } from '../../io/clock.ts';
import type { Compute } from '../../io/compute.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { buildBatch } from '../../records/builder.ts';
import { READ_ONLY_ERROR } from '../../replication/leader-append.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import { defaultTopic, type NewTopicSettings } from '../cluster/topic-creation.ts';
import { buildDeadLetters, type DeadLetter, type DeadLetterSource } from './dead-letter-batch.ts';
import type { ShareCounters } from './share-counters.ts';
import type { ShareSettingsCache } from './share-settings.ts';

export interface DeadLetterWriterOptions {
  readonly clock: Clock;
  readonly compute: Compute;
  readonly logger: Logger;
  readonly metadataCache: MetadataCache;
  readonly settings: ShareSettingsCache;
  readonly counters: ShareCounters;
  readonly connections: PeerConnections;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  /** Calls `done` whether or not the topic could be created. */
  readonly createTopic: (settings: NewTopicSettings, done: (rejection: ErrorCode) => void) => void;
}

/** Why an attempt failed. */
type Failure = string;

const LEADER_CHANGED = 'the leader has changed';
const NOT_PROMOTED = 'the topic is read-only until its mirror promotes it';
const ENABLE_CONFIG = 'errors.deadletterqueue.group.enable';
const PRODUCE_TIMEOUT_MS = 5000;
const MIN_BACKOFF_MS = 100;
const MAX_BACKOFF_MS = 2000;
/** Attempts that may fail without a warning, as they do when the topic is created or its leader changes. */
const QUIET_ATTEMPTS = 8;
/** Errors that a single record can cause for its whole batch. */
const RECORD_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.INVALID_RECORD,
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.RECORD_LIST_TOO_LARGE,
]);
const WARNING_LIMIT = { maxPerInterval: 1, intervalMs: 60_000 };

/**
 * Produces discarded records to their group's dead-letter topic, at least once. While that topic is
 * unavailable or misconfigured, the records wait and keep their place in the share partition's window. They
 * are dropped only if the group no longer has a dead-letter topic.
 */
export class DeadLetterWriter {
  readonly #options: DeadLetterWriterOptions;
  readonly #logger: Logger;

  constructor(options: DeadLetterWriterOptions) {
    this.#options = options;
    const monotonicMs = (): number => options.clock.monotonicMs();
    this.#logger = limitRepeats(options.logger, { ...WARNING_LIMIT, monotonicMs }).logger;
  }

  /** Handles a prefix of `letters`, and passes its end offset to `done` unless the source has been closed. */
  write(source: DeadLetterSource, letters: readonly DeadLetters[], done: (endOffset: number) => void): void {
    const { clock } = this.#options;
    const steps = this.#writeWithRetries(source, letters);
    runStepsDeferred(
      (callback) => clock.defer(callback),
      source.replica.log?.tasks.guard('dead-letter', steps) ?? steps,
      (error, endOffset) => {
        if (error !== null) throw error;
        // The records of a quarantined task wait for the partition's next leader.
        if (endOffset !== undefined && source.isCurrent()) done(endOffset);
      },
    );
  }

  close(): void {
    this.#options.connections.close();
  }

  *#writeWithRetries(source: DeadLetterSource, letters: readonly DeadLetters[]): Steps<number> {
    const { clock, counters, settings } = this.#options;
    for (let attempt = 0; source.isCurrent(); attempt++) {
      if (settings.of(source.groupId).deadLetterTopic === '') {
        for (const { first, end } of letters) counters.deadLettersDropped += end - first;
        break;
      }
      const result = yield* this.#attempt(source, letters);
      if (typeof result === 'number') return result;
      if (attempt >= QUIET_ATTEMPTS) this.#warn(source, result);
      const backoffMs = backoffMsFor(attempt, MIN_BACKOFF_MS, MAX_BACKOFF_MS);
      yield (resume) => void clock.schedule(clock.monotonicMs() + backoffMs, resume);
    }
    return Infinity;
  }

  *#attempt(source: DeadLetterSource, letters: readonly DeadLetters[]): Steps<number | Failure> {
    const { settings, metadataCache, compute, clock } = this.#options;
    const { deadLetterTopic: name, copiesDeadLetters: copiesRecords } = settings.of(source.groupId);
    const topic = yield* this.#findTopic(name);
    if (typeof topic === 'string') return topic;
    const configured = metadataCache.image.configs
      .of(ConfigResourceType.TOPIC, name)
      .get('max.message.bytes');
    const maxBytes = Number(configured ?? settings.broker.get('message.max.bytes'));
    const batch = yield* buildDeadLetters(source, letters, {
      maxBytes,
      copiesRecords,
      compute,
      timestampMs: clock.wallMs(),
    });
    // A former leader cannot read the originals.
    if (source.replica.checkLeader(-1) !== ErrorCode.NONE) return LEADER_CHANGED;
    if (batch.length === 0) return 'the original record is corrupt or unreadable';
    return yield* this.#produceInParts(source, topic, batch);
  }

  /**
   * Splits a rejected batch, so that the records before an invalid one are written. Returns the source offset
   * up to which the batch has been handled, or a failure if none of it has.
   */
  *#produceInParts(
    source: DeadLetterSource,
    topic: TopicImage,
    batch: readonly DeadLetter[],
  ): Steps<number | Failure> {
    if (!source.isCurrent()) return LEADER_CHANGED;
    const { compute } = this.#options;
    const records = buildBatch({ records: batch.map(({ record }) => record) }, compute);
    const errorCode = yield* this.#produce(topic, source.replica.partition % topic.partitionCount, records);
    if (errorCode === READ_ONLY_ERROR) return NOT_PROMOTED;
    if (errorCode === ErrorCode.NONE) this.#onWritten(source, batch);
    else if (!RECORD_ERRORS.has(errorCode) || batch.length === 1) return errorName(errorCode);
    else {
      const head = batch.slice(0, batch.length >> 1);
      const headResult = yield* this.#produceInParts(source, topic, head);
      if (headResult !== endOffsetOf(head)) return headResult;
      const tailResult = yield* this.#produceInParts(source, topic, batch.slice(head.length));
      return typeof tailResult === 'number' ? tailResult : headResult;
    }
    return endOffsetOf(batch);
  }

  #onWritten(
    { groupId, replica: { topic, partition } }: DeadLetterSource,
    batch: readonly DeadLetter[],
  ): void {
    this.#options.counters.deadLettersWritten += batch.length;
    for (const { offset, omission } of batch) {
      if (omission === null) continue;
      this.#logger.warn('Wrote a dead letter without the original key and value', {
        event: 'share.dead_letter_incomplete',
        groupId,
        topic,
        partition,
        offset,
        why: omission,
      });
    }
  }

  #warn({ groupId }: DeadLetterSource, why: Failure): void {
    this.#logger.warn('Failed to write to the dead-letter topic', {
      event: 'share.dead_letter_failed',
      groupId,
      topic: this.#options.settings.of(groupId).deadLetterTopic,
      why,
      remedy:
        'the records wait until this is fixed, or errors.deadletterqueue.topic.name is deleted from the group',
    });
  }

  *#findTopic(name: string): Steps<TopicImage | Failure> {
    const { settings, metadataCache, createTopic } = this.#options;
    const prefix = settings.broker.get('errors.deadletterqueue.topic.name.prefix');
    if (name.startsWith('__') || !name.startsWith(prefix))
      return `the name must begin with "${prefix}", and not with "__"`;
    if (metadataCache.image.topics.byName(name) === undefined) {
      if (!settings.broker.get('errors.deadletterqueue.auto.create.topics.enable'))
        return 'the topic does not exist';
      const configs = { [ENABLE_CONFIG]: 'true', 'message.timestamp.type': 'CreateTime' };
      let rejection: ErrorCode = ErrorCode.NONE;
      yield (resume) =>
        createTopic({ ...defaultTopic(name), configs }, (errorCode) => {
          rejection = errorCode;
          resume();
        });
      if (rejection !== ErrorCode.NONE) return errorName(rejection);
    }
    const { topics, configs } = metadataCache.image;
    const topic = topics.byName(name);
    if (topic === undefined) return 'the topic has not been created';
    const isEnabled =
      configs.of(ConfigResourceType.TOPIC, name).get(ENABLE_CONFIG)?.trim().toLowerCase() === 'true';
    return isEnabled ? topic : `the topic does not have ${ENABLE_CONFIG}=true`;
  }

  *#produce({ name, id: topicId }: TopicImage, index: number, records: Buffer): Steps<ErrorCode> {
    const { connections, addressOf, metadataCache } = this.#options;
    const address = addressOf(metadataCache.leader(name, index).leaderId);
    if (address === null) return ErrorCode.LEADER_NOT_AVAILABLE;
    const request = {
      acks: -1,
      timeoutMs: PRODUCE_TIMEOUT_MS,
      topicData: [{ name, topicId, partitionData: [{ index, records }] }],
    };
    let errorCode: ErrorCode = ErrorCode.NETWORK_EXCEPTION;
    yield (resume) =>
      connections.send(address, PRODUCE, request, { timeoutMs: 2 * PRODUCE_TIMEOUT_MS }, (outcome) => {
        if (!(outcome instanceof ClientError))
          errorCode =
            outcome.responses[0]?.partitionResponses[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR;
        resume();
      });
    return errorCode;
  }
}

function endOffsetOf(batch: readonly DeadLetter[]): number {
  return (batch.at(-1) as DeadLetter).offset + 1;
}
