import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../../../base/random.ts';
import { finishSteps } from '../../../../base/steps.ts';
import { WorkBudget } from '../../../../base/work-budget.ts';
import { taskId, TaskSet } from '../task-set.ts';
import { NO_TASKS, type Tasks } from '../tasks.ts';
import { assignSticky, type GroupSpec, type MemberSpec } from './sticky-assignor.ts';

function member(memberId: string, fields: Partial<MemberSpec> = {}): MemberSpec {
  return { memberId, processId: memberId, assigned: NO_TASKS, taskOffsets: [], ...fields };
}

function assign(members: MemberSpec[], taskCount: number, standbyReplicas = 0): ReadonlyMap<string, Tasks> {
  const subtopologies = [{ subtopologyId: '0', taskCount, isStateful: true }];
  return finishSteps(assignSticky({ members, subtopologies, standbyReplicas }, new WorkBudget(10)));
}

function checkPlacement(spec: GroupSpec, result: ReadonlyMap<string, Tasks>): void {
  const processCount = new Set(spec.members.map(({ processId }) => processId)).size;
  for (const { subtopologyId, taskCount, isStateful } of spec.subtopologies) {
    for (let partition = 0; partition < taskCount; partition++) {
      const task = taskId(subtopologyId, partition);
      const owners = (role: 'active' | 'standby'): string[] =>
        spec.members
          .filter(({ memberId }) => result.get(memberId)?.[role].has(task))
          .map((each) => each.processId);
      const standbyCount = isStateful ? Math.min(spec.standbyReplicas, processCount - 1) : 0;
      assert.equal(owners('active').length, 1);
      assert.equal(owners('standby').length, standbyCount);
      assert.equal(new Set([...owners('active'), ...owners('standby')]).size, 1 + standbyCount);
    }
  }
}

test('as members come and go, every task has one owner and its standbys on distinct processes', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const random = new Random(seed);
    const subtopologies = Array.from({ length: random.between(1, 4) }, (_, i) => ({
      subtopologyId: String(i),
      taskCount: random.between(1, 12),
      isStateful: random.chance(0.6),
    }));
    const total = subtopologies.reduce((sum, { taskCount }) => sum + taskCount, 0);
    let members: MemberSpec[] = [];
    for (let round = 0; round < 6; round++) {
      members = members.filter(() => random.chance(0.85));
      members.push(member(`m${round}`, { processId: `p${random.below(4)}` }));
      const spec = { members, subtopologies, standbyReplicas: random.below(3) };
      const result = finishSteps(assignSticky(spec, new WorkBudget(10)));
      checkPlacement(spec, result);
      for (const { active } of result.values())
        assert.ok(active.size <= Math.ceil(total / members.length), `seed ${seed} is unbalanced`);
      members = members.map((each) => ({ ...each, assigned: result.get(each.memberId) as Tasks }));
    }
  }
});

test('a new member takes only its share, and the others keep the rest', () => {
  const before = assign([member('a'), member('b')], 12);
  const members = [...before].map(([memberId, assigned]) => member(memberId, { assigned }));
  const after = assign([...members, member('c')], 12);
  for (const { memberId, assigned } of members)
    assert.equal(
      [...(after.get(memberId)?.active ?? [])].filter((task) => assigned.active.has(task)).length,
      4,
    );
  assert.equal(after.get('c')?.active.size, 4);
});

test('an orphaned task goes to its standby, or else to the member with the most recent state', () => {
  const withState = (memberId: string, offset: number): MemberSpec =>
    member(memberId, { taskOffsets: [{ subtopologyId: '0', partition: 0, offset: BigInt(offset) }] });
  const members = [member('a'), withState('b', 5), withState('c', 9)];
  assert.equal(assign(members, 1).get('c')?.active.size, 1);
  const standby = member('d', {
    assigned: { ...NO_TASKS, standby: TaskSet.from([{ subtopologyId: '0', partitions: [0] }]) },
  });
  assert.equal(assign([...members, standby], 1).get('d')?.active.size, 1);
});

test('a large assignment yields regularly', () => {
  const members = Array.from({ length: 100 }, (_, i) => member(`m${i}`));
  const subtopologies = [{ subtopologyId: '0', taskCount: 5_000, isStateful: true }];
  const steps = assignSticky({ members, subtopologies, standbyReplicas: 1 }, new WorkBudget(1_000));
  assert.ok([...steps].length >= 20);
});
