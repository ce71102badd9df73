import { ErrorCode } from '../../../../base/errors.ts';
import { finishSteps, type Steps } from '../../../../base/steps.ts';
import { CallbackTimer } from '../../../../base/timer-wheel.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import { type CoordinatorResult, EMPTY_RESULT, writeResult } from '../../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../../group-config.ts';
import type { GroupState } from '../../group-state.ts';
import { WorkBudget } from '../assignors/work-budget.ts';
import { ConsumerGroup } from '../consumer-group.ts';
import { targetEpochRecord, targetAssignmentRecord } from '../records/consumer-records.ts';
import type { GroupDraft } from '../group-draft.ts';
import { type Partitions, samePartitions } from '../partitions.ts';
import { changedTargets, recordCost, type TargetChange } from './target-changes.ts';

/** A target assignment record that has yet to be written. */
interface TargetWrite {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly partitions: Partitions;
}

/** An assignment that is computed incrementally between heartbeats. */
interface Job {
  readonly timer: CallbackTimer;
  /**
   * Snapshot of the group that the assignment is computed for. It is taken from committed state, which is
   * never rolled back, and is null until the group's pending records are committed.
   */
  group: ConsumerGroup | null;
  /** The running computation; null before it starts and after it finishes. */
  changes: Steps<readonly TargetChange[]> | null;
  /** The resulting target assignments, once they are computed. */
  writes: readonly TargetWrite[];
  writtenCount: number;
}

/** Delay between steps, so that the event loop can run other work. */
const STEP_DELAY_MS = 1;

/**
 * Computes the target assignment for the group epoch. An assignment that fits in one step is computed within
 * the request that needs it, as in Kafka. A larger one is computed incrementally between heartbeats while
 * members keep reconciling toward the previous target; changes made in the meantime are picked up by the next
 * assignment. Each group has at most one assignment in progress.
 *
 * The records are also written incrementally. Members that lose partitions are written first, so that no
 * partition is ever in two targets. The assignment epoch is written last, so a partially written assignment
 * is treated as incomplete, even after a crash.
 */
export class TargetAssigner {
  readonly #state: GroupState;
  readonly #stepSize: number;
  readonly #jobs = new Map<string, Job>();

  constructor(state: GroupState) {
    this.#state = state;
    this.#stepSize = state.config.consumer.assignmentStepSize ?? GROUP_LIMITS.assignmentStepSize;
  }

  /**
   * Computes the target assignment if it is older than the group epoch and none is in progress. The records
   * are added to `draft` if the assignment finishes right away; otherwise a background job writes them.
   */
  assign(draft: GroupDraft): void {
    const { group } = draft;
    const { groupId } = group;
    if (group.groupEpoch <= group.assignmentEpoch || this.#jobs.has(groupId)) return;
    const steps = this.#computeChanges(group);
    // A member cannot join without an assignment epoch, so a group's first assignment runs to completion
    // regardless of its size.
    const step =
      group.assignmentEpoch > 0 ? steps.next() : ({ done: true, value: finishSteps(steps) } as const);
    if (step.done !== true) {
      this.#startJob(groupId);
      return;
    }
    for (const { memberId, after } of step.value)
      draft.push(targetAssignmentRecord(groupId, memberId, after));
    draft.push(targetEpochRecord(groupId, group.groupEpoch));
  }

  /** Cancels a deleted group's assignment, so that it is not written to a new group with the same id. */
  onGroupDeleted(groupId: string): void {
    this.#jobs.delete(groupId);
  }

  #computeChanges(group: ConsumerGroup): Steps<readonly TargetChange[]> {
    const defaultAssignor = this.#state.config.consumer.assignors[0] ?? 'uniform';
    return changedTargets(group, this.#state.metadata(), {
      defaultAssignor,
      budget: new WorkBudget(this.#stepSize),
    });
  }

  #startJob(groupId: string): void {
    const job: Job = {
      timer: new CallbackTimer(() => this.#step(groupId, job)),
      group: null,
      changes: null,
      writes: [],
      writtenCount: 0,
    };
    this.#jobs.set(groupId, job);
    this.#state.context.schedule(job.timer, STEP_DELAY_MS);
  }

