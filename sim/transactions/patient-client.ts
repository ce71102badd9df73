import { ErrorCode, errorName } from '../../src/base/errors.ts';
import type { Call } from '../../src/client/call.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { Cluster } from '../../src/client/cluster.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import { Violation } from '../checkers/checker.ts';
import { FIND_COORDINATOR } from '../groups/calls.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { ERRORS_FIT_THE_API, fitsApi } from './client-errors.ts';

const RETRY_MS = 30;
/** Default time for which a request is retried. */
const PATIENCE_MS = 6_000;
const LAST_VERSION_WITH_ONE_KEY = 3;

const PASSING: ReadonlySet<number> = new Set([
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
export class Refusal extends Error {
  readonly errorCode: ErrorCode | null;
  /** Whether the first attempt failed, in which case no earlier attempt can have taken effect. */
  readonly isFirst: boolean;

  /** @param errorCode null if the retries timed out */
  constructor(api: string, errorCode: ErrorCode | null, isFirst: boolean) {
    super(`${api}: ${errorCode === null ? 'timed out' : errorName(errorCode)}`);
    this.errorCode = errorCode;
    this.isFirst = isFirst;
  }
}

/** The destination of a request: a coordinator or a partition leader. */
export type Answerer =
  | { readonly kind: 'group' | 'transaction'; readonly key: string }
  | { readonly kind: 'leader'; readonly topic: string; readonly partition: number };

/** A request, its destination, and how to extract the error code from its response. */
export interface Question<Request, Response> {
  readonly of: Answerer;
  readonly call: Call<Request, Response>;
  readonly request: Request;
  readonly maxVersion: number;
  readonly codeOf: (response: Response) => number;
  /** How long to keep retrying. */
  readonly patienceMs?: number | undefined;
}

/** Routes each request to its coordinator or leader and retries on retriable errors, as real clients do. */
export class PatientClient {
  readonly #host: ClientHost;
  readonly #cluster: Cluster;
  readonly #coordinators = new Map<string, number>();
  /** Number of requests that got no response and may therefore still take effect. */
  unanswered = 0;

  constructor(host: ClientHost) {
    this.#host = host;
    this.#cluster = new Cluster(host.ports, host.options);
  }

  close(): void {
    this.#cluster.close();
  }

  /** Sleeps for a random time averaging `meanMs`. */
  pause(meanMs: number): Promise<void> {
    const { world, random } = this.#host;
    return new Promise((resolve) => {
      world.clock.schedule(world.clock.monotonicMs() + random.below(2 * meanMs * 1000 + 1) / 1000, resolve);
    });
  }

  /**
   * Sends a request, retrying until it succeeds.
   * @throws RequestFailedError on a non-retriable error or a timeout
   */
  async ask<Request, Response>(question: Question<Request, Response>): Promise<Response> {
    const { clock } = this.#host.world;
    const { call, codeOf, patienceMs = PATIENCE_MS } = question;
    const deadlineMs = clock.monotonicMs() + patienceMs;
    for (let isFirst = true; ; ) {
      const node = await this.#find(question.of);
      if (node >= 0) {
        const response = await this.#send(node, question);
        const code = response === null ? null : (codeOf(response) as ErrorCode);
        if (response !== null && code === ErrorCode.NONE) return response;
        if (code !== null && !fitsApi(call.name, code))
          throw new Violation(
            ERRORS_FIT_THE_API,
            `${this.#host.name} got ${errorName(code)} for ${call.name}`,
          );
        if (code !== null && !PASSING.has(code)) throw new Refusal(call.name, code, isFirst);
        if (code !== ErrorCode.CONCURRENT_TRANSACTIONS) this.#forget(question.of);
        isFirst = false;
      }
      if (clock.monotonicMs() >= deadlineMs) throw new Refusal(call.name, null, false);
      await this.pause(RETRY_MS);
    }
  }

  /** Resolves to null if there is no response. */
  #send<Request, Response>(
    node: number,
    { call, request, maxVersion }: Pick<Question<Request, Response>, 'call' | 'request' | 'maxVersion'>,
  ): Promise<Response | null> {
    return new Promise((resolve) => {
      this.#cluster.send(
        node,
        call,
        () => request,
        { maxVersion },
        (outcome) => {
          if (outcome instanceof ClientError) this.unanswered++;
          resolve(outcome instanceof ClientError ? null : outcome);
        },
      );
    });
  }

  /** Returns the destination's node ID, or -1 if it is unknown. */
  async #find(of: Answerer): Promise<number> {
    const { metadata } = this.#cluster;
    if (of.kind === 'leader') {
      if (metadata.leader(of.topic, of.partition) < 0) await this.#refresh([of.topic]);
      return metadata.leader(of.topic, of.partition);
    }
    const name = `${of.kind} ${of.key}`;
    const known = this.#coordinators.get(name);
    if (known !== undefined) return known;
    const node = await this.#findCoordinator(of);
    if (node < 0) return node;
    if (!metadata.brokers.has(node)) await this.#refresh([]);
    if (!metadata.brokers.has(node)) return -1;
    this.#coordinators.set(name, node);
    return node;
  }

  #findCoordinator({ kind, key }: Exclude<Answerer, { kind: 'leader' }>): Promise<number> {
    return new Promise((resolve) => {
      this.#cluster.send(
        'any',
        FIND_COORDINATOR,
        () => ({ key, keyType: kind === 'group' ? 0 : 1, coordinatorKeys: [] }),
        { maxVersion: LAST_VERSION_WITH_ONE_KEY },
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

  #forget(of: Answerer): void {
    if (of.kind === 'leader') this.#cluster.metadata.forget(of.topic);
    else this.#coordinators.delete(`${of.kind} ${of.key}`);
  }

  #refresh(topics: readonly string[]): Promise<void> {
    return new Promise((resolve) => {
      this.#cluster.refresh(topics, false, () => resolve());
    });
  }
}
