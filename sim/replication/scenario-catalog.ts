import type { Random } from '../../src/base/random.ts';
import { AVAILABILITY_SCENARIO, drawAvailabilityScenario } from '../availability/availability-scenario.ts';
import {
  DEFAULT_TIMEOUTS_SCALE,
  DEFAULT_TIMEOUTS_SCENARIO,
  drawDefaultTimeoutsScenario,
} from '../availability/default-timeouts-scenario.ts';
import { drawRackLossScenario, RACK_LOSS_SCENARIO } from '../availability/rack-loss-scenario.ts';
import { withNodeFaults } from '../cluster/node-fault-plan.ts';
import { withVariants } from './cluster-variants.ts';
import {
  drawReplicationRun,
  REPLICATION_SCENARIOS,
  type ReplicationScenario,
} from './replication-scenario.ts';

/** Scenarios that use the default timeouts and last minutes of virtual time. */
export const LONG_SCENARIOS = [AVAILABILITY_SCENARIO, DEFAULT_TIMEOUTS_SCENARIO] as const;

/** Mean pause of the clients that `withVariants` adds to the long scenarios. */
const SLOW_PAUSE_MS = 2_000;

/** All scenarios that `ReplicationRun` supports. */
export const REPLICATED_SCENARIOS = [
  ...REPLICATION_SCENARIOS,
  ...LONG_SCENARIOS,
  RACK_LOSS_SCENARIO,
] as const;

export type ReplicatedScenarioName = (typeof REPLICATED_SCENARIOS)[number];

export function isReplicatedScenario(name: string): name is ReplicatedScenarioName {
  return REPLICATED_SCENARIOS.some((scenario) => scenario === name);
}

/** Generates a scenario, including its node faults and variants. `nodes` is the number of brokers. */
export function drawReplicatedScenario(
  name: ReplicatedScenarioName,
  { seed, nodes }: { readonly seed: number; readonly nodes?: number | undefined },
  random: Random,
): ReplicationScenario {
  const scale = DEFAULT_TIMEOUTS_SCALE;
  if (name === RACK_LOSS_SCENARIO) return drawRackLossScenario(nodes, random);
  if (name === AVAILABILITY_SCENARIO)
    return withVariants(drawAvailabilityScenario(nodes, random), seed, SLOW_PAUSE_MS);
  if (name === DEFAULT_TIMEOUTS_SCENARIO)
    return withVariants(
      withNodeFaults(drawDefaultTimeoutsScenario(nodes, random), seed, scale),
      seed,
      SLOW_PAUSE_MS,
    );
  return withVariants(withNodeFaults(drawReplicationRun(name, nodes, random), seed), seed);
}
