import { backoffMsFor } from '../../base/backoff.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { partitionKey } from '../../base/partition-key.ts';
import { limitRepeats } from '../../base/repeat-limiter.ts';
import { ClientError } from '../../client/client-error.ts';
import {
  isSameAddress,
  type PeerAddress,
  type PeerConnections,
} from '../../client/connection/peer-connections.ts';
import {
  coordinatorKey,
  type SharePartitionKey,
  type StateOperation,
  type StateResult,
} from '../../coordinator/share/share-state.ts';
import type { Clock } from '../../io/clock.ts';
import { SHARE_STATE_TOPIC } from '../../metadata/topics/internal-topics.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { ShareCoordinator } from './share-coordinator.ts';
import { stateCall, stateRequest, type StateResponse } from './share-state-calls.ts';

export interface ShareStateClientOptions {
  readonly nodeId: number;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metadataCache: MetadataCache;
  readonly coordinator: ShareCoordinator;
  readonly connections: PeerConnections;
  readonly addressOf: (brokerId: number) => PeerAddress | null;
  /** Must exceed the coordinator's write timeout. */
  readonly requestTimeoutMs: number;
  /** Requests the creation of `__share_group_state`, and calls `done` whether or not it succeeds. */
  readonly createTopic: (done: () => void) => void;
}

export interface StateCall {
  readonly key: SharePartitionKey;
  readonly operation: StateOperation;
  /** Checked before each retry. If it returns false, the call ends with its last error. */
  readonly shouldRetry: () => boolean;
  /** Called once, never synchronously. */
  readonly done: (result: StateResult) => void;
}

interface Attempt extends StateCall {
  failures: number;
}

interface InFlightRequest {
  readonly address: PeerAddress;
  readonly attempts: readonly Attempt[];
}

const MIN_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 500;
const MAX_PARTITIONS_PER_REQUEST = 1000;
const WARNING_LIMIT = { maxPerInterval: 1, intervalMs: 60_000 };
const UNAVAILABLE: StateResult = { errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE };
const RETRIABLE_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
]);
/** The normal consequences of a new leader, an offset reset and a deleted topic. */
const EXPECTED_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NONE,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.FENCED_STATE_EPOCH,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
]);

/**
 * Sends operations to the share coordinators, for partition leaders and group coordinators. Operations on
 * this broker's own shards are direct calls. The others are batched per event loop iteration and pipelined.
 */
export class ShareStateClient {
  readonly #options: ShareStateClientOptions;
  readonly #logger: Logger;
  readonly #inFlight = new Set<InFlightRequest>();
  #queued: Attempt[] = [];
  #isCreatingTopic = false;
  #closed = false;

  constructor(options: ShareStateClientOptions) {
    this.#options = options;
    const monotonicMs = (): number => options.clock.monotonicMs();
    this.#logger = limitRepeats(options.logger, { ...WARNING_LIMIT, monotonicMs }).logger;
    // Runs now and after every metadata update until the client is closed.
    options.metadataCache.wait(() => {
      this.#abandonMovedRequests();
      return this.#closed;
    });
  }

  send(call: StateCall): void {
    this.#route({ ...call, failures: 0 });
  }

  close(): void {
    this.#closed = true;
    this.#options.connections.close();
  }

