import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import {
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../src/metadata/mirrors/mirror-records.ts';
import { isWritablePhase, type MirrorPhase } from '../../src/protocol/mirrors/mirror-state.ts';
import {
  checkCopiedOffset,
  checkCutover,
  checkPromotion,
  type PromotionStart,
  promotionStart,
} from '../checkers/mirroring/cutover.ts';
import { type MirroredClusters, MirroredPartition } from '../checkers/mirroring/mirrored-partition.ts';
import { MIRROR } from './mirroring-scenario.ts';
import type { OffsetCommit } from './observed-cluster.ts';
import type { ObservedLog } from './observed-log.ts';

/** The topic config that the source keeps changing. */
export const CHANGING_CONFIG = 'max.message.bytes';

/** Follows the disks and the metadata of both clusters, and runs the checkers in `checkers/mirroring/`. */
export class MirrorMonitor {
  /** Called when a partition begins or completes a promotion or failover. */
  onCutover: ((partition: MirroredPartition) => void) | null = null;
  /** Those of the destination's current topics. */
  partitions: readonly MirroredPartition[] = [];
  readonly #clusters: MirroredClusters;
  readonly #promotions = new Map<MirroredPartition, PromotionStart>();
  #image: MetadataImage | null = null;
  #checkedCommits = 0;

  constructor(clusters: MirroredClusters) {
    this.#clusters = clusters;
  }

  /** Must be called after every event. */
  refresh(): void {
    const { source, destination } = this.#clusters;
    source.refresh();
    destination.refresh();
    if (destination.image !== this.#image) {
      this.#countLeaderChanges(destination.image);
      this.#image = destination.image;
      this.partitions = destination.liveLogs.map((copy) => this.#update(copy, destination.image));
    }
    for (const partition of this.partitions) partition.checkLog();
    while (this.#checkedCommits < destination.commits.length) {
      const commit = destination.commits[this.#checkedCommits++] as OffsetCommit;
      const partition = this.partitions.find(({ copy }) => copy === commit.log);
      if (partition !== undefined) checkCopiedOffset(this.#clusters, partition, commit);
    }
  }

  /** The source's partitions whose topic is not writable on the destination. */
  get pendingLogs(): ObservedLog[] {
    const { source, destination } = this.#clusters;
    return source.liveLogs.filter(
      ({ topic }) =>
        !isWritablePhase(mirrorTopicState(destination.image.configs, MIRROR, topic)?.phase ?? 'mirroring'),
    );
  }

  /** Describes something that has yet to be copied from an idle source, or returns null. */
  findBacklog(): string | null {
    const { source, destination, scenario } = this.#clusters;
    for (const original of this.pendingLogs) {
      const { name, topic, current } = original;
      const partition = this.partitions.find((candidate) => candidate.original === original);
      if (partition === undefined) return `${name} is not mirrored`;
      const { copy, mirroredEndOffset } = partition;
      if (mirroredEndOffset !== current.endOffset || !partition.isPartOf(current))
        return `${name} ends at ${mirroredEndOffset}, and differs from its source, which ends at ${current.endOffset}`;
      const startOffset = Math.min(
        ...source.machines.nodes.map((node) => original.logOn(node)?.logStartOffset ?? Infinity),
      );
      if (scenario.mirrorSettings['retention'] === 'source' && copy.maxStartOffset < startOffset)
        return `${name} starts at ${copy.maxStartOffset} instead of ${startOffset}`;
      const [offset, copiedOffset] = [source.committedOffset(original), destination.committedOffset(copy)];
      if (offset !== null && copiedOffset !== Math.min(offset, mirroredEndOffset))
        return `${name} has group offset ${copiedOffset} instead of ${offset}`;
      const [value, copied] = [source, destination].map(({ image }) =>
        image.configs.of(ConfigResourceType.TOPIC, topic).get(CHANGING_CONFIG),
      );
      if (value !== undefined && copied !== value)
        return `${topic} has ${CHANGING_CONFIG} ${copied} instead of ${value}`;
    }
    return null;
  }

  #update(copy: ObservedLog, { configs }: MetadataImage): MirroredPartition {
    const topic = mirrorTopicState(configs, MIRROR, copy.topic);
    const original =
      topic === null ? undefined : this.#clusters.source.findLog(topic.sourceTopicId, copy.partition);
    if (topic === null || original === undefined) throw new Error(`the source never had ${copy.name}`);
    const partition =
      this.partitions.find((known) => known.copy === copy) ??
      new MirroredPartition(this.#clusters, original, copy);
    partition.onState(
      parsePartitionState(mirrorEntries(configs, MIRROR, copy.topic).get(String(copy.partition))),
    );
    if (topic.phase !== partition.phase) this.#onPhase(partition, topic.phase);
    if (partition.state.seal?.generation === topic.generation && !this.#promotions.has(partition))
      this.#promotions.set(partition, promotionStart(this.#clusters, partition));
    return partition;
  }

  #onPhase(partition: MirroredPartition, phase: MirrorPhase): void {
    const clusters = this.#clusters;
    clusters.world.note(`${partition.copy.name} is ${phase}`);
    clusters.world.cover(`phase ${partition.phase} to ${phase}`);
    partition.checkLog();
    partition.phase = phase;
    if (phase === 'promoting') this.#promotions.delete(partition);
    if (phase !== 'mirroring') this.onCutover?.(partition);
    if (isWritablePhase(phase)) checkCutover(clusters, partition);
    if (phase === 'promoted')
      checkPromotion(clusters, partition, this.#promotions.get(partition) as PromotionStart);
  }

  #countLeaderChanges(image: MetadataImage): void {
    for (const { copy, phase } of this.partitions) {
      const [before, leader] = [this.#image, image].map(
        (version) => version?.topics.byName(copy.topic)?.partition(copy.partition)?.leader ?? -1,
      );
      if (leader !== before && leader !== -1) this.#clusters.world.cover(`new leader while ${phase}`);
    }
  }
}
