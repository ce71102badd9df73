import { BATCH_HEADER_BYTES, BatchView } from '../../src/records/batch.ts';
import type { Disk } from '../../src/io/disk.ts';

/** `offsetPosition` is the position of the relative offset within an entry. */
const INDEXES = [
  { suffix: '.index', entryBytes: 8, offsetPosition: 0 },
  { suffix: '.timeindex', entryBytes: 12, offsetPosition: 8 },
] as const;

/**
 * Rewrites a compacted log to look as if Apache Kafka had cleaned it. Removes the empty batch that Odradek's
 * cleaner keeps at the end of a segment, which leaves an offset gap before the next segment. An empty batch
 * is kept if it has a producer ID, as in Kafka, or if it is the segment's only batch.
 * @returns the number of segments truncated
 */
export function dropTrailingEmptyBatches(disk: Disk, directory: string): number {
  const logs = disk.list(directory).filter(({ name }) => name.endsWith('.log'));
  // Kafka does this when it loads a log.
  for (const { name } of disk.list(directory))
    if (name.endsWith('.deleted') || name.includes('gap-evidence')) disk.remove(`${directory}/${name}`);
  let truncatedCount = 0;
  // Skip the last segment, which is active and therefore never cleaned.
  for (const { name } of logs.slice(0, -1)) {
    const path = `${directory}/${name}`;
    const bytes = disk.readFile(path);
    const view = new BatchView();
    let lastBatchPosition = -1;
    let position = 0;
    while (position + BATCH_HEADER_BYTES <= bytes.length) {
      const { sizeBytes } = view.moveTo(bytes, position);
      if (sizeBytes < BATCH_HEADER_BYTES || position + sizeBytes > bytes.length) break;
      lastBatchPosition = position;
      position += sizeBytes;
    }
    const endsWithEmptyBatch =
      lastBatchPosition > 0 && position === bytes.length && view.recordCount === 0 && !view.hasProducerId;
    if (!endsWithEmptyBatch) continue;
    truncate(disk, path, lastBatchPosition);
    dropIndexEntries(disk, path.slice(0, -'.log'.length), view.baseOffset - Number.parseInt(name, 10));
    truncatedCount++;
  }
  return truncatedCount;
}

/**
 * Removes the index entries at or above `fromRelativeOffset`. Kafka never indexes a batch that it drops, so a
 * leftover entry would look like data loss.
 */
function dropIndexEntries(disk: Disk, basePath: string, fromRelativeOffset: number): void {
  for (const { suffix, entryBytes, offsetPosition } of INDEXES) {
    if (!disk.exists(basePath + suffix)) continue;
    const bytes = disk.readFile(basePath + suffix);
    let end = 0;
    while (end + entryBytes <= bytes.length && bytes.readInt32BE(end + offsetPosition) < fromRelativeOffset)
      end += entryBytes;
    truncate(disk, basePath + suffix, end);
  }
}

function truncate(disk: Disk, path: string, sizeBytes: number): void {
  const file = disk.open(path, 'read-write');
  file.truncate(sizeBytes);
  file.close();
}
