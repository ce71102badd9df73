/**
 * A replay cursor limits a run to ranges of its source: `ID,0:10-20,1@3:0-5`. A partition may be followed by
 * its leader epoch, and the ID by `/SINCE-UNTIL` and by `+GENERATION.REPLAY`. A range that ends in `h` was
 * hidden by an open transaction, so the run reports it instead of writing what the preview could not show.
 */
import { TopicDataError } from '../../topic-data-error.ts';
import { compareRanges, intersectRanges, isEmptyRange, subtractRanges } from './ranges.ts';
import type { EpochRange, ReplaySource, SourceRange, TimeRange } from './source.ts';

const HEAD = /^([\w-]+)(?:\/(\d{1,19})?-(\d{1,19})?)?(?:\+(\d{1,9})\.([\da-f]+))?$/;
const REPLAY_DIGITS = 8;
const RANGE = /^(\d{1,9})(?:@(\d{1,9}))?:(\d{1,16})-(\d{1,16})h?$/;

export interface ReplayCursor {
  readonly times: TimeRange;
  /** See `StoredPosition`. */
  readonly generation: number;
  /** The end of the replay's ID. */
  readonly replay: string | undefined;
  /** An empty range says where a partition without records ends. */
  readonly ranges: readonly EpochRange[];
  /** A part of `ranges`. */
  readonly hidden: readonly SourceRange[];
}

/** @param remaining defaults to the entire source */
export function encodeReplayCursor(source: ReplaySource, remaining?: readonly SourceRange[]): string {
  const ranges = remaining ?? source.ranges;
  const empty =
    remaining === undefined && source.position !== null ? (source.spans ?? []).filter(isEmptyRange) : [];
  const { id, epochs, times: { since = '', until = '' } = {}, position } = source;
  const head = id + (since || until ? `/${since}-${until}` : '');
  const hidden = new Set(intersectRanges(ranges, source.unreadable?.hidden ?? []));
  const parts = [...subtractRanges(ranges, [...hidden]), ...hidden, ...empty].sort(compareRanges);
  const texts = parts.map((range) => {
    const { partition, startOffset, endOffset } = range;
    const epoch = epochs?.get(partition) ?? -1;
    return `${partition}${epoch < 0 ? '' : `@${epoch}`}:${startOffset}-${endOffset}${hidden.has(range) ? 'h' : ''}`;
  });
  return [
    position ? `${head}+${position.generation}.${position.id.slice(-REPLAY_DIGITS)}` : head,
    ...texts,
  ].join(',');
}

/** @throws TopicDataError */
export function decodeReplayCursor(sourceId: string, cursor: string | undefined): ReplayCursor | null {
  if (cursor === undefined) return null;
  const [head = '', ...texts] = cursor.split(',');
  const [, id, since, until, generation = 0, replay] = HEAD.exec(head) ?? [];
  if (id !== sourceId) {
    const message = 'The cursor belongs to another source, or the topic was recreated or the file modified';
    throw new TopicDataError('conflict', 'SOURCE_CHANGED', message);
  }
  const ranges: EpochRange[] = [];
  for (const text of texts) {
    const [, partition = 0, epoch = -1, startOffset = 0, endOffset = -1] =
      RANGE.exec(text)?.map((digits: string | undefined) => Number(digits ?? -1)) ?? [];
    const last = ranges.at(-1);
    const isOrdered = last === undefined || (partition - last.partition || startOffset - last.endOffset) >= 0;
    if (!isOrdered || startOffset > endOffset || !Number.isSafeInteger(endOffset))
      throw new TopicDataError('invalid', 'INVALID_CURSOR', 'The cursor is malformed');
    ranges.push({ partition, epoch, startOffset, endOffset });
  }
  const hidden = ranges.filter((_, i) => texts[i]?.endsWith('h'));
  return { times: { since, until }, generation: Number(generation), replay, ranges, hidden };
}
