import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../base/random.ts';
import { INITIAL_ELECTION_STATE } from './election-state.ts';
import { optionsOf, voterOf } from '../../sim/raft/fixtures.ts';
import { emptyDisk, initialStateOf } from './testing/raft-harness.ts';
import { RaftMachine } from './raft-machine.ts';

test('a former single-node leader does not start an election after losing the controller role', () => {
  const election = { ...INITIAL_ELECTION_STATE, epoch: 3, leaderId: 1, kraftVersion: 1 };
  const start = initialStateOf({ ...emptyDisk([voterOf(1)]), election });
  for (const canBecomeVoter of [true, false]) {
    const machine = new RaftMachine(optionsOf(1, new Random(1), { overrides: { canBecomeVoter } }), start, 0);
    for (let nowMs = 0; nowMs < 20_000; nowMs += 500) machine.tick(nowMs);
    machine.checkInvariants();
    // With the controller role it stays a candidate, because this test never persists its vote.
    assert.equal(machine.role, canBecomeVoter ? 'candidate' : 'unattached');
  }
});
