import { BrokerError } from '../../base/broker-error.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { OffsetSpec } from '../../client/list-offsets.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { tableLines } from '../table.ts';
import { readTextFile } from '../text-file.ts';
import { mustBeInactive } from './describe.ts';
import { type GroupSession, inGroupSession } from './group-session.ts';
import { parseOffsetFile, parseReset, type ResetFlags, type ResetTarget } from './reset-target.ts';
import { partitionsOf } from './topic-argument.ts';

export interface ResetOffsetsFlags extends ConnectionFlags, ResetFlags {
  readonly topic?: readonly string[];
  readonly allTopics?: boolean;
  readonly export?: boolean;
  readonly execute?: boolean;
}

/** The planned offset change for one partition. */
interface PlannedOffset extends TopicPartition {
  /** Null if the group has no committed offset. */
  readonly current: number | null;
  readonly offset: number;
}

/** Implements `odradek groups reset-offsets`. */
export async function resetOffsets(groupId: string, flags: ResetOffsetsFlags): Promise<void> {
  const target = parseReset(flags);
  const file =
    target.kind === 'file'
      ? parseOffsetFile(target.path, readTextFile(target.path, '--from-file'), groupId)
      : null;
  const named = flags.topic !== undefined || flags.allTopics === true;
  if (file !== null && named)
    throw new UsageError(
      '--from-file already lists the partitions and cannot be combined with --topic or --all-topics',
    );
  if (file === null && !named)
    throw new UsageError('no partitions specified; use --topic TOPIC, --topic TOPIC:0,1 or --all-topics');
  await inGroupSession(flags, async (session) => {
    await mustBeInactive(session, groupId);
    const committed = await session.groups.committedOffsets(groupId);
    const current = new Map(committed.map((one) => [keyOf(one), one.offset]));
    const places =
      file ?? (flags.allTopics === true ? committed : await partitionsOf(session, flags.topic ?? []));
    const wanted = file === null ? null : new Map(file.map((one) => [keyOf(one), one.offset]));
    const planned = await plan(session, places, target, { current, wanted });
    if (flags.execute === true) await commit(session, groupId, planned);
    print(session, planned, flags);
  });
}

interface Known {
  readonly current: ReadonlyMap<string, number>;
  /** Offsets from `--from-file`, or null without that option. */
  readonly wanted: ReadonlyMap<string, number> | null;
}

/** Computes the new offset for each partition, clamped to the partition's valid range. */
async function plan(
  session: GroupSession,
  places: readonly TopicPartition[],
  target: ResetTarget,
  { current, wanted }: Known,
): Promise<PlannedOffset[]> {
  if (places.length === 0) return [];
  const lookUp = async (timestampMs: number) => {
    const found = await session.admin.listOffsets(
      places.map(({ topic, partition }) => ({ topic, partition, timestampMs })),
    );
    return found.map(({ offset }) => offset);
  };
  const earliest = await lookUp(OffsetSpec.EARLIEST);
  const latest = await lookUp(OffsetSpec.LATEST);
  const timeMs =
    target.kind === 'time'
      ? target.timeMs
      : target.kind === 'ago'
        ? session.ports.clock.wallMs() - target.ms
        : null;
  const byTime = timeMs === null ? null : await lookUp(timeMs);
  return places.map((place, i) => {
    const key = keyOf(place);
    const first = earliest[i] ?? 0;
    const end = latest[i] ?? 0;
    const now = current.get(key) ?? null;
    const offset = wish(
      target,
      { first, end, now, timed: byTime?.[i] ?? -1, filed: wanted?.get(key) ?? end },
      key,
    );
    const nearest = target.kind === 'current' ? offset : Math.min(Math.max(offset, first), end);
    if (nearest !== offset)
      session.note(
        `odradek: offset ${offset} is out of range for ${key} (${first} to ${end}); using ` +
          `${nearest} instead`,
      );
    return { topic: place.topic, partition: place.partition, current: now, offset: nearest };
  });
}

interface Place {
  readonly first: number;
  readonly end: number;
  readonly now: number | null;
  readonly timed: number;
  readonly filed: number;
}

function wish(target: ResetTarget, { first, end, now, timed, filed }: Place, key: string): number {
  switch (target.kind) {
    case 'earliest':
      return first;
    case 'latest':
      return end;
    case 'current':
      return now ?? end;
    case 'offset':
      return target.offset;
    case 'shift':
      if (now !== null) return now + target.count;
      throw new BrokerError(
        'NO_OFFSET',
        `cannot shift ${key}: the group has no committed offset for this partition`,
      );
    case 'time':
    case 'ago':
      return timed < 0 ? end : timed;
    case 'file':
      return filed;
  }
}

async function commit(
  session: GroupSession,
  groupId: string,
  planned: readonly PlannedOffset[],
): Promise<void> {
  if (planned.length === 0) return;
  const outcomes = await session.groups.commitOffsets(groupId, planned);
  for (const { error } of outcomes) if (error !== null) session.fail(error);
}

function print(session: GroupSession, planned: readonly PlannedOffset[], flags: ResetOffsetsFlags): void {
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
  for (const line of tableLines(['TOPIC', 'PARTITION', 'CURRENT', 'NEW', 'CHANGE'], rows)) session.out(line);
  if (flags.execute !== true)
    session.note('Dry run: no offsets were changed. Add --execute to apply the reset.');
}

function keyOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
