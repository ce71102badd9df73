import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { rounds } from '../../../../../test/harness/rounds.ts';
import { finishSteps } from '../../../../base/steps.ts';
import { NO_PARTITIONS, type Partitions } from '../../modern/partitions.ts';
import type { Assignor, GroupSpec, MemberSpec } from '../../modern/assignor.ts';
import { WorkBudget } from '../../../../base/work-budget.ts';
import * as range from './range.ts';
import * as uniform from './uniform.ts';

const TOPICS = ['a', 'b', 'c', 'd'];

type Targets = ReadonlyMap<string, Partitions>;

/**
 * Wraps an assignor so that it runs to completion and checks that the step size does not affect the result.
 */
function runToCompletion(assign: Assignor): (spec: GroupSpec) => Targets {
  return (spec) => {
    const targets = finishSteps(assign(spec, new WorkBudget(1)));
    assert.deepEqual(finishSteps(assign(spec, new WorkBudget(1_000_000))), targets);
    return targets;
  };
}

const assignUniform = runToCompletion(uniform.assignUniform);
const assignRange = runToCompletion(range.assignRange);

interface Group {
  readonly counts: Readonly<Record<string, number>>;
  /** Subscribed topics by member id. */
  readonly subscriptions: ReadonlyMap<string, readonly string[]>;
}

function specOf(group: Group, before: ReadonlyMap<string, Partitions>): GroupSpec {
  const members: MemberSpec[] = [...group.subscriptions].map(([memberId, topics]) => ({
    memberId,
    instanceId: null,
    topicIds: new Set(topics),
    assignment: before.get(memberId) ?? NO_PARTITIONS,
  }));
  const distinctSubscriptions = new Set(
    [...group.subscriptions.values()].map((topics) => [...topics].sort().join()),
  );
  return {
    members,
    isHomogeneous: distinctSubscriptions.size <= 1,
    partitionCount: (topicId) => group.counts[topicId] ?? 0,
  };
}

/** Checks that every partition of a subscribed topic has exactly one owner, which subscribes to the topic. */
function checkComplete(group: Group, targets: ReadonlyMap<string, Partitions>): void {
  const owners = new Map<string, string>();
  for (const [memberId, target] of targets) {
    for (const [topicId, partitions] of target) {
      assert.ok(
        group.subscriptions.get(memberId)?.includes(topicId),
        `${memberId} must subscribe to ${topicId}`,
      );
      assert.ok(partitions.length > 0, 'partition lists must not be empty');
      assert.deepEqual(
        [...partitions].sort((x, y) => x - y),
        partitions,
        'partition lists must be sorted',
      );
      for (const partition of partitions) {
        assert.ok(!owners.has(`${topicId}-${partition}`), `${topicId}-${partition} must have only one owner`);
        owners.set(`${topicId}-${partition}`, memberId);
      }
    }
  }
  for (const topic of TOPICS) {
    const hasSubscribers = [...group.subscriptions.values()].some((topics) => topics.includes(topic));
    for (let i = 0; hasSubscribers && i < (group.counts[topic] ?? 0); i++) {
      assert.ok(owners.has(`${topic}-${i}`), `${topic}-${i} must have an owner`);
    }
  }
}

function loadOf(target: Partitions | undefined): number {
  let load = 0;
  for (const partitions of target?.values() ?? []) load += partitions.length;
  return load;
}

function countMoves(before: ReadonlyMap<string, Partitions>, after: ReadonlyMap<string, Partitions>): number {
  let count = 0;
  for (const [memberId, target] of after) {
    for (const [topicId, partitions] of target) {
      const previous = before.get(memberId)?.get(topicId) ?? [];
      count += partitions.filter((partition) => !previous.includes(partition)).length;
    }
  }
  return count;
}

const counts = fc.record(Object.fromEntries(TOPICS.map((topic) => [topic, fc.integer({ min: 0, max: 12 })])));
const anyTopics = fc.subarray(TOPICS, { minLength: 1 });
const memberCount = fc.integer({ min: 1, max: 9 });

const homogeneous: fc.Arbitrary<Group> = fc
  .record({ counts, size: memberCount, topics: anyTopics })
  .map((sample) => ({
    counts: sample.counts,
    subscriptions: new Map(Array.from({ length: sample.size }, (_, i) => [`m${i}`, sample.topics] as const)),
  }));
