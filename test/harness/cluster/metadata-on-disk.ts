import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { decodeRecord } from '../../../src/metadata/metadata-record.ts';
import { MetadataLoader } from '../../../src/metadata/metadata-loader.ts';
import type { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../../../src/records/batch.ts';
import { readRecords } from '../../../src/records/reader.ts';

/**
 * Replays a node's metadata log, including uncommitted records, because no API exposes the complete image.
 * The log must still start at offset 0.
 * @param directory the node's `metadata.log.dir`. The node may be running.
 */
export function metadataOnDisk(directory: string): MetadataImage {
  const path = join(directory, '__cluster_metadata-0');
  const loader = new MetadataLoader();
  const view = new BatchView();
  let offset = -1;
  for (const name of readdirSync(path)
    .filter((fileName) => /^\d{20}\.log$/.test(fileName))
    .sort()) {
    const bytes = readFileSync(join(path, name));
    for (let position = 0; position + BATCH_HEADER_BYTES <= bytes.length; position += view.sizeBytes) {
      view.moveTo(bytes, position);
      // The remainder is a partial write or preallocated space.
      if (view.magic !== CURRENT_MAGIC || position + view.sizeBytes > bytes.length) break;
      if (!view.isControl)
        for (const record of readRecords(bytes, position))
          loader.replay(decodeRecord(record.value as Buffer, record.offset), record.offset);
      offset = view.endOffset - 1;
    }
  }
  return loader.complete({ offset, epoch: -1, timestampMs: -1 }).image;
}
