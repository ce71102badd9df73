import { BatchField, CURRENT_MAGIC } from '../../records/batch.ts';
import { readInt64 } from '../../records/int64.ts';
import { MAX_INDEX_VALUE } from './roll-policy.ts';
import type { Segment } from './segment.ts';

/** Returns the next position that may start a batch of the segment, searching at most one chunk. */
export function skipToHeader({ file, baseOffset }: Segment, position: number, chunk: Buffer): number {
  const bytes = chunk.subarray(0, file.read(position, chunk, 0, chunk.length));
  for (
    let i = bytes.indexOf(CURRENT_MAGIC, BatchField.magic);
    i >= 0;
    i = bytes.indexOf(CURRENT_MAGIC, i + 1)
  ) {
    const start = i - BatchField.magic;
    const relativeOffset = readInt64(bytes, start) - baseOffset;
    if (relativeOffset >= 0 && relativeOffset <= MAX_INDEX_VALUE) return position + start;
  }
  return position + chunk.length - BatchField.magic;
}
