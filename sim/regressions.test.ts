import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { suite, test } from 'node:test';
import { IS_FULL } from '../test/harness/rounds.ts';
import { type SimulationOptions, simulate } from './runner/simulate.ts';
import { CLUSTER_SCENARIOS } from './cluster/cluster-scenario.ts';
import { SCENARIOS } from './broker/scenario.ts';
import { TRANSACTION_SCENARIO } from './transactions/transaction-scenario.ts';

/** Seeds that exposed bugs for which there is no mutant. */
const BROKER_SEEDS: readonly { title: string; seed: number; scenario?: SimulationOptions['scenario'] }[] = [
  {
    title: 'a segment that recovery truncated to zero bytes is flushed by the next clean shutdown',
    seed: 1079,
  },
  { title: 'the high watermark is not below the log start offset after recovery', seed: 204 },
  { title: 'a recreated log does not inherit the log start offset of the deleted log', seed: 1134 },
  {
    title: 'replacing a file in a concurrently removed directory fails with a disk error',
    seed: 1078,
  },
  {
    title: 'a segment flush completes before a cleaned segment replaces its files',
    seed: 1800061,
    scenario: 'compaction',
  },
  {
    title: 'a coordinator loaded before the high watermark is restored finds every committed offset',
    seed: 40339,
    scenario: 'groups-kill',
  },
  {
    title: 'a committed offset survives a kill with all group faults enabled',
    seed: 41801,
    scenario: 'groups-everything',
  },
  {
    title: 'a produce queued before a power loss is not sent until the recovered end offsets are known',
    seed: 170026,
    scenario: 'everything',
  },
  {
    title: 'a directory move waits for partition.metadata, and keeps a config that changes meanwhile',
    seed: 530201664,
    scenario: 'tiering',
  },
  {
    title: 'a tiered segment that was deleted on a full disk does not look lost after a crash',
    seed: 780921270,
    scenario: 'tiering',
  },
];

/** Slow seeds whose bugs lose no data, which a quick run omits. */
const FULL_ONLY_SEEDS: typeof BROKER_SEEDS = [
  {
    title: "uploads that follow a deleted topic's cleanup are deleted too",
    seed: 1767058362,
    scenario: 'tiering',
  },
  {
    title: 'a repair stops reading a log that is deleted while it writes',
    seed: 1353431366,
    scenario: 'tiering',
  },
  {
    title: 'an unfinished upload that an unclean election left outside the log is deleted',
    seed: 921605244,
    scenario: 'tiering',
  },
  {
    title: 'downloads whose readers have left do not hold up a small cache',
    seed: 860297627,
    scenario: 'tiering',
  },
];

/** Seeds that exposed bugs in the group coordinator or in the simulated group clients. */
const GROUP_SEEDS = [
  {
    title:
      'a member keeps its unrevoked partitions when its group is downgraded to the classic protocol ' +
      'and upgraded again',
    seed: 41071,
    scenario: 'groups-mixed',
  },
  {
    title:
      'a partition that a classic member knows only by name may be reassigned after its topic is recreated',
    seed: 50191,
    scenario: 'groups-mixed',
  },
  {
    title: 'a topic looked up just before its deletion is not confused with the recreated topic',
    seed: 130,
    scenario: 'groups-consumer',
  },
] as const;

/** Seeds that exposed bugs in multi-node clusters. */
const CLUSTER_SEEDS = [
  {
    title: 'a broker applies a change before acknowledging it, even after a controller failover',
    seed: 83,
    scenario: 'cluster-voters',
  },
  {
    title: 'a broker waits for the high watermark of a new controller before it acknowledges a change',
    seed: 24,
    scenario: 'cluster-voters',
  },
  {
    title: 'a broker keeps running when a coordinator log cannot be read from disk',
    seed: 210,
    scenario: 'directories',
  },
  {
    title: 'a canceled reassignment keeps acknowledged records after an original replica loses power',
    seed: 2447,
    scenario: 'reassignments',
  },
  {
    title: 'a canceled reassignment does not add an offline broker to the ISR',
    seed: 2397,
    scenario: 'reassignments',
  },
  {
    title: 'a repair ignores a response from the previous leader epoch',
    seed: 1626463538,
    scenario: 'corruption',
  },
  {
    title: "a repair completes if the leader's log ends at the corrupt batch",
    seed: 1592591172,
    scenario: 'corruption',
  },
  {
    title: 'a failback that stopped for a source leader change resumes without a loss',
    seed: 79420388,
    scenario: 'mirroring',
  },
] as const;

/**
 * Bugs found by the simulator that are also kept as mutants. `tools/run-mutants.ts` verifies that the seed
 * detects the mutant; these tests verify that the same seed passes without it.
 */
const MUTANT_REGRESSIONS = [
  {
    title: 'recovered records are flushed so that the high watermark can pass them',
    mutant: 'recovered-tail-is-not-flushed',
  },
  {
    title: 'deleting a topic during a flush does not take its log directory offline',
    mutant: 'deletion-fails-the-directory',
  },
  {
    title: 'a recreated log accepts no records until the deleted log is removed from the checkpoints',
    mutant: 'orphaned-checkpoint-applies-to-recreated-log',
  },
  {
    title: 'a log accepts no records until its topic ID is durable',
    mutant: 'records-before-topic-id',
  },
  {
    title: 'the first image after fetching a snapshot includes the records that follow the snapshot',
    mutant: 'cluster-snapshot-published-alone',
  },
  {
    title: 'a transaction completes even if its coordinator temporarily cannot write the completion',
    mutant: 'transaction-completion-is-not-retried',
  },
] as const;

suite('simulator regressions', () => {
  for (const { title, mutant } of MUTANT_REGRESSIONS) {
    test(title, async () => {
      const patch = readFileSync(join(import.meta.dirname, 'mutants', `${mutant}.patch`), 'utf8');
      const seed = /^Seed: (\d+)$/m.exec(patch)?.[1];
      assert.ok(seed !== undefined, 'the patch has no Seed header');
      const scenario = [...SCENARIOS, ...CLUSTER_SCENARIOS, TRANSACTION_SCENARIO].find((name) =>
        patch.includes(`\nScenario: ${name}\n`),
      );
      const { failure } = await simulate({ seed: Number(seed), scenario });
      assert.equal(failure, null);
    });
  }
  for (const { title, seed, scenario = 'segments' } of BROKER_SEEDS.concat(IS_FULL ? FULL_ONLY_SEEDS : [])) {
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
  for (const seed of IS_FULL ? [4, 6] : [6]) {
    test(`a mirror copies records and cuts over under the faults of seed ${seed}`, async () => {
      const { failure, observed } = await simulate({ seed, scenario: 'mirroring' });
      assert.equal(failure, null);
      assert.ok(observed > 0, 'no record was mirrored');
    });
  }
  for (const { title, seed, scenario } of GROUP_SEEDS) {
    test(title, async () => {
      const { failure } = await simulate({ seed, scenario });
      assert.equal(failure, null);
    });
  }
});
