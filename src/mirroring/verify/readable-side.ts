import { Admin, type AdminOptions } from '../../client/admin/admin.ts';
import { type ClientPorts, Cluster } from '../../client/cluster.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import type { BackupChoice } from '../bucket/backup-selection.ts';
import { BucketCatalog } from '../bucket/bucket-catalog.ts';
import { BucketSource } from '../bucket/bucket-source.ts';
import type { BucketOptions } from '../bucket/bucket-view.ts';
import { ClusterCatalog } from '../catalog/cluster-catalog.ts';
import type { SourceCatalog, SourcePartition, SourceTopic } from '../source-catalog.ts';
import type { ComparedLog } from './compare-logs.ts';
import { clusterReader, type LogReader } from './log-reader.ts';
import { SourceReader } from './source-reader.ts';

/** Read-only access to the source or the destination of a mirror. */
export interface ReadableSide {
  readonly catalog: SourceCatalog;
  /** Unlike the catalog, this waits for a leader election. Omits the partitions that stay leaderless. */
  offsets(topic: SourceTopic): Promise<(SourcePartition & Pick<ComparedLog, 'unstable'>)[]>;
  reader(topic: SourceTopic, partition: number): { readonly read: LogReader; close?(): void };
  close(): void;
}

const MAX_READ_BYTES = 2 * 1024 * 1024;
const BUCKET_POLL_MS = 60_000;

export function clusterSide(
  ports: ClientPorts,
  options: AdminOptions & { readonly timeoutMs: number },
): ReadableSide {
  const readOnly = { ...options, dryRun: true };
  const catalog = new ClusterCatalog(ports, readOnly);
  const cluster = new Cluster(ports, readOnly);
  const admin = new Admin(ports, readOnly);
  const limits = { timeoutMs: options.timeoutMs, maxBytes: MAX_READ_BYTES };
  let leaderWaitMs = options.timeoutMs / 2;
  return {
    catalog,
    async offsets({ name: topic, partitionCount: length }) {
      let partitions = Array.from({ length }, (_, partition) => partition);
      const list = async (timestampMs: number, isolation?: IsolationLevel): Promise<Map<number, number>> => {
        const queries = partitions.map((partition) => ({ topic, partition, timestampMs }));
        const results = await admin.listOffsets(queries, isolation, { allowLeaderless: true, leaderWaitMs });
        partitions = results.filter(({ error }) => error === null).map(({ partition }) => partition);
        // An outage that has outlasted one wait must not delay every other topic.
        if (partitions.length < results.length) leaderWaitMs = 0;
        return new Map(results.map(({ partition, offset }) => [partition, offset]));
      };
      const earlierEnds = await list(OffsetSpec.LATEST);
      const stable = await list(OffsetSpec.LATEST, IsolationLevel.READ_COMMITTED);
      const starts = await list(OffsetSpec.EARLIEST);
      const ends = await list(OffsetSpec.LATEST);
      return partitions.map((partition) => ({
        topic,
        partition,
        logStartOffset: starts.get(partition) ?? 0,
        highWatermark: ends.get(partition) ?? 0,
        unstable: { startOffset: stable.get(partition) ?? 0, endOffset: earlierEnds.get(partition) ?? 0 },
      }));
    },
    reader: ({ name }, partition) => ({ read: clusterReader(cluster, { topic: name, partition }, limits) }),
    close() {
      catalog.close();
      cluster.close();
      admin.close();
    },
  };
}

/** Closing the side closes the store. */
export function bucketSide(options: BucketOptions & BackupChoice, timeoutMs: number): ReadableSide {
  const catalog = new BucketCatalog(options);
  const throttle = { maxReadBytes: MAX_READ_BYTES, delayMs: () => 0, record: () => undefined };
  const source = new BucketSource({ ...options, throttle, pollMs: BUCKET_POLL_MS });
  return {
    catalog,
    offsets: (topic) => catalog.offsets([topic]),
    reader: ({ name, topicId }, partition) =>
      new SourceReader(
        source,
        { topic: name, partition, sourceTopicId: topicId },
        options.ports.clock,
        timeoutMs,
      ),
    close() {
      source.close();
      catalog.close();
    },
  };
}
