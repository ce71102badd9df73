import type { Uuid } from '../../src/base/uuid.ts';
import type { DiskFile } from '../../src/io/disk.ts';
import { LOG_SUFFIX, offsetFileName, SWAP_SUFFIX } from '../../src/log/directory/file-names.ts';
import type { PartitionLog } from '../../src/log/partition-log.ts';
import { BatchView } from '../../src/records/batch.ts';
import type { RecordView } from '../../src/records/reader.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { HistoryBatch, splitBatches } from '../tiering/partition-history.ts';
import { peekFile } from '../tiering/replica-tracker.ts';
import type { TreeNode } from '../virtual/disk-tree.ts';

/** A record or a transaction marker. */
export interface Entry extends RecordView {
  readonly batch: HistoryBatch;
}

export type Position = Pick<Entry, 'offset' | 'batch'>;

/** A replica whose directory was removed keeps appending to its open segment. */
const openFiles = new WeakMap<DiskFile, TreeNode | null>();

/** A log as it was appended, before compaction and retention. */
export class Lineage {
  readonly entries: Entry[] = [];
  readonly byOffset = new Map<number, Entry>();
  /** A copied batch that the source's cleaner has emptied still opens a transaction. */
  readonly #emptyBatches: Position[] = [];
  endOffset = 0;
  highWatermark = 0;

  /** Adds the replica's new batches below `limitOffset`. */
  extend(node: ClusterNode, log: PartitionLog, limitOffset: number): void {
    this.highWatermark = Math.max(this.highWatermark, log.highWatermark);
    const active = log.segments.at(-1)?.file;
    if (active !== undefined && !openFiles.has(active))
      openFiles.set(active, node.machine.disk.tree.find(active.path));
    if (limitOffset <= this.endOffset) return;
    for (const batch of readBatches(node, log, this.endOffset, openFiles)) {
      if (batch.endOffset > limitOffset) break;
      const { recordCount, isControl, baseOffset } = batch.header;
      if (recordCount === 0 && !isControl) this.#emptyBatches.push({ offset: baseOffset, batch });
      for (const entry of entriesOf(batch)) {
        if (entry.offset < this.endOffset) continue;
        this.entries.push(entry);
        this.byOffset.set(entry.offset, entry);
      }
      this.endOffset = batch.endOffset;
    }
    this.endOffset = Math.max(this.endOffset, log.logStartOffset);
  }

  /** The marker that ends the transaction of a record. */
  markerOf({ offset, batch }: Position): Entry | undefined {
    const { producerId } = batch.header;
    return this.entries.find(
      (other) =>
        other.offset > offset && other.batch.header.isControl && other.batch.header.producerId === producerId,
    );
  }

  /** Whether a `read_committed` consumer receives the entry, if the log ends at `endOffset`. */
  isVisible(entry: Entry, endOffset = Infinity): boolean {
    const { isControl, isTransactional } = entry.batch.header;
    if (isControl || !isTransactional) return !isControl;
    const marker = this.markerOf(entry);
    return marker !== undefined && marker.offset < endOffset && !marker.batch.isAbortMarker;
  }

  /** Whether a cleaner may remove the entry without waiting for `delete.retention.ms`. */
  isObsolete(entry: Entry): boolean {
    if (entry.batch.header.isControl) return false;
    if (entry.batch.header.isTransactional) return this.markerOf(entry)?.batch.isAbortMarker === true;
    return this.entries.some(({ offset, key }) => offset > entry.offset && isSameBytes(key, entry.key));
  }

  /** The start of each transaction that is open at `endOffset`. */
  openTransactions(endOffset = Infinity): Position[] {
    const open = new Map<number, Position>();
    for (const entry of [...this.entries, ...this.#emptyBatches].sort((a, b) => a.offset - b.offset)) {
      const { isControl, isTransactional, producerId } = entry.batch.header;
      if (entry.offset >= endOffset) break;
      if (isControl) open.delete(producerId);
      else if (isTransactional && !open.has(producerId)) open.set(producerId, entry);
    }
    return [...open.values()];
  }
}

/** Copies what a partition commits from the disks of its replicas. */
export class ObservedLog {
  readonly topic: string;
  readonly topicId: Uuid;
  readonly partition: number;
  readonly name: string;
  /** Indexed by leader epoch if elections may be unclean. Otherwise there is only one. */
  readonly lineages = new Map([[0, new Lineage()]]);
  /** The highest log start offset and log end offset that a replica has had. */
  maxStartOffset = 0;
  maxEndOffset = 0;
  maxLeaderEpoch = 0;
  readonly #mayDiverge: boolean;
  #latestEpoch = 0;

