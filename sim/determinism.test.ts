import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { IS_FULL } from '../test/harness/rounds.ts';
import { AVAILABILITY_SCENARIO } from './availability/availability-scenario.ts';
import { BALANCER_SCENARIO } from './balancer/balancer-scenario.ts';
import { CLUSTER_SCENARIOS } from './cluster/cluster-scenario.ts';
import { GROUP_SCENARIOS } from './groups/group-scenario.ts';
import { MIRRORING_SCENARIO } from './mirroring/mirroring-scenario.ts';
import { REPLICATION_SCENARIO } from './replication/replication-scenario.ts';
import { type AnyScenarioName, simulate } from './runner/simulate.ts';
import { SCENARIOS } from './broker/scenario.ts';
import { SHARE_SCENARIO } from './share/share-scenario.ts';
import { TIERING_SCENARIO } from './tiering/tiering-scenario.ts';
import { TRANSACTION_SCENARIO } from './transactions/transaction-scenario.ts';

/**
 * Scenarios that each inject a subset of the faults in `everything` or `groups-everything`. They are tested
 * only in a full run.
 */
const SUBSET_SCENARIOS = /^(groups-)?(calm|kill|power|disk|broken|network|topics|segments|admin)$/;
/** Also left to a full run. They run the same brokers as `tiering` and `mirroring`. */
const SLOW_SCENARIOS = /^(replication|transactions|availability)$/;
const scenarios: AnyScenarioName[] = [
  ...SCENARIOS,
  // The first group scenario only picks one of the others.
  ...GROUP_SCENARIOS.slice(1),
  ...CLUSTER_SCENARIOS,
  REPLICATION_SCENARIO,
  TRANSACTION_SCENARIO,
  SHARE_SCENARIO,
  TIERING_SCENARIO,
  MIRRORING_SCENARIO,
  BALANCER_SCENARIO,
  AVAILABILITY_SCENARIO,
].filter((scenario) => IS_FULL || !(SUBSET_SCENARIOS.test(scenario) || SLOW_SCENARIOS.test(scenario)));

suite('simulation determinism', () => {
  for (const scenario of scenarios) {
    test(`scenario ${scenario} produces an identical trace for the same seed`, async () => {
      const traces: string[][] = [[], []];
      for (const trace of traces) {
        const { failure } = await simulate({
          seed: 12,
          scenario,
          events: 1_000,
          print: (line) => trace.push(line),
        });
        assert.equal(failure, null);
      }
      assert.deepEqual(traces[0], traces[1]);
      assert.ok((traces[0]?.length ?? 0) > 20, 'the trace is unexpectedly short');
    });
  }

  test('different seeds produce different traces', async () => {
    const first = await simulate({ seed: 1, scenario: 'kill', events: 300 });
    const second = await simulate({ seed: 2, scenario: 'kill', events: 300 });
    assert.notEqual(first.hash, second.hash);
  });
});
