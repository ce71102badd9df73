/** A replay cursor lists the source ranges that have yet to be written: `ID,0:10-20,1:0-5`. */
import { TopicDataError } from '../../topic-data-error.ts';
import type { SourcePosition, SourceRange } from './source.ts';

const RANGE = /^(\d{1,9}):(\d{1,16})-(\d{1,16})$/;

export function encodeReplayCursor(sourceId: string, ranges: readonly SourceRange[]): string {
  const texts = ranges
    .filter(({ startOffset, endOffset }) => startOffset < endOffset)
    .sort((a, b) => a.partition - b.partition || a.startOffset - b.startOffset)
    .map(({ partition, startOffset, endOffset }) => `${partition}:${startOffset}-${endOffset}`);
  return [sourceId, ...texts].join(',');
}

/** @throws TopicDataError */
export function decodeReplayCursor(sourceId: string, cursor: string): SourceRange[] {
  const [id, ...texts] = cursor.split(',');
  if (id !== sourceId) {
    const message = 'The cursor belongs to another source, or the topic was recreated or the file modified';
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', message);
  }
  const ranges: SourceRange[] = [];
  for (const text of texts) {
    const [, partition = 0, startOffset = 0, endOffset = 0] = RANGE.exec(text)?.map(Number) ?? [];
    const last = ranges.at(-1);
    const isOrdered = last === undefined || (partition - last.partition || startOffset - last.endOffset) >= 0;
    if (!isOrdered || startOffset >= endOffset || !Number.isSafeInteger(endOffset))
      throw new TopicDataError('invalid', 'INVALID_CURSOR', 'The cursor is malformed');
    ranges.push({ partition, startOffset, endOffset });
  }
  return ranges;
}

/** Returns a test for membership in `ranges`. It must be given each partition's offsets in order. */
export function rangeMatcher(ranges: readonly SourceRange[]): (position: SourcePosition) => boolean {
  const remaining = Map.groupBy(ranges.toReversed(), ({ partition }) => partition);
  return ({ partition, offset }) => {
    const stack = remaining.get(partition) ?? [];
    while (offset >= (stack.at(-1)?.endOffset ?? Number.POSITIVE_INFINITY)) stack.pop();
    return offset >= (stack.at(-1)?.startOffset ?? Number.POSITIVE_INFINITY);
  };
}