  constructor(topic: string, topicId: Uuid, partition: number, mayDiverge: boolean) {
    this.topic = topic;
    this.topicId = topicId;
    this.partition = partition;
    this.name = `${topic}-${partition}`;
    this.#mayDiverge = mayDiverge;
  }

  get current(): Lineage {
    return this.lineages.get(this.#latestEpoch) as Lineage;
  }

  /** The lowest committed offset that a later leader did not have, or infinity. */
  get truncationOffset(): number {
    const offsets = [...this.lineages].flatMap(([epoch, { entries, highWatermark }]) => {
      const later = [...this.lineages].filter(([other]) => other > epoch);
      const lost = entries.find(({ offset, batch }) =>
        later.some(([, { byOffset }]) => byOffset.get(offset)?.batch.leaderEpoch !== batch.leaderEpoch),
      );
      return lost !== undefined && lost.offset < highWatermark ? [lost.offset] : [];
    });
    return Math.min(...offsets);
  }

  logOn({ machine }: ClusterNode): PartitionLog | null {
    const log = machine.servingBroker?.partition(this.topic, this.partition)?.log ?? null;
    return log === null || log.offline || log.topicId !== this.topicId ? null : log;
  }

  /** Must be called after every event, so that it precedes the cleaner. */
  refresh(node: ClusterNode): void {
    const log = this.logOn(node);
    if (log === null) return;
    this.maxStartOffset = Math.max(this.maxStartOffset, log.logStartOffset);
    this.maxEndOffset = Math.max(this.maxEndOffset, log.logEndOffset);
    this.maxLeaderEpoch = Math.max(this.maxLeaderEpoch, log.latestEpoch);
    if (!this.#mayDiverge) return this.current.extend(node, log, log.highWatermark);
    const replica = node.machine.servingBroker?.partition(this.topic, this.partition);
    if (replica?.isLeader !== true) return;
    const lineage = this.lineages.get(replica.leaderEpoch) ?? new Lineage();
    this.lineages.set(replica.leaderEpoch, lineage);
    this.#latestEpoch = Math.max(this.#latestEpoch, replica.leaderEpoch);
    lineage.extend(node, log, log.logEndOffset);
  }
}

/** Reads the batches that end above `offset` without triggering disk faults. Stops at a missing file. */
export function* readBatches(
  { machine }: ClusterNode,
  log: PartitionLog,
  offset: number,
  unlinked?: typeof openFiles,
): Generator<HistoryBatch> {
  const { tree } = machine.disk;
  const view = new BatchView();
  const first = log.segments.findLastIndex(({ baseOffset }) => baseOffset <= offset);
  for (const { baseOffset, file: handle } of log.segments.slice(Math.max(first, 0))) {
    const path = `${log.path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`;
    const file = peekFile(tree.find(path) ?? tree.find(path + SWAP_SUFFIX) ?? unlinked?.get(handle) ?? null);
    if (file === null) return;
    for (const bytes of splitBatches(file))
      if (view.moveTo(bytes, 0).endOffset > offset) yield new HistoryBatch(Buffer.from(bytes), null);
  }
}

export function entriesOf(batch: HistoryBatch): Entry[] {
  return batch.header.recordCount === 0 ? [] : batch.records.map((record) => ({ ...record, batch }));
}

export function isSameRecord(a: RecordView, b: RecordView): boolean {
  return a.timestampMs === b.timestampMs && isSameBytes(a.key, b.key) && isSameBytes(a.value, b.value);
}

export function isSameBytes(a: Buffer | null, b: Buffer | null): boolean {
  return a === null || b === null ? a === b : a.equals(b);
}
