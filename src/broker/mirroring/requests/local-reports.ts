/** What one broker reports about mirrors. The iterators are lazy, so that callers can work in steps. */
import { runSteps, type StepClock, type Steps } from '../../../base/steps.ts';
import { hideSecrets } from '../../../config/mirror/mirror-secrets.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import {
  mirrorDefinition,
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../../metadata/mirrors/mirror-records.ts';
import type { MirroringStatus } from '../../../mirroring/mirroring-status.ts';
import type { PartitionEnd, StateItem } from '../../../protocol/mirrors/mirror-requests.ts';
import type { MirrorProgress } from '../../../protocol/mirrors/mirror-status.ts';
import type { Partitions } from '../../replicas/partitions.ts';

/** Omits deleted topics. */
export function* storedState(
  { configs, topics }: MetadataImage,
  selected: string | null,
  describedMs: number,
): IterableIterator<StateItem> {
  for (const mirror of selected === null ? [...mirrorEntries(configs).keys()].sort() : [selected]) {
    const definition = mirrorDefinition(configs, mirror);
    if (definition === null) continue;
    yield { mirror: { ...definition, describedMs, settings: hideSecrets(definition.settings) } };
    for (const name of [...mirrorEntries(configs, mirror).keys()].sort()) {
      const state = mirrorTopicState(configs, mirror, name);
      const topic = topics.byName(name);
      if (state === null || topic?.id !== state.topicId) continue;
      yield { topic: { ...state, name } };
      const entries = mirrorEntries(configs, mirror, name);
      for (const [partition, { leader }] of topic.inOrder()) {
        const { startOffset, adoptedOffset, synced, skipped, unverifiedMs, stop, seal } = parsePartitionState(
          entries.get(String(partition)),
        );
        yield {
          partition: { partition, startOffset, adoptedOffset, synced, skipped, unverifiedMs, stop, seal },
          leaderId: leader,
        };
      }
    }
  }
}

export function* localProgress(
  status: MirroringStatus,
  mirror: string | null,
): IterableIterator<MirrorProgress> {
  for (const progress of status.progress()) if (mirror === null || progress.mirror === mirror) yield progress;
}

/** Covers the partitions that this broker currently leads. */
export function* localEndOffsets(partitions: Partitions, topic: string): IterableIterator<PartitionEnd> {
  for (const [partition, { isLeader, log, topicId }] of partitions.ofTopic(topic) ?? [])
    if (isLeader && log !== null) yield { topicId, partition, endOffset: log.logEndOffset };
}

export function completeSteps<T>(clock: StepClock, steps: Steps<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    runSteps(clock, steps, (error, value) => (error === null ? resolve(value as T) : reject(error as Error)));
  });
}
