import { ErrorCode } from '../../base/errors.ts';
import type { ControllerAnswer } from '../../metadata/channel/controller-channel.ts';
import type { Logger } from '../../base/logger.ts';
import { forward, type ForwardServices } from '../../server/forward.ts';
import type { Counters } from '../../server/counters.ts';
import type { RequestContext } from '../../server/request-context.ts';
import { ApiKey } from '../../protocol/api-keys.ts';

const TIMEOUT_MS = 30_000;
/** Of the CreateTopics that this broker makes. */
const CREATION_VERSION = 7;
/** Takes the broker's `num.partitions` and `default.replication.factor`. */
const DEFAULT = -1;
/** Refusals that a client should see as they are; for all others it asks again. */
const TOLD: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.INVALID_TOPIC_EXCEPTION,
  ErrorCode.INVALID_REPLICATION_FACTOR,
  ErrorCode.POLICY_VIOLATION,
]);

/** What the creation of topics needs. */
export interface TopicCreationServices extends ForwardServices {
  readonly counters: Counters;
  readonly logger: Logger;
  /** The replicas of this broker: `done` is called when they are as the newest metadata says. */
  readonly partitions: { whenSettled(done: () => void): void };
}

/** How a topic is made. */
export interface NewTopicSettings {
  readonly name: string;
  readonly partitionCount: number;
  readonly replicationFactor: number;
  readonly configs: Readonly<Record<string, string>>;
}

/** A topic with the broker's defaults. */
export function defaultTopic(name: string): NewTopicSettings {
  return { name, partitionCount: DEFAULT, replicationFactor: DEFAULT, configs: {} };
}

function creationOf(topics: readonly NewTopicSettings[]) {
  return {
    topics: topics.map(({ name, partitionCount, replicationFactor, configs }) => ({
      name,
      numPartitions: partitionCount,
      replicationFactor,
      assignments: [],
      configs: Object.entries(configs).map(([config, value]) => ({ name: config, value })),
    })),
    timeoutMs: TIMEOUT_MS,
    validateOnly: false,
  };
}

/**
 * Has the controller make topics that a client asked for. `done` gets the error for each that could not be
 * made; the others exist, though this broker may not have caught up with that yet.
 */
export function createMissingTopics(
  services: TopicCreationServices,
  context: RequestContext,
  topics: readonly NewTopicSettings[],
  done: (errors: ReadonlyMap<string, ErrorCode>) => void,
): void {
  const request = creationOf(topics);
  const answer: ControllerAnswer<typeof ApiKey.CREATE_TOPICS> = (errorCode, response) => {
    const errors = new Map<string, ErrorCode>();
    if (response === null) {
      const told =
        errorCode === ErrorCode.NONE ? ErrorCode.UNKNOWN_SERVER_ERROR : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
      for (const { name } of topics) errors.set(name, told);
    }
    for (const topic of response?.topics ?? []) {
      if (topic.errorCode === ErrorCode.NONE) services.counters.topicsAutoCreated++;
      else if (topic.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) {
        errors.set(
          topic.name,
          TOLD.has(topic.errorCode) ? topic.errorCode : ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
        );
      }
    }
    done(errors);
  };
  forward(services, ApiKey.CREATE_TOPICS, context, request, answer, CREATION_VERSION);
}

/**
 * Has the controller make an internal topic; `done` is called when this broker has caught up with it, or it
 * could not be made. The topic is the broker's: the client that needs it may have no right to create any.
 */
export function createInternalTopic(
  { channel, logger, partitions }: TopicCreationServices,
  settings: NewTopicSettings,
  done: () => void,
): void {
  const request = creationOf([settings]);
  const answer: ControllerAnswer<typeof ApiKey.CREATE_TOPICS> = (_errorCode, response) => {
    const failure = response?.topics.find(
      ({ errorCode }) => errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS,
    );
    if (failure !== undefined) {
      const { errorCode, errorMessage } = failure;
      logger.warn('Failed to create internal topic', {
        event: 'topic.internal_creation_failed',
        topic: settings.name,
        errorCode,
        why: errorMessage,
      });
    }
    partitions.whenSettled(done);
  };
  channel.createTopics(request, answer);
}
