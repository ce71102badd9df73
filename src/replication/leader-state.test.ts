import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { type Assignment, LeaderState } from './leader-state.ts';
import { FakeReplicaHost } from './testing/fake-replica-host.ts';

function assignment(isr: number[], replicas = isr, leaderEpoch = 3): Assignment {
  return { leaderId: 1, leaderEpoch, partitionEpoch: 0, replicas, isr };
}

function createLeaderState(fields: {
  isr: number[];
  replicas?: number[];
  localEndOffset?: number;
  highWatermark?: number;
  minInsyncReplicas?: number;
  host?: FakeReplicaHost;
}): LeaderState {
  return new LeaderState({
    localId: 1,
    rules: fields.host ?? new FakeReplicaHost(),
    assignment: assignment(fields.isr, fields.replicas),
    localEndOffset: fields.localEndOffset ?? 0,
    highWatermark: fields.highWatermark ?? 0,
    minInsyncReplicas: fields.minInsyncReplicas ?? 1,
  });
}

/** Simulates a follower fetch at `fetchOffset`. Returns whether the high watermark advanced. */
function followerFetch(state: LeaderState, replicaId: number, fetchOffset: number): boolean {
  const request = { replicaId, brokerEpoch: 10 + replicaId, fetchOffset, logStartOffset: 0 };
  return state.onFollowerFetch(request, state.localEndOffset);
}

test("the high watermark follows the leader's end offset if it is the only in-sync replica", () => {
  const state = createLeaderState({ isr: [1], localEndOffset: 7 });
  assert.equal(state.highWatermark, 7);
  assert.equal(state.onLocalEndAdvanced(9), true);
  assert.equal(state.highWatermark, 9);
  assert.equal(state.onLocalEndAdvanced(9), false);
});

test('the high watermark is the minimum end offset in the ISR', () => {
  const state = createLeaderState({ isr: [1, 2, 3], localEndOffset: 10, highWatermark: 4 });
  assert.equal(state.highWatermark, 4);
  assert.equal(followerFetch(state, 2, 8), false);
  assert.equal(followerFetch(state, 3, 6), true);
  assert.equal(state.highWatermark, 6);
  assert.equal(followerFetch(state, 3, 5), false);
  assert.equal(followerFetch(state, 9, 100), false);
  assert.equal(state.highWatermark, 6);
});

test('a replica that leaves the ISR no longer blocks the high watermark', () => {
  const state = createLeaderState({ isr: [1, 2], replicas: [1, 2], localEndOffset: 10 });
  assert.equal(state.highWatermark, 0);
  assert.equal(state.updateAssignment(assignment([1], [1, 2])), true);
  assert.equal(state.highWatermark, 10);
});

test('the high watermark does not advance while the ISR is below min.insync.replicas', () => {
  const state = createLeaderState({ isr: [1], replicas: [1, 2], minInsyncReplicas: 2, localEndOffset: 5 });
  assert.equal(state.hasMinIsr, false);
  assert.equal(state.onLocalEndAdvanced(8), false);
  assert.equal(state.highWatermark, 0);
  assert.equal(state.updateMinInsyncReplicas(1), true);
  assert.equal(state.highWatermark, 8);
});

test('min.insync.replicas is capped at the number of replicas', () => {
  const state = createLeaderState({ isr: [1], minInsyncReplicas: 3 });
  assert.equal(state.effectiveMinInsyncReplicas, 1);
  assert.equal(state.hasMinIsr, true);
});

test('a checkpointed high watermark is capped at the log end offset', () => {
  assert.equal(createLeaderState({ isr: [1, 2], localEndOffset: 5, highWatermark: 9 }).highWatermark, 5);
});

test("the high watermark never decreases or exceeds the leader's end offset", async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('append' as const), by: fc.nat(5) }),
    fc.record({
      kind: fc.constant('fetch' as const),
      id: fc.integer({ min: 2, max: 4 }),
      offset: fc.nat(60),
    }),
    fc.record({ kind: fc.constant('set-isr' as const), isr: fc.subarray([2, 3, 4]) }),
    fc.record({ kind: fc.constant('set-min-isr' as const), min: fc.integer({ min: 1, max: 4 }) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const state = createLeaderState({ isr: [1, 2, 3, 4], minInsyncReplicas: 2 });
      let end = 0;
      let last = 0;
      for (const event of steps) {
        if (event.kind === 'append') state.onLocalEndAdvanced((end += event.by));
        // A follower cannot be ahead of the leader.
        else if (event.kind === 'fetch') followerFetch(state, event.id, Math.min(event.offset, end));
        else if (event.kind === 'set-isr')
          state.updateAssignment(assignment([1, ...event.isr], [1, 2, 3, 4]));
        else state.updateMinInsyncReplicas(event.min);
        state.checkInvariants();
        assert.ok(state.highWatermark >= last);
        last = state.highWatermark;
      }
    }),
  );
});

