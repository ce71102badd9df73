import type { ErrorCode } from '../../base/errors.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import type { ControllerApiKey, ControllerApis } from './controller-apis.ts';
import type { MetadataPublisher } from '../metadata-publisher.ts';

/** Identifies the client on whose behalf a request is forwarded. */
export interface ForwardContext {
  /** For example, `User:ANONYMOUS`. */
  readonly principal: string;
  /** Client address, used for ACL checks and in messages. */
  readonly clientHost: string;
  /**
   * Whether the client authenticated with a delegation token, in which case it cannot obtain further tokens.
   */
  readonly isTokenAuthenticated?: boolean;
  /** Monotonic time at which the client stops waiting. The request is not retried after it. */
  readonly deadlineMs?: number;
}

/**
 * Receives the result of a controller request. If `errorCode` is not `NONE`, `response` is null:
 * - `NOT_CONTROLLER`: no controller was available, or it lost leadership before the commit. The outcome is
 *   unknown and the caller should retry.
 * - `KAFKA_STORAGE_ERROR`: the metadata log is offline.
 * - `REQUEST_TIMED_OUT`: the deadline passed.
 * - `UNKNOWN_SERVER_ERROR`: the controller had an internal error.
 */
export type ControllerCallback<K extends ControllerApiKey> = (
  errorCode: ErrorCode,
  response: ControllerApis[K]['response'] | null,
) => void;

/**
 * Sends requests to the active controller, either in process or over the network. All methods except
 * `forward` send the node's own requests.
 *
 * Each `done` callback is called exactly once, asynchronously. A response is delivered only after the
 * request's records are committed. If this node holds the metadata, the changes are published to subscribers
 * before the callback runs.
 */
export interface ControllerChannel {
  register(
    request: ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['request'],
    done: ControllerCallback<typeof ApiKey.BROKER_REGISTRATION>,
  ): void;
  heartbeat(
    request: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'],
    done: ControllerCallback<typeof ApiKey.BROKER_HEARTBEAT>,
  ): void;
  allocateProducerIds(
    request: ControllerApis[typeof ApiKey.ALLOCATE_PRODUCER_IDS]['request'],
    done: ControllerCallback<typeof ApiKey.ALLOCATE_PRODUCER_IDS>,
  ): void;
  assignReplicasToDirs(
    request: ControllerApis[typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS]['request'],
    done: ControllerCallback<typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS>,
  ): void;
  alterPartition(
    request: ControllerApis[typeof ApiKey.ALTER_PARTITION]['request'],
    done: ControllerCallback<typeof ApiKey.ALTER_PARTITION>,
  ): void;
  /** Creates topics under the broker's own identity, even if a client request triggered the creation. */
  createTopics(
    request: ControllerApis[typeof ApiKey.CREATE_TOPICS]['request'],
    done: ControllerCallback<typeof ApiKey.CREATE_TOPICS>,
  ): void;
  registerController(
    request: ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['request'],
    done: ControllerCallback<typeof ApiKey.CONTROLLER_REGISTRATION>,
  ): void;
  /** Forwards a client's request. The caller must already have authorized it. */
  forward<K extends ControllerApiKey>(
    apiKey: K,
    apiVersion: number,
    request: ControllerApis[K]['request'],
    context: ForwardContext,
    done: ControllerCallback<K>,
  ): void;
}

/** Publishes metadata updates to subscribers. */
export interface MetadataSource {
  /**
   * Adds a subscriber. If metadata has already been published, the subscriber is called immediately with a
   * delta from the empty image. Otherwise it is first called once the committed log has been replayed.
   * Subscribers are called in the order in which they were added.
   */
  subscribe(publisher: MetadataPublisher): void;
}
