import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { simulateRaft } from './run.ts';
import { RAFT_SCENARIOS } from './scenario.ts';

const MUTANTS = join(import.meta.dirname, '..', 'mutants');
/** Seeds per scenario. The soak test runs many more. */
const SEEDS = 3;

suite('Raft mutant seeds', () => {
  for (const name of readdirSync(MUTANTS).filter((candidate) => candidate.startsWith('raft-'))) {
    test(`the seed that detects ${name} passes on unmodified code`, () => {
      const patch = readFileSync(join(MUTANTS, name), 'utf8');
      const seed = /^Seed: (\d+)$/m.exec(patch)?.[1];
      assert.ok(seed !== undefined, 'the patch has no Seed header');
      const scenario = RAFT_SCENARIOS.find((candidate) => patch.includes(`\nScenario: ${candidate}\n`));
      const { failure, events } = simulateRaft({ seed: Number(seed), scenario });
      assert.equal(failure, null);
      assert.ok(events > 1_000, 'the run has too few events');
    });
  }
});

suite('a simulated quorum maintains its invariants and converges', () => {
  for (const scenario of RAFT_SCENARIOS) {
    test(`in scenario ${scenario}`, () => {
      for (let seed = 1; seed <= SEEDS; seed++) {
        const { failure, committed } = simulateRaft({ seed, scenario });
        assert.equal(failure, null, `seed ${seed}: ${failure?.message}`);
        assert.ok(committed > 0, `seed ${seed}: nothing was committed`);
      }
    });
  }
});
