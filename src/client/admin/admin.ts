import { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { DescribeConfigsResponse } from '../../protocol/messages/describe-configs.ts';
import {
  API_VERSIONS,
  CLIENT_VERSION,
  CREATE_PARTITIONS,
  CREATE_TOPICS,
  DELETE_TOPICS,
  DESCRIBE_CONFIGS,
  METADATA,
} from '../apis.ts';
import type { SendOptions } from '../connection/connection.ts';
import type { Call } from '../call.ts';
import { AuthenticationInterruptedError, responseError, ClientError, type Done } from '../client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster, type Target } from '../cluster.ts';
import type { ApiVersionRange } from '../connection/api-version-table.ts';
import { deleteRecords, type DeleteRecordsResult, type RecordDeletion } from './delete-records.ts';
import {
  type OffsetLookupResult,
  IsolationLevel,
  listOffsets,
  needsMetadataRefresh,
  type OffsetQuery,
} from '../list-offsets.ts';
import type { BrokerAddress, TopicInfo } from '../metadata-cache.ts';
import { withRetries } from '../retry.ts';

export interface AdminOptions extends ClientOptions {
  /** How long an operation is retried before it fails with the last error. Defaults to one minute. */
  readonly timeoutMs?: number;
}

export interface NewTopic {
  readonly name: string;
  /** Defaults to the broker's setting. */
  readonly numPartitions?: number;
  /** Defaults to the broker's setting. */
  readonly replicationFactor?: number;
  readonly configs?: Readonly<Record<string, string>>;
  /** Explicit replica assignment, used instead of `numPartitions` and `replicationFactor`. */
  readonly assignments?: readonly {
    readonly partitionIndex: number;
    readonly brokerIds: readonly number[];
  }[];
}

/** The result of creating or deleting one topic. */
export interface TopicResult {
  readonly name: string;
  /** The zero UUID if the broker did not return an ID. */
  readonly topicId: Uuid;
  /** Null on success. */
  readonly error: ClientError | null;
}

export interface CreatePartitionsResult {
  readonly name: string;
  /** Null on success. */
  readonly error: ClientError | null;
}

export interface TopicConfigs {
  readonly name: string;
  readonly configs: readonly TopicConfigValue[];
  /** Null on success. */
  readonly error: ClientError | null;
}

/** The effective value of a topic config. */
export interface TopicConfigValue {
  readonly name: string;
  /** Null if the config is unset or sensitive. */
  readonly value: string | null;
  /** False if the topic overrides the default. */
  readonly isDefault: boolean;
}

/** DescribeConfigs codes for the topic resource type and the topic-level config source (KIP-133, KIP-226). */
const TOPIC_RESOURCE = 2;
export const TOPIC_CONFIG_SOURCE = 1;

const PROBE_RETRY_MS = 5_000;
const NO_CONTROLLER = 'no controller is active';

export interface ClusterInfo {
  readonly clusterId: string | null;
  readonly controllerId: number;
  readonly brokers: readonly BrokerAddress[];
}

/**
 * Admin client for topics and offsets, and the transport for the other admin calls. A request that fails with
 * a retriable error is retried until `timeoutMs` elapses. Per-topic errors of the create, delete and describe
 * calls are returned without a retry, except for NOT_CONTROLLER.
 */
export class Admin {
  readonly #cluster: Cluster;
  readonly #timeoutMs: number;

  constructor(ports: ClientPorts, options: AdminOptions) {
    this.#cluster = new Cluster(ports, options);
    this.#timeoutMs = options.timeoutMs ?? 60_000;
  }

  /**
   * Creates topics and returns one result per topic, in input order.
   * @throws ClientError if no broker responds.
   */
  async createTopics(
    topics: readonly NewTopic[],
    options: { readonly validateOnly?: boolean } = {},
  ): Promise<TopicResult[]> {
    const request = {
      topics: topics.map((topic) => ({
        name: topic.name,
        // -1 selects the broker's default, and is required when there is an explicit assignment.
        numPartitions: topic.assignments === undefined ? (topic.numPartitions ?? -1) : -1,
        replicationFactor: topic.assignments === undefined ? (topic.replicationFactor ?? -1) : -1,
        assignments: topic.assignments ?? [],
        configs: Object.entries(topic.configs ?? {}).map(([name, value]) => ({ name, value })),
      })),
      timeoutMs: this.#timeoutMs,
      validateOnly: options.validateOnly ?? false,
    };
    const response = await this.requestForwarded(
      CREATE_TOPICS,
      () => request,
      (body) => body.topics,
    );
    return topics.map(({ name }) => {
      const result = response.topics.find((topic) => topic.name === name);
      return toTopicResult(`create topic ${name}`, name, result);
    });
  }

  /**
   * Deletes topics and returns one result per topic, in input order.
   * @throws ClientError if no broker responds.
   */
  async deleteTopics(names: readonly string[]): Promise<TopicResult[]> {
    const request = (version: number) => ({
      // Version 6 replaced the list of names with entries that hold a name or an ID.
      topics: version >= 6 ? names.map((name) => ({ name })) : [],
      topicNames: version >= 6 ? [] : names,
      timeoutMs: this.#timeoutMs,
    });
    const response = await this.requestForwarded(DELETE_TOPICS, request, (body) => body.responses);
    return names.map((name) => {
      const result = response.responses.find((topic) => topic.name === name);
      return toTopicResult(`delete topic ${name}`, name, result);
    });
  }

  /**
   * Increases each topic's partition count to `count` and returns one result per topic, in input order.
   * @throws ClientError if no broker responds.
   */
  async createPartitions(
    names: readonly string[],
    count: number,
    options: { readonly validateOnly?: boolean } = {},
  ): Promise<CreatePartitionsResult[]> {
    const request = {
      topics: names.map((name) => ({ name, count, assignments: null })),
      timeoutMs: this.#timeoutMs,
      validateOnly: options.validateOnly ?? false,
    };
    const { results } = await this.requestForwarded(
      CREATE_PARTITIONS,
      () => request,
      (body) => body.results,
    );
    return names.map((name) => {
      const operation = `add partitions to topic ${name}`;
      const result = results.find((topic) => topic.name === name);
      if (result === undefined)
        throw new ClientError('MALFORMED_RESPONSE', `${operation}: the topic is missing from the response`);
      const { errorCode, errorMessage } = result;
      return {
        name,
        error: errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, errorMessage),
      };
    });
  }

  /** Advances the log start offsets of partitions. Returns the results in input order. */
  deleteRecords(deletions: readonly RecordDeletion[]): Promise<DeleteRecordsResult[]> {
    return deleteRecords(this.#cluster, this.#timeoutMs, deletions);
  }

  /**
   * Sends an arbitrary request and returns the response without checking its error codes.
   * @param target a broker ID, or `any`.
   * @throws ClientError if no response arrives within the timeout.
   */
  request<Request, Response>(
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    target: Target = 'any',
    { retries = true }: { readonly retries?: boolean } = {},
  ): Promise<Response> {
    const cluster = this.#cluster;
    return withRetries(cluster, retries ? this.#timeoutMs : 0, (done: Done<Response>) => {
      const send = () => cluster.send(target, call, buildRequest, { timeoutMs: this.#timeoutMs }, done);
      // An unknown broker's address must be looked up first.
      if (target === 'any' || cluster.metadata.brokers.has(target)) send();
      else cluster.refresh([], false, (error) => (error === null ? send() : done(error)));
    });
  }

  /**
   * Sends a request that any KRaft broker forwards to the controller. Of the error codes in `resultsOf`, only
   * NOT_CONTROLLER causes a retry, and the caller checks the others.
   * @throws ClientError if no controller responds within the timeout.
   */
  requestForwarded<Request, Response>(
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    resultsOf: (response: Response) => readonly { readonly errorCode: ErrorCode }[],
  ): Promise<Response> {
    const errorOf = (response: Response): ClientError | null =>
      notControllerError(call.name, resultsOf(response));
    return this.#withRetries((done: Done<Response>) =>
      this.#sendToController('any', { call, buildRequest, errorOf }, done),
    );
  }

  /**
   * Sends a request to the active controller, retrying while there is none.
   * @param errorOf extracts the error from a response, or returns null to accept the response. A retriable
   * error causes another attempt.
   * @throws ClientError if the request fails or `errorOf` returns an error, once no retry is possible.
   */
  requestController<Request, Response>(
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    errorOf: (response: Response) => ClientError | null,
  ): Promise<Response> {
    const cluster = this.#cluster;
    let mustRefresh = false;
    return this.#withRetries((done: Done<Response>) => {
      const sendRequest = () => {
        const target = cluster.controllerTarget;
        // If this attempt fails, the controller may have moved, so a retry refreshes the metadata first.
        mustRefresh = true;
        if (target === null) return done(responseError(call.name, ErrorCode.NOT_CONTROLLER, NO_CONTROLLER));
        return this.#sendToController(target, { call, buildRequest, errorOf }, done);
      };
      if (mustRefresh || cluster.controllerTarget === null)
        cluster.refresh([], false, (error) => (error === null ? sendRequest() : done(error)));
      else sendRequest();
    });
  }

  /**
   * Describes the named topics, or all topics if `names` is null. An unknown topic is returned with an error
   * code.
   * @throws ClientError
   */
  async describeTopics(
    names: readonly string[] | null,
    options: { readonly allowAutoCreate?: boolean } = {},
  ): Promise<TopicInfo[]> {
    await this.#refresh(names, options.allowAutoCreate);
    const { metadata } = this.#cluster;
    if (names === null) return [...metadata.topics()];
    return names.map((name) => metadata.topic(name)).filter((topic) => topic !== undefined);
  }

  /**
   * Returns all configs of each topic, in input order. An unknown topic is returned with an error.
   * @throws ClientError if no broker responds.
   */
  async describeTopicConfigs(names: readonly string[]): Promise<TopicConfigs[]> {
    const request = {
      resources: names.map((name) => ({
        resourceType: TOPIC_RESOURCE,
        resourceName: name,
        configurationKeys: null,
      })),
    };
    const response = await this.#withRetries((done: Done<DescribeConfigsResponse>) =>
      this.#cluster.send('any', DESCRIBE_CONFIGS, () => request, { timeoutMs: this.#timeoutMs }, done),
    );
    return names.map((name) => {
      const operation = `describe configs of topic ${name}`;
      const result = response.results.find(({ resourceName }) => resourceName === name);
      if (result === undefined)
        throw new ClientError('MALFORMED_RESPONSE', `${operation}: the topic is missing from the response`);
      const { errorCode, errorMessage } = result;
      const error = errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, errorMessage);
      const configs = result.configs.map((config) => ({
        name: config.name,
        value: config.isSensitive ? null : config.value,
        isDefault: config.configSource !== TOPIC_CONFIG_SOURCE,
      }));
      return { name, configs, error };
    });
  }

  /**
   * Checks that a broker is reachable. Retries only an interrupted authentication, and only briefly.
   * @throws ClientError
   */
  async probe(): Promise<void> {
    const timeoutMs = Math.min(this.#timeoutMs, PROBE_RETRY_MS);
    const { error } = await withRetries<{ error: ClientError | null }>(this.#cluster, timeoutMs, (done) =>
      this.#cluster.refresh([], false, (error) =>
        done(error instanceof AuthenticationInterruptedError ? error : { error }),
      ),
    );
    if (error !== null) throw error;
  }

  /** The brokers in the latest metadata response. */
  get knownBrokers(): BrokerAddress[] {
    return [...this.#cluster.metadata.brokers.values()];
  }

  /**
   * Returns the API versions of a known broker.
   * @throws ClientError if its advertised address does not accept a connection within `connectTimeoutMs`.
   */
  async apiVersions(nodeId: number, connectTimeoutMs: number): Promise<readonly ApiVersionRange[]> {
    const request = { clientSoftwareName: 'odradek', clientSoftwareVersion: CLIENT_VERSION };
    return (
      await this.contact(nodeId, API_VERSIONS, request, {
        retryForMs: connectTimeoutMs,
        readyWithinMs: connectTimeoutMs,
      })
    ).apiKeys;
  }

  /**
   * Returns the cluster ID of whichever broker responds at a known broker's advertised address.
   * @throws ClientError if that address rejects connections for `retryForMs`, or the request times out.
   */
  async clusterIdAt(nodeId: number, retryForMs: number): Promise<string | null> {
    const request = { topics: [], allowAutoTopicCreation: false };
    return (await this.contact(nodeId, METADATA, request, { retryForMs })).clusterId;
  }

  /**
   * Sends a request to a known broker, with a retry period of its own.
   * @throws ClientError
   */
  contact<Request, Response>(
    nodeId: number,
    call: Call<Request, Response>,
    request: NoInfer<Request>,
    { retryForMs, ...options }: SendOptions & { readonly retryForMs: number },
  ): Promise<Response> {
    return withRetries(this.#cluster, retryForMs, (done: Done<Response>) =>
      this.#cluster.send(nodeId, call, () => request, options, done),
    );
  }

  /** @throws ClientError */
  async describeCluster(): Promise<ClusterInfo> {
    await this.#refresh([]);
    const { clusterId, controllerId, brokers } = this.#cluster.metadata;
    return { clusterId, controllerId, brokers: [...brokers.values()] };
  }

  /**
   * Looks up offsets and returns them in query order.
   * @param options with `allowLeaderless`, a partition that still has no leader after `leaderWaitMs` (default
   * 0) is returned with its error instead of being retried.
   * @throws ClientError if any lookup fails with a non-retriable error or still fails at the timeout.
   */
  async listOffsets(
    queries: readonly OffsetQuery[],
    isolationLevel: IsolationLevel = IsolationLevel.READ_UNCOMMITTED,
    options: { readonly allowLeaderless?: boolean; readonly leaderWaitMs?: number } = {},
  ): Promise<OffsetLookupResult[]> {
    const { clock } = this.#cluster.ports;
    const leaderDeadlineMs = clock.monotonicMs() + (options.leaderWaitMs ?? 0);
    const isTolerated = ({ errorCode }: ClientError): boolean =>
      options.allowLeaderless === true &&
      errorCode === ErrorCode.LEADER_NOT_AVAILABLE &&
      clock.monotonicMs() >= leaderDeadlineMs;
    const topics = [...new Set(queries.map(({ topic }) => topic))];
    let mustRefresh = topics.some(
      (topic) => this.#cluster.metadata.topic(topic)?.errorCode !== ErrorCode.NONE,
    );
    return await this.#withRetries((done: Done<OffsetLookupResult[]>) => {
      const sendRequest = () =>
        listOffsets(
          this.#cluster,
          queries,
          (results) => {
            const errors = results.flatMap((result) => result.error ?? []);
            const error = errors.find((candidate) => !isTolerated(candidate)) ?? null;
            mustRefresh = error !== null && needsMetadataRefresh(error);
            done(error ?? results);
          },
          isolationLevel,
        );
      if (!mustRefresh) sendRequest();
      else this.#cluster.refresh(topics, false, (error) => (error === null ? sendRequest() : done(error)));
    });
  }

  /** Closes the client immediately. Requests in flight fail. */
  close(): void {
    this.#cluster.close();
  }

  /** A ZooKeeper broker forwards nothing, so the request is then repeated at the controller that it names. */
  #sendToController<Request, Response>(
    target: Target,
    request: ControllerRequest<Request, Response>,
    done: Done<Response>,
  ): void {
    const cluster = this.#cluster;
    cluster.send(target, request.call, request.buildRequest, { timeoutMs: this.#timeoutMs }, (response) => {
      const error = response instanceof ClientError ? response : request.errorOf(response);
      if (target !== 'any' || error?.errorCode !== ErrorCode.NOT_CONTROLLER) return done(error ?? response);
      return cluster.refresh([], false, (refreshError) => {
        const { controllerId } = cluster.metadata;
        if (refreshError !== null || controllerId < 0) done(refreshError ?? error);
        else this.#sendToController(controllerId, request, done);
      });
    });
  }

  async #refresh(names: readonly string[] | null, allowAutoCreate = false): Promise<void> {
    // A response for all topics does not mention deleted ones, so clear the cache first.
    if (names === null)
      for (const { name } of this.#cluster.metadata.topics()) this.#cluster.metadata.evict(name);
    await this.#withRetries((done: Done<true>) =>
      this.#cluster.refresh(names, allowAutoCreate, (error) => done(error ?? true)),
    );
  }

  #withRetries<T>(attempt: (done: Done<T>) => void): Promise<T> {
    return withRetries(this.#cluster, this.#timeoutMs, attempt);
  }
}

interface ControllerRequest<Request, Response> {
  readonly call: Call<Request, Response>;
  readonly buildRequest: (version: number) => Request;
  readonly errorOf: (response: Response) => ClientError | null;
}

export function notControllerError(
  operation: string,
  results: readonly { readonly errorCode: ErrorCode }[],
): ClientError | null {
  return results.some(({ errorCode }) => errorCode === ErrorCode.NOT_CONTROLLER)
    ? responseError(operation, ErrorCode.NOT_CONTROLLER)
    : null;
}

interface TopicResponse {
  readonly topicId: Uuid;
  readonly errorCode: ErrorCode;
  readonly errorMessage: string | null;
}

function toTopicResult(operation: string, name: string, response: TopicResponse | undefined): TopicResult {
  if (response === undefined)
    throw new ClientError('MALFORMED_RESPONSE', `${operation}: the topic is missing from the response`);
  const { topicId, errorCode, errorMessage } = response;
  const error = errorCode === ErrorCode.NONE ? null : responseError(operation, errorCode, errorMessage);
  return { name, topicId, error };
}
