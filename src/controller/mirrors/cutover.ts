/** Phase changes (see `MirrorPhase`). If one topic of a command cannot change its phase, none does. */
import { ErrorCode } from '../../base/errors.ts';
import type { Steps } from '../../base/steps.ts';
import { mirrorEntries, parsePartitionState } from '../../metadata/mirrors/mirror-records.ts';
import type { CommandOf } from '../../protocol/mirrors/mirror-commands.ts';
import type {
  MirrorPartitionState,
  MirrorPhase,
  MirrorTopicState,
} from '../../protocol/mirrors/mirror-state.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import type { ControllerContext } from '../controller-context.ts';
import { type ApiError, apiError } from '../controller-request.ts';
import {
  type AttachedTopic,
  attachedTopic,
  changePartitionStates,
  ITEMS_PER_STEP,
  markerRecord,
  nextPart,
  type Outcome,
  type RecordGroup,
  staleError,
  stateRecord,
} from './mirror-changes.ts';

interface Transition {
  readonly from: readonly MirrorPhase[];
  /** The phases in which a retry finds the command applied. */
  readonly applied: readonly MirrorPhase[];
}

const TRANSITIONS = {
  promote: { from: ['mirroring'], applied: ['promoting', 'promoted'] },
  failover: { from: ['mirroring', 'promoting'], applied: ['failing-over', 'failed-over'] },
  complete: { from: ['promoting', 'failing-over'], applied: ['promoted', 'failed-over'] },
  rollBack: { from: ['promoting'], applied: ['mirroring'] },
} as const satisfies Record<string, Transition>;

const MAX_REASON_LENGTH = 1000;

export function* beginCutover(
  context: ControllerContext,
  command: CommandOf<'begin-cutover'>,
): Steps<Outcome> {
  const pending = yield* pendingTopics(context, command, TRANSITIONS[command.mode]);
  if ('errorCode' in pending) return pending;
  const change = { phase: TRANSITIONS[command.mode].applied[0], rollbackReason: null };
  return yield* nextPart(pending.map((topic) => [phaseRecord(command.mirror, topic, change)]));
}

export function* completeCutover(
  context: ControllerContext,
  command: CommandOf<'complete-cutover'>,
): Steps<Outcome> {
  const pending = yield* pendingTopics(context, command, TRANSITIONS.complete);
  if ('errorCode' in pending) return pending;
  const groups: RecordGroup[] = [];
  for (const attached of pending) {
    const { topic, state } = attached;
    const entries = mirrorEntries(context.state.image.configs, command.mirror, topic.name);
    for (const [partition, { leaderEpoch }] of topic.partitions) {
      const problem = sealProblem(state, parsePartitionState(entries.get(String(partition))), leaderEpoch);
      if (problem !== null)
        return apiError(ErrorCode.INVALID_UPDATE_VERSION, `Partition ${topic.name}-${partition} ${problem}.`);
      if (partition % ITEMS_PER_STEP === 0) yield;
    }
    const phase = state.phase === 'promoting' ? 'promoted' : 'failed-over';
    groups.push([
      phaseRecord(command.mirror, attached, { phase, isPaused: false }),
      markerRecord(topic.name, null),
    ]);
  }
  return yield* nextPart(groups);
}

export function* rollBack(context: ControllerContext, command: CommandOf<'roll-back'>): Steps<Outcome> {
  const pending = yield* pendingTopics(context, command, TRANSITIONS.rollBack);
  if ('errorCode' in pending) return pending;
  const rollbackReason = command.reason.slice(0, MAX_REASON_LENGTH);
  const records: MetadataRecord[] = [];
  for (const attached of pending) {
    // Not atomic: a seal that survives a controller failover has an old generation, and so no effect.
    records.push(phaseRecord(command.mirror, attached, { phase: 'mirroring', rollbackReason }));
    yield* changePartitionStates(context, [command.mirror, attached.topic.name], records, ({ seal }) =>
      seal === null ? null : { seal: null },
    );
  }
  return { records };
}

/** Returns the topics to which the command has not been applied yet. */
function* pendingTopics(
  context: ControllerContext,
  { mirror, topics }: Pick<CommandOf<'complete-cutover'>, 'mirror' | 'topics'>,
  { from, applied }: Transition,
): Steps<AttachedTopic[] | ApiError> {
  const pending: AttachedTopic[] = [];
  for (const [i, fence] of topics.entries()) {
    const attached = attachedTopic(context, mirror, fence.topic);
    if (attached?.topic.id !== fence.topicId) return staleError(fence.topic);
    const { phase, generation } = attached.state;
    if (generation === fence.generation && from.includes(phase)) pending.push(attached);
    else if (generation < fence.generation || !applied.includes(phase)) return staleError(fence.topic);
    if ((i + 1) % ITEMS_PER_STEP === 0) yield;
  }
  return pending;
}

function sealProblem(
  { phase, generation }: MirrorTopicState,
  { seal, stop }: MirrorPartitionState,
  leaderEpoch: number,
): string | null {
  if (seal?.generation !== generation || seal.leaderEpoch !== leaderEpoch)
    return 'is not sealed in its current leader epoch';
  if (phase !== 'promoting') return null;
  if (stop !== null) return `is stopped (${stop.cause})`;
  return seal.openTransactionCount > 0 ? 'has an open transaction' : null;
}

function phaseRecord(
  mirror: string,
  { topic, state }: AttachedTopic,
  change: Partial<MirrorTopicState>,
): MetadataRecord {
  return stateRecord([mirror], topic.name, { ...state, ...change, generation: state.generation + 1 });
}
