import { PriorityQueue } from '../../../../base/priority-queue.ts';
import type { Steps } from '../../../../base/steps.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';
import { type TaskId, taskId, TaskSet } from '../task-set.ts';
import { NO_TASKS, type TaskOffset, type Tasks } from '../tasks.ts';

export interface MemberSpec {
  readonly memberId: string;
  readonly processId: string;
  /** The member's current assignment. */
  readonly assigned: Tasks;
  /** The sum of the changelog offsets of each task for which the member has local state. */
  readonly taskOffsets: readonly TaskOffset[];
}

export interface SubtopologySpec {
  readonly subtopologyId: string;
  readonly taskCount: number;
  readonly isStateful: boolean;
}

export interface GroupSpec {
  readonly members: readonly MemberSpec[];
  readonly subtopologies: readonly SubtopologySpec[];
  readonly standbyReplicas: number;
}

/**
 * Kafka's `sticky` assignor. A task stays with its owner, or else goes to a member that has its state, as
 * long as that member is below its quota. The other tasks go to the least loaded process. Standbys are placed
 * in the same way, each on a process that does not have the task yet.
 */
export function* assignSticky(spec: GroupSpec, budget: WorkBudget): Steps<ReadonlyMap<string, Tasks>> {
  if (spec.members.length === 0) return new Map();
  return yield* new StickyAssignment(spec, budget).run();
}

interface Task {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly isStateful: boolean;
  previousOwner: Member | null;
  /** Members with local state: standbys first, then by descending offset. */
  readonly candidates: { readonly member: Member; readonly isStandby: boolean; offset: bigint }[];
  /** The processes that have received the task, in any role. */
  readonly instances: Instance[];
}

interface Member {
  readonly instance: Instance;
  readonly active: Task[];
  readonly standby: Task[];
}

/** A process of the application. Its capacity is its number of members. */
interface Instance {
  readonly members: PriorityQueue<Member>;
  taskCount: number;
}

/** The number of tasks per member. It is recomputed for the others whenever a member reaches it. */
class Quota {
  #taskCount: number;
  #memberCount: number;

  constructor(taskCount: number, memberCount: number) {
    this.#taskCount = taskCount;
    this.#memberCount = memberCount;
  }

  get limit(): number {
    return this.#memberCount === 0 ? 0 : Math.ceil(this.#taskCount / this.#memberCount);
  }

  onAssigned(memberLoad: number): void {
    if (memberLoad !== this.limit) return;
    this.#memberCount--;
    this.#taskCount -= memberLoad;
  }
}

class StickyAssignment {
  readonly #spec: GroupSpec;
  readonly #budget: WorkBudget;
  readonly #members = new Map<string, Member>();
  readonly #instances = new PriorityQueue<Instance>();
  /** Ordered by subtopology and then partition. */
  readonly #tasks = new Map<TaskId, Task>();
  readonly #activeQuota: Quota;
  readonly #totalQuota: Quota;

  constructor(spec: GroupSpec, budget: WorkBudget) {
    this.#spec = spec;
    this.#budget = budget;
    let activeCount = 0;
    let standbyCount = 0;
    for (const { taskCount, isStateful } of spec.subtopologies) {
      activeCount += taskCount;
      if (isStateful) standbyCount += taskCount * spec.standbyReplicas;
    }
    this.#activeQuota = new Quota(activeCount, spec.members.length);
    this.#totalQuota = new Quota(activeCount + standbyCount, spec.members.length);
  }

