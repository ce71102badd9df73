import { ErrorCode } from '../../../base/errors.ts';
import { finishSteps, type Steps } from '../../../base/steps.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { type CoordinatorResult, EMPTY_RESULT, writeResult } from '../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import { type GroupState, settingsOf } from '../group-state.ts';
import type { Group } from '../group.ts';
import type { Draft } from './draft.ts';
import type { ModernGroup } from './modern-group.ts';
import { WorkBudget } from '../../../base/work-budget.ts';

/** A member whose target assignment changes. */
export interface TargetChange<A> {
  readonly memberId: string;
  readonly instanceId: string | null;
  /** Null if the member had no target assignment. */
  readonly before: A | null;
  readonly after: A;
}

/** What `TargetAssigner` needs to know about a group type whose members' target assignments have type `A`. */
export interface AssignmentPolicy<G extends ModernGroup, A> {
  readonly type: G['type'];
  /** Runs the assignor, yielding whenever `budget` runs out. */
  computeChanges(group: G, budget: WorkBudget): Steps<readonly TargetChange<A>[]>;
  /** Reorders or splits the changes so that the target assignment is valid after any prefix of them. */
  orderWrites(changes: readonly TargetChange<A>[]): readonly TargetChange<A>[];
  /** Returns the id of the static member that has an instance id. */
  staticMemberId(group: G, instanceId: string): string | undefined;
  /** Cost of writing a member's target assignment, in `WorkBudget` units. */
  recordCost(target: A): number;
  targetRecord(groupId: string, memberId: string, target: A): CoordinatorRecord;
  epochRecord(groupId: string, assignmentEpoch: number, timestampMs: number): CoordinatorRecord;
}

/** An assignment that is computed incrementally between heartbeats. */
interface Job<G, A> {
  readonly timer: CallbackTimer;
  /**
   * Snapshot of the group that the assignment is computed for. It is taken from committed state, which is
   * never rolled back, and is null until the group's pending records are committed.
   */
  group: G | null;
  /** The running computation; null before it starts and after it finishes. */
  changes: Steps<readonly TargetChange<A>[]> | null;
  /** The resulting target assignments, once they are computed. */
  writes: readonly TargetChange<A>[];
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
 * The records are also written incrementally. The assignment epoch is written last, so a partially written
 * assignment is treated as incomplete, even after a crash.
 */
export class TargetAssigner<G extends ModernGroup, A> {
  readonly #state: GroupState;
  readonly #policy: AssignmentPolicy<G, A>;
  readonly #stepSize: number;
  readonly #jobs = new Map<string, Job<G, A>>();

  constructor(state: GroupState, policy: AssignmentPolicy<G, A>) {
    this.#policy = policy;
    this.#state = state;
    this.#stepSize = state.config.consumer.assignmentStepSize ?? GROUP_LIMITS.assignmentStepSize;
  }

  /**
   * Computes the target assignment if it is older than the group epoch, not delayed and not in progress. The
   * records are added to `draft` if the assignment finishes right away; otherwise a background job writes
   * them.
   */
  assign(draft: Draft<G>): void {
    const { group } = draft;
    const { groupId } = group;
    if (group.groupEpoch <= group.assignmentEpoch || this.#jobs.has(groupId) || this.isDelayed(group)) return;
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
      draft.push(this.#policy.targetRecord(groupId, memberId, after));
    draft.push(this.#epochRecord(group));
  }

  /** True until the group's assignment interval has passed since its last assignment (KIP-1263). */
  isDelayed(group: ModernGroup): boolean {
    const intervalMs = settingsOf(this.#state, group.groupId).get(`${group.type}.assignment.interval.ms`);
    // The timestamp may come from a broker whose clock is ahead.
    return Math.abs(this.#state.context.wallMs - group.assignmentTimestampMs) < intervalMs;
  }

  /** Cancels a deleted group's assignment, so that it is not written to a new group with the same id. */
  onGroupDeleted(groupId: string): void {
    this.#jobs.delete(groupId);
  }

  #computeChanges(group: G): Steps<readonly TargetChange<A>[]> {
    return this.#policy.computeChanges(group, new WorkBudget(this.#stepSize));
  }

  #epochRecord({ groupId, groupEpoch }: G): CoordinatorRecord {
    return this.#policy.epochRecord(groupId, groupEpoch, this.#state.context.wallMs);
  }

  #ofType(group: Group | undefined): G | null {
    return group?.type === this.#policy.type ? (group as G) : null;
  }

  #startJob(groupId: string): void {
    const job: Job<G, A> = {
      timer: new CallbackTimer(() => this.#step(groupId, job)),
      group: null,
      changes: null,
      writes: [],
      writtenCount: 0,
    };
    this.#jobs.set(groupId, job);
    this.#state.context.schedule(job.timer, STEP_DELAY_MS);
  }

  #step(groupId: string, job: Job<G, A>): void {
    const { context } = this.#state;
    // The job was canceled, for example because one of its writes failed.
    if (this.#jobs.get(groupId) !== job) return;
    if (job.group === null) {
      context.perform(() => this.#startWhenCommitted(groupId, job));
      return;
    }
    if (job.changes === null) {
      context.perform(() => this.#write(groupId, job, job.group as G));
    } else {
      const step = job.changes.next();
      if (step.done === true) {
        job.changes = null;
        job.writes = this.#policy.orderWrites(step.value);
      }
    }
    if (this.#jobs.get(groupId) === job) context.schedule(job.timer, STEP_DELAY_MS);
  }

  /**
   * Starts the computation once all of the group's records are committed. Cancels the job if they fail or the
   * group no longer needs an assignment.
   */
  #startWhenCommitted(groupId: string, job: Job<G, A>): CoordinatorResult<null> {
    const { context, groups } = this.#state;
    return {
      ...EMPTY_RESULT,
      onSettled: (errorCode) => {
        const group = this.#ofType(context.committed(groups).get(groupId));
        const isStale = group !== null && group.groupEpoch > group.assignmentEpoch;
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
  #write(groupId: string, job: Job<G, A>, snapshot: G): CoordinatorResult<null> {
    const group = this.#ofType(this.#state.groups.get(groupId));
    // The group was deleted or recreated, or another assignment has been written.
    if (
      group === null ||
      group.groupEpoch < snapshot.groupEpoch ||
      group.assignmentEpoch !== snapshot.assignmentEpoch
    ) {
      this.#jobs.delete(groupId);
      return EMPTY_RESULT;
    }
    const records: CoordinatorRecord[] = [];
    const budget = new WorkBudget(this.#stepSize);
    for (let isStepFull = false; !isStepFull && job.writtenCount < job.writes.length; job.writtenCount++) {
      const { memberId, instanceId, after } = job.writes[job.writtenCount] as TargetChange<A>;
      // A static member may have been replaced in the meantime. Members that have left get no target.
      const replacement = instanceId === null ? undefined : this.#policy.staticMemberId(group, instanceId);
      const owner = group.members.has(memberId) ? memberId : replacement;
      if (owner !== undefined) records.push(this.#policy.targetRecord(groupId, owner, after));
      isStepFull = budget.shouldYield(this.#policy.recordCost(after));
    }
    if (job.writtenCount === job.writes.length) {
      records.push(this.#epochRecord(snapshot));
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
