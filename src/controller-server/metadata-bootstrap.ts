import { bootstrapRecords } from '../controller/activation.ts';
import type { Compute } from '../io/compute.ts';
import type { Disk } from '../io/disk.ts';
import { completeDisk } from '../io/disk-steps.ts';
import { type Steps } from '../base/steps.ts';
import { BOOTSTRAP_FILE, BOOTSTRAP_SNAPSHOT_FILE } from '../log/directory/file-names.ts';
import type { MetadataRecord } from '../metadata/metadata-record.ts';
import { readSnapshot, encodeSnapshotBatches } from '../quorum/snapshots/snapshot-format.ts';

/**
 * Returns the records that bootstrap a new cluster. They come from the snapshot at offset 0 if it has any
 * (Kafka 4.4 formats that way), from `bootstrap.checkpoint` if it exists, or else from this version's
 * defaults. In the last case, if `isNew` is set (the metadata log is new), the defaults are written to that
 * file, because Kafka's tools and nodes expect it.
 * @throws BrokerError if the file is corrupt or unsupported
 * @throws DiskError if it cannot be read or written
 */
export function* openBootstrap(
  disk: Disk,
  compute: Compute,
  directory: string,
  options: { readonly isNew: boolean; readonly nowMs: number },
): Steps<readonly MetadataRecord[]> {
  const snapshotPath = `${directory}/${BOOTSTRAP_SNAPSHOT_FILE}`;
  if (disk.exists(snapshotPath)) {
    const formatted = yield* parseBootstrap(disk.readFile(snapshotPath), snapshotPath, compute);
    if (formatted.length > 0) return formatted;
  }
  const path = `${directory}/${BOOTSTRAP_FILE}`;
  if (disk.exists(path)) return yield* parseBootstrap(disk.readFile(path), path, compute);
  const records = bootstrapRecords();
  if (options.isNew) {
    const content = formatBootstrap(records, options.nowMs, compute);
    yield* completeDisk((done) => disk.replaceFile(path, content, done));
  }
  return records;
}

/** Encodes the records as a bootstrap file, which is a snapshot with epoch 0 (formats.md §11). */
export function formatBootstrap(records: readonly MetadataRecord[], nowMs: number, compute: Compute): Buffer {
  const preamble = { lastContainedLogTimestampMs: 0, kraftVersion: 0, voters: null };
  return Buffer.concat([...encodeSnapshotBatches(preamble, records, { epoch: 0, nowMs }, compute)]);
}

/**
 * Decodes the records of a bootstrap file.
 * @throws BrokerError `METADATA_CORRUPT` or `METADATA_UNSUPPORTED`
 */
export function* parseBootstrap(content: Buffer, path: string, compute: Compute): Steps<MetadataRecord[]> {
  const records: MetadataRecord[] = [];
  const source = {
    path,
    sizeBytes: content.length,
    read: (position: number, target: Buffer, lengthBytes: number) =>
      content.copy(target, 0, position, position + lengthBytes),
  };
  yield* readSnapshot(source, compute, (record) => records.push(record));
  return records;
}
