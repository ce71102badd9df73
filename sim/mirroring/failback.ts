import { Admin } from '../../src/client/admin/admin.ts';
import { changeMirror } from '../../src/client/admin/mirror-admin.ts';
import {
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../src/metadata/mirrors/mirror-records.ts';
import type { AcceptedLoss } from '../../src/protocol/mirrors/mirror-commands.ts';
import {
  isCopyOf,
  type MirroredClusters,
  type MirroredPartition,
} from '../checkers/mirroring/mirrored-partition.ts';
import { BROKER_PORT } from '../cluster/cluster-node.ts';
import { COMPACTED_TOPIC } from '../replication/compacted-topic.ts';
import { MAIN_TOPIC } from './mirroring-scenario.ts';
import { Operator } from './operator.ts';

export const FAILBACK = 'a failback continues exactly the topics that have not diverged';
const REVERSE_MIRROR = 'back';

/** Mirrors what the destination has written since the cutover into the source's existing topics. */
export class Failback {
  readonly #clusters: MirroredClusters;
  readonly #partitions: readonly MirroredPartition[];
  #operator: FailbackOperator | null = null;

  constructor(clusters: MirroredClusters, partitions: readonly MirroredPartition[]) {
    this.#clusters = clusters;
    this.#partitions = partitions;
  }

  async begin(): Promise<void> {
    const { source, destination } = this.#clusters;
    const { brokers, identity } = destination.machines;
    const { ports, options } = source.createHost('failback');
    const admin = new Admin(ports, options);
    await changeMirror(admin, {
      type: 'create',
      mirror: REVERSE_MIRROR,
      sourceClusterId: identity.clusterId,
      settings: {
        'bootstrap.servers': brokers.map((host) => `${host}:${BROKER_PORT}`).join(),
        failback: 'true',
        'request.timeout.ms': '2000',
        'skip.expired.topics': MAIN_TOPIC,
        'sync.interval.ms': '300',
        'topic.config.min.insync.replicas': String(source.plan.minInsyncReplicas),
      },
    });
    admin.close();
  }

  /**
   * Resumes the compacted partitions that stopped because their leader changed before they had caught up.
   * `check` still requires all of their records.
   */
  resolveStops(): void {
    const { source } = this.#clusters;
    const entries = mirrorEntries(source.image.configs, REVERSE_MIRROR, COMPACTED_TOPIC);
    const losses = this.#partitions.flatMap(({ copy: { topic, partition, maxLeaderEpoch } }) => {
      const { stop, synced, sourceLeaderEpoch } = parsePartitionState(entries.get(String(partition)));
      if (topic !== COMPACTED_TOPIC || stop === null || stop.loss === null || stop.isAccepted) return [];
      const { cause, loss } = stop;
      const blamesLeader = cause === 'source-leader-changed' || cause === 'source-leader-returned';
      const isJustified = blamesLeader && synced === null && maxLeaderEpoch > (sourceLeaderEpoch ?? 0);
      return isJustified ? { topic, partition, cause, ...loss } : [];
    });
    if (losses.length === 0) return;
    this.#operator ??= new FailbackOperator(source.createHost('failback-operator'));
    this.#operator.accept(losses);
  }

  /** Describes a partition that has yet to be copied back, or returns null. */
  findBacklog(): string | null {
    for (const { original, copy } of this.#partitions) {
      if (this.#hasDiverged(copy.topic)) continue;
      if (!this.#isAdopted(copy.topic)) return `${copy.topic} is not adopted`;
      if (original.current.endOffset !== copy.current.endOffset)
        return `${copy.name} ends at ${original.current.endOffset} instead of ${copy.current.endOffset}`;
    }
    return null;
  }

  /** Call once there is no backlog. */
  check(): void {
    const { world } = this.#clusters;
    for (const partition of this.#partitions) {
      const { original, copy, mirroredEndOffset } = partition;
      if (!this.#isAdopted(copy.topic)) {
        world.cover('partition that cannot fail back');
        continue;
      }
      if (this.#hasDiverged(copy.topic)) partition.fail(FAILBACK, 'was adopted, but differs on the source');
      for (const entry of copy.current.entries) {
        if (entry.offset < Math.max(mirroredEndOffset, copy.maxStartOffset)) continue;
        if (original.current.byOffset.has(entry.offset)) world.cover('record copied by a failback');
        else if (copy.topic !== COMPACTED_TOPIC || !copy.current.isObsolete(entry))
          partition.fail(FAILBACK, `has offset ${entry.offset}, which was not copied back`);
      }
    }
  }

  #isAdopted(topic: string): boolean {
    return mirrorTopicState(this.#clusters.source.image.configs, REVERSE_MIRROR, topic) !== null;
  }

  /** Whether the cutover aborted a transaction, or the source has anything that the destination lacks. */
  #hasDiverged(topic: string): boolean {
    return this.#clusters.source.liveLogs.some((log) => {
      if (log.topic !== topic) return false;
      const partition = this.#partitions.find(({ original }) => original === log);
      if (partition?.state.seal?.openTransactionCount !== 0) return true;
      const { copy, mirroredEndOffset } = partition;
      return log.current.entries.some(
        (entry) =>
          entry.offset >= mirroredEndOffset && !isCopyOf(entry, copy.current.byOffset.get(entry.offset)),
      );
    });
  }
}

class FailbackOperator extends Operator {
  accept(acceptedLosses: AcceptedLoss[]): void {
    const topics = [COMPACTED_TOPIC];
    this.perform('accept loss', () =>
      changeMirror(this.admin, { type: 'resume', mirror: REVERSE_MIRROR, topics, acceptedLosses }),
    );
  }
}
