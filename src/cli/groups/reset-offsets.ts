import { BrokerError } from '../../base/broker-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { readTextFile } from '../text-file.ts';
import { checkGroupInactive } from './describe.ts';
import { type GroupSession, withGroupSession } from './group-session.ts';
import { GROUP_TYPES } from './list.ts';
import { parseOffsetFile, parseResetTarget, type ResetFlags, type ResetTarget } from './reset-target.ts';
import { resolveTopicArguments } from './topic-argument.ts';

export interface ResetOffsetsFlags extends ConnectionFlags, ResetFlags {
  readonly topic?: readonly string[];
  readonly allTopics?: boolean;
  readonly export?: boolean;
  readonly execute?: boolean;
  readonly type?: string;
}

/** The planned offset change for one partition. */
interface PlannedOffset extends TopicPartition {
  /** Null if the group has no committed offset. */
  readonly current: number | null;
  readonly offset: number;
}

/** Implements `odradek groups reset-offsets`. */
export async function resetOffsets(groupId: string, flags: ResetOffsetsFlags): Promise<void> {
  const target = parseResetTarget(flags);
  const file =
    target.kind === 'file'
      ? parseOffsetFile(target.path, readTextFile(target.path, '--from-file'), groupId)
      : null;
  const hasTopicOptions = flags.topic !== undefined || flags.allTopics === true;
  if (file !== null && hasTopicOptions)
    throw new UsageError(
      '--from-file already lists the partitions and cannot be combined with --topic or --all-topics',
    );
  if (file === null && !hasTopicOptions)
    throw new UsageError('no partitions specified; use --topic TOPIC, --topic TOPIC:0,1 or --all-topics');
  if (flags.type !== undefined && !GROUP_TYPES.includes(flags.type))
    throw new UsageError(`invalid --type "${flags.type}": expected one of ${GROUP_TYPES.join(', ')}`);
  await withGroupSession(flags, async (session) => {
    const { groups } = session;
    const type = await checkGroupInactive(session, groupId);
    const isShare = (flags.type ?? type) === 'share';
    if (type !== null && isShare !== (type === 'share'))
      throw new UsageError(`invalid --type ${flags.type}: ${groupId} is a ${type} group`);
    const readOffsets = async () => {
      if (!isShare) return await groups.committedOffsets(groupId);
      return type === null ? [] : await groups.shareOffsets.describe(groupId);
    };
    const committed = await readOffsets();
    const current = new Map(committed.map((entry) => [partitionKey(entry), entry.offset]));
    const partitions =
      file ??
      (flags.allTopics === true ? committed : await resolveTopicArguments(session, flags.topic ?? []));
    const fileOffsets =
      file === null ? null : new Map(file.map((entry) => [partitionKey(entry), entry.offset]));
    const planned = await planReset(session, partitions, target, { current, fileOffsets });
    if (flags.execute === true && planned.length > 0) {
      const results = await (isShare
        ? groups.shareOffsets.alter(groupId, planned)
        : groups.commitOffsets(groupId, planned));
      for (const { error } of results) if (error !== null) session.fail(error);
    }
    printPlan(session, planned, flags);
  });
}

interface KnownOffsets {
  readonly current: ReadonlyMap<string, number>;
  /** Offsets from `--from-file`, or null without that option. */
  readonly fileOffsets: ReadonlyMap<string, number> | null;
}

/**
 * Computes the new offset for each partition, clamped to the partition's valid range except with
 * `--to-current`.
 */
async function planReset(
  session: GroupSession,
  partitions: readonly TopicPartition[],
  target: ResetTarget,
  { current, fileOffsets }: KnownOffsets,
): Promise<PlannedOffset[]> {
  if (partitions.length === 0) return [];
  const fetchOffsets = async (timestampMs: number) => {
    const results = await session.admin.listOffsets(
      partitions.map(({ topic, partition }) => ({ topic, partition, timestampMs })),
    );
    return results.map(({ offset }) => offset);
  };
  const earliest = await fetchOffsets(OffsetSpec.EARLIEST);
  const latest = await fetchOffsets(OffsetSpec.LATEST);
  const timeMs =
    target.kind === 'time'
      ? target.timeMs
      : target.kind === 'relative'
        ? session.ports.clock.wallMs() - target.ms
        : null;
  const byTime = timeMs === null ? null : await fetchOffsets(timeMs);
  return partitions.map((topicPartition, i) => {
    const key = partitionKey(topicPartition);
    const startOffset = earliest[i] ?? 0;
    const endOffset = latest[i] ?? 0;
    const committedOffset = current.get(key) ?? null;
    const offset = targetOffset(
      target,
      {
        startOffset,
        endOffset,
        committedOffset,
        offsetForTime: byTime?.[i] ?? -1,
        fileOffset: fileOffsets?.get(key) ?? endOffset,
      },
      key,
    );
    // `--to-current` keeps the committed offset even if it is out of range.
    const clamped = target.kind === 'current' ? offset : Math.min(Math.max(offset, startOffset), endOffset);
    if (clamped !== offset)
      session.note(
        `odradek: offset ${offset} is out of range for ${key} (${startOffset} to ${endOffset}); using ` +
          `${clamped} instead`,
      );
    return {
      topic: topicPartition.topic,
      partition: topicPartition.partition,
      current: committedOffset,
      offset: clamped,
    };
  });
}

interface PartitionOffsets {
  readonly startOffset: number;
  readonly endOffset: number;
  readonly committedOffset: number | null;
  /** -1 if no record is at or after the target time, or the target is not a time. */
  readonly offsetForTime: number;
  readonly fileOffset: number;
}

function targetOffset(
  target: ResetTarget,
  { startOffset, endOffset, committedOffset, offsetForTime, fileOffset }: PartitionOffsets,
  key: string,
): number {
  switch (target.kind) {
    case 'earliest':
      return startOffset;
    case 'latest':
      return endOffset;
    case 'current':
      return committedOffset ?? endOffset;
    case 'offset':
      return target.offset;
    case 'shift':
      if (committedOffset !== null) return committedOffset + target.count;
      throw new BrokerError(
        'NO_OFFSET',
        `cannot shift ${key}: the group has no committed offset for this partition`,
      );
    case 'time':
    case 'relative':
      return offsetForTime < 0 ? endOffset : offsetForTime;
    case 'file':
      return fileOffset;
  }
}

function printPlan(session: GroupSession, planned: readonly PlannedOffset[], flags: ResetOffsetsFlags): void {
  if (session.json) {
    session.out(JSON.stringify({ executed: flags.execute === true, offsets: planned }, null, 2));
    return;
  }
  if (flags.export === true) {
    for (const { topic, partition, offset } of planned) session.out(`${topic},${partition},${offset}`);
    return;
  }
  if (planned.length === 0) {
    session.note('The group has no committed offsets.');
    return;
  }
  const rows = planned.map(({ topic, partition, current, offset }) => [
    topic,
    partition,
    current,
    offset,
    current === null ? null : offset - current,
  ]);
  for (const line of formatTable(['TOPIC', 'PARTITION', 'CURRENT', 'NEW', 'CHANGE'], rows)) session.out(line);
  if (flags.execute !== true)
    session.note('Dry run: no offsets were changed. Add --execute to apply the reset.');
}

function partitionKey({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
