import { ErrorCode, errorName } from '../../../base/errors.ts';
import type { InternalTopic } from '../../../coordinator/group/streams/topology/topology.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import {
  createTopicsAsClient,
  type NewTopicSettings,
  USE_BROKER_DEFAULT,
} from '../../cluster/topic-creation.ts';
import type { Services } from '../services.ts';

const MAX_CACHED_ERRORS = 1_000;
/** Further topics are created on later heartbeats. */
const MAX_TOPICS_IN_FLIGHT = 1_000;
/** Limits on a status detail, which must fit in a string field. */
const MAX_LISTED_ERRORS = 3;
const MAX_LISTED_TOPICS = 50;
const MAX_ERROR_LENGTH = 1_000;

interface Attempt {
  readonly groupId: string;
  /** How long an error is reported before the topic is tried again. */
  readonly backoffMs: number;
}

/**
 * Creates the repartition and changelog topics of streams groups with the permissions of a member. A
 * heartbeat does not wait for the controller, so errors are cached and reported on later heartbeats.
 */
export class InternalTopicCreator {
  readonly #services: Services;
  readonly #inFlight = new Set<string>();
  /** Oldest first. */
  readonly #errors = new Map<string, { readonly message: string; readonly expiresMs: number }>();

  constructor(services: Services) {
    this.#services = services;
  }

  /** Starts creating the topics. Returns what is known to prevent it, or null. */
  create(context: RequestContext, topics: readonly InternalTopic[], attempt: Attempt): string | null {
    const denied = this.#unauthorized(context, topics);
    if (denied.length > 0)
      return `Unauthorized to CREATE on topics ${denied.slice(0, MAX_LISTED_TOPICS).join(', ')}`;
    const failures: string[] = [];
    const due: InternalTopic[] = [];
    for (const topic of topics) {
      const error = this.#errors.get(topic.name);
      if (error !== undefined && error.expiresMs > context.receivedMs)
        failures.push(`${topic.name} (${error.message})`);
      else if (!this.#inFlight.has(topic.name) && this.#inFlight.size + due.length < MAX_TOPICS_IN_FLIGHT)
        due.push(topic);
    }
    if (due.length > 0) this.#send(context, due, attempt);
    if (failures.length === 0) return null;
    const omittedCount = failures.length - MAX_LISTED_ERRORS;
    const listed = failures.slice(0, MAX_LISTED_ERRORS).join(', ');
    return `Creation failed: ${listed}${omittedCount > 0 ? ` and ${omittedCount} more` : ''}`;
  }

  #unauthorized(context: RequestContext, topics: readonly InternalTopic[]): string[] {
    const { authorizer } = this.#services;
    if (authorizer.permits(context, AclOperation.CREATE, ResourceType.CLUSTER, CLUSTER_RESOURCE)) return [];
    return topics
      .map(({ name }) => name)
      .filter((name) => !authorizer.authorize(context, AclOperation.CREATE, ResourceType.TOPIC, name));
  }

  #send(context: RequestContext, topics: readonly InternalTopic[], attempt: Attempt): void {
    for (const { name } of topics) this.#inFlight.add(name);
    createTopicsAsClient(this.#services, context, topics.map(settingsOf), (errorCode, response) => {
      for (const { name } of topics) {
        this.#inFlight.delete(name);
        this.#errors.delete(name);
      }
      const results = response?.topics ?? topics.map(({ name }) => ({ name, errorCode, errorMessage: null }));
      for (const result of results) {
        // An existing topic is about to appear in this broker's metadata.
        if (result.errorCode === ErrorCode.NONE || result.errorCode === ErrorCode.TOPIC_ALREADY_EXISTS)
          continue;
        this.#onFailure(result.name, result.errorCode, result.errorMessage ?? '', attempt);
      }
    });
  }

  #onFailure(topic: string, errorCode: ErrorCode, why: string, { groupId, backoffMs }: Attempt): void {
    const { clock, logger } = this.#services;
    const error = errorName(errorCode);
    const message = why === '' ? error : why.slice(0, MAX_ERROR_LENGTH);
    const [oldest] = this.#errors.keys();
    if (oldest !== undefined && this.#errors.size >= MAX_CACHED_ERRORS) this.#errors.delete(oldest);
    this.#errors.set(topic, { message, expiresMs: clock.monotonicMs() + backoffMs });
    logger.warn(
      'Failed to create an internal topic of a streams group; no tasks are assigned until it exists',
      {
        event: 'streams.internal_topic_creation_failed',
        groupId,
        topic,
        errorCode,
        error,
        why: message,
      },
    );
  }
}

function settingsOf({ name, partitions, replicationFactor, topicConfigs }: InternalTopic): NewTopicSettings {
  return {
    name,
    partitionCount: partitions,
    replicationFactor: replicationFactor === 0 ? USE_BROKER_DEFAULT : replicationFactor,
    configs: Object.fromEntries(topicConfigs.map(({ key, value }) => [key, value])),
  };
}