const heterogeneous: fc.Arbitrary<Group> = fc
  .record({ counts, topics: fc.array(anyTopics, { minLength: 1, maxLength: 9 }) })
  .map((sample) => ({
    counts: sample.counts,
    subscriptions: new Map(sample.topics.map((topics, i) => [`m${i}`, topics] as const)),
  }));

/** Assigns a sequence of groups, each starting from the previous assignment. */
function checkHistory(assign: (spec: GroupSpec) => Targets, groups: readonly Group[]): void {
  let before: ReadonlyMap<string, Partitions> = new Map();
  for (const group of groups) {
    const after = assign(specOf(group, before));
    checkComplete(group, after);
    assert.deepEqual(
      assign(specOf(group, after)),
      assign(specOf(group, after)),
      'the assignor must be deterministic',
    );
    before = after;
  }
}

test('uniform assigns every partition to exactly one subscriber', async () => {
  const history = fc.array(fc.oneof(homogeneous, heterogeneous), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(history, (groups) => checkHistory(assignUniform, groups)),
    { numRuns: rounds(400) },
  );
});

test('range assigns every partition to exactly one subscriber', async () => {
  const history = fc.array(fc.oneof(homogeneous, heterogeneous), { minLength: 1, maxLength: 6 });
  await fc.assert(
    fc.property(history, (groups) => checkHistory(assignRange, groups)),
    { numRuns: rounds(400) },
  );
});

test('with identical subscriptions, uniform keeps loads within one of each other and a balanced assignment unchanged', async () => {
  const history = fc.array(homogeneous, { minLength: 2, maxLength: 6 });
  await fc.assert(
    fc.property(history, (groups) => {
      let before: ReadonlyMap<string, Partitions> = new Map();
      for (const group of groups) {
        const after = assignUniform(specOf(group, before));
        const loads = [...group.subscriptions.keys()].map((memberId) => loadOf(after.get(memberId)));
        assert.ok(Math.max(...loads) - Math.min(...loads) <= 1, `loads ${loads.join()}`);
        assert.equal(
          countMoves(after, assignUniform(specOf(group, after))),
          0,
          'reassigning an unchanged group must move nothing',
        );
        before = after;
      }
    }),
    { numRuns: rounds(400) },
  );
});

test('uniform moves only the partitions of a leaving member, or the share of a joining member', () => {
  const three: Group = {
    counts: { a: 9 },
    subscriptions: new Map([
      ['x', ['a']],
      ['y', ['a']],
      ['z', ['a']],
    ]),
  };
  const two: Group = {
    counts: { a: 9 },
    subscriptions: new Map([
      ['x', ['a']],
      ['y', ['a']],
    ]),
  };
  const first = assignUniform(specOf(three, new Map()));
  const second = assignUniform(specOf(two, first));
  assert.equal(countMoves(first, second), 3);
  const third = assignUniform(specOf(three, second));
  assert.equal(countMoves(second, third), 3);
});

test('uniform balances members with different subscriptions', () => {
  // The only balanced assignment gives all of a to m0 and splits b between the others.
  const group: Group = {
    counts: { a: 4, b: 8 },
    subscriptions: new Map([
      ['m0', ['a']],
      ['m1', ['a', 'b']],
      ['m2', ['b']],
    ]),
  };
  const loads = [...assignUniform(specOf(group, new Map()))].map(([, target]) => loadOf(target));
  assert.deepEqual(loads, [4, 4, 4]);
});

test('range co-partitions topics and orders static members before dynamic ones', () => {
  const members: MemberSpec[] = [
    { memberId: 'a', instanceId: null, topicIds: new Set(['a', 'b']), assignment: NO_PARTITIONS },
    { memberId: 'z', instanceId: 'i', topicIds: new Set(['a', 'b']), assignment: NO_PARTITIONS },
  ];
  const targets = assignRange({ members, isHomogeneous: true, partitionCount: () => 3 });
  assert.deepEqual(
    [...(targets.get('z')?.entries() ?? [])],
    [
      ['a', [0, 1]],
      ['b', [0, 1]],
    ],
  );
  assert.deepEqual(
    [...(targets.get('a')?.entries() ?? [])],
    [
      ['a', [2]],
      ['b', [2]],
    ],
  );
});
