import type { Uuid } from '../../../base/uuid.ts';
import type { LogFailure } from '../../../log/log-failure.ts';
import type { PartitionRegistration } from '../../../metadata/topics/partition-registration.ts';
import type { Partition } from '../../../replication/partition.ts';
import { CorruptReplicas, type CorruptReplicasOptions } from './corrupt-replicas.ts';
import { FailedReplicas, type FailedReplicasOptions } from './failed-replicas.ts';
import { LogReporter, type LogReporterOptions } from './log-reporter.ts';

type ReplicaHealthOptions = CorruptReplicasOptions &
  Omit<FailedReplicasOptions & LogReporterOptions, 'isCorrupt'>;

/**
 * Chooses the directory ID that is reported to the controller for each replica (KIP-858). An offline, corrupt
 * or unwritable replica is reported as LOST, which takes it out of service, unless the partition cannot do
 * without it. `CorruptReplicas` and `FailedReplicas` implement these rules.
 */
export class ReplicaHealth {
  readonly corrupt: CorruptReplicas;
  readonly reporter: LogReporter;
  readonly #failed: FailedReplicas;
  readonly #options: ReplicaHealthOptions;

  constructor(options: ReplicaHealthOptions) {
    this.#options = options;
    this.corrupt = new CorruptReplicas(options);
    const isCorrupt = (partition: Partition): boolean => this.corrupt.has(partition);
    this.#failed = new FailedReplicas({ ...options, isCorrupt });
    this.reporter = new LogReporter({ ...options, isCorrupt });
  }

  /**
   * Handles a change in a replica's metadata.
   * @param directoryId the directory to report if neither tracker handles the replica, or null to report
   * nothing
   */
  onAssignment(partition: Partition, registration: PartitionRegistration, directoryId: Uuid | null): void {
    this.reporter.onChange(partition, registration);
    // Each tracker returns true if it reports the directory itself. An offline log is handled as failed even
    // if it is also corrupt.
    if (partition.log?.offline !== true && this.corrupt.onAssignment(partition, registration)) return;
    if (this.#failed.onAssignment(partition, registration)) return;
    if (directoryId !== null) this.#assign(partition, directoryId);
  }

  /**
   * Called when a replica has moved to another directory. A corrupt or failed replica reports its new
   * directory once it is back in service.
   */
  onMoved(partition: Partition, directoryId: Uuid): void {
    if (!this.corrupt.has(partition) && !this.#failed.has(partition)) this.#assign(partition, directoryId);
  }

  /**
   * Called when a log of `partition` fails. Ignores the failure of a future log, which only aborts the
   * directory move.
   */
  onLogFailed(partition: Partition | null, { path, error }: LogFailure): void {
    // A future log has a different path than the current log.
    if (partition === null || (partition.log?.path ?? path) !== path) return;
    this.#failed.onFailure(partition, error);
    this.reporter.onChange(partition);
  }

  /** Called when the replica's log cannot be created for lack of disk space or file descriptors. */
  onCreationFailed(partition: Partition, error: Error): void {
    this.#failed.onFailure(partition, error);
    this.reporter.onChange(partition);
  }

  close(): void {
    this.#failed.close();
    this.reporter.close();
  }

  #assign({ topicId, partition }: Partition, directoryId: Uuid): void {
    this.#options.assign({ topicId, partition, directoryId });
  }
}
