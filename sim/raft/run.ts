import { Random } from '../../src/base/random.ts';
import { Trace } from '../core/trace.ts';
import { Cluster } from './cluster.ts';
import { drawMinority, heal, checkLiveness } from './liveness.ts';
import type { SimNode } from './node.ts';
import { FAULTS, type FaultName } from './faults.ts';
import { RELIABLE_NETWORK } from './network.ts';
import { planRaftScenario, RAFT_SCENARIOS, type RaftScenario, type RaftScenarioName } from './scenario.ts';

/** Default number of events to simulate before healing the cluster. */
export const DEFAULT_EVENTS = 2_000;
/** Virtual time after which the cluster is healed even if the event count has not been reached. */
const MAX_VIRTUAL_MS = 600_000;
/** An arbitrary random stream ID, distinct from the one that the cluster uses with the same seed. */
const SCENARIO_STREAM = 99;
/** The node ID under which cluster-wide events are traced. */
const WHOLE_CLUSTER = 0;

export interface RaftRun {
  readonly seed: number;
  /** The scenario to run. By default it is chosen from the seed. */
  readonly scenario?: RaftScenarioName | undefined;
  /** Initial number of voters. */
  readonly nodes?: number | undefined;
  readonly events?: number | undefined;
  /** Names of faults to disable. `network-noise` disables message loss, duplication and delay. */
  readonly without?: readonly string[] | undefined;
  /** Receives every trace line. */
  readonly print?: ((line: string) => void) | undefined;
}

export interface RaftResult {
  readonly seed: number;
  readonly scenario: RaftScenario;
  readonly events: number;
  readonly virtualMs: number;
  /** Number of committed offsets. */
  readonly committed: number;
  /** Highest epoch of any running node at the end of the run. */
  readonly epochs: number;
  /** Hash of the trace, which must be identical for every run of a seed. */
  readonly hash: string;
  readonly failure: Error | null;
  /** Whether liveness could not be checked because a majority had lost their disks. */
  readonly hasLostQuorum: boolean;
  readonly lastLines: readonly string[];
}

/**
 * Runs one seed: injects faults for the configured number of events, then heals the cluster and checks
 * liveness.
 */
export function simulateRaft(run: RaftRun): RaftResult {
  const random = new Random(run.seed, SCENARIO_STREAM);
  // Always draw a scenario, so that a seed behaves the same when its scenario is named explicitly.
  const drawn = random.pick(RAFT_SCENARIOS);
  const name = run.scenario ?? drawn;
  const scenario = planRaftScenario(name, random.fork(), run.nodes);
  const trace = new Trace(run.print);
  const cluster = new Cluster(run.seed, scenario.cluster, trace);
  let failure: Error | null = null;
  let hasLostQuorum = false;
  try {
    hasLostQuorum = !runScenario(cluster, scenario, run, random);
  } catch (error) {
    failure = error as Error;
  }
  if (failure !== null) for (const node of cluster.nodes.values()) cluster.note(node.id, describeNode(node));
  return {
    seed: run.seed,
    scenario,
    events: cluster.events,
    virtualMs: cluster.nowMs,
    committed: cluster.committed.endOffset,
    epochs: Math.max(0, ...cluster.processes.map(({ machine }) => machine.epoch)),
    hash: trace.hash,
    failure,
    hasLostQuorum,
    lastLines: trace.last(200),
  };
}

/** Describes a node's state for the end of a failing run's trace. */
function describeNode({ simProcess, isPaused, disk }: SimNode): string {
  if (simProcess === null) return 'is down';
  const { machine, localLog } = simProcess;
  const role = `${machine.role}${isPaused ? ' (paused)' : ''} in epoch ${machine.epoch} with leader ${machine.leaderId}`;
  const log = `log ${localLog.startOffset}..${localLog.endOffset}, committed ${machine.highWatermark}`;
  return `is ${role}; ${log}; directory ${disk.directoryId}; voters ${machine.voters?.toString()}`;
}

/** Returns false if liveness could not be checked. */
function runScenario(cluster: Cluster, scenario: RaftScenario, run: RaftRun, random: Random): boolean {
  const without = new Set(run.without);
  const faultPhase = { isActive: true };
  cluster.network.conditions = without.has('network-noise') ? RELIABLE_NETWORK : scenario.networkConditions;
  scheduleFaults(cluster, scenario, { random: random.fork(), without, faultPhase });
  scheduleAppends(cluster, scenario, random.fork(), faultPhase);
  const { events = DEFAULT_EVENTS } = run;
  while (cluster.events < events && cluster.nowMs < MAX_VIRTUAL_MS && cluster.step());
  faultPhase.isActive = false;
  // In half of the runs, first check that a majority alone makes progress.
  if (random.chance(0.5)) {
    cluster.note(WHOLE_CLUSTER, 'healing a majority');
    const minority = drawMinority(cluster);
    heal(cluster, minority);
    checkLiveness(cluster);
  }
  cluster.note(WHOLE_CLUSTER, 'healing all nodes');
  heal(cluster);
  return checkLiveness(cluster);
}

interface FaultSchedule {
  readonly random: Random;
  readonly without: ReadonlySet<string>;
  readonly faultPhase: { readonly isActive: boolean };
}

function scheduleFaults(cluster: Cluster, scenario: RaftScenario, schedule: FaultSchedule): void {
  const { random, without, faultPhase } = schedule;
  const entries = Object.entries(scenario.faults) as [FaultName, number][];
  const total = entries.reduce((sum, [, weight]) => sum + weight, 0);
  const next = (): void => {
    cluster.schedule(1 + random.below(2 * scenario.faultEveryMs), () => {
      if (!faultPhase.isActive) return;
      let roll = random.below(total);
      const drawn = entries.find(([, weight]) => (roll -= weight) < 0);
      // Fork even if the fault is disabled, so that disabling it does not change which faults follow.
      const faultRandom = random.fork();
      if (drawn !== undefined && !without.has(drawn[0])) {
        cluster.events++;
        cluster.note(WHOLE_CLUSTER, drawn[0]);
        FAULTS[drawn[0]](cluster, faultRandom);
      }
      next();
    });
  };
  next();
}

function scheduleAppends(
  cluster: Cluster,
  scenario: RaftScenario,
  random: Random,
  faultPhase: FaultSchedule['faultPhase'],
): void {
  const next = (): void => {
    cluster.schedule(1 + random.below(2 * scenario.appendEveryMs), () => {
      if (!faultPhase.isActive) return;
      const count = random.between(1, 3);
      // Every process that believes it is the leader appends, including deposed leaders.
      for (const simProcess of cluster.processes) {
        if (simProcess.isLeader) {
          cluster.runOn(simProcess, () => {
            if (simProcess.isLeader) simProcess.append(count);
          });
        }
      }
      next();
    });
  };
  next();
}
