import { assert } from '../../base/assert.ts';
import { partitionKeyOf } from '../../base/partition-key.ts';
import { parsePointInTime, type PointInTime, toEpochMs } from '../../base/time.ts';
import { checkDeletionOffset, END_OF_LOG } from '../../client/admin/delete-records.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { UsageError, parseInteger } from '../command-options.ts';
import { checkFileOffsets, type FileOffset, parseOffsetFile } from '../groups/offset-file.ts';
import { resolveTopicArguments } from '../groups/topic-argument.ts';
import type { Session } from '../session.ts';
import { readTextFile } from '../text-file.ts';

/** Mutually exclusive options that select the records to delete. Exactly one is required. */
export interface TrimTargetFlags {
  readonly offset?: string;
  readonly before?: string;
  readonly all?: boolean;
  readonly fromFile?: string;
}

export type TrimTarget =
  | { readonly kind: 'offset'; readonly offset: number }
  | PointInTime
  | { readonly kind: 'offsets'; readonly offsets: readonly FileOffset[] };

/** Offsets in `[first, offset)` are deleted and offsets in `[offset, end)` are kept. */
export interface PlannedTrim extends TopicPartition {
  readonly first: number;
  readonly offset: number;
  readonly end: number;
}

/** @throws UsageError unless exactly one target option is set */
export function parseTrimTarget({ offset, before, all, fromFile }: TrimTargetFlags): TrimTarget {
  const specifiedOptions = [offset, before, all === true ? '' : undefined, fromFile].filter(
    (value) => value !== undefined,
  );
  if (specifiedOptions.length !== 1)
    throw new UsageError('specify exactly one of --offset, --before, --all or --from-file');
  if (offset !== undefined)
    return { kind: 'offset', offset: parseInteger('--offset', offset, END_OF_LOG, Number.MAX_SAFE_INTEGER) };
  if (fromFile !== undefined)
    return { kind: 'offsets', offsets: parseTrimFile(fromFile, readTextFile(fromFile, '--from-file')) };
  if (before === undefined) return { kind: 'offset', offset: END_OF_LOG };
  return parsePointInTime('--before', before);
}

/**
 * Parses a CSV file of `topic,partition,offset` lines or the JSON format of kafka-delete-records.sh.
 * @throws UsageError if the file is malformed
 */
function parseTrimFile(path: string, content: string): FileOffset[] {
  if (!content.trimStart().startsWith('{')) return parseOffsetFile(path, content, { minOffset: END_OF_LOG });
  const malformed = (cause: string): UsageError =>
    new UsageError(
      `invalid offset file ${path}: ${cause}; expected JSON such as ` +
        '{"partitions":[{"topic":"orders","partition":0,"offset":120}]}',
    );
  let parsed: unknown;
  try {
    parsed = JSON.parse(content);
  } catch (error) {
    throw malformed((error as SyntaxError).message);
  }
  const { partitions } = parsed as { readonly partitions?: unknown };
  if (!Array.isArray(partitions)) throw malformed('it has no list of partitions');
  const offsets = partitions.map((entry: unknown) => {
    const { topic, partition, offset } = (entry ?? {}) as Readonly<Record<string, unknown>>;
    if (typeof topic !== 'string' || !isInteger(partition, 0) || !isInteger(offset, END_OF_LOG))
      throw malformed(`cannot apply the entry ${JSON.stringify(entry)}`);
    return { topic, partition, offset };
  });
  checkFileOffsets(path, offsets);
  return offsets;
}

function isInteger(value: unknown, min: number): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= min;
}

/**
 * Computes the range to delete from each selected partition.
 * @throws ClientError if an offset is beyond the end of its partition
 * @throws UsageError if the time is in the future
 */
export async function planTrim(
  session: Session,
  args: readonly string[],
  target: TrimTarget,
): Promise<PlannedTrim[]> {
  const fileOffsets = target.kind === 'offsets' ? target.offsets : null;
  const topicPartitions = await resolveTopicArguments(
    session,
    fileOffsets?.map(({ topic, partition }) => `${topic}:${partition}`) ?? args,
  );
  if (topicPartitions.length === 0) return [];
  const fetchOffsets = async (timestampMs: number) => {
    const queries = topicPartitions.map(({ topic, partition }) => ({ topic, partition, timestampMs }));
    return (await session.admin.listOffsets(queries)).map(({ offset }) => offset);
  };
  const earliest = await fetchOffsets(OffsetSpec.EARLIEST);
  // Fetch the end offsets before resolving the target, so that records produced in the meantime are not
  // deleted.
  const latest = await fetchOffsets(OffsetSpec.LATEST);
  const targets = await resolveTargetOffsets(session, topicPartitions, target, fetchOffsets);
  const isByTime = target.kind === 'time' || target.kind === 'relative';
  return topicPartitions.map(({ topic, partition }, i) => {
    const [first, end, requested] = [earliest[i], latest[i], targets[i]];
    assert(
      first !== undefined && end !== undefined && requested !== undefined,
      'every partition has offsets',
    );
    // A search by time can find a record that was produced after the end offset was fetched.
    if (!isByTime) checkDeletionOffset({ topic, partition, offset: requested }, end);
    const offset = requested === END_OF_LOG ? end : Math.min(Math.max(requested, first), end);
    return { topic, partition, first, offset, end };
  });
}

/** Returns the new start offset of each partition, or `END_OF_LOG`. */
async function resolveTargetOffsets(
  session: Session,
  topicPartitions: readonly TopicPartition[],
  target: TrimTarget,
  fetchOffsets: (timestampMs: number) => Promise<number[]>,
): Promise<(number | undefined)[]> {
  if (target.kind === 'offset') return topicPartitions.map(() => target.offset);
  if (target.kind === 'offsets') {
    const offsets = new Map(target.offsets.map((entry) => [partitionKeyOf(entry), entry.offset]));
    return topicPartitions.map((entry) => offsets.get(partitionKeyOf(entry)));
  }
  const nowMs = session.ports.clock.wallMs();
  const timeMs = toEpochMs(target, nowMs);
  if (timeMs > nowMs)
    throw new UsageError(
      `--before ${new Date(timeMs).toISOString()} is in the future; use --all to delete all records`,
    );
  return (await fetchOffsets(timeMs)).map((offset) => (offset < 0 ? END_OF_LOG : offset));
}
