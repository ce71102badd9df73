import assert from 'node:assert/strict';
import { test } from 'node:test';
import fc from 'fast-check';
import { LOST_DIRECTORY } from '../metadata/directory-id.ts';
import { NO_LEADER, type PartitionRegistration } from '../metadata/partition-registration.ts';
import { type DamagedLog, damageStep } from './damaged-replica.ts';

const DIRECTORY = 'AQIDBAUGBwgJCgsMDQ4PEA';
const DAMAGED: DamagedLog = { isWhole: false, mayLackRecords: false };
const WHOLE: DamagedLog = { isWhole: true, mayLackRecords: false };

/** Builds a partition on brokers 1, 2 and 3. Broker 1 has the corrupt log. */
function partition(
  of: Partial<PartitionRegistration> & { readonly isLost?: boolean } = {},
): PartitionRegistration {
  const { isLost = false, ...rest } = of;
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
  assert.equal(damageStep(DAMAGED, 1, partition()), 'report');
  const away = partition({ isLost: true, leader: 2, isr: [2, 3] });
  assert.equal(damageStep(DAMAGED, 1, away), 'repair');
  assert.equal(damageStep(WHOLE, 1, away), 'wait');
  const inSync = { ...away, isr: [2, 3, 1] };
  assert.equal(damageStep(DAMAGED, 1, inSync), 'report', 'a corrupt replica must not stay in the ISR');
  assert.equal(damageStep(WHOLE, 1, inSync), 'return');
  assert.equal(damageStep(WHOLE, 1, partition({ leader: 2 })), 'done');
});

test('the only in-sync replica keeps serving, and is reported once another replica has caught up', () => {
  assert.equal(damageStep(DAMAGED, 1, partition({ isr: [1] })), 'alone');
  assert.equal(damageStep(DAMAGED, 1, partition({ isr: [1, 3] })), 'report');
});

test('without a leader, a corrupt replica becomes electable if no other is more likely to be complete', () => {
  const leaderless = partition({ isLost: true, leader: NO_LEADER, isr: [], elr: [1, 2] });
  const short: DamagedLog = { isWhole: false, mayLackRecords: true };
  assert.equal(damageStep(DAMAGED, 1, leaderless), 'return');
  assert.equal(damageStep(short, 1, leaderless), 'wait');
  assert.equal(damageStep(short, 1, { ...leaderless, elr: [1] }), 'return');
  assert.equal(damageStep(DAMAGED, 1, { ...leaderless, elr: [2] }), 'wait', 'the replica is not eligible');
  assert.equal(damageStep(DAMAGED, 1, { ...leaderless, elr: [], lastKnownElr: [1] }), 'return');
  assert.equal(damageStep(DAMAGED, 1, { ...leaderless, elr: [], isr: [1] }), 'return');
});

test('a replica that may lack records never becomes electable while another may have them', () => {
  const ids = fc.uniqueArray(fc.constantFrom(1, 2, 3));
  const cases = fc.record({
    isr: ids,
    elr: ids,
    leader: fc.constantFrom(NO_LEADER, 2, 3),
    isWhole: fc.boolean(),
    mayLackRecords: fc.boolean(),
  });
  fc.assert(
    fc.property(cases, ({ isr, elr, leader, isWhole, mayLackRecords }) => {
      const registration = partition({ isLost: true, isr, elr, leader });
      const step = damageStep({ isWhole, mayLackRecords }, 1, registration);
      if (step !== 'return') return;
      const others = [...isr, ...elr].filter((id) => id !== 1);
      assert.ok(isWhole || leader === NO_LEADER);
      assert.ok(leader === NO_LEADER ? !mayLackRecords || others.length === 0 : isr.includes(1));
    }),
  );
});
