import { partitionKey } from '../../base/partition-key.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { UsageError, parseInteger } from '../command-options.ts';
import { parseOffsetFile, parsePointInTime, type PointInTime, toEpochMs } from '../groups/reset-target.ts';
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
  | { readonly kind: 'all' }
  | { readonly kind: 'offset'; readonly offset: number }
  | PointInTime
  | { readonly kind: 'offsets'; readonly offsets: readonly (TopicPartition & { readonly offset: number })[] };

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
    return { kind: 'offset', offset: parseInteger('--offset', offset, 0, Number.MAX_SAFE_INTEGER) };
  if (fromFile !== undefined) return { kind: 'offsets', offsets: readTrimFile(fromFile) };
  if (before === undefined) return { kind: 'all' };
  return parsePointInTime('--before', before);
}

/**
 * Parses a CSV file of `topic,partition,offset` lines or the JSON format of kafka-delete-records.sh.
 * @throws UsageError if the file is malformed
 */
export function parseTrimFile(
  path: string,
  content: string,
): (TopicPartition & { readonly offset: number })[] {
  if (!content.trimStart().startsWith('{')) return parseOffsetFile(path, content, '');
  const malformedError = new UsageError(
    `invalid offset file ${path}: expected JSON such as ` +
      '{"partitions":[{"topic":"orders","partition":0,"offset":120}]}',
  );
  let parsed: unknown;
  try {
    parsed = JSON.parse(content);
  } catch {
    throw malformedError;
  }
  const { partitions } = parsed as { readonly partitions?: unknown };
  if (!Array.isArray(partitions)) throw malformedError;
  return partitions.map((entry: unknown) => {
    const { topic, partition, offset } = (entry ?? {}) as Readonly<Record<string, unknown>>;
    if (typeof topic !== 'string' || !isNonNegativeInteger(partition) || !isNonNegativeInteger(offset))
      throw malformedError;
    return { topic, partition, offset };
  });
}

function isNonNegativeInteger(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

function readTrimFile(path: string): (TopicPartition & { readonly offset: number })[] {
  const offsets = parseTrimFile(path, readTextFile(path, '--from-file'));
  const seen = new Set<string>();
  for (const { topic, partition } of offsets) {
    const key = partitionKey(topic, partition);
    if (seen.has(key))
      throw new UsageError(`${path} lists partition ${key} more than once; remove the duplicate`);
    seen.add(key);
  }
  return offsets;
}

/**
 * Computes the range to delete from each selected partition, clamped to its current offsets.
 * @throws ClientError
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
  return topicPartitions.map(({ topic, partition }, i) => {
    const first = earliest[i] ?? 0;
    const end = latest[i] ?? 0;
    const offset = Math.min(Math.max(targets[i] ?? end, first), end);
    return { topic, partition, first, offset, end };
  });
}

/** Returns the new start offset for each partition. Null means the partition's end offset. */
async function resolveTargetOffsets(
  session: Session,
  topicPartitions: readonly TopicPartition[],
  target: TrimTarget,
  fetchOffsets: (timestampMs: number) => Promise<number[]>,
): Promise<(number | null)[]> {
  switch (target.kind) {
    case 'all':
      return topicPartitions.map(() => null);
    case 'offset':
      return topicPartitions.map(() => target.offset);
    case 'offsets': {
      const byPartitionKey = new Map(
        target.offsets.map((entry) => [partitionKey(entry.topic, entry.partition), entry.offset]),
      );
      return topicPartitions.map(
        ({ topic, partition }) => byPartitionKey.get(partitionKey(topic, partition)) ?? null,
      );
    }
    case 'time':
    case 'relative': {
      const results = await fetchOffsets(toEpochMs(target, session.ports.clock.wallMs()));
      return results.map((offset) => (offset < 0 ? null : offset));
    }
  }
}
