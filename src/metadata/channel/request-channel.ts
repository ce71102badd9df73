import { ApiKey } from '../../protocol/api-keys.ts';
import type { ControllerApiKey, ControllerApis } from './controller-apis.ts';
import type { ControllerCallback, ControllerChannel, ForwardContext } from './controller-channel.ts';

/** API versions used for the node's own requests. */
const REGISTRATION_VERSION = 4;
const HEARTBEAT_VERSION = 2;
const CREATE_TOPICS_VERSION = 7;
const ALTER_PARTITION_VERSION = 3;

export interface ControllerCall<K extends ControllerApiKey> {
  readonly apiKey: K;
  readonly apiVersion: number;
  readonly body: ControllerApis[K]['request'];
  /** The client for which the request is forwarded, or null for the node's own requests. */
  readonly context: ForwardContext | null;
}

/** Implements every `ControllerChannel` method on top of `submit`. */
export abstract class RequestChannel implements ControllerChannel {
  /** Sends a request to the controller. `done` must be called exactly once, asynchronously. */
  protected abstract submit<K extends ControllerApiKey>(
    call: ControllerCall<K>,
    done: ControllerCallback<K>,
  ): void;

  register(
    request: ControllerApis[typeof ApiKey.BROKER_REGISTRATION]['request'],
    done: ControllerCallback<typeof ApiKey.BROKER_REGISTRATION>,
  ): void {
    this.submit(
      { apiKey: ApiKey.BROKER_REGISTRATION, apiVersion: REGISTRATION_VERSION, body: request, context: null },
      done,
    );
  }

  heartbeat(
    request: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'],
    done: ControllerCallback<typeof ApiKey.BROKER_HEARTBEAT>,
  ): void {
    this.submit(
      { apiKey: ApiKey.BROKER_HEARTBEAT, apiVersion: HEARTBEAT_VERSION, body: request, context: null },
      done,
    );
  }

  allocateProducerIds(
    request: ControllerApis[typeof ApiKey.ALLOCATE_PRODUCER_IDS]['request'],
    done: ControllerCallback<typeof ApiKey.ALLOCATE_PRODUCER_IDS>,
  ): void {
    this.submit({ apiKey: ApiKey.ALLOCATE_PRODUCER_IDS, apiVersion: 0, body: request, context: null }, done);
  }

  alterPartition(
    request: ControllerApis[typeof ApiKey.ALTER_PARTITION]['request'],
    done: ControllerCallback<typeof ApiKey.ALTER_PARTITION>,
  ): void {
    this.submit(
      { apiKey: ApiKey.ALTER_PARTITION, apiVersion: ALTER_PARTITION_VERSION, body: request, context: null },
      done,
    );
  }

  assignReplicasToDirs(
    request: ControllerApis[typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS]['request'],
    done: ControllerCallback<typeof ApiKey.ASSIGN_REPLICAS_TO_DIRS>,
  ): void {
    this.submit(
      { apiKey: ApiKey.ASSIGN_REPLICAS_TO_DIRS, apiVersion: 0, body: request, context: null },
      done,
    );
  }

  createTopics(
    request: ControllerApis[typeof ApiKey.CREATE_TOPICS]['request'],
    done: ControllerCallback<typeof ApiKey.CREATE_TOPICS>,
  ): void {
    this.submit(
      { apiKey: ApiKey.CREATE_TOPICS, apiVersion: CREATE_TOPICS_VERSION, body: request, context: null },
      done,
    );
  }

  registerController(
    request: ControllerApis[typeof ApiKey.CONTROLLER_REGISTRATION]['request'],
    done: ControllerCallback<typeof ApiKey.CONTROLLER_REGISTRATION>,
  ): void {
    this.submit(
      { apiKey: ApiKey.CONTROLLER_REGISTRATION, apiVersion: 0, body: request, context: null },
      done,
    );
  }

  forward<K extends ControllerApiKey>(
    apiKey: K,
    apiVersion: number,
    request: ControllerApis[K]['request'],
    context: ForwardContext,
    done: ControllerCallback<K>,
  ): void {
    this.submit({ apiKey, apiVersion, body: request, context }, done);
  }
}
