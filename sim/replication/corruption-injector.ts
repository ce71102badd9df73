import { parseOffsetCheckpoint } from '../../src/log/directory/checkpoint-file.ts';
import { RECOVERY_POINT_FILE } from '../../src/log/directory/file-names.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { DATA_DIRECTORY } from '../core/simulated-node.ts';
import type { World } from '../core/world.ts';
import type { ReplicaMonitor } from './replica-monitor.ts';
import { isSameBatch } from './same-batch.ts';

/**
 * Corrupts record bytes on the disks of running brokers. A batch is corrupted on at most one replica, and
 * only if another replica has it, so no data loss is inevitable. Batches that crash recovery would validate
 * and truncate are left intact.
 */
export class CorruptionInjector {
  readonly #world: World;
  readonly #nodes: readonly ClusterNode[];
  readonly #monitor: ReplicaMonitor;
  /** Batches that have been corrupted on some replica, keyed by partition and offset. */
  readonly #corrupted = new Set<string>();

  constructor(world: World, nodes: readonly ClusterNode[], monitor: ReplicaMonitor) {
    this.#world = world;
    this.#nodes = nodes;
    this.#monitor = monitor;
  }

  /**
   * Corrupts one batch on a random replica. Does nothing if the draw finds no running replica with an
   * eligible batch.
   */
  corruptBatch(): void {
    const { random } = this.#world;
    const topics = [...(this.#monitor.image?.topics.all() ?? [])];
    if (topics.length === 0) return;
    const topic = random.pick(topics);
    const [id, { replicas }] = random.pick([...topic.partitions]);
    const node = this.#nodes.find((candidate) => candidate.id === random.pick(replicas));
    const log = node?.machine.broker?.partition(topic.name, id)?.log ?? null;
    if (node === undefined || log === null || log.offline) return;
    const name = `${topic.name}-${id}`;
    const safeOffset = Math.min(recoveryPointOf(node, topic.name, id), log.highWatermark);
    const logs = this.#monitor.logsOf(name);
    const replicaLog = logs.get(node.id);
    const others = [...logs].flatMap(([other, { batches }]) => (other === node.id ? [] : [batches]));
    const eligible = (replicaLog?.batches ?? []).flatMap((batch, index) => {
      const isReplicated = others.some((batches) =>
        batches.some((candidate) => isSameBatch(candidate, batch)),
      );
      return batch.endOffset <= safeOffset && isReplicated && !this.#corrupted.has(`${name}@${batch.offset}`)
        ? [index]
        : [];
    });
    if (replicaLog === undefined || eligible.length === 0) return;
    const index = random.pick(eligible);
    const { offset = 0 } = replicaLog.batches[index] ?? {};
    this.#corrupted.add(`${name}@${offset}`);
    node.machine.logCheck.recordFault('corruption');
    replicaLog.corrupt(index, random, this.#world.clock.monotonicMs());
    this.#world.note(`${node.host} has a corrupt byte in ${name}@${offset}`);
  }
}

/** Returns the offset below which crash recovery does not validate the log. */
function recoveryPointOf({ machine }: ClusterNode, topic: string, partition: number): number {
  const file = machine.disk.tree.find(`${DATA_DIRECTORY}/${RECOVERY_POINT_FILE}`);
  if (file?.kind !== 'file') return 0;
  const bytes = Buffer.alloc(file.content.sizeBytes);
  file.content.read(0, bytes, 0, bytes.length);
  const entries = parseOffsetCheckpoint(bytes.toString());
  return entries.find((entry) => entry.topic === topic && entry.partition === partition)?.offset ?? 0;
}
