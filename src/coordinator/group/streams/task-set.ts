/** A partition of a subtopology, in the notation of Kafka Streams: `<subtopologyId>_<partition>`. */
export type TaskId = string;

/** The tasks of one subtopology as they appear in records and messages. */
export interface TaskIds {
  subtopologyId: string;
  partitions: number[];
}

export type ReadonlyTaskIds = { readonly subtopologyId: string; readonly partitions: readonly number[] };

/** `BLOCK_SIZE` consecutive tasks of a subtopology, identified by the first. */
export type BlockId = TaskId;

/** The width of JavaScript's bitwise operators, which also take shift counts modulo this number. */
const BLOCK_SIZE = 32;

export function taskId(subtopologyId: string, partition: number): TaskId {
  return `${subtopologyId}_${partition}`;
}

export function parseTaskId(task: TaskId): { subtopologyId: string; partition: number } {
  const separator = task.lastIndexOf('_');
  return { subtopologyId: task.slice(0, separator), partition: Number(task.slice(separator + 1)) };
}

/**
 * An immutable set of tasks, stored as a sparse bitmap. A heartbeat is atomic and cannot be time-sliced, so
 * it must use the set operations, which work on blocks, and not iterate over the tasks.
 */
export class TaskSet implements Iterable<TaskId> {
  static readonly EMPTY: TaskSet = new TaskSet(new Map());

  /** One bit per task. No mask is zero. */
  readonly blocks: ReadonlyMap<BlockId, number>;
  readonly size: number;

  private constructor(blocks: ReadonlyMap<BlockId, number>) {
    this.blocks = blocks;
    let size = 0;
    for (const mask of blocks.values()) for (let rest = mask; rest !== 0; rest &= rest - 1) size++;
    this.size = size;
  }

  /** Converts from the wire format, which may be unsorted and contain duplicates. */
  static from(list: readonly ReadonlyTaskIds[]): TaskSet {
    const blocks = new Map<BlockId, number>();
    for (const { subtopologyId, partitions } of list) {
      const masks = new Map<number, number>();
      for (const partition of partitions) {
        const start = blockStart(partition);
        masks.set(start, (masks.get(start) ?? 0) | (1 << partition));
      }
      for (const [start, mask] of masks) addBits(blocks, taskId(subtopologyId, start), mask);
    }
    return blocks.size === 0 ? TaskSet.EMPTY : new TaskSet(blocks);
  }

  has(task: TaskId): boolean {
    const { subtopologyId, partition } = parseTaskId(task);
    return (this.maskOf(taskId(subtopologyId, blockStart(partition))) & (1 << partition)) !== 0;
  }

  maskOf(block: BlockId): number {
    return this.blocks.get(block) ?? 0;
  }

  union(other: TaskSet): TaskSet {
    if (this.size === 0) return other;
    if (other.size === 0) return this;
    const blocks = new Map(this.blocks);
    other.blocks.forEach((mask, block) => addBits(blocks, block, mask));
    return new TaskSet(blocks);
  }

  intersection(other: TaskSet): TaskSet {
    return other.size === 0 ? other : this.filterBlocks((block) => other.maskOf(block));
  }

  difference(other: TaskSet): TaskSet {
    return other.size === 0 ? this : this.filterBlocks((block) => ~other.maskOf(block));
  }

  /** @param keep returns the mask of a block's tasks to keep */
  filterBlocks(keep: (block: BlockId) => number): TaskSet {
    const blocks = new Map<BlockId, number>();
    this.blocks.forEach((mask, block) => {
      const kept = mask & keep(block);
      if (kept !== 0) blocks.set(block, kept);
    });
    return blocks.size === 0 ? TaskSet.EMPTY : new TaskSet(blocks);
  }

  /** Converts to the wire format, sorted by subtopology and partition. */
  toList(): TaskIds[] {
    const blocks = Array.from(this.blocks, ([block, mask]) => ({ first: parseTaskId(block), mask }));
    blocks.sort((a, b) => a.first.partition - b.first.partition);
    const bySubtopology = Map.groupBy(blocks, ({ first }) => first.subtopologyId);
    return [...bySubtopology.keys()].sort().map((subtopologyId) => {
      const partitions: number[] = [];
      for (const { first, mask } of bySubtopology.get(subtopologyId) ?? []) {
        for (let bit = 0; bit < BLOCK_SIZE; bit++)
          if ((mask & (1 << bit)) !== 0) partitions.push(first.partition + bit);
      }
      return { subtopologyId, partitions };
    });
  }

  *[Symbol.iterator](): Iterator<TaskId> {
    for (const { subtopologyId, partitions } of this.toList()) {
      for (const partition of partitions) yield taskId(subtopologyId, partition);
    }
  }
}

function blockStart(partition: number): number {
  return partition & -BLOCK_SIZE;
}

function addBits(blocks: Map<BlockId, number>, block: BlockId, mask: number): void {
  blocks.set(block, (blocks.get(block) ?? 0) | mask);
}