  #step(groupId: string, job: Job): void {
    const { context } = this.#state;
    // The job was canceled, for example because one of its writes failed.
    if (this.#jobs.get(groupId) !== job) return;
    if (job.group === null) {
      context.perform(() => this.#startWhenCommitted(groupId, job));
      return;
    }
    if (job.changes === null) {
      context.perform(() => this.#write(groupId, job, job.group as ConsumerGroup));
    } else {
      const step = job.changes.next();
      if (step.done === true) {
        job.changes = null;
        job.writes = orderWrites(step.value);
      }
    }
    if (this.#jobs.get(groupId) === job) context.schedule(job.timer, STEP_DELAY_MS);
  }

  /**
   * Starts the computation once all of the group's records are committed. Cancels the job if they fail or the
   * group no longer needs an assignment.
   */
  #startWhenCommitted(groupId: string, job: Job): CoordinatorResult<null> {
    const { context, groups } = this.#state;
    return {
      ...EMPTY_RESULT,
      onSettled: (errorCode) => {
        const group = context.committed(groups).get(groupId);
        const isStale = group instanceof ConsumerGroup && group.groupEpoch > group.assignmentEpoch;
        if (errorCode !== ErrorCode.NONE || !isStale) {
          this.#jobs.delete(groupId);
          return;
        }
        job.group = group;
        job.changes = this.#computeChanges(group);
        context.schedule(job.timer, STEP_DELAY_MS);
      },
    };
  }

  /**
   * Writes one step's worth of target assignment records, and the assignment epoch after the last of them.
   */
  #write(groupId: string, job: Job, snapshot: ConsumerGroup): CoordinatorResult<null> {
    const group = this.#state.groups.get(groupId);
    // The group was deleted or recreated, or another assignment has been written.
    if (
      !(group instanceof ConsumerGroup) ||
      group.groupEpoch < snapshot.groupEpoch ||
      group.assignmentEpoch !== snapshot.assignmentEpoch
    ) {
      this.#jobs.delete(groupId);
      return EMPTY_RESULT;
    }
    const records: CoordinatorRecord[] = [];
    const budget = new WorkBudget(this.#stepSize);
    for (let isStepFull = false; !isStepFull && job.writtenCount < job.writes.length; job.writtenCount++) {
      const { memberId, instanceId, partitions } = job.writes[job.writtenCount] as TargetWrite;
      // A static member may have been replaced in the meantime. Members that have left get no target.
      const owner = group.members.has(memberId) ? memberId : group.staticMember(instanceId)?.memberId;
      if (owner !== undefined) records.push(targetAssignmentRecord(groupId, owner, partitions));
      isStepFull = budget.shouldYield(recordCost(partitions));
    }
    if (job.writtenCount === job.writes.length) {
      records.push(targetEpochRecord(groupId, snapshot.groupEpoch));
      this.#jobs.delete(groupId);
    }
    return {
      ...writeResult(records, null),
      // After a failure the earlier records remain valid, but no more may be written. The next heartbeat
      // recomputes the assignment.
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE && this.#jobs.get(groupId) === job) this.#jobs.delete(groupId);
      },
    };
  }
}

/**
 * Orders the writes so that no member receives a partition that another target still contains. A member that
 * both loses and gains partitions is written twice: first with only the partitions that it keeps.
 */
function orderWrites(changes: readonly TargetChange[]): readonly TargetWrite[] {
  const losses: TargetWrite[] = [];
  const gains: TargetWrite[] = [];
  for (const { memberId, instanceId, before, after } of changes) {
    const kept = before === null ? null : intersection(before, after);
    const losesAny = kept !== null && before !== null && !samePartitions(kept, before);
    if (losesAny) losses.push({ memberId, instanceId, partitions: kept });
    if (kept === null || !samePartitions(kept, after)) {
      gains.push({ memberId, instanceId, partitions: after });
    }
  }
  return [...losses, ...gains];
}

function intersection(a: Partitions, b: Partitions): Partitions {
  const result = new Map<Uuid, readonly number[]>();
  for (const [topicId, partitionIds] of a) {
    const others = new Set(b.get(topicId));
    const common = partitionIds.filter((partition) => others.has(partition));
    if (common.length > 0) result.set(topicId, common);
  }
  return result;
}
