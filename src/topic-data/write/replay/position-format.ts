/**
 * A replay's position as the JSON value of a record. Everyone who may replay can read it, so it holds no
 * names and no filters.
 */
import type {
  EpochRange,
  ReplayPosition,
  ReplayScope,
  SourceRange,
  StoredPosition,
  TimeRange,
} from './source.ts';

const VERSION = 1;

export interface DescribedPosition extends StoredPosition {
  readonly conditions?: string | undefined;
  readonly scope: ReplayScope;
}

/** A partition, and then the ends of its ranges, each as its distance from the one before. */
type PackedRanges = readonly [partition: number, ...distances: number[]];

interface Value extends Omit<DescribedPosition, 'selected' | 'history' | 'remaining' | 'skipped'> {
  readonly version: number;
  readonly selected: readonly (readonly [partition: number, epoch: number, start: number, end: number])[];
  readonly history: { readonly spans: readonly PackedRanges[]; readonly times: TimeRange };
  readonly remaining: readonly PackedRanges[];
  readonly skipped: readonly PackedRanges[];
}

export function encodePosition({ identity, scope }: ReplayPosition, position: StoredPosition): string {
  return JSON.stringify({
    version: VERSION,
    ...position,
    conditions: identity.conditions,
    scope,
    selected: position.selected.map((each) => [each.partition, each.epoch, each.startOffset, each.endOffset]),
    history: { ...position.history, spans: pack(position.history.spans) },
    remaining: pack(position.remaining),
    skipped: pack(position.skipped),
  } satisfies Value);
}

/** Returns null if another program, or a later release, has written the value. */
export function decodePosition(text: string): DescribedPosition | null {
  try {
    const { version, selected, history, remaining, skipped, ...rest } = JSON.parse(text) as Value;
    if (version !== VERSION) return null;
    return {
      ...rest,
      selected: selected.map(
        ([partition, epoch, startOffset, endOffset]): EpochRange => ({
          partition,
          epoch,
          startOffset,
          endOffset,
        }),
      ),
      history: { ...history, spans: unpack(history.spans) },
      remaining: unpack(remaining),
      skipped: unpack(skipped),
    };
  } catch {
    return null;
  }
}

function pack(ranges: readonly SourceRange[]): PackedRanges[] {
  return Array.from(
    Map.groupBy(ranges, ({ partition }) => partition),
    ([partition, members]) => {
      const bounds = members.flatMap(({ startOffset, endOffset }) => [startOffset, endOffset]);
      return [partition, ...bounds.map((bound, i) => bound - (bounds[i - 1] ?? 0))];
    },
  );
}

function unpack(packed: readonly PackedRanges[]): SourceRange[] {
  const ranges: SourceRange[] = [];
  for (const [partition, ...distances] of packed)
    for (let i = 0, endOffset = 0; i < distances.length; i += 2) {
      const startOffset = endOffset + (distances[i] as number);
      endOffset = startOffset + (distances[i + 1] as number);
      ranges.push({ partition, startOffset, endOffset });
    }
  return ranges;
}
