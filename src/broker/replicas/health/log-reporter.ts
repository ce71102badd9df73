/**
 * Describes local logs to the controller, so that it elects the most complete replica (ADR 49).
 *
 *     log           partition                     action
 *     lost records  replica is in the ISR or ELR  decline leadership and request removal from both
 *     lost records  replica is in neither         accept the log end; the controller no longer relies on it
 *     any other     no leader                     report the last epoch and the log end offset
 */
import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import type { Clock, TimerHandle } from '../../../io/clock.ts';
import type { ControllerChannel } from '../../../metadata/channel/controller-channel.ts';
import { LOST_DIRECTORY } from '../../../metadata/cluster/directory-id.ts';
import { hasDirectoryAssignment } from '../../../metadata/features/metadata-version.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { NO_LEADER, type PartitionRegistration } from '../../../metadata/topics/partition-registration.ts';
import type { ReplicaLogReport } from '../../../protocol/extensions/replica-logs.ts';
import type { Partition } from '../../../replication/partition.ts';

const MAX_REPORTS_PER_REQUEST = 2000;
/** Delay after a failed request, and while replicas are still changing their role. */
const RETRY_MS = 50;

export interface LogReporterOptions {
  readonly brokerId: number;
  /** Returns -1 while the broker is unregistered. */
  readonly brokerEpoch: () => number;
  readonly image: () => MetadataImage;
  readonly channel: Pick<ControllerChannel, 'assignReplicasToDirs'>;
  readonly isCorrupt: (partition: Partition) => boolean;
  readonly clock: Clock;
}

export class LogReporter {
  readonly #options: LogReporterOptions;
  /** Replicas that have no leader or have lost records. */
  readonly #tracked = new Set<Partition>();
  /** The tracked replicas whose state has not been sent to the current controller. */
  readonly #unreported = new Set<Partition>();
  #controllerEpoch = -1;
  #timer: TimerHandle | null = null;
  #inFlight = false;
  #closed = false;

  constructor(options: LogReporterOptions) {
    this.#options = options;
  }

