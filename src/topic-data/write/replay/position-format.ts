/**
 * A replay's position as the committed offsets of a group. Each offset is the first that remains to be
 * written, and its metadata holds the rest as JSON. Every commit includes all partitions, because a
 * coordinator expires them separately.
 */
import type { TransactionalOffset } from '../../../client/producer/transaction-manager.ts';
import type { ReplayPosition, ReplayScope, SourceRange, StoredPosition } from './source.ts';

const VERSION = 1;
const MAX_TEXT_LENGTH = 300;

/** The fields that apply to the whole replay. Partition 0 holds them. */
interface Summary extends Pick<StoredPosition, 'written' | 'skipped' | 'times' | 'isRead'> {
  readonly description: string;
  readonly fileName?: string | undefined;
  readonly scope: ReplayScope;
  readonly partitions: number;
}

interface Entry {
  readonly version: number;
  readonly generation: number;
  readonly epoch: number;
  readonly startOffset: number;
  readonly endOffset: number;
  /** The ends of the remaining ranges, each as its distance from the one before, to keep them short. */
  readonly remaining: readonly number[];
  readonly summary?: Summary | undefined;
}

export type DescribedPosition = StoredPosition & Pick<Summary, 'description' | 'fileName' | 'scope'>;

export function encodePosition(
  { identity, scope }: ReplayPosition,
  position: StoredPosition,
): TransactionalOffset[] {
  const { generation, written, skipped, times, isRead } = position;
  const selected = position.selected.some(({ partition }) => partition === 0)
    ? position.selected
    : [{ partition: 0, epoch: -1, startOffset: 0, endOffset: 0 }, ...position.selected];
  const summary: Summary = {
    written,
    skipped,
    times,
    isRead,
    description: shorten(identity.description),
    fileName: identity.fileName && shorten(identity.fileName),
    scope,
    partitions: selected.length,
  };
  const byPartition = Map.groupBy(position.remaining, ({ partition }) => partition);
  return selected.map(({ partition, epoch, startOffset, endOffset }) => {
    const bounds = byPartition.get(partition)?.flatMap((range) => [range.startOffset, range.endOffset]) ?? [];
    const entry: Entry = {
      version: VERSION,
      generation,
      epoch,
      startOffset,
      endOffset,
      remaining: bounds.map((bound, i) => bound - (bounds[i - 1] ?? 0)),
      summary: partition === 0 ? summary : undefined,
    };
    return {
      topic: identity.topic,
      partition,
      offset: bounds[0] ?? endOffset,
      metadata: JSON.stringify(entry),
    };
  });
}

/** Returns null if another client has changed or deleted any of the offsets. */
export function decodePosition(metadataByPartition: ReadonlyMap<number, string>): DescribedPosition | null {
  const { generation, summary } = parseEntry(metadataByPartition.get(0) ?? '') ?? {};
  if (generation === undefined || summary === undefined) return null;
  const selected = [];
  const remaining: SourceRange[] = [];
  for (const [partition, metadata] of metadataByPartition) {
    const entry = parseEntry(metadata);
    if (entry?.generation !== generation) continue;
    selected.push({
      partition,
      epoch: entry.epoch,
      startOffset: entry.startOffset,
      endOffset: entry.endOffset,
    });
    for (let i = 0, endOffset = 0; i < entry.remaining.length; i += 2) {
      const startOffset = endOffset + (entry.remaining[i] as number);
      endOffset = startOffset + (entry.remaining[i + 1] as number);
      remaining.push({ partition, startOffset, endOffset });
    }
  }
  return selected.length === summary.partitions ? { ...summary, generation, selected, remaining } : null;
}

export function shorten(text: string): string {
  return text.slice(0, MAX_TEXT_LENGTH).toWellFormed();
}

function parseEntry(metadata: string): Entry | null {
  try {
    const entry = JSON.parse(metadata) as Entry | null;
    return entry?.version === VERSION ? entry : null;
  } catch {
    return null;
  }
}
