import { LOG_SUFFIX, offsetFileName, SWAP_SUFFIX } from '../../src/log/directory/file-names.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import type { Segment } from '../../src/log/segment/segment.ts';
import { BatchView } from '../../src/records/batch.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import type { TreeNode } from '../virtual/disk-tree.ts';
import { type HistoryBatch, lastBelow, type PartitionHistory, splitBatches } from './partition-history.ts';

/** A replica between two events. */
export interface ReplicaState {
  readonly log: PartitionLog;
  readonly startOffset: number;
  readonly localStartOffset: number;
  readonly highWatermark: number;
  readonly endOffset: number;
  readonly segmentCount: number;
  /** Null if the log is empty. */
  readonly last: HistoryBatch | null;
  /** Changes when the log is loaded, replaced or truncated. */
  readonly generation: number;
}

/** Follows one broker's replica, and copies each new batch from its disk to the partition's history. */
export class ReplicaTracker {
  readonly node: ClusterNode;
  readonly history: PartitionHistory;
  /** Null while the broker has no online log. */
  state: ReplicaState | null = null;
  #generation = 0;
  /** A broker keeps appending to a file whose directory has been lost. */
  readonly #files = new WeakMap<Segment, TreeNode | null>();
  /** Where the last scan ended. */
  #scanned = { baseOffset: -1, position: 0 };

  constructor(node: ClusterNode, history: PartitionHistory) {
    this.node = node;
    this.history = history;
  }

  get name(): string {
    return `${this.history.name} on ${this.node.host}`;
  }

  /** Must be called after every event. Replaces `state` if the replica has changed. */
  refresh(): void {
    const { topic, topicId, partition } = this.history;
    const log = this.node.machine.servingBroker?.partition(topic, partition)?.log ?? null;
    if (log === null || log.offline || log.topicId !== topicId) this.state = null;
    else if (!isCurrent(this.state, log)) this.state = this.#observe(log);
  }

  #observe(log: PartitionLog): ReplicaState {
    const { logStartOffset: startOffset, localStartOffset, highWatermark, logEndOffset: endOffset } = log;
    const before = this.state;
    // A full truncation at the log end offset differs from retention only in that it drops the epochs.
    const hasRestarted = log.latestEpoch < 0 && localStartOffset !== before?.localStartOffset;
    const isContinued =
      before?.log === log &&
      !hasRestarted &&
      endOffset >= before.endOffset &&
      localStartOffset >= before.localStartOffset &&
      localStartOffset <= before.endOffset;
    if (!isContinued) {
      this.#generation++;
      this.#scanned = { baseOffset: -1, position: 0 };
    }
    let last = isContinued ? before.last : this.#lastRemoteBatch(log);
    if (last?.endOffset !== endOffset || log.segments.at(-1)?.baseOffset !== this.#scanned.baseOffset)
      last = this.#scan(log, last);
    return {
      log,
      startOffset,
      localStartOffset,
      highWatermark,
      endOffset,
      segmentCount: log.segmentCount,
      last,
      generation: this.#generation,
    };
  }

  /** The batch before the first local segment. Below the log start offset, the replica has no epochs. */
  #lastRemoteBatch(log: PartitionLog): HistoryBatch | null {
    const offset = log.segments[0]?.baseOffset ?? 0;
    if (offset > log.logStartOffset) return this.history.endingAt(offset, log.epochOfOffset(offset - 1));
    return lastBelow(this.history.committed, offset);
  }

  #scan(log: PartitionLog, known: HistoryBatch | null): HistoryBatch | null {
    const view = new BatchView();
    const { tree } = this.node.machine.disk;
    let last = known;
    for (const segment of log.segments) {
      const { baseOffset } = segment;
      if (baseOffset < this.#scanned.baseOffset) continue;
      if (baseOffset > this.#scanned.baseOffset) this.#scanned = { baseOffset, position: 0 };
      const path = `${log.path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`;
      const file = tree.find(path) ?? tree.find(path + SWAP_SUFFIX) ?? this.#files.get(segment) ?? null;
      this.#files.set(segment, file);
      const bytes = peekFile(file, this.#scanned.position);
      for (const batch of bytes === null ? [] : splitBatches(bytes)) {
        if (view.moveTo(batch, 0).endOffset > log.logEndOffset) return last;
        last = this.history.find(batch) ?? this.history.add(batch, last);
        this.#scanned.position += batch.length;
      }
    }
    return last;
  }
}

function isCurrent(state: ReplicaState | null, log: PartitionLog): boolean {
  return (
    state?.log === log &&
    state.endOffset === log.logEndOffset &&
    state.segmentCount === log.segmentCount &&
    state.highWatermark === log.highWatermark &&
    state.localStartOffset === log.localStartOffset &&
    state.startOffset === log.logStartOffset
  );
}

/** Reads a file from `position` on without triggering disk faults. Returns null if it does not exist. */
export function peekFile(file: TreeNode | null, position = 0): Buffer | null {
  if (file?.kind !== 'file') return null;
  const bytes = Buffer.allocUnsafe(Math.max(file.content.sizeBytes - position, 0));
  file.content.read(position, bytes, 0, bytes.length);
  return bytes;
}