  /** Called when a replica's metadata changes or its log fails. */
  onChange(partition: Partition, registration = this.#registration(partition)): void {
    const corruption = partition.log?.corruption;
    if (corruption?.isRecreated === true && this.#hasCaughtUp(partition)) corruption.setRecreated(false);
    if (!needsReport(partition, registration)) return void this.#tracked.delete(partition);
    this.#tracked.add(partition);
    this.#unreported.add(partition);
    return this.#schedule(0);
  }

  /** Repeats the reports for each new active controller. */
  onMetadata({ provenance }: MetadataImage): void {
    if (provenance.epoch === this.#controllerEpoch) return;
    this.#controllerEpoch = provenance.epoch;
    for (const partition of this.#tracked) this.#unreported.add(partition);
    this.#schedule(0);
  }

  close(): void {
    this.#closed = true;
    if (this.#timer !== null) this.#options.clock.cancel(this.#timer);
  }

  /** Metadata from before the registration may be arbitrarily stale. */
  #hasCurrentMetadata(): boolean {
    const brokerEpoch = this.#options.brokerEpoch();
    return brokerEpoch >= 0 && this.#options.image().provenance.offset >= brokerEpoch;
  }

  #hasCaughtUp(partition: Partition): boolean {
    const registration = this.#registration(partition);
    if (registration === undefined || partition.hasLostRecords || !this.#hasCurrentMetadata()) return false;
    // It has yet to catch up with remote storage.
    if (partition.log?.config.tiering && registration.isr.length === 1 && !partition.isLeader) return false;
    return registration.leader !== NO_LEADER && registration.isr.includes(this.#options.brokerId);
  }

  #schedule(delayMs: number): void {
    if (this.#closed || this.#inFlight || this.#unreported.size === 0) return;
    const { clock } = this.#options;
    this.#timer ??= clock.schedule(clock.monotonicMs() + delayMs, () => {
      this.#timer = null;
      this.#send();
    });
  }

  #send(): void {
    const { brokerId, channel } = this.#options;
    if (this.#inFlight) return;
    const brokerEpoch = this.#options.brokerEpoch();
    if (!this.#hasCurrentMetadata()) return this.#schedule(RETRY_MS);
    const reports = this.#takeReports();
    if (reports.size === 0) return this.#schedule(RETRY_MS);
    this.#inFlight = true;
    const request = { brokerId, brokerEpoch, directories: [], replicaLogs: [...reports.values()] };
    return channel.assignReplicasToDirs(request, (code, response) => {
      assert(this.#inFlight, 'a log report must complete only once');
      this.#inFlight = false;
      if (this.#closed) return;
      const errorCode = response?.errorCode ?? code;
      const hasFailed = errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.UNSUPPORTED_VERSION;
      for (const partition of reports.keys()) {
        if (hasFailed) this.#unreported.add(partition);
        else if (response?.acceptedLogs !== true) this.#onUnsupported(partition);
      }
      this.#schedule(hasFailed ? RETRY_MS : 0);
    });
  }

  #takeReports(): Map<Partition, ReplicaLogReport> {
    const { brokerId } = this.#options;
    const reports = new Map<Partition, ReplicaLogReport>();
    let remaining = Math.min(this.#unreported.size, MAX_REPORTS_PER_REQUEST);
    for (const partition of this.#unreported) {
      if (remaining-- === 0) break;
      this.#unreported.delete(partition);
      const registration = this.#registration(partition);
      if (registration !== undefined && !partition.isOffline) {
        if (!partition.hasEnteredEpoch(registration.leaderEpoch)) {
          this.#unreported.add(partition);
          continue;
        }
        const { replicas, isr, elr } = registration;
        if (replicas.length === 1 || !(isr.includes(brokerId) || elr.includes(brokerId)))
          partition.acceptLogEnd();
      }
      if (needsReport(partition, registration))
        reports.set(partition, this.#describe(partition, registration));
      else this.#tracked.delete(partition);
    }
    return reports;
  }

  #describe(partition: Partition, { leaderEpoch, isr, elr }: PartitionRegistration): ReplicaLogReport {
    const log = partition.isOffline ? null : partition.log;
    const hasRecords = log !== null && log.logEndOffset > log.logStartOffset;
    // An unconfirmed batch counts as one record of the preceding epoch.
    const unconfirmedOffset = log?.unconfirmedOffset ?? null;
    const endOffset = log?.logEndOffset ?? -1;
    const lastEpoch = hasRecords ? log.epochOfOffset((unconfirmedOffset ?? endOffset) - 1) : -1;
    const claimedEpoch = hasRecords ? log.epochOfOffset(endOffset - 1) : -1;
    return {
      topicId: partition.topicId,
      partitionIndex: partition.partition,
      leaderEpoch,
      directoryId: log?.directoryId ?? LOST_DIRECTORY,
      lastEpoch,
      logEndOffset: unconfirmedOffset === null ? endOffset : unconfirmedOffset + 1,
      claimedEpoch: claimedEpoch > lastEpoch ? claimedEpoch : -1,
      expectedEpoch: log?.expectedEpoch ?? -1,
      claimedEndOffset: endOffset,
      isIncomplete:
        unconfirmedOffset !== null ||
        this.#options.isCorrupt(partition) ||
        (partition.log?.corruption.isRecreated === true && !hasRecords),
      wantIneligible: partition.hasLostRecords && [...isr, ...elr].includes(this.#options.brokerId),
    };
  }

  /**
   * Under a controller that ignores reports, a leader that lost records can only hand over to an ISR member,
   * by reporting its directory as LOST. If that is impossible, it leads with the shorter log.
   */
  #onUnsupported(partition: Partition): void {
    const { brokerId, image } = this.#options;
    const canHandOver = partition.isr.length > 1 && hasDirectoryAssignment(image().features.metadataVersion);
    if (partition.leaderId === brokerId && !canHandOver) partition.acceptLogEnd();
  }

  #registration({ stopped, topicId, partition }: Partition): PartitionRegistration | undefined {
    return stopped ? undefined : this.#options.image().topics.partition(topicId, partition);
  }
}

function needsReport(
  partition: Partition,
  registration: PartitionRegistration | undefined,
): registration is PartitionRegistration {
  if (registration === undefined) return false;
  return partition.hasLostRecords || (registration.leader === NO_LEADER && registration.replicas.length > 1);
}