test('a follower joins the ISR once it reaches the high watermark and the epoch start offset', () => {
  const host = new FakeReplicaHost();
  const state = createLeaderState({ isr: [1], replicas: [1, 2], localEndOffset: 10, host });
  state.onLocalEndAdvanced(12);
  followerFetch(state, 2, 9);
  assert.equal(state.expandedIsr(2), null, 'below the epoch start offset');
  followerFetch(state, 2, 11);
  assert.equal(state.expandedIsr(2), null, 'below the high watermark');
  followerFetch(state, 2, 12);
  assert.deepEqual(state.expandedIsr(2), [
    { brokerId: 1, brokerEpoch: 11 },
    { brokerId: 2, brokerEpoch: 12 },
  ]);
  host.epochs.set(2, 99);
  assert.equal(state.expandedIsr(2), null, 'stale broker epoch');
  host.epochs.delete(2);
  assert.equal(state.expandedIsr(2), null, 'fenced broker');
});

test('the high watermark waits for replicas whose addition to or removal from the ISR is pending', () => {
  const state = createLeaderState({ isr: [1], replicas: [1, 2, 3], localEndOffset: 5 });
  followerFetch(state, 2, 5);
  const isr = state.expandedIsr(2);
  assert.ok(isr !== null);
  const proposal = state.propose(isr);
  assert.equal(state.onLocalEndAdvanced(8), false);
  assert.equal(state.highWatermark, 5);
  assert.equal(followerFetch(state, 2, 8), true);
  assert.equal(state.isProposed(proposal), true);
  state.updateAssignment({ ...assignment([1, 2], [1, 2, 3]), partitionEpoch: 1 });
  assert.equal(state.isProposed(proposal), false);
  state.propose([{ brokerId: 1, brokerEpoch: 11 }]);
  assert.equal(state.onLocalEndAdvanced(9), false);
  state.updateAssignment({ ...assignment([1], [1, 2, 3]), partitionEpoch: 2 });
  assert.equal(state.highWatermark, 8, 'a recently caught-up replica is about to rejoin');
});

test('a follower leaves the ISR if it has not caught up within replica.lag.time.max.ms', () => {
  const host = new FakeReplicaHost();
  const state = createLeaderState({ isr: [1, 2, 3], localEndOffset: 0, host });
  state.onLocalEndAdvanced(10);
  host.timeMs = host.maxLagMs;
  followerFetch(state, 2, 10);
  followerFetch(state, 3, 4);
  assert.equal(state.shrunkIsr(), null);
  host.timeMs++;
  assert.deepEqual(
    state.shrunkIsr()?.map(({ brokerId }) => brokerId),
    [1, 2],
  );
  // The follower has reached the leader's end offset as of its previous fetch, so it counts as caught up.
  state.onLocalEndAdvanced(20);
  followerFetch(state, 3, 10);
  assert.equal(state.shrunkIsr(), null);
});

test('the high watermark stops waiting for a replica outside the ISR once it is fenced', () => {
  const host = new FakeReplicaHost();
  const state = createLeaderState({ isr: [1], replicas: [1, 2], host });
  followerFetch(state, 2, 0);
  assert.equal(state.onLocalEndAdvanced(3), false);
  host.epochs.delete(2);
  assert.equal(state.reevaluate(), true);
  assert.equal(state.highWatermark, 3);
});

test('consumers may read from in-sync followers that have the offset', () => {
  const host = new FakeReplicaHost();
  const state = createLeaderState({ isr: [1, 2, 3], replicas: [1, 2, 3, 4], localEndOffset: 10, host });
  assert.deepEqual(state.readReplicas(0), [], 'no follower has fetched yet');
  followerFetch(state, 2, 10);
  followerFetch(state, 3, 6);
  followerFetch(state, 4, 10);
  host.timeMs += 20;
  const idsAt = (offset: number) => state.readReplicas(offset).map(({ brokerId }) => brokerId);
  assert.deepEqual(idsAt(6), [2, 3]);
  assert.deepEqual(idsAt(7), [2]);
  assert.deepEqual(idsAt(11), []);
  assert.deepEqual(state.readReplicas(7), [{ brokerId: 2, endOffset: 10, lagMs: 20 }]);
  state.onFollowerFetch({ replicaId: 2, brokerEpoch: 12, fetchOffset: 10, logStartOffset: 8 }, 10);
  assert.deepEqual(idsAt(7), [], 'follower 2 starts after the offset and follower 3 ends before it');
});

test('repeated fetches of the same records trigger verification with exponential backoff', () => {
  const state = createLeaderState({ isr: [1, 2], localEndOffset: 10 });
  const verifiedAt: number[] = [];
  for (let repeat = 0; repeat <= 40; repeat++) {
    if (state.onRecordsSent(2, 5)) verifiedAt.push(repeat);
  }
  assert.deepEqual(verifiedAt, [4, 8, 16, 32]);
  for (let offset = 6; offset < 16; offset++) assert.equal(state.onRecordsSent(2, offset), false);
});

test('a follower that could join the ISR does not become idle', () => {
  const host = new FakeReplicaHost();
  const state = createLeaderState({ isr: [1], replicas: [1, 2], host });
  followerFetch(state, 2, 0);
  const request = { replicaId: 2, brokerEpoch: 12, fetchOffset: 0, logStartOffset: 0 };
  assert.equal(state.markIdle(request, { lastFetchMs: 0 }), false);
  host.epochs.delete(2);
  assert.equal(state.markIdle(request, { lastFetchMs: 0 }), true, 'a fenced broker cannot join');
});
