import type { Uuid } from '../../src/base/uuid.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import type { World } from '../core/world.ts';
import { PartitionReassigner } from '../replication/partition-reassigner.ts';
import { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import { MAIN_TOPIC, OFFSETS_TOPIC, PLAIN_TOPIC, type SidePlan } from './mirroring-scenario.ts';
import { type Entry, ObservedLog } from './observed-log.ts';

const TRANSACTIONS_TOPIC = '__transaction_state';
const OFFSET_COMMIT_KEY_TYPE = 1;

/** A record of the only group. */
export interface OffsetCommit {
  readonly partition: string;
  /** Identified by the topic ID in the value. A deleted topic's offset does not apply to its successor. */
  readonly log: ObservedLog | undefined;
  /** Null for a tombstone. */
  readonly offset: number | null;
  readonly leaderEpoch: number;
}

/** The source or the destination, with everything that it has ever committed. */
export class ObservedCluster extends ReplicatedCluster {
  readonly plan: SidePlan;
  /** Includes those of deleted topics, oldest first. */
  readonly logs: ObservedLog[] = [];
  readonly commits: OffsetCommit[] = [];
  readonly #reassigner: PartitionReassigner;
  #image: MetadataImage | null = null;
  #parsedCount = 0;

  constructor(world: World, plan: SidePlan) {
    const topics = [MAIN_TOPIC, PLAIN_TOPIC, OFFSETS_TOPIC, TRANSACTIONS_TOPIC];
    super(world, plan, new Map(topics.map((name) => [name, plan.minInsyncReplicas])), [
      `${plan.clientPrefix}operator`,
    ]);
    this.plan = plan;
    const brokers = plan.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id);
    this.#reassigner = new PartitionReassigner(this.createHost('reassigner'), brokers);
  }

  /** The latest metadata on any node. */
  get image(): MetadataImage {
    if (this.#image === null) throw new Error('the cluster has not started');
    return this.#image;
  }

  /** The partitions of the current user topics. */
  get liveLogs(): ObservedLog[] {
    return this.logs.filter((log) => log.topic !== OFFSETS_TOPIC && this.isLive(log));
  }

  isLive({ topic, topicId }: ObservedLog): boolean {
    return this.image.topics.byName(topic)?.id === topicId;
  }

  findLog(topicId: Uuid, partition: number): ObservedLog | undefined {
    return this.logs.find((log) => log.topicId === topicId && log.partition === partition);
  }

  committedOffset(log: ObservedLog): number | null {
    const last = this.commits.findLast(({ partition }) => partition === log.name);
    return last?.log === log ? last.offset : null;
  }

  scheduleFaults(): void {
    this.machines.scheduleFaults();
    this.machines.repeatUntilHealed(this.plan.reassignEveryMs, () => this.#reassigner.move(this.image));
  }

  /** Also removes the replication throttle. */
  findRecoveryProblem(): string | null {
    const problem = this.machines.findHealthProblem();
    return problem ?? (this.#reassigner.unthrottle(this.image) ? null : 'replicas are still throttled');
  }

  /** Must be called after every event. */
  refresh(): void {
    for (const node of this.machines.nodes) {
      const { image } = node;
      if (image !== null && image.provenance.offset > (this.#image?.provenance.offset ?? -1))
        this.#onImage(image);
      if (node.plan.isBroker) for (const log of this.logs) log.refresh(node);
    }
    const entries = this.logs.find(({ topic }) => topic === OFFSETS_TOPIC)?.current.entries ?? [];
    while (this.#parsedCount < entries.length) {
      const commit = parseCommit(entries[this.#parsedCount++] as Entry, this.logs);
      if (commit !== null) this.commits.push(commit);
    }
  }

  #onImage(image: MetadataImage): void {
    this.#image = image;
    for (const { name, id, partitions } of image.topics.all()) {
      const mayDiverge = this.plan.topics.some((topic) => topic.name === name && topic.hasUncleanElections);
      for (const partition of partitions.keys())
        if (name !== TRANSACTIONS_TOPIC && this.findLog(id, partition) === undefined)
          this.logs.push(new ObservedLog(name, id, partition, mayDiverge));
    }
  }
}

/** The key has a type, group, topic and partition. The value starts with a version, offset and epoch. */
function parseCommit({ key, value }: Entry, logs: readonly ObservedLog[]): OffsetCommit | null {
  if (key?.readInt16BE(0) !== OFFSET_COMMIT_KEY_TYPE) return null;
  const topicEnd = key.length - 4;
  const partition = `${key.toString('utf8', 6 + key.readInt16BE(2), topicEnd)}-${key.readInt32BE(topicEnd)}`;
  return {
    partition,
    log: logs.find(
      ({ name, topicId }) => name === partition && value?.includes(topicId, 0, 'base64url') === true,
    ),
    offset: value === null ? null : Number(value.readBigInt64BE(2)),
    leaderEpoch: value?.readInt32BE(10) ?? -1,
  };
}
