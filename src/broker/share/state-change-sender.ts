import { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { StateChange } from '../../coordinator/group/share/state-changes.ts';
import { appendErrorToResponseError } from '../../coordinator/runtime/append-error.ts';
import type { SharePartitionKey, StateOperation, StateResult } from '../../coordinator/share/share-state.ts';
import type { Clock } from '../../io/clock.ts';
import type { GroupCoordinator } from '../coordinators/group-coordinator.ts';
import type { ShareStateClient } from '../coordinators/share-state-client.ts';

/**
 * How long operations are retried. Covers a coordinator failover, and is below the clients' request timeout.
 */
const RETRY_MS = 15_000;

export interface KeyedOperation {
  readonly key: SharePartitionKey;
  readonly operation: StateOperation;
}

/** Carries out a group coordinator's operations on the share coordinators. */
export class StateChangeSender {
  readonly #clock: Clock;
  readonly #groups: GroupCoordinator;
  readonly #stateClient: ShareStateClient;

  constructor(clock: Clock, groups: GroupCoordinator, stateClient: ShareStateClient) {
    this.#clock = clock;
    this.#groups = groups;
    this.#stateClient = stateClient;
  }

  /**
   * Sends the change and records its outcome in the group. `done` receives the error of each topic that
   * failed.
   */
  apply(change: StateChange, done: (errors: ReadonlyMap<Uuid, ErrorCode>) => void): void {
    const { groupId, kind, stateEpoch, topics } = change;
    if (topics.length === 0) return done(new Map());
    const operations = topics.flatMap(({ topicId, partitions, startOffsets }) =>
      partitions.map(
        (partition, i): KeyedOperation => ({
          key: { groupId, topicId, partition },
          operation:
            kind === 'delete' ? { kind } : { kind, stateEpoch, startOffset: startOffsets[i] as number },
        }),
      ),
    );
    return this.sendAll(operations, (results) => {
      const errors = new Map<Uuid, ErrorCode>();
      for (const [i, { errorCode }] of results.entries()) {
        // The state of a deleted topic is deleted with it.
        const isGone = kind === 'delete' && errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
        if (errorCode !== ErrorCode.NONE && !isGone)
          errors.set((operations[i] as KeyedOperation).key.topicId, errorCode);
      }
      const succeeded = new Set(
        topics.map(({ topicId }) => topicId).filter((topicId) => !errors.has(topicId)),
      );
      this.#groups.write(
        groupId,
        (shard) => shard.share.changes.complete(change, succeeded),
        (errorCode, isRecorded) => {
          const failure =
            isRecorded === null ? appendErrorToResponseError(errorCode) : ErrorCode.NOT_COORDINATOR;
          if (isRecorded !== true) for (const topicId of succeeded) errors.set(topicId, failure);
          done(errors);
        },
      );
    });
  }

  /** Passes the results to `done` in the order of the operations. */
  sendAll(operations: readonly KeyedOperation[], done: (results: readonly StateResult[]) => void): void {
    const deadlineMs = this.#clock.monotonicMs() + RETRY_MS;
    const shouldRetry = (): boolean => this.#clock.monotonicMs() < deadlineMs;
    const results: StateResult[] = [];
    let pendingCount = operations.length;
    if (pendingCount === 0) done(results);
    for (const [i, keyed] of operations.entries()) {
      const onResult = (result: StateResult): void => {
        results[i] = result;
        if (--pendingCount === 0) done(results);
      };
      this.#stateClient.send({ ...keyed, shouldRetry, done: onResult });
    }
  }
}
