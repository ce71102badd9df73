import type { MetadataRecord } from '../metadata/metadata-record.ts';
import { NO_LEADER } from '../metadata/partition-registration.ts';
import { electUncleanLeaders } from './broker-changes.ts';
import { type ControllerContext, mayLeadOf, topicRules } from './controller-context.ts';
import { changePartition } from './partition-change.ts';
import type { TopicIdPartition } from './replica-index.ts';

const MAX_MOVES = 512;
/** Maximum number of partitions examined per call. */
const MAX_LOOKS = 4096;

/**
 * Elections that the active controller runs periodically:
 * - Unclean elections for leaderless partitions whose topic allows them
 *   (`unclean.leader.election.interval.ms`).
 * - Preferred leader elections (`leader.imbalance.check.interval.seconds`, KIP-183).
 */
export class PeriodicElections {
  readonly #context: ControllerContext;
  /** Monotonic time of the next unclean election round. */
  #uncleanMs = 0;
  /** Monotonic time of the next preferred election round; Infinity if disabled. */
  #preferredMs = Infinity;
  /** Imbalanced partitions remaining in the current round; null between rounds. */
  #imbalanced: Iterator<TopicIdPartition> | null = null;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Restarts both intervals. Called on controller activation. */
  restart(nowMs: number): void {
    const { uncleanElectionIntervalMs, leaderImbalanceIntervalMs } = this.#context.configRules;
    this.#uncleanMs = nowMs + uncleanElectionIntervalMs;
    this.#preferredMs = nowMs + (leaderImbalanceIntervalMs ?? Infinity);
    this.#imbalanced = null;
  }

  /** Monotonic time at which `run` is next due; Infinity if nothing is scheduled. */
  nextDeadlineMs(): number {
    const uncleanMs = this.#context.state.index.isAnyWithoutLeader ? this.#uncleanMs : Infinity;
    return Math.min(uncleanMs, this.#preferredMs);
  }

  /** Returns the next batch of election records, or null if no round is due. */
  run(nowMs: number): MetadataRecord[] | null {
    if (this.#context.state.index.isAnyWithoutLeader && this.#uncleanMs <= nowMs) {
      const { records, isWhole } = electUncleanLeaders(this.#context);
      this.#uncleanMs = isWhole ? nowMs + this.#context.configRules.uncleanElectionIntervalMs : nowMs;
      return records;
    }
    return this.#preferredMs <= nowMs ? this.#electPreferred(nowMs) : null;
  }

  #electPreferred(nowMs: number): MetadataRecord[] {
    const records: MetadataRecord[] = [];
    this.#imbalanced ??= this.#context.state.index.eachImbalanced();
    for (let looks = 0; looks < MAX_LOOKS && records.length < MAX_MOVES; looks++) {
      const next = this.#imbalanced.next();
      if (next.done === true) {
        this.#imbalanced = null;
        this.#preferredMs = nowMs + (this.#context.configRules.leaderImbalanceIntervalMs ?? Infinity);
        break;
      }
      const record = this.#electPreferredOf(next.value);
      if (record !== null) records.push(record);
    }
    return records;
  }

  /**
   * Returns null if the preferred replica is already the leader or is ineligible, or if the partition was
   * deleted.
   */
  #electPreferredOf({ topicId, partitionId }: TopicIdPartition): MetadataRecord | null {
    const topic = this.#context.state.image.topics.byId(topicId);
    const partition = topic?.partition(partitionId);
    if (topic === undefined || partition === undefined || partition.leader === NO_LEADER) return null;
    const mayLead = mayLeadOf(this.#context, partition);
    const [preferred] = partition.replicas;
    if (preferred === undefined || !partition.isr.includes(preferred) || !mayLead(preferred)) return null;
    const rules = { ...topicRules(this.#context, topic.name), election: 'preferred', mayLead } as const;
    return changePartition(topicId, partitionId, partition, {}, rules);
  }
}
