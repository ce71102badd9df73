import assert from 'node:assert/strict';
import { closeSync, openSync, readdirSync, readFileSync, readSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField } from '../../../src/records/batch.ts';
import type { NodeCluster } from './node-cluster.ts';

/** Returns the segment paths of partition 0 on a node, oldest first. */
export function segmentsOf(cluster: NodeCluster, id: number, topic: string): string[] {
  const directory = join(cluster.node(id).dataDirectory, `${topic}-0`);
  const names = readdirSync(directory).filter((name) => name.endsWith('.log'));
  return names.sort().map((name) => join(directory, name));
}

/**
 * Returns the replica's concatenated segments, or null if they cannot be read, as happens while a segment is
 * being swapped.
 */
export function contentOf(cluster: NodeCluster, id: number, topic: string): Buffer | null {
  try {
    return Buffer.concat(segmentsOf(cluster, id, topic).map((path) => readFileSync(path)));
  } catch {
    return null;
  }
}

/** Flips a byte in the middle of the batch that contains `offset`. */
export function corruptBatch(
  cluster: NodeCluster,
  id: number,
  { topic, offset }: { readonly topic: string; readonly offset: number },
): void {
  for (const path of segmentsOf(cluster, id, topic)) {
    const bytes = readFileSync(path);
    for (let batchStart = 0; batchStart + BATCH_HEADER_BYTES <= bytes.length;) {
      const sizeBytes = bytes.readInt32BE(batchStart + BatchField.batchLength) + BATCH_OVERHEAD_BYTES;
      const baseOffset = Number(bytes.readBigInt64BE(batchStart));
      const lastOffset = baseOffset + bytes.readInt32BE(batchStart + BatchField.lastOffsetDelta);
      if (baseOffset <= offset && offset <= lastOffset) {
        const file = openSync(path, 'r+');
        const byte = Buffer.alloc(1);
        const position = batchStart + BATCH_HEADER_BYTES + Math.floor((sizeBytes - BATCH_HEADER_BYTES) / 2);
        readSync(file, byte, 0, 1, position);
        writeSync(file, Buffer.from([(byte[0] as number) ^ 0xff]), 0, 1, position);
        closeSync(file);
        return;
      }
      batchStart += sizeBytes;
    }
  }
  assert.fail(`node ${id} has no batch containing offset ${offset}`);
}

/** Whether nodes 1 to 3 have byte-identical logs for partition 0. */
export function replicasAreEqual(cluster: NodeCluster, topic: string): boolean {
  const [first, ...others] = [1, 2, 3].map((id) => contentOf(cluster, id, topic));
  return first !== null && others.every((other) => other !== null && first?.equals(other) === true);
}
