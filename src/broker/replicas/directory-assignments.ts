import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import type { Logger } from '../../base/logger.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';
import type { AssignReplicasToDirsRequest } from '../../protocol/messages/assign-replicas-to-dirs.ts';
import type { ControllerChannel } from '../../metadata/channel/controller-channel.ts';

/** Maximum number of assignments in one request, as in Kafka. */
const MAX_REPLICAS_PER_REQUEST = 2250;
const RETRY_BACKOFF_MS = 1000;

/** The log directory that holds a local replica. */
export interface DirectoryAssignment {
  readonly topicId: Uuid;
  readonly partition: number;
  readonly directoryId: Uuid;
}

export interface DirectoryAssignmentsOptions {
  readonly brokerId: number;
  /** Returns -1 while the broker is unregistered, in which case nothing is sent. */
  readonly brokerEpoch: () => number;
  readonly channel: ControllerChannel;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Reports the log directories of replicas to the controller (KIP-858). Assignments are batched, with one
 * request in flight at a time. A failed request is retried, unless the metadata version does not support
 * directory assignments.
 */
export class DirectoryAssignments {
  readonly #options: DirectoryAssignmentsOptions;
  /** The latest assignment of each replica, by topic id and partition. */
  readonly #pending = new Map<string, DirectoryAssignment>();
  #scheduled = false;
  #inFlight = false;
  #retryTimer: TimerHandle | null = null;
  #closed = false;

  constructor(options: DirectoryAssignmentsOptions) {
    this.#options = options;
  }

  /** Number of assignments that the controller has not acknowledged yet. */
  get pendingCount(): number {
    return this.#pending.size;
  }

  /** Queues an assignment, replacing any pending assignment of the same replica. */
  assign(assignment: DirectoryAssignment): void {
    this.#pending.set(keyOf(assignment), assignment);
    this.flush();
  }

  /** Schedules a request for the pending assignments. Must also be called once the broker has registered. */
  flush(): void {
    if (this.#scheduled || this.#closed || this.#pending.size === 0) return;
    this.#scheduled = true;
    this.#options.clock.defer(() => {
      this.#scheduled = false;
      this.#send();
    });
  }

  close(): void {
    this.#closed = true;
    this.#pending.clear();
    if (this.#retryTimer !== null) this.#options.clock.cancel(this.#retryTimer);
  }

  #send(): void {
    const { brokerId, channel } = this.#options;
    const brokerEpoch = this.#options.brokerEpoch();
    if (this.#closed || this.#inFlight || this.#retryTimer !== null || brokerEpoch < 0) return;
    const assignments = [...this.#pending.values()].slice(0, MAX_REPLICAS_PER_REQUEST);
    if (assignments.length === 0) return;
    this.#inFlight = true;
    channel.assignReplicasToDirs(
      { brokerId, brokerEpoch, directories: groupByDirectory(assignments) },
      (code, response) => {
        this.#inFlight = false;
        if (this.#closed) return;
        const errorCode = response?.errorCode ?? code;
        if (errorCode !== ErrorCode.NONE) return this.#onError(errorCode);
        // A per-partition error means that the topic was deleted or the replica was reassigned. It is
        // ignored, because a metadata update will remove the replica.
        for (const assignment of assignments)
          if (this.#pending.get(keyOf(assignment)) === assignment) this.#pending.delete(keyOf(assignment));
        return this.flush();
      },
    );
  }

  #onError(errorCode: number): void {
    const { clock, logger } = this.#options;
    // The metadata version has no directory assignments. All directories are reported again after an upgrade.
    if (errorCode === ErrorCode.UNSUPPORTED_VERSION) return this.#pending.clear();
    logger.warn('Failed to report replica directory assignments to the controller; retrying', {
      event: 'replica.directory_assignment_failed',
      error: errorName(errorCode),
    });
    assert(!this.#inFlight && this.#retryTimer === null, 'only one request may be in flight or backing off');
    this.#retryTimer = clock.schedule(clock.monotonicMs() + RETRY_BACKOFF_MS, () => {
      this.#retryTimer = null;
      this.#send();
    });
  }
}

function keyOf({ topicId, partition }: DirectoryAssignment): string {
  return partitionKey(topicId, partition);
}

function groupByDirectory(
  assignments: readonly DirectoryAssignment[],
): AssignReplicasToDirsRequest['directories'] {
  const directories = new Map<Uuid, Map<Uuid, number[]>>();
  for (const { topicId, partition, directoryId } of assignments) {
    const topics = directories.get(directoryId) ?? new Map<Uuid, number[]>();
    directories.set(directoryId, topics);
    const partitions = topics.get(topicId);
    if (partitions === undefined) topics.set(topicId, [partition]);
    else partitions.push(partition);
  }
  return [...directories].map(([id, topics]) => ({
    id,
    topics: [...topics].map(([topicId, partitions]) => ({
      topicId,
      partitions: partitions.map((partitionIndex) => ({ partitionIndex })),
    })),
  }));
}
