import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../../base/steps.ts';
import { LATEST_METADATA_VERSION } from '../../metadata/features/metadata-version.ts';
import {
  NO_LEADER_CHANGE,
  type PartitionRegistration,
  RECOVERED,
} from '../../metadata/topics/partition-registration.ts';
import { ControllerState } from '../controller-state.ts';
import { ControllerHarness } from '../testing/controller-harness.ts';
import { UncleanRecovery } from './unclean-recovery.ts';
import { changePartition, type Election, type PartitionTarget } from './partition-change.ts';

const TOPIC = 'AAAAAAAAAAAAAAAAAAAAZw';

const FULLY_REPLICATED: PartitionRegistration = {
  replicas: [1, 2, 3],
  directories: ['dir1xxxxxxxxxxxxxxxxxA', 'dir2xxxxxxxxxxxxxxxxxA', 'dir3xxxxxxxxxxxxxxxxxA'],
  isr: [1, 2, 3],
  removingReplicas: [],
  addingReplicas: [],
  elr: [],
  lastKnownElr: [],
  leader: 1,
  leaderRecoveryState: RECOVERED,
  leaderEpoch: 0,
  partitionEpoch: 0,
};

/** Brokers that do not report their logs, so that Kafka's rules apply. */
const harness = new ControllerHarness();
for (const id of [1, 2, 3]) harness.startBroker(id);
const state = new ControllerState();
finishSteps(state.loadSnapshot(harness.controller.image));

interface Change {
  readonly partition?: Partial<PartitionRegistration>;
  readonly target?: PartitionTarget;
  readonly election?: Election;
  readonly active?: readonly number[];
  readonly elrEnabled?: boolean;
  readonly minIsr?: number;
}

/**
 * Returns the fields that the change record sets, ignoring directories and the recovery state, or null if
 * there is no record. `last` is the last known leader.
 */
function changedFields(change: Change): Record<string, unknown> | null {
  const { partition = {}, target = {}, election = 'online', active = [1, 2, 3], minIsr = 2 } = change;
  const rules = {
    metadataVersion: LATEST_METADATA_VERSION,
    elrEnabled: change.elrEnabled ?? true,
    minIsr,
    election,
    recovery: new UncleanRecovery(state),
    maintenance: [],
    machineOf: (id: number) => id,
    isActive: (id: number) => active.includes(id),
    isAcceptableLeader: (id: number) => active.includes(id),
  };
  const record = changePartition(TOPIC, 0, { ...FULLY_REPLICATED, ...partition }, target, rules);
  if (record === null) return null;
  const { leader, isr, eligibleLeaderReplicas: elr, lastKnownElr: last, replicas } = record.value;
  const { removingReplicas: removing, addingReplicas: adding } = record.value;
  const fields = {
    leader: leader === NO_LEADER_CHANGE ? null : leader,
    isr,
    elr,
    last,
    replicas,
    removing,
    adding,
  };
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== null));
}

test('a preferred election moves leadership to the first replica only if it is in sync and active, and is never unclean', () => {
  const partition = { leader: 2 };
  assert.deepEqual(changedFields({ partition, election: 'preferred' }), { leader: 1 });
  assert.equal(changedFields({ partition, election: 'online' }), null);
  assert.equal(changedFields({ partition, election: 'preferred', active: [2, 3] }), null);
  assert.equal(changedFields({ partition: { leader: 2, isr: [2, 3] }, election: 'preferred' }), null);
  const offline = { leader: -1, isr: [], lastKnownElr: [2], elr: [] };
  assert.equal(changedFields({ partition: offline, election: 'preferred', active: [1, 3] }), null);
  assert.deepEqual(changedFields({ partition: offline, election: 'unclean', active: [1, 3] }), {
    leader: 1,
    isr: [1],
    last: [],
  });
});

test('the last known leader is recorded when a partition goes offline, regardless of the remaining ISR', () => {
  assert.deepEqual(changedFields({ target: { isr: [2, 3] }, active: [] }), {
    leader: -1,
    isr: [2, 3],
    last: [1],
  });
  assert.deepEqual(changedFields({ target: { isr: [] }, active: [] }), {
    leader: -1,
    isr: [],
    elr: [1, 2, 3],
    last: [1],
  });
  const leaderless = { leader: -1, isr: [3], lastKnownElr: [1] };
  assert.deepEqual(changedFields({ partition: leaderless, target: { isr: [] }, active: [] }), {
    isr: [],
    elr: [3],
  });
});

test('without ELR, the ISR keeps its last member and no last known leader is recorded', () => {
  const partition = { isr: [1], lastKnownElr: [] };
  assert.deepEqual(changedFields({ partition, target: { isr: [] }, active: [2, 3], elrEnabled: false }), {
    leader: -1,
  });
});

test('replicas that leave an ISR below the minimum join the ELR, sorted by id', () => {
  const partition = { replicas: [3, 1, 2], isr: [2], elr: [3], leader: 2 };
  assert.deepEqual(changedFields({ partition, target: { isr: [] }, active: [] })?.['elr'], [2, 3]);
  const target = { isr: [1], uncleanShutdown: [3] };
  assert.deepEqual(changedFields({ partition: { isr: [1, 2, 3] }, target }), { isr: [1], elr: [2] });
  assert.deepEqual(changedFields({ partition: { isr: [1], elr: [2, 3] }, target: { isr: [1, 2] } }), {
    isr: [1, 2],
    elr: [],
  });
});

test('a reassignment completes when all target replicas are in sync, and moves leadership off a removed replica', () => {
  const partition = {
    replicas: [3, 4, 1, 2],
    directories: [1, 2, 3, 4].map((id) => `dir${id}xxxxxxxxxxxxxxxxxA`),
    isr: [1, 2],
    addingReplicas: [3, 4],
    removingReplicas: [1, 2],
    leader: 1,
  };
  const active = [1, 2, 3, 4];
  assert.deepEqual(changedFields({ partition, target: { isr: [1, 2, 3] }, active }), { isr: [1, 2, 3] });
  assert.deepEqual(changedFields({ partition, target: { isr: [1, 2, 3, 4] }, active }), {
    leader: 3,
    isr: [3, 4],
    replicas: [3, 4],
    removing: [],
    adding: [],
  });
  const shrunk = {
    ...partition,
    replicas: [1, 2],
    directories: FULLY_REPLICATED.directories.slice(1),
    addingReplicas: [],
  };
  assert.deepEqual(changedFields({ partition: { ...shrunk, removingReplicas: [2] } }), {
    leader: 1,
    isr: [1],
    replicas: [1],
    removing: [],
  });
});

test('the effective minimum ISR is capped at the replication factor', () => {
  assert.deepEqual(changedFields({ target: { isr: [1, 2] }, minIsr: 5 }), { isr: [1, 2], elr: [3] });
  assert.deepEqual(
    changedFields({ partition: { isr: [1, 2], elr: [3] }, target: { isr: [1, 2, 3] }, minIsr: 5 }),
    {
      isr: [1, 2, 3],
      elr: [],
    },
  );
});
