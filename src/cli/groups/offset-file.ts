import { partitionKeyOf } from '../../base/partition-key.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { type CsvRow, CsvSyntaxError, parseCsv } from '../../topic-data/csv.ts';
import { UsageError } from '../command-options.ts';

export interface FileOffset extends TopicPartition {
  readonly offset: number;
}

export interface OffsetFileOptions {
  /** Allows a leading column that names this group, as in the files that Kafka exports for several groups. */
  readonly groupId?: string;
  /** If set, the rows of other groups are skipped instead of rejected, and it receives their names. */
  readonly onSkippedGroups?: ((groupIds: readonly string[]) => void) | undefined;
  readonly minOffset?: number;
}

/**
 * Parses the rows `topic,partition,offset` of a CSV file, which may start with a header of these names in any
 * order. Another column is rejected, because it could hold the rest of an offset such as `1,200`.
 * @throws UsageError unless every row is valid
 */
export function parseOffsetFile(path: string, content: string, options: OffsetFileOptions): FileOffset[] {
  const { groupId, onSkippedGroups, minOffset = 0 } = options;
  const skipped = new Set<string>();
  const rows = readRows(path, content);
  const hasGroups = groupId !== undefined && rows[0]?.cells.length === 4;
  const columns = [...(hasGroups ? ['group'] : []), 'topic', 'partition', 'offset'];
  const header = rows[0]?.cells.map((cell) => cell.toLowerCase()) ?? [];
  const hasHeader = header.length === columns.length && columns.every((name) => header.includes(name));
  if (hasHeader) rows.shift();
  const order = hasHeader ? header : columns;
  const offsets = rows.flatMap(({ line, cells }) => {
    const [group = '', topic = '', partition = '', offset = ''] = [
      'group',
      'topic',
      'partition',
      'offset',
    ].map((name) => cells[order.indexOf(name)]);
    const isValid =
      cells.length === columns.length &&
      topic !== '' &&
      isInteger(partition, 0) &&
      isInteger(offset, minOffset);
    if (!isValid)
      throw new UsageError(`${path}:${line}: invalid row "${cells.join()}": expected ${order.join()}`);
    if (!hasGroups || group === groupId)
      return { topic, partition: Number(partition), offset: Number(offset) };
    skipped.add(group);
    if (onSkippedGroups !== undefined) return [];
    throw new UsageError(
      `${path}:${line}: the row "${cells.join()}" has four columns, so it is for group "${group}" instead of ` +
        `"${groupId}"; correct it, or use --skip-other-groups`,
    );
  });
  if (skipped.size > 0 && offsets.length === 0)
    throw new UsageError(`${path} has no offsets for group ${groupId}, only for ${[...skipped].join(', ')}`);
  checkFileOffsets(path, offsets);
  if (skipped.size > 0) onSkippedGroups?.([...skipped]);
  return offsets;
}

/** @throws UsageError if there are no offsets, or two for the same partition */
export function checkFileOffsets(path: string, offsets: readonly FileOffset[]): void {
  if (offsets.length === 0) throw new UsageError(`${path} has no offsets to apply`);
  for (const [key, entries] of Map.groupBy(offsets, partitionKeyOf))
    if (entries.length > 1)
      throw new UsageError(`${path} lists partition ${key} more than once; remove the duplicate`);
}

function readRows(path: string, content: string): CsvRow<string>[] {
  try {
    return parseCsv(content);
  } catch (error) {
    if (!(error instanceof CsvSyntaxError)) throw error;
    throw new UsageError(`${path}:${error.line}: the row ${error.message}`);
  }
}

function isInteger(text: string, min: number): boolean {
  return /^-?\d+$/.test(text) && Number.isSafeInteger(Number(text)) && Number(text) >= min;
}
