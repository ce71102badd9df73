import { backoffMsFor } from '../../base/backoff.ts';
import { ErrorCode } from '../../base/errors.ts';
import { runSteps, type Steps, stepsWhile } from '../../base/steps.ts';
import type { ConfigEntries } from '../../metadata/configs/configurations-image.ts';
import {
  mirrorEntries,
  mirrorTopicState,
  parsePartitionState,
} from '../../metadata/mirrors/mirror-records.ts';
import type { TopicImage } from '../../metadata/topics/topics-image.ts';
import { type CopyHost, MirrorReplica } from '../../mirroring/copy/mirror-replica.ts';
import { MirroredPartition } from '../../mirroring/copy/mirrored-partition.ts';
import { Sleeper } from '../../mirroring/sleeper.ts';
import type { MetadataCache } from '../cluster/metadata-cache.ts';
import type { Partitions } from '../replicas/partitions.ts';

/** Role changes lag behind the metadata, and are polled for. */
const INITIAL_POLL_MS = 10;
const MAX_POLL_MS = 2000;
const IDLE_MS = 3_600_000;
const PARTITIONS_PER_STEP = 64;

export interface LedPartitionsOptions {
  readonly metadataCache: MetadataCache;
  readonly partitions: Partitions;
}

interface LedTopic {
  /** The metadata that was last applied completely. */
  applied:
    | readonly [topic: TopicImage | undefined, state: string | undefined, partitions: ConfigEntries]
    | null;
  readonly partitions: Map<number, { readonly partition: MirroredPartition; stateText: string | undefined }>;
}

/** Keeps one `MirroredPartition` per leader epoch for a mirror's partitions that this broker leads. */
export class LedPartitions {
  readonly #host: CopyHost;
  readonly #options: LedPartitionsOptions;
  readonly #sleeper: Sleeper;
  readonly #topics = new Map<string, LedTopic>();
  #isStale = true;
  #isClosed = false;

  constructor(host: CopyHost, options: LedPartitionsOptions) {
    this.#host = host;
    this.#options = options;
    this.#sleeper = new Sleeper(host.clock);
    runSteps(
      host.clock,
      stepsWhile(() => !this.#isClosed, this.#run()),
      (error) => {
        if (error !== null) throw error;
      },
    );
  }

  *all(): IterableIterator<MirroredPartition> {
    for (const { partitions } of this.#topics.values())
      for (const { partition } of partitions.values()) yield partition;
  }

  onMetadata(): void {
    this.#isStale = true;
    this.#sleeper.wake();
  }

  close(): void {
    this.#isClosed = true;
    this.#sleeper.close();
    for (const partition of this.all()) partition.close();
    this.#topics.clear();
  }

  *#run(): Steps<void> {
    let names = new Set<string>();
    for (let polls = 0; ; polls++) {
      yield (resume) => this.#host.clock.defer(resume);
      if (this.#isStale) {
        const stored = mirrorEntries(this.#options.metadataCache.image.configs, this.#host.definition.name);
        names = new Set([...this.#topics.keys(), ...stored.keys()]);
        polls = 0;
      }
      this.#isStale = false;
      for (const name of names) {
        if (yield* this.#applyTopic(name)) names.delete(name);
        yield;
      }
      if (!this.#isStale)
        yield* this.#sleeper.sleep(
          names.size === 0 ? IDLE_MS : backoffMsFor(polls, INITIAL_POLL_MS, MAX_POLL_MS),
        );
    }
  }

  /** Returns false if a replica has yet to become the leader. */
  *#applyTopic(name: string): Steps<boolean> {
    const { configs, topics } = this.#options.metadataCache.image;
    const mirror = this.#host.definition.name;
    const image = topics.byName(name);
    const states = mirrorEntries(configs, mirror, name);
    const metadata = [image, mirrorEntries(configs, mirror).get(name), states] as const;
    const led: LedTopic = this.#topics.get(name) ?? { applied: null, partitions: new Map() };
    if (led.applied?.every((part, i) => part === metadata[i]) === true) return true;
    const topic = mirrorTopicState(configs, mirror, name);
    const exists = topic !== null && topic.topicId === image?.id;
    for (const [index, { partition }] of led.partitions) {
      const { replica } = partition;
      if (
        exists &&
        replica.topic.topicId === image.id &&
        image.partition(index)?.leaderEpoch === replica.leaderEpoch &&
        replica.isCurrent
      )
        continue;
      partition.close();
      led.partitions.delete(index);
    }
    if (!exists) {
      this.#topics.delete(name);
      return true;
    }
    this.#topics.set(name, led);
    let isComplete = true;
    for (const [index, { leader, leaderEpoch }] of image.partitions) {
      if (index % PARTITIONS_PER_STEP === 0) yield;
      if (leader !== this.#host.brokerId) continue;
      const stateText = states.get(String(index));
      let entry = led.partitions.get(index);
      if (entry === undefined) {
        const local = this.#options.partitions.get(name, index);
        // Only an image with the replica's epoch is sure to have its predecessor's updates.
        if (local?.topicId !== image.id || local.checkLeader(leaderEpoch) !== ErrorCode.NONE) {
          isComplete = false;
          continue;
        }
        const replica = new MirrorReplica(this.#host, local, topic, parsePartitionState(stateText));
        led.partitions.set(index, (entry = { partition: new MirroredPartition(replica), stateText }));
      }
      const state =
        entry.stateText === stateText ? entry.partition.replica.state : parsePartitionState(stateText);
      entry.stateText = stateText;
      entry.partition.update(topic, state);
    }
    led.applied = isComplete ? metadata : null;
    return isComplete;
  }
}
