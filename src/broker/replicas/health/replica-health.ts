import type { Uuid } from '../../../base/uuid.ts';
import type { LogFailure } from '../../../log/log-failure.ts';
import type { PartitionRegistration } from '../../../metadata/topics/partition-registration.ts';
import type { Partition } from '../../../replication/partition.ts';
import { CorruptReplicas, type CorruptReplicasOptions } from './corrupt-replicas.ts';
import { FailedReplicas, type FailedReplicasOptions } from './failed-replicas.ts';

type ReplicaHealthOptions = CorruptReplicasOptions & Omit<FailedReplicasOptions, 'isCorrupt'>;

/**
 * Decides which directory is reported for each replica: LOST while the replica is offline,
 * corrupt or unable to write (in that order of precedence), otherwise the directory that holds it.
 */
export class ReplicaHealth {
  readonly corrupt: CorruptReplicas;
  readonly #failed: FailedReplicas;
  readonly #options: ReplicaHealthOptions;

  constructor(options: ReplicaHealthOptions) {
    this.#options = options;
    this.corrupt = new CorruptReplicas(options);
    this.#failed = new FailedReplicas({ ...options, isCorrupt: (partition) => this.corrupt.has(partition) });
  }

  /**
   * Handles a change in a replica's metadata.
   * @param directoryId the replica's directory, or null if the metadata already has it
   */
  onAssignment(partition: Partition, registration: PartitionRegistration, directoryId: Uuid | null): void {
    if (partition.log?.offline !== true && this.corrupt.onAssignment(partition, registration)) return;
    if (this.#failed.onAssignment(partition, registration)) return;
    if (directoryId !== null) this.#assign(partition, directoryId);
  }

  /**
   * Called when a replica has moved to another directory. An out-of-service replica reports the move only
   * when it returns.
   */
  onMoved(partition: Partition, directoryId: Uuid): void {
    if (!this.corrupt.has(partition) && !this.#failed.has(partition)) this.#assign(partition, directoryId);
  }

  /** Called when a log of `partition` fails. The failure of a future log affects only its move. */
  onLogFailed(partition: Partition | null, { path, error }: LogFailure): void {
    if (partition !== null && (partition.log?.path ?? path) === path)
      this.#failed.onFailure(partition, error);
  }

  /** Called when the replica's log cannot be created for lack of disk space or file descriptors. */
  onCreationFailed(partition: Partition, error: Error): void {
    this.#failed.onFailure(partition, error);
  }

  close(): void {
    this.#failed.close();
  }

  #assign({ topicId, partition }: Partition, directoryId: Uuid): void {
    this.#options.assign({ topicId, partition, directoryId });
  }
}