  *run(): Steps<ReadonlyMap<string, Tasks>> {
    yield* this.#createTasks();
    yield* this.#createMembers();
    const tasks = [...this.#tasks.values()];
    // Retaining tasks by partition and spreading the rest by subtopology balances each subtopology.
    const byPartition = tasks.toSorted((a, b) => a.partition - b.partition);
    yield* this.#forEach(byPartition, (task) => this.#retainActive(task, task.previousOwner));
    yield* this.#forEach(byPartition, (task) => this.#retainActive(task, bestCandidate(task)));
    yield* this.#forEach(tasks, (task) => {
      if (task.instances.length === 0) this.#assignToLeastLoaded(task, 'active');
    });
    if (this.#spec.standbyReplicas > 0) {
      yield* this.#forEach(byPartition.toReversed(), (task) => this.#retainStandbys(task));
      yield* this.#forEach(tasks.toReversed(), (task) => {
        while (this.#needsStandby(task)) this.#assignToLeastLoaded(task, 'standby');
      });
    }
    const targets = new Map<string, Tasks>();
    for (const [memberId, member] of this.#members) {
      targets.set(memberId, { ...NO_TASKS, active: setOf(member.active), standby: setOf(member.standby) });
      if (this.#budget.shouldYield(1 + loadOf(member))) yield;
    }
    return targets;
  }

  *#forEach(tasks: readonly Task[], visit: (task: Task) => void): Steps<void> {
    for (const task of tasks) {
      visit(task);
      if (this.#budget.shouldYield(1 + task.candidates.length)) yield;
    }
  }

  *#createTasks(): Steps<void> {
    const sorted = this.#spec.subtopologies.toSorted((a, b) => (a.subtopologyId < b.subtopologyId ? -1 : 1));
    for (const { subtopologyId, taskCount, isStateful } of sorted) {
      for (let partition = 0; partition < taskCount; partition++) {
        this.#tasks.set(taskId(subtopologyId, partition), {
          subtopologyId,
          partition,
          isStateful,
          previousOwner: null,
          candidates: [],
          instances: [],
        });
        if (this.#budget.shouldYield(1)) yield;
      }
    }
  }

  *#createMembers(): Steps<void> {
    const instances = new Map<string, Instance>();
    for (const spec of this.#spec.members) {
      const { memberId, processId } = spec;
      const instance = instances.get(processId) ?? { members: new PriorityQueue<Member>(), taskCount: 0 };
      const member: Member = { instance, active: [], standby: [] };
      instances.set(processId, instance);
      instance.members.add(member, 0);
      this.#instances.add(instance, 0);
      this.#members.set(memberId, member);
      yield* this.#linkTasks(member, spec);
      if (this.#budget.shouldYield(1)) yield;
    }
    yield* this.#forEach([...this.#tasks.values()], ({ candidates }) =>
      candidates.sort((a, b) => Number(b.isStandby) - Number(a.isStandby) || Number(b.offset - a.offset)),
    );
  }

  /** Makes the member the previous owner of its active tasks, and a candidate where it has state. */
  *#linkTasks(member: Member, { assigned, taskOffsets }: MemberSpec): Steps<void> {
    for (const id of assigned.active) {
      const task = this.#tasks.get(id);
      if (task !== undefined) task.previousOwner = member;
      if (this.#budget.shouldYield(1)) yield;
    }
    for (const id of assigned.standby) {
      this.#tasks.get(id)?.candidates.push({ member, isStandby: true, offset: 0n });
      if (this.#budget.shouldYield(1)) yield;
    }
    for (const { subtopologyId, partition, offset } of taskOffsets) {
      const candidates = this.#tasks.get(taskId(subtopologyId, partition))?.candidates;
      const last = candidates?.at(-1);
      if (last?.member === member) last.offset = offset;
      else candidates?.push({ member, isStandby: false, offset });
      if (this.#budget.shouldYield(1)) yield;
    }
  }

  #retainActive(task: Task, member: Member | null): void {
    if (task.instances.length === 0 && member !== null && loadOf(member) < this.#activeQuota.limit)
      this.#assign(task, member, 'active');
  }

  #retainStandbys(task: Task): void {
    const accepts = (member: Member | null): boolean =>
      member !== null && !task.instances.includes(member.instance) && loadOf(member) < this.#totalQuota.limit;
    while (this.#needsStandby(task)) {
      const member = accepts(task.previousOwner) ? task.previousOwner : bestCandidate(task);
      if (member === null || !accepts(member)) return;
      this.#assign(task, member, 'standby');
    }
  }

  #needsStandby({ isStateful, instances }: Task): boolean {
    return isStateful && instances.length < Math.min(1 + this.#spec.standbyReplicas, this.#instances.size);
  }

  /** A process that does not have the task must exist. */
  #assignToLeastLoaded(task: Task, role: 'active' | 'standby'): void {
    for (const instance of task.instances) this.#instances.delete(instance);
    const member = takeFirst(takeFirst(this.#instances).members);
    for (const instance of task.instances) this.#instances.add(instance, instanceLoadOf(instance));
    this.#assign(task, member, role);
  }

  #assign(task: Task, member: Member, role: 'active' | 'standby'): void {
    const { instance } = member;
    member[role].push(task);
    task.instances.push(instance);
    instance.taskCount++;
    instance.members.delete(member);
    instance.members.add(member, loadOf(member));
    this.#instances.delete(instance);
    this.#instances.add(instance, instanceLoadOf(instance));
    if (role === 'active') this.#activeQuota.onAssigned(loadOf(member));
    this.#totalQuota.onAssigned(loadOf(member));
  }
}

/** Returns the first eligible candidate, unless a later one has both a lower process and member load. */
function bestCandidate({ candidates, instances }: Task): Member | null {
  let best: Member | null = null;
  for (const { member } of candidates) {
    if (instances.includes(member.instance)) continue;
    if (
      best === null ||
      (instanceLoadOf(member.instance) < instanceLoadOf(best.instance) && loadOf(member) < loadOf(best))
    )
      best = member;
  }
  return best;
}

function setOf(tasks: readonly Task[]): TaskSet {
  const bySubtopology = Map.groupBy(tasks, ({ subtopologyId }) => subtopologyId);
  return TaskSet.from(
    Array.from(bySubtopology, ([subtopologyId, list]) => ({
      subtopologyId,
      partitions: list.map(({ partition }) => partition),
    })),
  );
}

function takeFirst<T>(queue: PriorityQueue<T>): T {
  return queue.takeUpTo(Infinity, 1)[0] as T;
}

function loadOf({ active, standby }: Member): number {
  return active.length + standby.length;
}

function instanceLoadOf({ taskCount, members }: Instance): number {
  return taskCount / members.size;
}
