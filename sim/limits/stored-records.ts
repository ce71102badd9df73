import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC, isCrcValid } from '../../src/records/batch.ts';
import { decodeInline } from '../actors/parse-batches.ts';
import { DATA_DIRECTORY } from '../core/simulated-node.ts';
import { InlineCompute } from '../virtual/compute.ts';
import type { VirtualDisk } from '../virtual/disk.ts';
import type { FileNode } from '../virtual/disk-tree.ts';
import type { Keys } from './committed-records.ts';

const COMPUTE = new InlineCompute();

export function contentOf({ content }: FileNode): Buffer {
  const bytes = Buffer.alloc(content.sizeBytes);
  content.read(0, bytes, 0, bytes.length);
  return bytes;
}

/** Returns the positions of a segment's batches, up to the first invalid one. */
export function validBatches(bytes: Buffer): number[] {
  const view = new BatchView();
  const positions: number[] = [];
  for (let position = 0; position + BATCH_HEADER_BYTES <= bytes.length; position += view.sizeBytes) {
    const { sizeBytes, magic } = view.moveTo(bytes, position);
    const isComplete = sizeBytes >= BATCH_HEADER_BYTES && position + sizeBytes <= bytes.length;
    if (!isComplete || magic !== CURRENT_MAGIC || !isCrcValid(COMPUTE, bytes, position, sizeBytes)) break;
    positions.push(position);
  }
  return positions;
}

/** Reads a replica's intact records from its disk, without the broker's help. */
export function storedRecords({ tree }: VirtualDisk, topic: string): Keys {
  const keys = new Map<number, string>();
  const directory = tree.find(`${DATA_DIRECTORY}/${topic}-0`);
  for (const file of directory?.kind === 'directory' ? tree.files(directory) : []) {
    if (!/\.log(\.swap)?$/.test(file.name)) continue;
    const bytes = contentOf(file);
    for (const position of validBatches(bytes)) {
      const records = decodeInline(bytes, position);
      if (!(records instanceof Error)) for (const { offset, key } of records) keys.set(offset, String(key));
    }
  }
  return keys;
}
