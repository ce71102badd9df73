import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import { Violation } from '../checkers/checker.ts';
import { FIND_COORDINATOR } from '../groups/calls.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { EXPECTED_ERRORS_INVARIANT, isExpectedError } from './client-errors.ts';

const RETRY_MS = 30;
/** Default time for which a request is retried. */
const DEFAULT_RETRY_TIMEOUT_MS = 6_000;
/** Later FindCoordinator versions take a list of keys. */
const LAST_SINGLE_KEY_VERSION = 3;
const COORDINATOR_KEY_TYPES = { group: 0, transaction: 1 } as const;

const RETRIABLE_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.UNSTABLE_OFFSET_COMMIT,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.LEADER_NOT_AVAILABLE,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.FENCED_LEADER_EPOCH,
  ErrorCode.REQUEST_TIMED_OUT,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.KAFKA_STORAGE_ERROR,
  ErrorCode.NETWORK_EXCEPTION,
]);

/** A request failed with a non-retriable error, or its retries timed out. */
export class RequestFailedError extends Error {
  readonly errorCode: ErrorCode | null;
  /**
   * Whether the error came from the first attempt, in which case no earlier attempt can have taken effect.
   */
  readonly isFirstAttempt: boolean;

  /** @param errorCode null if the retries timed out */
  constructor(api: string, errorCode: ErrorCode | null, isFirstAttempt: boolean) {
    super(`${api}: ${errorCode === null ? 'timed out' : errorName(errorCode)}`);
    this.errorCode = errorCode;
    this.isFirstAttempt = isFirstAttempt;
  }
}

/** The destination of a request: a coordinator or a partition leader. */
export type Destination =
  | { readonly kind: 'group' | 'transaction'; readonly key: string }
  | { readonly kind: 'leader'; readonly topic: string; readonly partition: number };

/** A request, its destination, and how to extract the error code from its response. */
export interface RoutedRequest<Request, Response> {
  readonly destination: Destination;
  readonly call: Call<Request, Response>;
  readonly request: Request;
  readonly maxVersion: number;
  readonly errorCodeOf: (response: Response) => number;
  /** How long to keep retrying. */
  readonly retryTimeoutMs?: number | undefined;
}

/** Routes each request to its coordinator or leader and retries on retriable errors, as real clients do. */
export class RetryingClient {
  readonly #host: ClientHost;
  readonly #cluster: Cluster;
  readonly #coordinators = new Map<string, number>();
  /** Number of requests that got no response and may therefore still take effect. */
  lostResponses = 0;

  constructor(host: ClientHost) {
    this.#host = host;
    this.#cluster = new Cluster(host.ports, host.options);
  }

  close(): void {
    this.#cluster.close();
  }

  /** Sleeps for a random time averaging `meanMs`. */
  sleep(meanMs: number): Promise<void> {
    const { world, random } = this.#host;
    return new Promise((resolve) => {
      world.clock.schedule(world.clock.monotonicMs() + random.below(2 * meanMs * 1000 + 1) / 1000, resolve);
    });
  }

  /**
   * Sends a request, retrying on retriable errors.
   * @throws RequestFailedError on a non-retriable error or a timeout
   * @throws Violation if the error is not one that the API defines
   */
  async send<Request, Response>(routed: RoutedRequest<Request, Response>): Promise<Response> {
    const { clock } = this.#host.world;
    const { call, errorCodeOf, retryTimeoutMs = DEFAULT_RETRY_TIMEOUT_MS } = routed;
    const deadlineMs = clock.monotonicMs() + retryTimeoutMs;
    for (let isFirstAttempt = true; ;) {
      const node = await this.#resolve(routed.destination);
      if (node >= 0) {
        const response = await this.#sendOnce(node, routed);
        const code = response === null ? null : (errorCodeOf(response) as ErrorCode);
        if (response !== null && code === ErrorCode.NONE) return response;
        if (code !== null && !isExpectedError(call.name, code))
          throw new Violation(
            EXPECTED_ERRORS_INVARIANT,
            `${this.#host.name} got ${errorName(code)} for ${call.name}`,
          );
        if (code !== null && !RETRIABLE_ERRORS.has(code))
          throw new RequestFailedError(call.name, code, isFirstAttempt);
        // CONCURRENT_TRANSACTIONS comes from the right node. After any other failure, look up the destination
        // again.
        if (code !== ErrorCode.CONCURRENT_TRANSACTIONS) this.#invalidate(routed.destination);
        isFirstAttempt = false;
      }
      if (clock.monotonicMs() >= deadlineMs) throw new RequestFailedError(call.name, null, false);
      await this.sleep(RETRY_MS);
    }
  }

  /** Resolves to null if there is no response. */
  #sendOnce<Request, Response>(
    node: number,
    { call, request, maxVersion }: Pick<RoutedRequest<Request, Response>, 'call' | 'request' | 'maxVersion'>,
  ): Promise<Response | null> {
    return new Promise((resolve) => {
      this.#cluster.send(
        node,
        call,
        () => request,
        { maxVersion },
        (outcome) => {
          if (outcome instanceof ClientError) this.lostResponses++;
          resolve(outcome instanceof ClientError ? null : outcome);
        },
      );
    });
  }

  /** Returns the destination's node ID, or -1 if it is unknown. */
  async #resolve(destination: Destination): Promise<number> {
    const { metadata } = this.#cluster;
    if (destination.kind === 'leader') {
      if (metadata.leader(destination.topic, destination.partition) < 0)
        await this.#refresh([destination.topic]);
      return metadata.leader(destination.topic, destination.partition);
    }
    const name = `${destination.kind} ${destination.key}`;
    const cached = this.#coordinators.get(name);
    if (cached !== undefined) return cached;
    const node = await this.#findCoordinator(destination);
    if (node < 0) return node;
    if (!metadata.brokers.has(node)) await this.#refresh([]);
    if (!metadata.brokers.has(node)) return -1;
    this.#coordinators.set(name, node);
    return node;
  }

  #findCoordinator({ kind, key }: Exclude<Destination, { kind: 'leader' }>): Promise<number> {
    return new Promise((resolve) => {
      this.#cluster.send(
        'any',
        FIND_COORDINATOR,
        () => ({ key, keyType: COORDINATOR_KEY_TYPES[kind], coordinatorKeys: [] }),
        { maxVersion: LAST_SINGLE_KEY_VERSION },
        (outcome) =>
          resolve(
            outcome instanceof ClientError || outcome.errorCode !== ErrorCode.NONE ? -1 : outcome.nodeId,
          ),
      );
    });
  }

  /** Returns the partition of an internal topic that owns `key`, or null if its leader is unknown. */
  async partitionOf(
    topic: string,
    key: string,
  ): Promise<{ readonly topic: string; readonly partition: number; readonly leaderEpoch: number } | null> {
    const { metadata } = this.#cluster;
    await this.#refresh([topic]);
    const count = metadata.topic(topic)?.partitions.length ?? 0;
    if (count === 0) return null;
    const partition = partitionFor(key, count);
    const leaderEpoch = metadata.leaderEpoch(topic, partition);
    return leaderEpoch < 0 ? null : { topic, partition, leaderEpoch };
  }

  #invalidate(destination: Destination): void {
    if (destination.kind === 'leader') this.#cluster.metadata.evict(destination.topic);
    else this.#coordinators.delete(`${destination.kind} ${destination.key}`);
  }

  #refresh(topics: readonly string[]): Promise<void> {
    return new Promise((resolve) => {
      this.#cluster.refresh(topics, false, () => resolve());
    });
  }
}
