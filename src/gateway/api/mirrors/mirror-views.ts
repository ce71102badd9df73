/** Condenses the brokers' description of a mirror. A total is unknown if any of its parts is. */
import { isWritablePhase, type MirrorSeal } from '../../../protocol/mirrors/mirror-state.ts';
import type {
  MirrorDescription,
  MirrorPartitionDescription,
  MirrorTopicDescription,
} from '../../../protocol/mirrors/mirror-status.ts';
import { toInt64 } from '../topics/partial-results.ts';
import {
  type MirrorDetail,
  type MirrorPartition,
  type MirrorProblem,
  MirrorState,
  type MirrorSummary,
  type MirrorTotals,
} from './model.ts';

const SYNC_UNKNOWN: MirrorProblem = {
  code: 'sync-unknown',
  severity: 'warning',
  topic: null,
  message: 'The broker that copies topics, configs and group offsets did not report its status.',
};

export function toSummary(mirror: MirrorDescription): MirrorSummary {
  const { name, settings, isPaused, topics } = mirror;
  const bucket = settings['remote.storage'];
  return {
    name,
    sourceKind: bucket === undefined ? 'cluster' : 'bucket',
    source: bucket ?? settings['bootstrap.servers'] ?? '',
    isPaused,
    topicCount: topics.length,
    problemCount: problemsOf(mirror).length,
    ...totalsOf(topics),
  };
}

export function toDetail(mirror: MirrorDescription): MirrorDetail {
  const { sourceClusterId, settings, sync } = mirror;
  const newest = new Map(sync?.newestRecords.map(({ topic, timestampMs }) => [topic, timestampMs]));
  return {
    ...toSummary(mirror),
    sourceClusterId,
    settings,
    groupsSyncedMs: sync?.groupsSyncedMs ?? null,
    groupCount: sync === null || sync.groupsSyncedMs === null ? null : sync.groupCount,
    backupMs: sync?.backupMs ?? null,
    topics: mirror.topics.map((topic) => ({
      name: topic.name,
      isWritable: isWritablePhase(topic.phase),
      isPaused: topic.isPaused,
      newestRecordMs: newest.get(topic.name) ?? null,
      ...totalsOf([topic]),
    })),
    problems: problemsOf(mirror),
  };
}

export function toPartitions(topic: MirrorTopicDescription): MirrorPartition[] {
  const isWritable = isWritablePhase(topic.phase);
  return topic.partitions.map((described) => {
    const { partition, progress, stop, synced, skipped } = described;
    // A promotion that was rolled back leaves its seal behind.
    const seal = isWritable ? described.seal : null;
    const loss = isWritable ? null : (stop?.loss ?? null);
    return {
      topic: topic.name,
      partition,
      state: stateOf(topic, described),
      lagRecords: toInt64(progress?.lagRecords),
      lagMs: progress?.lagMs ?? null,
      endOffset: toInt64(seal?.endOffset ?? progress?.highWatermark),
      sourceEndOffset: toInt64((seal ?? progress)?.sourceEndOffset),
      syncedMs: progress?.syncedMs ?? synced?.timeMs ?? null,
      problem: problemOf(described),
      loss: stop &&
        loss && {
          cause: stop.cause,
          startOffset: String(loss.startOffset),
          endOffset: String(loss.endOffset),
        },
      skippedOffsets: String(skipped?.totalCount ?? 0),
      failover: topic.phase === 'failed-over' && seal !== null ? toFailover(seal) : null,
    };
  });
}

function toFailover(seal: MirrorSeal): MirrorPartition['failover'] {
  const { sourceEndOffset, endOffset } = seal;
  return {
    missingOffsets: sourceEndOffset === null ? null : String(Math.max(sourceEndOffset - endOffset, 0)),
    abortedTransactionCount: seal.openTransactionCount,
    abortedTransactions: seal.openTransactions.map(({ sourceProducerId, firstOffset }) => ({
      sourceProducerId: String(sourceProducerId),
      firstOffset: String(firstOffset),
    })),
  };
}

function stateOf(
  { phase }: MirrorTopicDescription,
  { stop, progress }: MirrorPartitionDescription,
): MirrorState {
  if (phase !== 'mirroring') return phase;
  if (stop !== null) return 'stopped';
  const state = progress?.state ?? 'unknown';
  // The leader's metadata is then older or newer than the description's.
  return state === 'sealing' || state === 'sealed' ? 'unknown' : state;
}

function totalsOf(topics: readonly MirrorTopicDescription[]): MirrorTotals {
  const states = topics.flatMap((topic) => topic.partitions.map((each) => stateOf(topic, each)));
  const mirrored = topics.flatMap(({ phase, partitions }) => (isWritablePhase(phase) ? [] : partitions));
  const combine = (field: 'lagRecords' | 'lagMs', add: (a: number, b: number) => number): number | null => {
    const known = mirrored.flatMap(({ progress }) => progress?.[field] ?? []);
    return known.length === 0 || known.length < mirrored.length ? null : known.reduce((a, b) => add(a, b));
  };
  return {
    partitionCount: states.length,
    states: MirrorState.options
      .map((state) => ({ state, partitionCount: states.filter((each) => each === state).length }))
      .filter(({ partitionCount }) => partitionCount > 0),
    lagRecords: toInt64(combine('lagRecords', (a, b) => a + b)),
    lagMs: combine('lagMs', Math.max),
  };
}

function problemsOf({ topics, sync }: MirrorDescription): MirrorProblem[] {
  const mirrored = topics.filter(({ phase }) => !isWritablePhase(phase));
  return [...(sync?.problems ?? [SYNC_UNKNOWN]), ...mirrored.flatMap(topicProblems)].sort(
    (a, b) => Number(b.severity === 'blocker') - Number(a.severity === 'blocker'),
  );
}

function topicProblems({
  name: topic,
  partitions,
  phase,
  rollbackReason,
}: MirrorTopicDescription): MirrorProblem[] {
  const affected = partitions.filter((each) => problemOf(each) !== null);
  const problems: MirrorProblem[] = [];
  for (const [code, [first, ...others]] of Map.groupBy(affected, ({ stop }) => stop?.cause ?? 'retrying')) {
    if (first === undefined) continue;
    const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
    const message = `Partition ${first.partition}${more}: ${problemOf(first)}`;
    problems.push({ code, severity: first.stop === null ? 'warning' : 'blocker', topic, message });
  }
  if (phase === 'mirroring' && rollbackReason !== null) {
    const message = `The last promotion was rolled back: ${rollbackReason}`;
    problems.push({ code: 'rolled-back', severity: 'warning', topic, message });
  }
  return problems;
}

function problemOf({ stop, progress }: MirrorPartitionDescription): string | null {
  return stop?.message ?? progress?.problem ?? null;
}
