import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import { electUncleanLeaders } from '../cluster/broker-changes.ts';
import { type ControllerContext, acceptableLeaderPredicate, topicRules } from '../controller-context.ts';
import { changePartition } from './partition-change.ts';
import type { TopicIdPartition } from './replica-index.ts';

const MAX_ELECTIONS_PER_BATCH = 512;
/** Maximum number of partitions that one batch of preferred elections examines. */
const MAX_PARTITIONS_SCANNED = 4096;

/**
 * Elections that the active controller runs periodically:
 * - Unclean elections for leaderless partitions whose topic allows them
 *   (`unclean.leader.election.interval.ms`).
 * - Preferred leader elections (`leader.imbalance.check.interval.seconds`, KIP-183).
 */
export class PeriodicElections {
  readonly #context: ControllerContext;
  /** Monotonic time of the next unclean election round. */
  #nextUncleanElectionMs = 0;
  /** Monotonic time of the next preferred election round; Infinity if disabled. */
  #nextPreferredElectionMs = Infinity;
  /** Imbalanced partitions remaining in the current round; null between rounds. */
  #imbalanced: Iterator<TopicIdPartition> | null = null;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Restarts both intervals. Called on controller activation. */
  restart(nowMs: number): void {
    const { uncleanElectionIntervalMs, leaderImbalanceIntervalMs } = this.#context.configRules;
    this.#nextUncleanElectionMs = nowMs + uncleanElectionIntervalMs;
    this.#nextPreferredElectionMs = nowMs + (leaderImbalanceIntervalMs ?? Infinity);
    this.#imbalanced = null;
  }

  /** Monotonic time at which `run` is next due; Infinity if nothing is scheduled. */
  nextDeadlineMs(): number {
    const uncleanMs = this.#context.state.index.hasLeaderlessPartitions
      ? this.#nextUncleanElectionMs
      : Infinity;
    return Math.min(uncleanMs, this.#nextPreferredElectionMs);
  }

  /** Returns the next batch of election records, which may be empty, or null if no round is due. */
  run(nowMs: number): MetadataRecord[] | null {
    if (this.#context.state.index.hasLeaderlessPartitions && this.#nextUncleanElectionMs <= nowMs) {
      const { records, isComplete } = electUncleanLeaders(this.#context);
      // An incomplete round stays due, so that the next call continues it.
      this.#nextUncleanElectionMs = isComplete
        ? nowMs + this.#context.configRules.uncleanElectionIntervalMs
        : nowMs;
      return records;
    }
    return this.#nextPreferredElectionMs <= nowMs ? this.#electPreferredLeaders(nowMs) : null;
  }

  #electPreferredLeaders(nowMs: number): MetadataRecord[] {
    const records: MetadataRecord[] = [];
    this.#imbalanced ??= this.#context.state.index.iterateImbalanced();
    for (
      let scanned = 0;
      scanned < MAX_PARTITIONS_SCANNED && records.length < MAX_ELECTIONS_PER_BATCH;
      scanned++
    ) {
      const next = this.#imbalanced.next();
      if (next.done === true) {
        this.#imbalanced = null;
        this.#nextPreferredElectionMs =
          nowMs + (this.#context.configRules.leaderImbalanceIntervalMs ?? Infinity);
        break;
      }
      const record = this.#electPreferredLeader(next.value);
      if (record !== null) records.push(record);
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
