/** Rewrites the producer IDs of an imported log, so that no replica takes new batches for duplicates. */
import { BrokerError } from '../../base/broker-error.ts';
import type { Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import type { Disk, DiskCallback, DiskFile } from '../../io/disk.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import {
  assignProducerId,
  BATCH_HEADER_BYTES,
  BatchView,
  CURRENT_MAGIC,
  FIRST_IMPORTED_PRODUCER_ID,
} from '../../records/batch.ts';
import { readInt64, writeInt64 } from '../../records/int64.ts';
import { CheckpointFormatError, formatNumbers } from '../directory/checkpoint-file.ts';
import {
  CLEAN_SHUTDOWN_FILE,
  LOG_SUFFIX,
  offsetOfFileName,
  SNAPSHOT_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../directory/file-names.ts';
import { TXN_ENTRY_BYTES, TXN_PRODUCER_ID_POSITION } from '../index/transaction-index.ts';
import { parseTxnChecksums, TXN_CHECKSUM_FILE } from '../index/txn-checksums.ts';
import { newScanner } from '../log-resources.ts';
import { openTransactionIndex } from '../recovery/transaction-index-recovery.ts';
import { decodeProducerSnapshot, encodeProducerSnapshot } from './producer-snapshot.ts';

/**
 * Gives the same result on every replica, and completes an interrupted run.
 * @param path the absolute path of a partition directory
 * @returns the number of batches that were changed
 * @throws BrokerError, DiskError
 */
export function* remapProducers(disk: Disk, compute: Compute, path: string): Steps<number> {
  const names = disk.list(path).map(({ name }) => name);
  const pathsOf = (suffix: string): string[] =>
    names.filter((name) => offsetOfFileName(name, suffix) !== null).map((name) => `${path}/${name}`);
  if (pathsOf(LOG_SUFFIX).length === 0 || !disk.exists(path.replace(/[^/\\]+$/, CLEAN_SHUTDOWN_FILE)))
    throw new BrokerError(
      'LOG_NOT_CLOSED',
      `${path} is not a partition directory of a cleanly stopped broker`,
    );
  let batchCount = 0;
  for (const segmentPath of pathsOf(LOG_SUFFIX)) {
    const file = disk.open(segmentPath, 'read-write');
    try {
      batchCount += remapSegment(file);
      yield* write((done) => file.flush(done));
    } finally {
      file.close();
    }
  }
  if (names.includes(TXN_CHECKSUM_FILE)) yield* dropMatchingChecksums(disk, path);
  for (const indexPath of pathsOf(TXN_INDEX_SUFFIX)) {
    const bytes = disk.readFile(indexPath);
    for (let start = 0; start + TXN_ENTRY_BYTES <= bytes.length; start += TXN_ENTRY_BYTES)
      remapAt(bytes, start + TXN_PRODUCER_ID_POSITION);
    yield* write((done) => disk.replaceFile(indexPath, bytes, done));
  }
  for (const snapshotPath of pathsOf(SNAPSHOT_SUFFIX)) yield* remapSnapshot(disk, compute, snapshotPath);
  return batchCount;
}

/** Keeps the checksum of a lost or corrupt transaction index, so that the next load rebuilds the index. */
function* dropMatchingChecksums(disk: Disk, path: string): Steps<void> {
  const checksumPath = `${path}/${TXN_CHECKSUM_FILE}`;
  const directory = { disk, path, files: new Map(disk.list(path).map((entry) => [entry.name, entry])) };
  const kept: number[][] = [];
  for (const [baseOffset, expected] of parseTxnChecksums(disk.readFile(checksumPath).toString())) {
    const keep = (): unknown => kept.push([baseOffset, expected.entries, expected.checksum]);
    openTransactionIndex(directory, baseOffset, expected, keep).close();
  }
  yield* write((done) => disk.replaceFile(checksumPath, Buffer.from(formatNumbers(kept)), done));
}

/** Removes a corrupt snapshot, as loading the log would. */
function* remapSnapshot(disk: Disk, compute: Compute, path: string): Steps<void> {
  try {
    const entries = decodeProducerSnapshot(disk.readFile(path), compute);
    for (const entry of entries) Object.assign(entry, { producerId: importedId(entry.producerId) });
    yield* write((done) => disk.replaceFile(path, encodeProducerSnapshot(entries, compute), done));
  } catch (error) {
    if (!(error instanceof CheckpointFormatError)) throw error;
    disk.remove(path);
  }
}

function remapSegment(file: DiskFile): number {
  const scanner = newScanner().over(file, 0, file.sizeBytes);
  const header = Buffer.alloc(BATCH_HEADER_BYTES);
  let batchCount = 0;
  while (scanner.next()) {
    if (scanner.magic !== CURRENT_MAGIC) continue;
    const { buffer, start, producerId } = scanner.view;
    if (importedId(producerId) === producerId) continue;
    buffer.copy(header, 0, start);
    assignProducerId(new BatchView().moveTo(header, 0), importedId(producerId));
    file.write(scanner.position, header);
    batchCount++;
  }
  if (scanner.stopReason === 'end') return batchCount;
  throw new BrokerError('LOG_CORRUPT', `${file.path} is corrupt; copy it from another replica and try again`);
}

function remapAt(bytes: Buffer, position: number): void {
  writeInt64(bytes, position, importedId(readInt64(bytes, position)));
}

function importedId(producerId: number): number {
  return producerId >= 0 && producerId < FIRST_IMPORTED_PRODUCER_ID
    ? FIRST_IMPORTED_PRODUCER_ID + producerId
    : producerId;
}

function* write(start: (done: DiskCallback) => void): Steps<void> {
  yield* completeDisk(start);
}
