/**
 * A replay cursor lists the source ranges that have yet to be written: `ID,0:10-20,1@3:0-5`. A partition may
 * be followed by its leader epoch.
 */
import { TopicDataError } from '../../topic-data-error.ts';
import type { ReplaySource, SourcePosition, SourceRange } from './source.ts';

const RANGE = /^(\d{1,9})(?:@(\d{1,9}))?:(\d{1,16})-(\d{1,16})$/;

interface CursorRange extends SourceRange {
  /** -1 if unknown. */
  readonly epoch: number;
}

export function encodeReplayCursor({ id, epochs }: ReplaySource, ranges: readonly SourceRange[]): string {
  const texts = ranges
    .filter(({ startOffset, endOffset }) => startOffset < endOffset)
    .sort((a, b) => a.partition - b.partition || a.startOffset - b.startOffset)
    .map(({ partition, startOffset, endOffset }) => {
      const epoch = epochs?.get(partition) ?? -1;
      return `${partition}${epoch < 0 ? '' : `@${epoch}`}:${startOffset}-${endOffset}`;
    });
  return [id, ...texts].join(',');
}

/** @throws TopicDataError */
export function decodeReplayCursor(sourceId: string, cursor: string): CursorRange[] {
  const [id, ...texts] = cursor.split(',');
  if (id !== sourceId) {
    const message = 'The cursor belongs to another source, or the topic was recreated or the file modified';
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', message);
  }
  const ranges: CursorRange[] = [];
  for (const text of texts) {
    const [, partition = 0, epoch = -1, startOffset = 0, endOffset = 0] =
      RANGE.exec(text)?.map((digits: string | undefined) => Number(digits ?? -1)) ?? [];
    const last = ranges.at(-1);
    const isOrdered = last === undefined || (partition - last.partition || startOffset - last.endOffset) >= 0;
    if (!isOrdered || startOffset >= endOffset || !Number.isSafeInteger(endOffset))
      throw new TopicDataError('invalid', 'INVALID_CURSOR', 'The cursor is malformed');
    ranges.push({ partition, epoch, startOffset, endOffset });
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
