import { BrokerError } from '../../base/broker-error.ts';
import { partitionKeyOf } from '../../base/partition-key.ts';
import { toEpochMs } from '../../base/time.ts';
import {
  applyOffsetReset,
  checkGroupInactive,
  type OffsetTarget,
  planOffsetReset,
  suggestClamp,
} from '../../client/admin/groups/offset-reset.ts';
import type { TopicPartition } from '../../client/consumer-protocol.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { formatTable } from '../output/table.ts';
import { printWarning } from '../schemas/warning.ts';
import { readTextFile } from '../text-file.ts';
import { type GroupSession, withGroupSession } from './group-session.ts';
import { GROUP_TYPES } from './list.ts';
import { type FileOffset, parseOffsetFile } from './offset-file.ts';
import { parseResetTarget, type ResetFlags, type ResetTarget } from './reset-target.ts';
import { resolveTopicArguments } from './topic-argument.ts';

export interface ResetOffsetsFlags extends ConnectionFlags, ResetFlags {
  readonly topic?: readonly string[];
  readonly allTopics?: boolean;
  readonly skipOtherGroups?: boolean;
  readonly clamp?: boolean;
  readonly export?: boolean;
  readonly execute?: boolean;
  readonly type?: string;
  /** Set by `kafka-consumer-groups`, not by an option. */
  readonly formatPlan?: typeof formatChanges;
  /** Set by `kafka-consumer-groups`, whose `--all-topics` shifts only the committed offsets, if any. */
  readonly isKafkaScript?: boolean;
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
  const file = target.kind === 'file' ? readOffsetFile(target.path, groupId, flags) : null;
  checkSelection(flags, file !== null);
  await withGroupSession(flags, async (session) => {
    const { groups } = session;
    const type = await checkGroupInactive(groups, groupId);
    const isShare = (flags.type ?? type) === 'share';
    if (type !== null && isShare !== (type === 'share'))
      throw new UsageError(`invalid --type ${flags.type}: ${groupId} is a ${type} group`);
    const readOffsets = async () => {
      if (!isShare) return await groups.committedOffsets(groupId);
      return type === null ? [] : await groups.shareOffsets.describe(groupId);
    };
    const committed = await readOffsets();
    const topicArguments = file?.map(({ topic, partition }) => `${topic}:${partition}`) ?? flags.topic ?? [];
    const { allTopics = false, isKafkaScript = false, clamp } = flags;
    if (allTopics && committed.length === 0 && !isKafkaScript)
      throw new BrokerError(
        'NO_OFFSET',
        `group ${groupId} ${type === null ? 'does not exist' : 'has no committed offsets'}, so --all-topics ` +
          'selects nothing; check its name, or use --topic',
      );
    const implied = isKafkaScript && target.kind === 'shift' ? committed : null;
    const partitions = allTopics ? implied : await resolveTopicArguments(session, topicArguments);
    const nowMs = session.ports.clock.wallMs();
    const offsetTarget = toOffsetTarget(target, file ?? [], nowMs);
    const plan = await planOffsetReset(session.admin, partitions, offsetTarget, committed, {
      nowMs,
      clamp,
    }).catch((error: unknown) => suggestClamp(error, '--clamp'));
    if (type === null && !isKafkaScript)
      session.note(`Group ${groupId} does not exist; the reset creates it.`);
    for (const entry of plan.filter(({ requested, offset }) => requested !== offset))
      session.note(
        `odradek: offset ${entry.requested} is out of range for ${partitionKeyOf(entry)} ` +
          `(${entry.startOffset} to ${entry.endOffset}); using ${entry.offset} instead`,
      );
    const planned = plan.map(({ topic, partition, current, offset }) => ({
      topic,
      partition,
      current,
      offset,
    }));
    const failed = new Set<string>();
    if (flags.execute === true) {
      const group = { groupId, type: isShare ? 'share' : 'classic' } as const;
      const results = await applyOffsetReset(
        { admin: session.admin, clock: session.ports.clock, groups, group },
        plan,
      );
      for (const result of results) {
        if (result.error === null) continue;
        failed.add(partitionKeyOf(result));
        session.fail(result.error);
      }
    }
    const applied = planned.filter((entry) => !failed.has(partitionKeyOf(entry)));
    if (applied.length > 0 || failed.size === 0) printPlan(session, applied, flags);
  });
}

function readOffsetFile(path: string, groupId: string, flags: ResetOffsetsFlags): FileOffset[] {
  const report = (groupIds: readonly string[]): void =>
    printWarning(`Skipped the rows of other groups in ${path}: ${groupIds.join(', ')}`);
  const onSkippedGroups = flags.skipOtherGroups === true ? report : undefined;
  return parseOffsetFile(path, readTextFile(path, '--from-file'), { groupId, onSkippedGroups });
}

/** @throws UsageError */
function checkSelection(flags: ResetOffsetsFlags, hasFile: boolean): void {
  const hasTopicOptions = flags.topic !== undefined || flags.allTopics === true;
  if (hasFile && hasTopicOptions)
    throw new UsageError(
      '--from-file already lists the partitions and cannot be combined with --topic or --all-topics',
    );
  if (!hasFile && !hasTopicOptions)
    throw new UsageError('no partitions specified; use --topic TOPIC, --topic TOPIC:0,1 or --all-topics');
  if (flags.type !== undefined && !GROUP_TYPES.includes(flags.type))
    throw new UsageError(`invalid --type "${flags.type}": expected one of ${GROUP_TYPES.join(', ')}`);
}

function toOffsetTarget(target: ResetTarget, file: readonly FileOffset[], nowMs: number): OffsetTarget {
  if (target.kind === 'relative') return { kind: 'time', timeMs: toEpochMs(target, nowMs) };
  if (target.kind !== 'file') return target;
  return { kind: 'explicit', offsets: new Map(file.map((entry) => [partitionKeyOf(entry), entry.offset])) };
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
  for (const line of (flags.formatPlan ?? formatChanges)(planned)) session.out(line);
  if (flags.execute !== true)
    session.note('Dry run: no offsets were changed. Add --execute to apply the reset.');
}

function formatChanges(planned: readonly PlannedOffset[]): string[] {
  const rows = planned.map(({ topic, partition, current, offset }) => [
    topic,
    partition,
    current,
    offset,
    current === null ? null : offset - current,
  ]);
  return formatTable(['TOPIC', 'PARTITION', 'CURRENT', 'NEW', 'CHANGE'], rows);
}
