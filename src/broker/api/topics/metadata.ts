/**
 * Metadata, versions 0–13: returns the brokers on the client's listener and either all topics or those
 * requested by name or id (v12).
 *
 * A missing topic is created if both `allowAutoTopicCreation` and `auto.create.topics.enable` allow it. The
 * response then waits up to `MAX_CREATION_WAIT_MS` for every partition to have a leader and for the local
 * leaders to be ready. Very large responses are built in steps.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { limitRepeats } from '../../../base/repeat-limiter.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { PartitionRegistration } from '../../../metadata/topics/partition-registration.ts';
import { TopicImage } from '../../../metadata/topics/topics-image.ts';
import { ApiKey } from '../../../protocol/api-keys.ts';
import { MetadataRequest, MetadataResponse } from '../../../protocol/messages/metadata.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { createMissingTopics, defaultTopic, type NewTopicSettings } from '../../cluster/topic-creation.ts';
import { StepRunner } from '../../../base/step-runner.ts';
import { MAX_CONCURRENT_RESPONSES, trackErrorCodes } from '../../../server/large-response.ts';
import { canCreateTopic } from '../../../server/api/admin/create-topics.ts';
import { type ApiHandler, api } from '../../../server/dispatch-table.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../security/authorizer.ts';
import { isValidTopicName } from '../../../metadata/topics/topic-names.ts';
import { hasFixedSettings, isInternalTopic } from '../../../metadata/topics/internal-topics.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import { encodeInSteps, MAX_PARTITIONS_PER_STEP } from './metadata-encoding.ts';
import { controllerIdFor, Reachability } from './topic-description.ts';

/**
 * Maximum wait for auto-created topics. A topic that is not ready by then is reported as it is, and the
 * client retries.
 */
const MAX_CREATION_WAIT_MS = 3000;
/** Producers retry a rejected auto-creation several times per second. */
const LOG_LIMIT = { maxPerInterval: 10, intervalMs: 60_000 };
const FIRST_VERSION_WITH_TOPIC_IDS = 12;
const FIRST_VERSION_WITH_LISTENER_ERROR = 6;
/** The protocol's value for authorized operations that were not requested. */
const NO_OPERATIONS = -2147483648;

type Response = InputOf<typeof MetadataResponse>;
type Context = RequestContext<Response>;
type TopicResponse = Response['topics'][number];
type RequestTopic = NonNullable<MetadataRequest['topics']>[number];

/** An existing topic, or the error response for one that cannot be described. */
type TopicOrError = TopicImage | TopicResponse;

export function metadataApi(services: Services, offsetsTopic: NewTopicSettings): ApiHandler {
  // Large responses share one runner, so together they block the event loop no longer than a single one
  // would.
  const runner = new StepRunner(services.clock, MAX_CONCURRENT_RESPONSES);
  const monotonicMs = (): number => services.clock.monotonicMs();
  const { logger } = limitRepeats(services.logger, { ...LOG_LIMIT, monotonicMs });
  const deps = { services: { ...services, logger }, runner, offsetsTopic };
  return api({
    apiKey: ApiKey.METADATA,
    minVersion: 0,
    maxVersion: 13,
    request: MetadataRequest,
    response: MetadataResponse,
    handle(context, request) {
      new MetadataCall(deps, context, request).start();
    },
  });
}

/** Dependencies shared by all Metadata requests. */
interface MetadataDeps {
  readonly services: Services;
  readonly runner: StepRunner;
  /** Settings for creating `__consumer_offsets`. */
  readonly offsetsTopic: NewTopicSettings;
}

/** A Metadata request in progress. */
class MetadataCall {
  readonly #services: Services;
  readonly #runner: StepRunner;
  readonly #offsetsTopic: NewTopicSettings;
  readonly #context: Context;
  readonly #request: MetadataRequest;
  readonly #reachability: Reachability;
  /** Auto-creation errors by topic name. */
  readonly #creationErrors = new Map<string, ErrorCode>();

  constructor({ services, runner, offsetsTopic }: MetadataDeps, context: Context, request: MetadataRequest) {
    this.#services = services;
    this.#runner = runner;
    this.#offsetsTopic = offsetsTopic;
    this.#context = context;
    this.#request = request;
    this.#reachability = new Reachability(services.metadataCache, context.connection.listener);
  }

