import type { ConfigEntries } from '../../../metadata/configs/configurations-image.ts';
import { mirrorEntries, parsePartitionState } from '../../../metadata/mirrors/mirror-records.ts';
import type { TopicImage } from '../../../metadata/topics/topics-image.ts';
import { isDivergence } from '../../../mirroring/catalog/failback.ts';
import type { TopicFence } from '../../../protocol/mirrors/mirror-commands.ts';
import {
  isWritablePhase,
  type MirrorPartitionState,
  type MirrorSeal,
  type MirrorTopicState,
} from '../../../protocol/mirrors/mirror-state.ts';
import type { MetadataCache } from '../../cluster/metadata-cache.ts';

/** The object is replaced only when the topic's state changes. */
export interface MirroredTopic extends MirrorTopicState {
  readonly topic: string;
}

/** A mirror's topics in this broker's latest metadata. */
export class MirroredTopics {
  readonly #metadataCache: MetadataCache;
  readonly #mirror: string;
  readonly #topics = new Map<string, { readonly text: string; readonly state: MirroredTopic }>();
  #entries: ConfigEntries | null = null;
  #version = 0;

  constructor(metadataCache: MetadataCache, mirror: string) {
    this.#metadataCache = metadataCache;
    this.#mirror = mirror;
  }

  /** Increases whenever a topic's state changes. */
  get version(): number {
    return this.#version;
  }

  get isEmpty(): boolean {
    return ![...this.#topics.keys()].some((name) => this.get(name) !== undefined);
  }

  /** Returns the topics whose state has changed since the last call. */
  update(): MirroredTopic[] {
    const entries = mirrorEntries(this.#metadataCache.image.configs, this.#mirror);
    if (entries === this.#entries) return [];
    this.#entries = entries;
    this.#version++;
    const changed: MirroredTopic[] = [];
    entries.forEach((text, topic) => {
      if (this.#topics.get(topic)?.text === text) return;
      const state = { ...(JSON.parse(text) as MirrorTopicState), topic };
      this.#topics.set(topic, { text, state });
      changed.push(state);
    });
    if (this.#topics.size > entries.size)
      for (const topic of this.#topics.keys()) if (!entries.has(topic)) this.#topics.delete(topic);
    return changed;
  }

  /** A deleted topic counts only if it was writable, because the others are copied afresh. */
  get(name: string): MirroredTopic | undefined {
    const state = this.#topics.get(name)?.state;
    if (state === undefined || isWritablePhase(state.phase)) return state;
    return this.imageOf(state) === undefined ? undefined : state;
  }

  /** Omits deleted topics. */
  all(): MirroredTopic[] {
    const states = Array.from(this.#topics.values(), ({ state }) => state);
    return states.filter((state) => this.imageOf(state) !== undefined);
  }

  readOnly(): MirroredTopic[] {
    return this.all().filter(({ phase }) => !isWritablePhase(phase));
  }

  /** Whether the topic still exists, and has not changed its phase. */
  isCurrent({ topic, topicId, generation }: TopicFence): boolean {
    const state = this.get(topic);
    return state?.topicId === topicId && state.generation === generation;
  }

  imageOf({ topicId }: MirroredTopic): TopicImage | undefined {
    return this.#metadataCache.image.topics.byId(topicId);
  }

  partitionCount(topic: MirroredTopic): number {
    return this.imageOf(topic)?.partitionCount ?? 0;
  }

  partitions(topic: MirroredTopic): MirrorPartitionState[] {
    const entries = mirrorEntries(this.#metadataCache.image.configs, this.#mirror, topic.topic);
    const length = this.partitionCount(topic);
    return Array.from({ length }, (_, partition) => parsePartitionState(entries.get(String(partition))));
  }

  hasDiverged(topic: MirroredTopic): boolean {
    return this.partitions(topic).some(({ stop }) => isDivergence(stop));
  }

  /** By partition. Null where the current leader has not sealed it for the current cutover. */
  seals(topic: MirroredTopic): (MirrorSeal | null)[] {
    const image = this.imageOf(topic);
    return this.partitions(topic).map(({ seal }, partition) =>
      seal?.generation === topic.generation && seal.leaderEpoch === image?.partition(partition)?.leaderEpoch
        ? seal
        : null,
    );
  }
}

/** Whether the periodic synchronization applies to the topic. */
export function isFollowing({ phase, isPaused }: MirroredTopic): boolean {
  return phase === 'mirroring' && !isPaused;
}

export function fenceOf({ topic, topicId, generation }: MirroredTopic): TopicFence {
  return { topic, topicId, generation };
}
