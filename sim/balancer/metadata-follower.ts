import { MetadataDelta } from '../../src/metadata/metadata-delta.ts';
import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { decodeRecord } from '../../src/metadata/metadata-record.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { DATA_DIRECTORY } from '../core/simulated-node.ts';
import { ReplicaLog } from '../replication/replica-log.ts';
import { decodeBatches } from '../share/decode-batches.ts';

type BatchListener = (image: MetadataImage) => void;

/** Replays the committed metadata from the voters' disks batch by batch, unlike the nodes' own images. */
export class MetadataFollower {
  #image = MetadataImage.EMPTY;
  readonly #voters: readonly { readonly node: ClusterNode; readonly log: ReplicaLog }[];
  readonly #onBatch: BatchListener;
  #batchCount = 0;

  constructor(nodes: readonly ClusterNode[], onBatch: BatchListener) {
    const paths = [`${DATA_DIRECTORY}/__cluster_metadata-0`];
    this.#voters = nodes
      .filter(({ plan }) => plan.isController)
      .map((node) => ({ node, log: new ReplicaLog(node.machine.disk, paths) }));
    this.#onBatch = onBatch;
  }

  refresh(): void {
    for (const { node, log } of this.#voters) {
      const committedOffset = node.image?.provenance.offset ?? -1;
      if (committedOffset <= this.#image.provenance.offset) continue;
      log.refresh();
      while ((log.batches[this.#batchCount]?.offset ?? Infinity) <= committedOffset)
        this.#replay(log.bytesOf(this.#batchCount++));
    }
  }

  #replay(bytes: Buffer): void {
    for (const { isControl, endOffset, records } of decodeBatches(bytes)) {
      const before = this.#image;
      const delta = new MetadataDelta(before);
      let { timestampMs } = before.provenance;
      for (const view of isControl ? [] : records()) {
        const record = decodeRecord(view.value as Buffer, view.offset);
        timestampMs = view.timestampMs;
        // Only the bootstrap records are in a transaction.
        if (!record.type.endsWith('TransactionRecord')) delta.replay(record);
      }
      this.#image = delta.apply({ offset: endOffset - 1, epoch: 0, timestampMs });
      this.#onBatch(this.#image);
    }
  }
}
