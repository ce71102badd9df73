/** Builds corruptions that target a specific field, for regression tests. */
import assert from 'node:assert/strict';
import { BatchField, BatchView } from '../../src/records/batch.ts';
import type { Corruption, DirectoryImage } from './corruptions.ts';
import { DATA } from './sample.ts';

/** A batch header field, or the start of the records. */
export type BatchPart = keyof typeof BatchField | 'records';

/**
 * Returns a corruption of a field in the batch of `topic` that contains `offset`. By default it inverts the
 * first byte of the field; `change` selects another byte or kind.
 */
export function corruptBatchField(
  image: DirectoryImage,
  topic: string,
  offset: number,
  part: BatchPart,
  change: Partial<Corruption> & { readonly byte?: number } = {},
): Corruption {
  const view = new BatchView();
  for (const [path, content] of image) {
    if (!path.startsWith(`${DATA}/${topic}-0/`) || !path.endsWith('.log')) continue;
    for (let batchStart = 0; batchStart < content.length; batchStart += view.sizeBytes) {
      view.moveTo(content, batchStart);
      if (view.baseOffset > offset || view.lastOffset < offset) continue;
      const start = batchStart + (part === 'records' ? BatchField.recordCount + 4 : BatchField[part]);
      return { path, kind: 'inverted', bit: 0, ...change, position: start + (change.byte ?? 0) };
    }
  }
  return assert.fail(`${topic} has no batch at offset ${offset}`);
}

/**
 * Returns a corruption that inverts byte `byte` of the last entry in the topic's last non-empty file with the
 * given suffix.
 */
export function corruptLastEntry(
  image: DirectoryImage,
  topic: string,
  suffix: string,
  entryBytes: number,
  byte: number,
): Corruption {
  const [path, content] =
    [...image].findLast(
      ([name, { length }]) => name.startsWith(`${DATA}/${topic}-0/`) && name.endsWith(suffix) && length > 0,
    ) ?? assert.fail(`${topic} has no entries in ${suffix}`);
  return { path, kind: 'inverted', position: content.length - entryBytes + byte, bit: 0 };
}

/** Returns a corruption that inverts one byte of the committed offset `offset` in `__consumer_offsets`. */
export function corruptCommittedOffset(image: DirectoryImage, offset: number): Corruption {
  const value = Buffer.alloc(8);
  value.writeBigInt64BE(BigInt(offset));
  for (const [path, content] of image) {
    const position = path.includes('/__consumer_offsets-0/') ? content.indexOf(value) : -1;
    if (position >= 0) return { path, kind: 'inverted', position: position + 4, bit: 0 };
  }
  return assert.fail(`${offset} was not committed`);
}