  start(): void {
    const topics = this.#requestedTopics();
    if (topics === null) {
      this.#respondWithTopics(this.#allTopics());
      return;
    }
    if (topics.some((topic) => this.#isInvalid(topic))) {
      const errorCode = ErrorCode.INVALID_REQUEST;
      this.#context.respond({
        brokers: [],
        topics: topics.map(({ name, topicId }) => ({ errorCode, name: name ?? '', topicId, partitions: [] })),
      });
      return;
    }
    const missing = this.#topicsToCreate(topics);
    if (missing.length === 0) this.#respondWithTopics(this.#resolveTopics(topics));
    else this.#createAndRespond(topics, missing);
  }

  /** Returns null if all topics are requested, which version 0 expresses as an empty list. */
  #requestedTopics(): readonly RequestTopic[] | null {
    const { topics } = this.#request;
    return topics === null || (this.#context.apiVersion === 0 && topics.length === 0) ? null : topics;
  }

  /** Versions 10 and 11 have a topic id and a nullable name, but Kafka supports neither until version 12. */
  #isInvalid({ name, topicId }: RequestTopic): boolean {
    return (
      this.#context.apiVersion < FIRST_VERSION_WITH_TOPIC_IDS && (name === null || topicId !== ZERO_UUID)
    );
  }

  /** Returns the names of the topics to auto-create before responding. */
  #topicsToCreate(topics: readonly RequestTopic[]): string[] {
    const { limits, metadataCache, authorizer } = this.#services;
    if (!limits.autoCreateTopics || !this.#request.allowAutoTopicCreation) return [];
    const missing = new Set<string>();
    for (const { name, topicId } of topics) {
      if (name === null || topicId !== ZERO_UUID || metadataCache.image.topics.byName(name) !== undefined)
        continue;
      // Other internal topics are never auto-created by a Metadata request.
      const isOtherInternalTopic = hasFixedSettings(name) && name !== this.#offsetsTopic.name;
      if (!isValidTopicName(name) || isOtherInternalTopic || !this.#canDescribe(name)) continue;
      if (canCreateTopic(authorizer, this.#context, name)) missing.add(name);
      else this.#creationErrors.set(name, ErrorCode.TOPIC_AUTHORIZATION_FAILED);
    }
    return [...missing];
  }

  #createAndRespond(topics: readonly RequestTopic[], missing: readonly string[]): void {
    const services = this.#services;
    const context = this.#context;
    let waiting = true;
    const complete = (): void => {
      if (!waiting) return;
      waiting = false;
      services.timerWheel.cancel(timer);
      if (!context.cancelled) context.guard(() => this.#respondWithTopics(this.#resolveTopics(topics)));
    };
    const timer = new CallbackTimer(complete);
    const deadlineMs = Math.min(context.deadlineMs, context.receivedMs + MAX_CREATION_WAIT_MS);
    services.timerWheel.schedule(timer, deadlineMs);
    const settings = missing.map((name) =>
      name === this.#offsetsTopic.name ? this.#offsetsTopic : defaultTopic(name),
    );
    createMissingTopics(services, this.#context, settings, (errors) => {
      for (const [name, errorCode] of errors) this.#creationErrors.set(name, errorCode);
      services.metadataCache.wait(() => {
        if (waiting && !missing.every((name) => this.#creationErrors.has(name) || this.#isReady(name)))
          return false;
        complete();
        return true;
      });
    });
  }

  /**
   * Whether every partition of the topic has a leader, and this broker has finished becoming the leader of
   * those that the metadata says it leads.
   */
  #isReady(name: string): boolean {
    const { metadataCache, partitions, nodeId } = this.#services;
    const topic = metadataCache.image.topics.byName(name);
    if (topic === undefined) return false;
    for (const [index, { leader }] of topic.partitions) {
      if (leader < 0) return false;
      if (leader === nodeId && !partitions.find(name, index)?.isLeader) return false;
    }
    return true;
  }

  #canDescribe(name: string): boolean {
    return this.#services.authorizer.authorize(
      this.#context,
      AclOperation.DESCRIBE,
      ResourceType.TOPIC,
      name,
    );
  }

  #allTopics(): TopicOrError[] {
    const { authorizer, metadataCache } = this.#services;
    const items: TopicOrError[] = [];
    for (const topic of metadataCache.image.topics.all()) {
      if (authorizer.permits(this.#context, AclOperation.DESCRIBE, ResourceType.TOPIC, topic.name))
        items.push(topic);
    }
    return items;
  }

  #resolveTopics(topics: readonly RequestTopic[]): TopicOrError[] {
    const items: TopicOrError[] = [];
    const seen = new Set<string>();
    // If any topic is requested by id, names are ignored.
    const byId = topics.some(({ topicId }) => topicId !== ZERO_UUID);
    for (const { name, topicId } of topics) {
      const key = byId ? topicId : (name ?? '');
      if (seen.has(key) || (byId && topicId === ZERO_UUID)) continue;
      seen.add(key);
      items.push(byId || name === null ? this.#byId(topicId) : this.#byName(name));
    }
    return items;
  }

  #byId(topicId: string): TopicOrError {
    const topic = this.#services.metadataCache.image.topics.byId(topicId);
    if (topic === undefined) {
      return {
        errorCode: ErrorCode.UNKNOWN_TOPIC_ID,
        name: null,
        topicId,
        isInternal: false,
        partitions: [],
      };
    }
    // The name of an unauthorized topic is not revealed.
    if (this.#canDescribe(topic.name)) return topic;
    return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, name: null, topicId, partitions: [] };
  }

  #byName(name: string): TopicOrError {
    if (!this.#canDescribe(name)) {
      return { errorCode: ErrorCode.TOPIC_AUTHORIZATION_FAILED, name, partitions: [] };
    }
    const topic = this.#services.metadataCache.image.topics.byName(name);
    if (topic !== undefined) return topic;
    const errorCode =
      this.#creationErrors.get(name) ??
      (isValidTopicName(name) ? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION : ErrorCode.INVALID_TOPIC_EXCEPTION);
    const topicAuthorizedOperations = this.#topicOperations(name);
    return { errorCode, name, isInternal: isInternalTopic(name), partitions: [], topicAuthorizedOperations };
  }

  #topicOperations(name: string): number {
    return this.#request.includeTopicAuthorizedOperations
      ? this.#services.authorizer.authorizedOperations(this.#context, ResourceType.TOPIC, name)
      : NO_OPERATIONS;
  }

  /** Describes a topic with the partitions in `[from, end)`. */
  readonly #describeTopic = (topic: TopicImage, from: number, end: number): TopicResponse => {
    const supportsListenerError = this.#context.apiVersion >= FIRST_VERSION_WITH_LISTENER_ERROR;
    const partitions = [];
    for (let index = from; index < end; index++) {
      const registration = topic.partition(index) as PartitionRegistration;
      partitions.push(this.#reachability.describe(index, registration, supportsListenerError));
    }
    return {
      errorCode: ErrorCode.NONE,
      name: topic.name,
      topicId: topic.id,
      isInternal: isInternalTopic(topic.name),
      partitions,
      topicAuthorizedOperations: this.#topicOperations(topic.name),
    };
  };

  /** Responds in one step, or in several if the response is large. */
  #respondWithTopics(items: readonly TopicOrError[]): void {
    let entryCount = items.length;
    for (const item of items) if (item instanceof TopicImage) entryCount += item.partitionCount;
    if (entryCount > MAX_PARTITIONS_PER_STEP) return this.#respondInSteps(items);
    return this.#respond(
      items.map((item) =>
        item instanceof TopicImage ? this.#describeTopic(item, 0, item.partitionCount) : item,
      ),
    );
  }

  #respondInSteps(items: readonly TopicOrError[]): void {
    const context = this.#context;
    // Cache every broker's reachability now so that the response stays consistent if brokers change between
    // steps.
    for (const id of this.#services.metadataCache.image.cluster.brokers.keys())
      this.#reachability.isReachable(id);
    const steps = encodeInSteps({
      baseResponse: this.#buildResponse([]),
      version: context.apiVersion,
      correlationId: context.correlationId,
      items,
      describe: this.#describeTopic,
      isCancelled: () => context.cancelled,
    });
    this.#runner.run(trackErrorCodes(context, steps), (error, parts) => {
      if (error !== null) return context.fail(error);
      return parts === null || parts === undefined ? undefined : context.respondEncoded(parts);
    });
  }

  #respond(topics: readonly TopicResponse[]): void {
    this.#context.respond(this.#buildResponse(topics));
  }

  #buildResponse(topics: readonly TopicResponse[]): Response {
    const { metadataCache, clusterId } = this.#services;
    const { listener } = this.#context.connection;
    return {
      throttleTimeMs: 0,
      brokers: metadataCache.nodes(listener),
      clusterId,
      controllerId: controllerIdFor(this.#services, listener),
      topics,
      clusterAuthorizedOperations: this.#clusterOperations(),
    };
  }

  #clusterOperations(): number {
    const { authorizer } = this.#services;
    if (!this.#request.includeClusterAuthorizedOperations) return NO_OPERATIONS;
    return authorizer.authorize(this.#context, AclOperation.DESCRIBE, ResourceType.CLUSTER, CLUSTER_RESOURCE)
      ? authorizer.authorizedOperations(this.#context, ResourceType.CLUSTER, CLUSTER_RESOURCE)
      : 0;
  }
}