  #leaderOf({ key }: Attempt): number {
    const { metadataCache, coordinator } = this.#options;
    return metadataCache.leader(SHARE_STATE_TOPIC, coordinator.partitionFor(coordinatorKey(key))).leaderId;
  }

  #route(attempt: Attempt): void {
    const { nodeId, coordinator, clock } = this.#options;
    if (this.#leaderOf(attempt) !== nodeId) {
      if (this.#queued.push(attempt) === 1) clock.defer(() => this.#flush());
      return;
    }
    let isSynchronous = true;
    coordinator.handle(attempt.key, attempt.operation, (result) => {
      if (isSynchronous) clock.defer(() => this.#onResult(attempt, result));
      else this.#onResult(attempt, result);
    });
    isSynchronous = false;
  }

  #flush(): void {
    const queued = this.#queued;
    this.#queued = [];
    for (const [leaderId, ofLeader] of Map.groupBy(queued, (attempt) => this.#leaderOf(attempt))) {
      const address = this.#options.addressOf(leaderId);
      if (address === null) {
        this.#createTopicIfMissing();
        for (const attempt of ofLeader) this.#onResult(attempt, UNAVAILABLE);
        continue;
      }
      for (const attempts of Map.groupBy(
        ofLeader,
        ({ key, operation }) => `${operation.kind} ${key.groupId}`,
      ).values())
        while (attempts.length > 0)
          this.#sendRequest({ address, attempts: attempts.splice(0, MAX_PARTITIONS_PER_REQUEST) });
    }
  }

  #createTopicIfMissing(): void {
    const { metadataCache, createTopic } = this.#options;
    if (
      this.#isCreatingTopic ||
      this.#closed ||
      metadataCache.image.topics.byName(SHARE_STATE_TOPIC) !== undefined
    )
      return;
    this.#isCreatingTopic = true;
    createTopic(() => (this.#isCreatingTopic = false));
  }

  #sendRequest(request: InFlightRequest): void {
    const { connections, requestTimeoutMs: timeoutMs } = this.#options;
    const { address, attempts } = request;
    const { key, operation } = attempts[0] as Attempt;
    this.#inFlight.add(request);
    connections.send(
      address,
      stateCall(operation.kind),
      stateRequest(key.groupId, attempts),
      { timeoutMs },
      (outcome) => {
        this.#inFlight.delete(request);
        if (outcome instanceof ClientError) this.#onRequestFailed(attempts, outcome);
        else this.#onResponse(attempts, outcome);
      },
    );
  }

  #onResponse(attempts: readonly Attempt[], { results }: StateResponse): void {
    const byPartition = new Map<string, StateResult>();
    for (const { topicId, partitions } of results)
      for (const result of partitions) byPartition.set(partitionKey(topicId, result.partition), result);
    for (const attempt of attempts) {
      const result = byPartition.get(partitionKey(attempt.key.topicId, attempt.key.partition));
      this.#onResult(attempt, result ?? { errorCode: ErrorCode.UNKNOWN_SERVER_ERROR });
    }
  }

  /**
   * A request without a response may still be executed later. That is harmless for reads and writes, but an
   * initialization or deletion could then undo the progress made after its successful retry.
   */
  #onRequestFailed(attempts: readonly Attempt[], { code }: ClientError): void {
    const { operation } = attempts[0] as Attempt;
    const wasSent = code !== 'VERSION_UNSUPPORTED' && code !== 'CONNECT_FAILED';
    const isUnsafe = wasSent && (operation.kind === 'initialize' || operation.kind === 'delete');
    for (const attempt of attempts) {
      if (isUnsafe) attempt.done(UNAVAILABLE);
      else this.#onResult(attempt, UNAVAILABLE);
    }
  }

  #onResult(attempt: Attempt, result: StateResult): void {
    const { clock, metadataCache } = this.#options;
    const { key, operation } = attempt;
    const { errorCode } = result;
    // The coordinator's metadata may be behind this broker's.
    const isLagging =
      errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION &&
      metadataCache.image.topics.partition(key.topicId, key.partition) !== undefined;
    if (!isLagging && !RETRIABLE_ERRORS.has(errorCode)) {
      if (!EXPECTED_ERRORS.has(errorCode))
        this.#warn(key, operation, result.errorMessage ?? errorName(errorCode));
      return attempt.done(result);
    }
    if (this.#closed) return attempt.done(UNAVAILABLE);
    const backoffMs = backoffMsFor(attempt.failures++, MIN_BACKOFF_MS, MAX_BACKOFF_MS);
    return void clock.schedule(clock.monotonicMs() + backoffMs, () => {
      if (this.#closed || !attempt.shouldRetry()) attempt.done(UNAVAILABLE);
      else this.#route(attempt);
    });
  }

  /** A former coordinator may never respond. Disconnecting fails its requests, which are then rerouted. */
  #abandonMovedRequests(): void {
    const { connections, addressOf } = this.#options;
    for (const { address, attempts } of this.#inFlight) {
      if (attempts.some((attempt) => !isSameAddress(address, addressOf(this.#leaderOf(attempt)))))
        connections.disconnect(address);
    }
  }

  #warn({ groupId, topicId, partition }: SharePartitionKey, { kind }: StateOperation, why: string): void {
    this.#logger.warn('Request to the share coordinator failed', {
      event: 'share.state_request_failed',
      operation: kind,
      groupId,
      topicId,
      partition,
      why,
    });
  }
}
