import type { ClusterImage } from '../../metadata/cluster/cluster-image.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import { electUncleanLeaders } from '../cluster/broker-changes.ts';
import { type ControllerContext, acceptableLeaderPredicate, topicRules } from '../controller-context.ts';
import { nextBatch } from './change-batches.ts';
import { electFromReports } from './log-reports.ts';
import { changePartition } from './partition-change.ts';
import type { TopicIdPartition } from './replica-index.ts';

/**
 * Elections that the active controller runs periodically:
 * - Unclean elections for leaderless partitions whose topic allows them
 *   (`unclean.leader.election.interval.ms`).
 * - Preferred leader elections (`leader.imbalance.check.interval.seconds`, KIP-183).
 * - Elections that wait for log reports, after each broker change, since the awaited broker may be gone.
 */
export class PeriodicElections {
  readonly #context: ControllerContext;
  /** Monotonic time of the next unclean election round. */
  #nextUncleanElectionMs = 0;
  /** Monotonic time of the next preferred election round; Infinity if disabled. */
  #nextPreferredElectionMs = Infinity;
  /** Leaderless partitions remaining in the current round; null between rounds. */
  #leaderless: Iterator<TopicIdPartition> | null = null;
  /** Imbalanced partitions remaining in the current round; null between rounds. */
  #imbalanced: Iterator<TopicIdPartition> | null = null;
  /** Partitions with log reports remaining in the current round; null between rounds. */
  #reported: Iterator<TopicIdPartition> | null = null;
  /** The brokers as of the start of the last such round. */
  #checkedCluster: ClusterImage | null = null;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Restarts both intervals. Called on controller activation. */
  restart(nowMs: number): void {
    const { uncleanElectionIntervalMs, leaderImbalanceIntervalMs } = this.#context.configRules;
    this.#nextUncleanElectionMs = nowMs + uncleanElectionIntervalMs;
    this.#nextPreferredElectionMs = nowMs + (leaderImbalanceIntervalMs ?? Infinity);
    this.#leaderless = null;
    this.#imbalanced = null;
    this.#reported = null;
  }

  /** Monotonic time at which `run` is next due; Infinity if nothing is scheduled. */
  nextDeadlineMs(): number {
    if (this.#isRecoveryDue) return 0;
    const uncleanMs = this.#context.state.index.hasLeaderlessPartitions
      ? this.#nextUncleanElectionMs
      : Infinity;
    return Math.min(uncleanMs, this.#nextPreferredElectionMs);
  }

  /** Returns the next batch of election records, which may be empty, or null if no round is due. */
  run(nowMs: number): MetadataRecord[] | null {
    if (this.#isRecoveryDue) return this.#electFromReports();
    if (this.#context.state.index.hasLeaderlessPartitions && this.#nextUncleanElectionMs <= nowMs) {
      this.#leaderless ??= this.#context.state.index.iterateWithoutLeader();
      const { records, isComplete } = electUncleanLeaders(this.#context, this.#leaderless);
      if (isComplete) this.#leaderless = null;
      // An incomplete round stays due, so that the next call continues it.
      this.#nextUncleanElectionMs = isComplete
        ? nowMs + this.#context.configRules.uncleanElectionIntervalMs
        : nowMs;
      return records;
    }
    return this.#nextPreferredElectionMs <= nowMs ? this.#electPreferredLeaders(nowMs) : null;
  }

  get #isRecoveryDue(): boolean {
    const { recovery, state } = this.#context;
    return this.#reported !== null || (recovery.hasReports && state.image.cluster !== this.#checkedCluster);
  }

  #electFromReports(): MetadataRecord[] {
    if (this.#reported === null) {
      this.#reported = this.#context.recovery.reportedPartitions();
      this.#checkedCluster = this.#context.state.image.cluster;
    }
    const { records, isComplete } = nextBatch(this.#reported, (id) => electFromReports(this.#context, id));
    if (isComplete) this.#reported = null;
    return records;
  }

  #electPreferredLeaders(nowMs: number): MetadataRecord[] {
    this.#imbalanced ??= this.#context.state.index.iterateImbalanced();
    const { records, isComplete } = nextBatch(this.#imbalanced, (id) => this.#electPreferredLeader(id));
    if (isComplete) {
      this.#imbalanced = null;
      this.#nextPreferredElectionMs =
        nowMs + (this.#context.configRules.leaderImbalanceIntervalMs ?? Infinity);
    }
    return records;
  }

  /**
   * Returns null if the partition was deleted or is leaderless, or if the preferred replica is already the
   * leader or is ineligible.
   */
  #electPreferredLeader({ topicId, partitionId }: TopicIdPartition): MetadataRecord | null {
    const topic = this.#context.state.image.topics.byId(topicId);
    const partition = topic?.partition(partitionId);
    if (topic === undefined || partition === undefined || partition.leader === NO_LEADER) return null;
    const isAcceptableLeader = acceptableLeaderPredicate(this.#context, partition);
    const [preferred] = partition.replicas;
    if (preferred === undefined || !partition.isr.includes(preferred) || !isAcceptableLeader(preferred))
      return null;
    const rules = {
      ...topicRules(this.#context, topic.name),
      election: 'preferred',
      isAcceptableLeader,
    } as const;
    return changePartition(topicId, partitionId, partition, {}, rules);
  }
}
