import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { type Assignment, LeaderState } from './leader-state.ts';
import { TestRules } from './replica-harness.test.ts';

function assignment(isr: number[], replicas = isr, leaderEpoch = 3): Assignment {
  return { leaderId: 1, leaderEpoch, partitionEpoch: 0, replicas, isr };
}

function leader(fields: {
  isr: number[];
  replicas?: number[];
  localEndOffset?: number;
  highWatermark?: number;
  minInsyncReplicas?: number;
  rules?: TestRules;
}): LeaderState {
  return new LeaderState({
    localId: 1,
    rules: fields.rules ?? new TestRules(),
    assignment: assignment(fields.isr, fields.replicas),
    localEndOffset: fields.localEndOffset ?? 0,
    highWatermark: fields.highWatermark ?? 0,
    minInsyncReplicas: fields.minInsyncReplicas ?? 1,
  });
}

/** Simulates a follower fetch at `fetchOffset`. Returns whether the high watermark advanced. */
function fetched(state: LeaderState, replicaId: number, fetchOffset: number): boolean {
  const fetch = { replicaId, brokerEpoch: 10 + replicaId, fetchOffset, logStartOffset: 0 };
  return state.followerFetched(fetch, state.localEndOffset);
}

test("the high watermark follows the leader's end offset if it is the only in-sync replica", () => {
  const state = leader({ isr: [1], localEndOffset: 7 });
  assert.equal(state.highWatermark, 7);
  assert.equal(state.localEndAdvanced(9), true);
  assert.equal(state.highWatermark, 9);
  assert.equal(state.localEndAdvanced(9), false);
});

test('the high watermark is the minimum end offset in the ISR', () => {
  const state = leader({ isr: [1, 2, 3], localEndOffset: 10, highWatermark: 4 });
  assert.equal(state.highWatermark, 4);
  assert.equal(fetched(state, 2, 8), false);
  assert.equal(fetched(state, 3, 6), true);
  assert.equal(state.highWatermark, 6);
  assert.equal(fetched(state, 3, 5), false);
  assert.equal(fetched(state, 9, 100), false);
  assert.equal(state.highWatermark, 6);
});

test('a replica that leaves the ISR no longer blocks the high watermark', () => {
  const state = leader({ isr: [1, 2], replicas: [1, 2], localEndOffset: 10 });
  assert.equal(state.highWatermark, 0);
  assert.equal(state.assigned(assignment([1], [1, 2])), true);
  assert.equal(state.highWatermark, 10);
});

test('the high watermark does not advance while the ISR is below min.insync.replicas', () => {
  const state = leader({ isr: [1], replicas: [1, 2], minInsyncReplicas: 2, localEndOffset: 5 });
  assert.equal(state.enoughInSync, false);
  assert.equal(state.localEndAdvanced(8), false);
  assert.equal(state.highWatermark, 0);
  assert.equal(state.minInsyncReplicasChanged(1), true);
  assert.equal(state.highWatermark, 8);
});

test('min.insync.replicas is capped at the number of replicas', () => {
  const state = leader({ isr: [1], minInsyncReplicas: 3 });
  assert.equal(state.effectiveMinInsyncReplicas, 1);
  assert.equal(state.enoughInSync, true);
});

test('a checkpointed high watermark is capped at the log end offset', () => {
  assert.equal(leader({ isr: [1, 2], localEndOffset: 5, highWatermark: 9 }).highWatermark, 5);
});

test("the high watermark never decreases or exceeds the leader's end offset", () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('local' as const), by: fc.nat(5) }),
    fc.record({
      kind: fc.constant('fetch' as const),
      id: fc.integer({ min: 2, max: 4 }),
      offset: fc.nat(60),
    }),
    fc.record({ kind: fc.constant('isr' as const), isr: fc.subarray([2, 3, 4]) }),
    fc.record({ kind: fc.constant('min' as const), min: fc.integer({ min: 1, max: 4 }) }),
  );
  fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const state = leader({ isr: [1, 2, 3, 4], minInsyncReplicas: 2 });
      let end = 0;
      let last = 0;
      for (const event of steps) {
        if (event.kind === 'local') state.localEndAdvanced((end += event.by));
        // A follower cannot be ahead of the leader.
        else if (event.kind === 'fetch') fetched(state, event.id, Math.min(event.offset, end));
        else if (event.kind === 'isr') state.assigned(assignment([1, ...event.isr], [1, 2, 3, 4]));
        else state.minInsyncReplicasChanged(event.min);
        state.checkInvariants();
        assert.ok(state.highWatermark >= last);
        last = state.highWatermark;
      }
    }),
  );
});

