/** Reads the dynamic configs of a node, which may be running, without writing or locking anything. */
import { BrokerError } from '../base/broker-error.ts';
import { finishSteps } from '../base/steps.ts';
import type { Compute } from '../io/compute.ts';
import type { Disk, DiskFile } from '../io/disk.ts';
import {
  LOG_SUFFIX,
  METADATA_LOG_DIRECTORY,
  offsetFileName,
  offsetOfFileName,
} from '../log/directory/file-names.ts';
import { ConfigResourceType, type ConfigurationsImage } from '../metadata/configs/configurations-image.ts';
import { MetadataImage } from '../metadata/metadata-image.ts';
import { MetadataLoader } from '../metadata/metadata-loader.ts';
import { decodeRecord, type MetadataRecord } from '../metadata/metadata-record.ts';
import { missingSnapshotError } from '../quorum/snapshots/metadata-snapshots.ts';
import { readSnapshot } from '../quorum/snapshots/snapshot-format.ts';
import {
  compareSnapshotIds,
  parseSnapshotFileName,
  type SnapshotId,
  snapshotFileName,
} from '../quorum/snapshots/snapshot-store.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../records/batch.ts';
import { iterateRecords } from '../records/reader.ts';

type RecordSink = (record: MetadataRecord, offset: number) => void;

interface StoragePorts {
  readonly disk: Disk;
  readonly compute: Compute;
}

/**
 * Returns an image that has only the broker configs. Like a startup, it loads the latest intact snapshot that
 * the log continues from, and then the log up to its first invalid batch. The image is empty if the node has
 * never started.
 * @throws BrokerError, DiskError if a startup would fail too
 */
export function readStoredConfigs(ports: StoragePorts, metadataLogDir: string): ConfigurationsImage {
  const directory = `${metadataLogDir}/${METADATA_LOG_DIRECTORY}`;
  const names = ports.disk.exists(directory) ? ports.disk.list(directory).map(({ name }) => name) : [];
  const baseOffsets = names.flatMap((name) => offsetOfFileName(name, LOG_SUFFIX) ?? []).sort((a, b) => a - b);
  const logStartOffset = baseOffsets[0] ?? 0;
  const snapshots = names
    .flatMap((name) => parseSnapshotFileName(name) ?? [])
    .filter(({ endOffset }) => endOffset > 0 && endOffset >= logStartOffset)
    .sort(compareSnapshotIds);
  let corruption: BrokerError | null = null;
  for (const snapshot of snapshots.toReversed()) {
    try {
      return replayFrom(ports, directory, snapshot, baseOffsets);
    } catch (error) {
      if (!(error instanceof BrokerError) || error.code !== 'METADATA_CORRUPT') throw error;
      corruption ??= error;
    }
  }
  if (logStartOffset > 0) throw corruption ?? missingSnapshotError(directory, logStartOffset);
  return replayFrom(ports, directory, null, baseOffsets);
}

function replayFrom(
  { disk, compute }: StoragePorts,
  directory: string,
  snapshot: SnapshotId | null,
  baseOffsets: readonly number[],
): ConfigurationsImage {
  const loader = new MetadataLoader();
  const replay: RecordSink = (record, offset) => {
    const isNeeded =
      record.type === 'ConfigRecord'
        ? record.value.resourceType === ConfigResourceType.BROKER
        : record.type.endsWith('TransactionRecord');
    if (isNeeded) loader.replay(record, offset);
  };
  const withFile = <T>(name: string, read: (file: DiskFile) => T): T => {
    const file = disk.open(`${directory}/${name}`, 'read');
    try {
      return read(file);
    } finally {
      file.close();
    }
  };
  if (snapshot !== null)
    withFile(snapshotFileName(snapshot), (file) => replaySnapshotFile(file, compute, replay));
  let nextOffset = snapshot?.endOffset ?? 0;
  for (const [i, baseOffset] of baseOffsets.entries()) {
    if (baseOffset > nextOffset) break;
    if ((baseOffsets[i + 1] ?? Infinity) <= nextOffset) continue;
    const from = nextOffset;
    nextOffset = withFile(offsetFileName(baseOffset, LOG_SUFFIX), (file) =>
      replaySegment(file, from, compute, replay),
    );
  }
  return loader.complete(MetadataImage.EMPTY.provenance).image.configs;
}

function replaySnapshotFile(file: DiskFile, compute: Compute, replay: RecordSink): void {
  const source = {
    path: file.path,
    sizeBytes: file.sizeBytes,
    read: (position: number, target: Buffer, lengthBytes: number) =>
      file.read(position, target, 0, lengthBytes),
  };
  finishSteps(readSnapshot(source, compute, replay));
}

/** Returns the offset after the last valid batch, or `startOffset` if that is higher. */
function replaySegment(file: DiskFile, startOffset: number, compute: Compute, replay: RecordSink): number {
  const header = Buffer.alloc(BATCH_HEADER_BYTES);
  const view = new BatchView();
  let nextOffset = startOffset;
  for (
    let position = 0;
    file.read(position, header, 0, header.length) === header.length;
    position += view.sizeBytes
  ) {
    view.moveTo(header, 0);
    if (view.sizeBytes < BATCH_HEADER_BYTES || position + view.sizeBytes > file.sizeBytes) break;
    if (view.endOffset <= nextOffset) continue;
    // The CRC does not cover the base offset.
    if (view.baseOffset > nextOffset) break;
    const batch = Buffer.alloc(view.sizeBytes);
    file.read(position, batch, 0, batch.length);
    if (!isCrcValid(compute, batch, 0, batch.length)) break;
    nextOffset = view.endOffset;
    if (view.isControl) continue;
    for (const { value, offset } of iterateRecords(batch, 0))
      if (value !== null) replay(decodeRecord(value, offset), offset);
  }
  return nextOffset;
}
