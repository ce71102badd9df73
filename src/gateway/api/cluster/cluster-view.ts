/** Briefly cached descriptions of the cluster, which the overview's concurrent requests share. */
import { ErrorCode } from '../../../base/errors.ts';
import { Admin } from '../../../client/admin/admin.ts';
import {
  type BrokerDescription,
  describeBrokers,
  describeLogDirs,
  type LogDirDescription,
} from '../../../client/admin/cluster-description.ts';
import type { HealthSource } from '../../../client/admin/cluster-health.ts';
import { describeQuorum, type QuorumDescription } from '../../../client/admin/quorum-admin.ts';
import { DESCRIBE_CLUSTER } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import type { TopicInfo } from '../../../client/metadata-cache.ts';
import type { Clock } from '../../../io/clock.ts';
import type { Caller } from '../../auth/caller.ts';

/** Short, because an unresponsive broker is something to report, not to wait for. */
export const VIEW_TIMEOUT_MS = 4_000;
const MAX_AGE_MS = 1_000;
const PROBE = { retryForMs: 0, readyWithinMs: VIEW_TIMEOUT_MS, timeoutMs: VIEW_TIMEOUT_MS };

/** Use with `Caller.shared`. */
export function createClusterView(caller: Caller): ClusterView {
  return new ClusterView(caller);
}

export class ClusterView implements HealthSource {
  readonly admin: Admin;
  readonly #clock: Clock;
  /** Holds a result while it loads and for `MAX_AGE_MS` afterwards. */
  readonly #results = new Map<string, Promise<unknown>>();

  constructor({ ports, clientOptions }: Caller) {
    this.#clock = ports.clock;
    this.admin = new Admin(ports, {
      ...clientOptions,
      isolatesForwardedReads: true,
      timeoutMs: VIEW_TIMEOUT_MS,
      requestTimeoutMs: VIEW_TIMEOUT_MS,
    });
  }

  brokers(): Promise<readonly BrokerDescription[]> {
    return this.#cached('brokers', () => describeBrokers(this.admin));
  }

  topics(): Promise<readonly TopicInfo[]> {
    return this.#cached('topics', async () =>
      (await this.admin.describeTopics(null)).filter(({ errorCode }) => errorCode === ErrorCode.NONE),
    );
  }

  quorum(): Promise<QuorumDescription> {
    return this.#cached('quorum', () => describeQuorum(this.admin));
  }

  logDirs(broker: number): Promise<readonly LogDirDescription[]> {
    return this.#cached(`logDirs ${broker}`, () => describeLogDirs(this.admin, broker));
  }

  /** The broker's address must be known from `admin.describeCluster`. */
  isResponding(broker: number): Promise<boolean> {
    const request = { includeClusterAuthorizedOperations: false };
    return this.#cached(`probe ${broker}`, async () => {
      const response = await orClientError(this.admin.contact(broker, DESCRIBE_CLUSTER, request, PROBE));
      return !(response instanceof ClientError);
    });
  }

  close(): void {
    this.admin.close();
  }

  #cached<T>(key: string, load: () => Promise<T>): Promise<T> {
    const cached = this.#results.get(key) as Promise<T> | undefined;
    if (cached !== undefined) return cached;
    const result = load().finally(() =>
      this.#clock.schedule(this.#clock.monotonicMs() + MAX_AGE_MS, () => this.#results.delete(key)),
    );
    this.#results.set(key, result);
    return result;
  }
}

/** Returns a client error as a value, so that one broker's failure does not fail a whole response. */
export async function orClientError<T>(result: Promise<T>): Promise<T | ClientError> {
  try {
    return await result;
  } catch (error) {
    if (error instanceof ClientError) return error;
    throw error;
  }
}