test('a follower joins the ISR once it reaches the high watermark and the epoch start offset', () => {
  const rules = new TestRules();
  const state = leader({ isr: [1], replicas: [1, 2], localEndOffset: 10, rules });
  state.localEndAdvanced(12);
  fetched(state, 2, 9);
  assert.equal(state.expansion(2), null, 'below the epoch start offset');
  fetched(state, 2, 11);
  assert.equal(state.expansion(2), null, 'below the high watermark');
  fetched(state, 2, 12);
  assert.deepEqual(state.expansion(2), [
    { brokerId: 1, brokerEpoch: 11 },
    { brokerId: 2, brokerEpoch: 12 },
  ]);
  rules.epochs.set(2, 99);
  assert.equal(state.expansion(2), null, 'stale broker epoch');
  rules.epochs.delete(2);
  assert.equal(state.expansion(2), null, 'fenced broker');
});

test('the high watermark waits for replicas whose addition to or removal from the ISR is pending', () => {
  const state = leader({ isr: [1], replicas: [1, 2, 3], localEndOffset: 5 });
  fetched(state, 2, 5);
  const isr = state.expansion(2);
  assert.ok(isr !== null);
  const proposal = state.proposed(isr);
  assert.equal(state.localEndAdvanced(8), false);
  assert.equal(state.highWatermark, 5);
  assert.equal(fetched(state, 2, 8), true);
  assert.equal(state.isProposed(proposal), true);
  state.assigned({ ...assignment([1, 2], [1, 2, 3]), partitionEpoch: 1 });
  assert.equal(state.isProposed(proposal), false);
  state.proposed([{ brokerId: 1, brokerEpoch: 11 }]);
  assert.equal(state.localEndAdvanced(9), false);
  state.assigned({ ...assignment([1], [1, 2, 3]), partitionEpoch: 2 });
  assert.equal(state.highWatermark, 8, 'a recently caught-up replica is about to rejoin');
});

test('a follower leaves the ISR if it has not caught up within replica.lag.time.max.ms', () => {
  const rules = new TestRules();
  const state = leader({ isr: [1, 2, 3], localEndOffset: 0, rules });
  state.localEndAdvanced(10);
  rules.timeMs = rules.maxLagMs;
  fetched(state, 2, 10);
  fetched(state, 3, 4);
  assert.equal(state.shrinkage(), null);
  rules.timeMs++;
  assert.deepEqual(
    state.shrinkage()?.map(({ brokerId }) => brokerId),
    [1, 2],
  );
  // The follower has reached the leader's end offset as of its previous fetch, so it counts as caught up.
  state.localEndAdvanced(20);
  fetched(state, 3, 10);
  assert.equal(state.shrinkage(), null);
});

test('the high watermark stops waiting for a replica outside the ISR once it is fenced', () => {
  const rules = new TestRules();
  const state = leader({ isr: [1], replicas: [1, 2], rules });
  fetched(state, 2, 0);
  assert.equal(state.localEndAdvanced(3), false);
  rules.epochs.delete(2);
  assert.equal(state.reconsidered(), true);
  assert.equal(state.highWatermark, 3);
});

test('consumers may read from in-sync followers that have the offset', () => {
  const rules = new TestRules();
  const state = leader({ isr: [1, 2, 3], replicas: [1, 2, 3, 4], localEndOffset: 10, rules });
  assert.deepEqual(state.readReplicas(0), [], 'no follower has fetched yet');
  fetched(state, 2, 10);
  fetched(state, 3, 6);
  fetched(state, 4, 10);
  rules.timeMs += 20;
  const idsAt = (offset: number) => state.readReplicas(offset).map(({ brokerId }) => brokerId);
  assert.deepEqual(idsAt(6), [2, 3]);
  assert.deepEqual(idsAt(7), [2]);
  assert.deepEqual(idsAt(11), []);
  assert.deepEqual(state.readReplicas(7), [{ brokerId: 2, endOffset: 10, behindMs: 20 }]);
  state.followerFetched({ replicaId: 2, brokerEpoch: 12, fetchOffset: 10, logStartOffset: 8 }, 10);
  assert.deepEqual(idsAt(7), [], 'follower 2 starts after the offset and follower 3 ends before it');
});

test('repeated fetches of the same records trigger verification with exponential backoff', () => {
  const state = leader({ isr: [1, 2], localEndOffset: 10 });
  const stuckAt: number[] = [];
  for (let fetch = 0; fetch <= 40; fetch++) {
    if (state.recordsSent(2, 5)) stuckAt.push(fetch);
  }
  assert.deepEqual(stuckAt, [4, 8, 16, 32]);
  for (let offset = 6; offset < 16; offset++) assert.equal(state.recordsSent(2, offset), false);
});
