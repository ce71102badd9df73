import type { Uuid } from '../../base/uuid.ts';
import type { LogFailure } from '../../log/log-failure.ts';
import type { PartitionRegistration } from '../../metadata/partition-registration.ts';
import type { Partition } from '../../replication/partition.ts';
import { DamagedReplicas, type DamagedReplicasOptions } from './damaged-replicas.ts';
import { FailedReplicas, type FailedReplicasOptions } from './failed-replicas.ts';

type ReplicaHealthOptions = DamagedReplicasOptions & Omit<FailedReplicasOptions, 'isCorrupt'>;

/**
 * Decides which directory is reported for each replica: LOST while the replica is offline,
 * corrupt or unable to write (in that order of precedence), otherwise the directory that holds it.
 */
export class ReplicaHealth {
  readonly damaged: DamagedReplicas;
  readonly #failed: FailedReplicas;
  readonly #options: ReplicaHealthOptions;

  constructor(options: ReplicaHealthOptions) {
    this.#options = options;
    this.damaged = new DamagedReplicas(options);
    this.#failed = new FailedReplicas({ ...options, isCorrupt: (partition) => this.damaged.has(partition) });
  }

  /**
   * Handles a change in a replica's metadata.
   * @param directoryId the replica's directory, or null if the metadata already has it
   */
  assigned(partition: Partition, registration: PartitionRegistration, directoryId: Uuid | null): void {
    if (partition.log?.offline !== true && this.damaged.assigned(partition, registration)) return;
    if (this.#failed.assigned(partition, registration)) return;
    if (directoryId !== null) this.#assign(partition, directoryId);
  }

  /**
   * Called when a replica has moved to another directory. An out-of-service replica reports the move only
   * when it returns.
   */
  moved(partition: Partition, directoryId: Uuid): void {
    if (!this.damaged.has(partition) && !this.#failed.has(partition)) this.#assign(partition, directoryId);
  }

  /** Called when a log of `partition` fails. The failure of a future log affects only its move. */
  logFailed(partition: Partition | null, { path, error }: LogFailure): void {
    if (partition !== null && (partition.log?.path ?? path) === path) this.#failed.failed(partition, error);
  }

  /** Called when the replica's log cannot be created for lack of disk space or file descriptors. */
  creationFailed(partition: Partition, error: Error): void {
    this.#failed.failed(partition, error);
  }

  close(): void {
    this.#failed.close();
  }

  #assign({ topicId, partition }: Partition, directoryId: Uuid): void {
    this.#options.assign({ topicId, partition, directoryId });
  }
}
