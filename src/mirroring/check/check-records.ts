/** The checks that read a source's partitions: permission, message format, size and hanging transactions. */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKeyOf } from '../../base/partition-key.ts';
import type { Admin } from '../../client/admin/admin.ts';
import { describeLogDirs } from '../../client/admin/cluster-description.ts';
import { findHangingTransactions } from '../../client/admin/hanging-transactions.ts';
import type { TransactionAdmin } from '../../client/admin/transaction-admin.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Cluster } from '../../client/cluster.ts';
import { IsolationLevel, OffsetSpec } from '../../client/list-offsets.ts';
import { Fetch } from '../../client/reader/fetch.ts';
import { BatchField, BatchView, CURRENT_MAGIC, isCompleteBatch } from '../../records/batch.ts';
import { asClientError } from '../catalog/source-client.ts';
import type { SourcePartition } from '../source-catalog.ts';
import { forEachConcurrently } from '../verify/for-each-concurrently.ts';
import { clusterReader, type LogReader } from '../verify/log-reader.ts';
import type { SourceReport } from './source-report.ts';

interface SourceClients {
  readonly admin: Admin;
  readonly cluster: Cluster;
  readonly transactions: TransactionAdmin;
  readonly timeoutMs: number;
}

const SAMPLE_BYTES = 64 * 1024;
const SAMPLES_PER_PARTITION = 4;
const MAX_CONCURRENT_PARTITIONS = 8;
/** The default of `transaction.max.timeout.ms`. */
const MAX_TRANSACTION_MS = 15 * 60_000;

export async function checkRecords(clients: SourceClients, report: SourceReport): Promise<void> {
  const { admin, cluster, timeoutMs } = clients;
  const denied = await findUnreadable(admin, report.partitions);
  for (const topic of denied)
    report.addBlocker(
      'read-denied',
      topic,
      `The source denies Read on ${topic}. Grant it, or use --exclude-topic.`,
    );
  const readable = report.partitions.filter(({ topic }) => !denied.has(topic));
  const localSizes = await describeSizes(admin);
  const tiered = await findTiered(admin, readable);
  await forEachConcurrently(readable, MAX_CONCURRENT_PARTITIONS, (target) =>
    report.attempt(`${target.topic}-${target.partition}`, async () => {
      const read = clusterReader(cluster, target, { timeoutMs, maxBytes: SAMPLE_BYTES });
      const sampledBytes = await sampleLog(read, target, report);
      const key = partitionKeyOf(target);
      const exactBytes = tiered.has(key) ? undefined : localSizes.get(key);
      const { bytes = 0, isSampled = false } = report.sizes.get(target.topic) ?? {};
      report.sizes.set(target.topic, {
        bytes: bytes + (exactBytes ?? sampledBytes),
        isSampled: isSampled || exactBytes === undefined,
      });
    }),
  );
  await checkTransactions(clients, readable, report);
}

/** Reads at evenly spaced offsets, reports an old message format, and returns the extrapolated size. */
async function sampleLog(read: LogReader, target: SourcePartition, report: SourceReport): Promise<number> {
  const { topic, partition, logStartOffset, highWatermark } = target;
  const step = Math.ceil((highWatermark - logStartOffset) / SAMPLES_PER_PARTITION);
  const batch = new BatchView();
  let bytes = 0;
  for (let offset = logStartOffset; offset < highWatermark;) {
    const chunk = await read(offset);
    if ('missingEndOffset' in chunk) {
      offset = chunk.missingEndOffset;
      continue;
    }
    let [position, startOffset, endOffset] = [0, offset, offset + 1];
    for (; ; position += batch.sizeBytes) {
      const magic = chunk.records[position + BatchField.magic] ?? CURRENT_MAGIC;
      if (magic < CURRENT_MAGIC) {
        report.addBlocker(
          'old-message-format',
          topic,
          `${topic}-${partition} has records in message format ${magic}, which cannot be mirrored. ` +
            'Delete them, let them expire, or use --exclude-topic.',
        );
        return bytes;
      }
      if (!isCompleteBatch(chunk.records, position)) break;
      startOffset = Math.min(startOffset, batch.moveTo(chunk.records, position).baseOffset);
      endOffset = Math.max(endOffset, batch.endOffset);
    }
    const nextOffset = Math.min(highWatermark, Math.max(endOffset, offset + step));
    bytes += Math.round((position * (nextOffset - offset)) / (endOffset - startOffset));
    offset = nextOffset;
  }
  return bytes;
}

