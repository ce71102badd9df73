import type { ErrorCode } from '../../base/errors.ts';
import type { ApiKey } from '../../protocol/api-keys.ts';
import type { ControllerApiKey, ControllerApis } from './controller-apis.ts';
import type { MetadataPublisher } from '../metadata-publisher.ts';

/** On whose behalf a request is forwarded. */
export interface ForwardContext {
  /** Such as `User:ANONYMOUS`. */
  readonly principal: string;
  /** Address of the client, for access rights and messages. */
  readonly clientHost: string;
  /** True if the client logged in with a delegation token, for which it gets no others. */
  readonly isTokenAuthenticated?: boolean;
  /** When the client stops waiting, monotonic; the request is not retried after that. */
  readonly deadlineMs?: number;
}

/**
 * What became of a request. `errorCode` other than `NONE` says that it got no answer, and `response` is null:
 * `NOT_CONTROLLER` (41) when the controller is not there or lost its leadership before the records were
 * committed (ask again later; whether it was done is unknown), `KAFKA_STORAGE_ERROR` (56) when the metadata
 * log is offline, `REQUEST_TIMED_OUT` (7) at its deadline, `UNKNOWN_SERVER_ERROR` (-1) for a failure within
 * the controller.
 */
export type ControllerAnswer<K extends ControllerApiKey> = (
  errorCode: ErrorCode,
  response: ControllerApis[K]['response'] | null,
) => void;

/**
 * How the broker half of a node reaches the active controller: in the same process, or over the wire. Each
 * `done` is called exactly once, never within the call, and only after what it answers is committed. When
 * this node holds metadata, what the answer speaks of was published to the subscribers before.
 */
export interface ControllerChannel {
  /** BrokerRegistration of this node's broker. */
  register(
    request: ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['request'],
    done: ControllerAnswer<typeof ApiKey.BROKER_REGISTRATION>,
  ): void;
  /** BrokerHeartbeat of this node's broker. */
  heartbeat(
    request: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'],
    done: ControllerAnswer<typeof ApiKey.BROKER_HEARTBEAT>,
  ): void;
  /** AllocateProducerIds for this node's broker. */
  allocateProducerIds(
    request: ControllerApis[typeof ApiKey.ALLOCATE_PRODUCER_IDS]['request'],
    done: ControllerAnswer<typeof ApiKey.ALLOCATE_PRODUCER_IDS>,
  ): void;
  /** AssignReplicasToDirs by this node's broker. */
  assignReplicasToDirs(
    request: ControllerApis[typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS]['request'],
    done: ControllerAnswer<typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS>,
  ): void;
  /** AlterPartition by this node's broker as leader. */
  alterPartition(
    request: ControllerApis[typeof ApiKey.ALTER_PARTITION]['request'],
    done: ControllerAnswer<typeof ApiKey.ALTER_PARTITION>,
  ): void;
  /** CreateTopics by this node's broker, for topics that it needs itself, whichever client was the reason. */
  createTopics(
    request: ControllerApis[typeof ApiKey.CREATE_TOPICS]['request'],
    done: ControllerAnswer<typeof ApiKey.CREATE_TOPICS>,
  ): void;
  /** ControllerRegistration of this node's controller. */
  registerController(
    request: ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['request'],
    done: ControllerAnswer<typeof ApiKey.CONTROLLER_REGISTRATION>,
  ): void;
  /** Any forwardable API, on behalf of a client. The caller has authorized it. */
  forward<K extends ControllerApiKey>(
    apiKey: K,
    apiVersion: number,
    request: ControllerApis[K]['request'],
    context: ForwardContext,
    done: ControllerAnswer<K>,
  ): void;
}

/** Where a node's metadata comes from. */
export interface MetadataSource {
  /**
   * Adds a subscriber. If metadata was published before, it is called at once with a delta from the empty
   * image; else with the first publication, which comes when the log has been replayed up to its committed
   * end. Order of subscription is order of calls.
   */
  subscribe(publisher: MetadataPublisher): void;
}
