import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { type SimulationOptions, simulate } from './run.ts';
import { CLUSTER_SCENARIOS } from './cluster/cluster-scenario.ts';
import { SCENARIOS } from './scenario.ts';
import { TRANSACTION_SCENARIO } from './transactions/transaction-scenario.ts';

/** Seeds that exposed bugs for which there is no mutant. */
const SEEDS: readonly { title: string; seed: number; scenario?: SimulationOptions['scenario'] }[] = [
  { title: 'what recovery cut to nothing is flushed by the next stop in good order', seed: 1079 },
  { title: 'the high watermark is not below the log start after a recovery', seed: 204 },
  { title: 'a new log does not begin where a deleted one of its name began', seed: 1134 },
  {
    title: 'a file that is replaced in a directory that was removed meanwhile is an error of the disk',
    seed: 1078,
  },
  {
    title: 'a flush of a segment ends before a cleaned one takes its names',
    seed: 1800061,
    scenario: 'compaction',
  },
  {
    title:
      'a coordinator that is loaded before the high watermark is found again finds every committed offset',
    seed: 40339,
    scenario: 'groups-kill',
  },
  {
    title: 'a committed offset is found after a kill under all that may happen to groups',
    seed: 41801,
    scenario: 'groups-everything',
  },
];

/** Seeds that exposed bugs in the group coordinator or in the simulated group clients. */
const GROUP_SEEDS = [
  {
    title:
      'what a member of a consumer group has not let go of stays its own when the group goes to the classic protocol and comes back',
    seed: 41071,
    scenario: 'groups-mixed',
  },
  {
    title:
      'a partition of a topic that goes is told by its name alone to a classic member, and may be another’s when the topic is made anew',
    seed: 50191,
    scenario: 'groups-mixed',
  },
  {
    title:
      'a topic that was looked up just before it was to go is not known any more, and its successor is another',
    seed: 130,
    scenario: 'groups-consumer',
  },
] as const;

/** Seeds that exposed bugs in multi-node clusters. */
const CLUSTER_SEEDS = [
  {
    title: 'a broker knows what it answers for, also if another controller leads since',
    seed: 83,
    scenario: 'cluster-voters',
  },
  {
    title: 'a broker waits for the high watermark of a new controller before it acknowledges a change',
    seed: 24,
    scenario: 'cluster-voters',
  },
  {
    title: 'a broker goes on when the log of a coordinator cannot be read from its disk',
    seed: 210,
    scenario: 'directories',
  },
  {
    title: 'a cancelled reassignment keeps what was acknowledged when an old replica has lost its power',
    seed: 2447,
    scenario: 'reassignments',
  },
  {
    title: 'a cancelled reassignment puts no broker that is away into the ISR',
    seed: 2397,
    scenario: 'reassignments',
  },
  {
    title: 'a repair takes no answer that was for the leader epoch before',
    seed: 1626463538,
    scenario: 'damage',
  },
] as const;

/**
 * Bugs found by the simulator that are also kept as mutants. `tools/run-mutants.ts` verifies that the seed
 * detects the mutant; these tests verify that the same seed passes without it.
 */
const REGRESSIONS = [
  {
    title: 'what recovery found is flushed so that the high watermark passes it',
    mutant: 'recovered-tail-is-not-flushed',
  },
  {
    title: 'a topic that is deleted under a flush does not take its log directory offline',
    mutant: 'deletion-fails-the-directory',
  },
  {
    title: 'a log of a deleted one’s name takes no records before the checkpoints have forgotten that one',
    mutant: 'orphans-forgotten-too-early',
  },
  {
    title: 'a log takes no records before its identity is durable',
    mutant: 'records-before-identity',
  },
  {
    title: 'the first metadata of a node that fetched a snapshot has all that follows it',
    mutant: 'cluster-snapshot-published-alone',
  },
  {
    title: 'a transaction comes to its end although its coordinator could not write that for a while',
    mutant: 'transaction-completion-is-not-repeated',
  },
] as const;

suite('what the simulator found stays mended', () => {
  for (const { title, mutant } of REGRESSIONS) {
    test(title, async () => {
      const patch = readFileSync(join(import.meta.dirname, 'mutants', `${mutant}.patch`), 'utf8');
      const seed = /^Seed: (\d+)$/m.exec(patch)?.[1];
      assert.ok(seed !== undefined, 'the patch names its seed');
      const scenario = [...SCENARIOS, ...CLUSTER_SCENARIOS, TRANSACTION_SCENARIO].find((name) =>
        patch.includes(`\nScenario: ${name}\n`),
      );
      const { failure } = await simulate({ seed: Number(seed), scenario });
      assert.equal(failure, null);
    });
  }
  for (const { title, seed, scenario = 'segments' } of SEEDS) {
    test(title, async () => {
      const { failure } = await simulate({ seed, scenario });
      assert.equal(failure, null);
    });
  }
  for (const { title, ...options } of CLUSTER_SEEDS) {
    test(title, async () => {
      const { failure } = await simulate(options);
      assert.equal(failure, null);
    });
  }
  for (const { title, seed, scenario } of GROUP_SEEDS) {
    test(title, async () => {
      const { failure } = await simulate({ seed, scenario });
      assert.equal(failure, null);
    });
  }
});