/** Any broker will do, because authorization precedes the check that it is the leader. */
async function findUnreadable(admin: Admin, partitions: readonly SourcePartition[]): Promise<Set<string>> {
  const query = new Fetch(
    partitions
      .filter(({ partition }) => partition === 0)
      .map(({ topic, highWatermark }) => ({ topic, partition: 0, fetchOffset: highWatermark, maxBytes: 1 })),
    { isolationLevel: IsolationLevel.READ_UNCOMMITTED, maxWaitMs: 0, maxBytes: 1 },
  );
  const denied = [...query.resultsOf(await admin.request(query.call, query.request))].filter(
    ([, result]) =>
      result instanceof ClientError && result.errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  );
  return new Set(denied.map(([{ topic }]) => topic));
}

/** Returns the largest replica of each partition, as far as the brokers reveal it. */
async function describeSizes(admin: Admin): Promise<Map<string, number>> {
  const sizes = new Map<string, number>();
  for (const { nodeId } of admin.knownBrokers) {
    const directories = await describeLogDirs(admin, nodeId).catch(asClientError);
    if (directories instanceof ClientError) break;
    for (const replica of directories.flatMap(({ replicas }) => replicas))
      sizes.set(
        partitionKeyOf(replica),
        Math.max(replica.sizeBytes, sizes.get(partitionKeyOf(replica)) ?? 0),
      );
  }
  return sizes;
}

/** Returns the partitions with records that are only in remote storage. */
async function findTiered(admin: Admin, partitions: readonly SourcePartition[]): Promise<Set<string>> {
  const queries = partitions.map((partition) => ({ ...partition, timestampMs: OffsetSpec.EARLIEST_LOCAL }));
  const starts = await admin.listOffsets(queries).catch(asClientError);
  if (starts instanceof ClientError) return new Set();
  return new Set(
    partitions
      .filter(({ logStartOffset }, i) => (starts[i]?.offset ?? 0) > logStartOffset)
      .map(partitionKeyOf),
  );
}

async function checkTransactions(
  { admin, cluster, transactions, timeoutMs }: SourceClients,
  partitions: readonly SourcePartition[],
  report: SourceReport,
): Promise<void> {
  const queries = partitions.map((partition) => ({ ...partition, timestampMs: OffsetSpec.LATEST }));
  const stable = await admin.listOffsets(queries, IsolationLevel.READ_COMMITTED);
  const open = stable.filter(({ offset }, i) => offset < (partitions[i]?.highWatermark ?? 0));
  if (open.length === 0) return;
  const age = { nowMs: cluster.ports.clock.wallMs(), olderThanMs: MAX_TRANSACTION_MS };
  const search = await findHangingTransactions(admin, transactions, open, age).catch(asClientError);
  if (!(search instanceof ClientError)) {
    const caveat = search.warning === null ? '' : ` ${search.warning}.`;
    for (const { topic, partition, transactionStart } of search.hanging)
      report.addBlocker(
        'hanging-transaction',
        topic,
        `${topic}-${partition} has a hanging transaction, which prevents promotion. On the source, run ` +
          `"odradek transactions abort ${topic}:${partition} ${transactionStart}".${caveat}`,
      );
    return;
  }
  // Before Kafka 3.0, the only evidence is the timestamp that the producer chose.
  for (const { topic, partition, offset } of open) {
    const chunk = await clusterReader(cluster, { topic, partition }, { timeoutMs, maxBytes: 1 })(offset);
    if (!('records' in chunk) || !isCompleteBatch(chunk.records, 0)) continue;
    if (new BatchView().moveTo(chunk.records, 0).maxTimestamp > age.nowMs - age.olderThanMs) continue;
    report.addWarning(
      'old-transaction',
      topic,
      `${topic}-${partition} has an old open transaction at offset ${offset}. If a later check reports the ` +
        `same offset, it hangs and prevents promotion. The source cannot confirm that: ${search.message}.`,
    );
  }
}
