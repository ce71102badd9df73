import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LOST_DIRECTORY } from '../metadata/cluster/directory-id.ts';
import { NO_LEADER, type PartitionRegistration } from '../metadata/topics/partition-registration.ts';
import { type CorruptLogState, nextCorruptionStep } from './corrupt-replica.ts';

const DIRECTORY = 'AQIDBAUGBwgJCgsMDQ4PEA';
const CORRUPT: CorruptLogState = { isComplete: false, mayLackRecords: false };
const REPAIRED: CorruptLogState = { isComplete: true, mayLackRecords: false };

/** Builds a partition on brokers 1, 2 and 3. Broker 1 has the corrupt log. */
function partition(
  overrides: Partial<PartitionRegistration> & { readonly isLost?: boolean } = {},
): PartitionRegistration {
  const { isLost = false, ...rest } = overrides;
  return {
    replicas: [1, 2, 3],
    directories: [isLost ? LOST_DIRECTORY : DIRECTORY, DIRECTORY, DIRECTORY],
    isr: [1, 2, 3],
    removingReplicas: [],
    addingReplicas: [],
    elr: [],
    lastKnownElr: [],
    leader: 1,
    leaderRecoveryState: 0,
    leaderEpoch: 1,
    partitionEpoch: 1,
    ...rest,
  };
}

test('a corrupt replica gives up leadership, is repaired, and is restored once it is in sync', () => {
  assert.equal(nextCorruptionStep(CORRUPT, 1, partition()), 'report');
  const outOfSync = partition({ isLost: true, leader: 2, isr: [2, 3] });
  assert.equal(nextCorruptionStep(CORRUPT, 1, outOfSync), 'repair');
  assert.equal(nextCorruptionStep(REPAIRED, 1, outOfSync), 'wait');
  const inSync = { ...outOfSync, isr: [2, 3, 1] };
  assert.equal(
    nextCorruptionStep(CORRUPT, 1, inSync),
    'report',
    'a corrupt replica must not stay in the ISR',
  );
  assert.equal(nextCorruptionStep(REPAIRED, 1, inSync), 'restore');
  assert.equal(nextCorruptionStep(REPAIRED, 1, partition({ leader: 2 })), 'done');
});

test('the only in-sync replica keeps serving, and is reported once another replica has caught up', () => {
  assert.equal(nextCorruptionStep(CORRUPT, 1, partition({ isr: [1] })), 'serve');
  assert.equal(nextCorruptionStep(CORRUPT, 1, partition({ isr: [1, 3] })), 'report');
});

test('without a leader, a corrupt replica becomes electable if no other is more likely to be complete', () => {
  const leaderless = partition({ isLost: true, leader: NO_LEADER, isr: [], elr: [1, 2] });
  const incomplete: CorruptLogState = { isComplete: false, mayLackRecords: true };
  assert.equal(nextCorruptionStep(CORRUPT, 1, leaderless), 'restore');
  assert.equal(nextCorruptionStep(incomplete, 1, leaderless), 'wait');
  assert.equal(nextCorruptionStep(incomplete, 1, { ...leaderless, elr: [1] }), 'restore');
  assert.equal(
    nextCorruptionStep(CORRUPT, 1, { ...leaderless, elr: [2] }),
    'wait',
    'the replica is not eligible',
  );
  assert.equal(nextCorruptionStep(CORRUPT, 1, { ...leaderless, elr: [], lastKnownElr: [1] }), 'restore');
  assert.equal(nextCorruptionStep(CORRUPT, 1, { ...leaderless, elr: [], isr: [1] }), 'restore');
});

test('a replica that may lack records never becomes electable while another may have them', async () => {
  const ids = fc.uniqueArray(fc.constantFrom(1, 2, 3));
  const cases = fc.record({
    isr: ids,
    elr: ids,
    leader: fc.constantFrom(NO_LEADER, 2, 3),
    isComplete: fc.boolean(),
    mayLackRecords: fc.boolean(),
  });
  await fc.assert(
    fc.property(cases, ({ isr, elr, leader, isComplete, mayLackRecords }) => {
      const registration = partition({ isLost: true, isr, elr, leader });
      const step = nextCorruptionStep({ isComplete, mayLackRecords }, 1, registration);
      if (step !== 'restore') return;
      const others = [...isr, ...elr].filter((id) => id !== 1);
      assert.ok(isComplete || leader === NO_LEADER);
      assert.ok(leader === NO_LEADER ? !mayLackRecords || others.length === 0 : isr.includes(1));
    }),
  );
});
