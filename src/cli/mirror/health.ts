import { isBlocker } from '../../mirroring/catalog/problems.ts';
import { isWritablePhase } from '../../protocol/mirrors/mirror-state.ts';
import type {
  MirrorDescription,
  MirrorPartitionDescription,
  MirrorTopicDescription,
} from '../../protocol/mirrors/mirror-status.ts';

/** A topic or a mirror is in the first state that one of its parts is in. */
const STATES = [
  'stopped',
  'blocked',
  'retrying',
  'unknown',
  'paused',
  'failing-over',
  'promoting',
  'copying',
  'mirroring',
  'failed-over',
  'promoted',
  'empty',
] as const;

export type MirrorHealth = (typeof STATES)[number];

export function isFailing(state: MirrorHealth): boolean {
  return STATES.indexOf(state) <= STATES.indexOf('unknown');
}

export function partitionHealth(
  { phase }: MirrorTopicDescription,
  { stop, progress }: MirrorPartitionDescription,
): MirrorHealth {
  if (isWritablePhase(phase)) return phase;
  if (stop?.isAccepted === false && phase !== 'failing-over') return 'stopped';
  if (progress === null) return 'unknown';
  if (phase !== 'mirroring') return phase;
  if (progress.state === 'retrying' || progress.state === 'paused') return progress.state;
  if (progress.state !== 'mirroring') return 'unknown';
  return progress.syncedMs === null ? 'copying' : 'mirroring';
}

export function worstOf(states: readonly MirrorHealth[]): MirrorHealth {
  return STATES.find((state) => states.includes(state)) ?? 'empty';
}

export function mirrorHealth({ isPaused, sync, topics }: MirrorDescription): MirrorHealth {
  const states = topics.flatMap((topic) => topic.partitions.map((entry) => partitionHealth(topic, entry)));
  if (sync?.problems.some(isBlocker) === true) states.push('blocked');
  if (isCutOver(topics)) return worstOf(states);
  if (isPaused) states.push('paused');
  else if (sync === null || sync.topicsSyncedMs === null || sync.groupsSyncedMs === null)
    states.push('unknown');
  return worstOf(states);
}

/** Whether the mirror has everything that the source had at `timeMs`, by the brokers' clocks. */
export function isCaughtUp(mirror: MirrorDescription, timeMs: number): boolean {
  if (isFailing(mirrorHealth(mirror))) return false;
  if (isCutOver(mirror.topics)) return true;
  for (const { phase, partitions } of mirror.topics)
    for (const { progress } of isWritablePhase(phase) ? [] : partitions)
      if ((progress?.syncedMs ?? 0) < timeMs) return false;
  const syncedMs = Math.min(mirror.sync?.topicsSyncedMs ?? 0, mirror.sync?.groupsSyncedMs ?? 0);
  return mirror.topics.length > 0 && syncedMs >= timeMs;
}

export function isCutOver(topics: readonly MirrorTopicDescription[]): boolean {
  return topics.length > 0 && topics.every(({ phase }) => isWritablePhase(phase));
}
