import type { Random } from '../../src/base/random.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { describeQuorum } from '../../src/client/admin/quorum-admin.ts';
import { eventually, sleep } from '../harness/wait.ts';
import type { Testbed } from './testbed.ts';
import { isEvent } from '../harness/logged-events.ts';
import { allowedOutageMs, availabilityViolations } from './checks/availability.ts';
import { fencedSince } from './checks/fenced-brokers.ts';
import type { NodeLogs } from './checks/node-logs.ts';
import type { WriteProbes } from './checks/write-probes.ts';
import { runRequestedElections } from './election-operator.ts';
import type { Fault } from './faults/fault.ts';
import type { History } from './history.ts';
import { outageBoundMs, type Timeouts } from './timeouts.ts';

/**
 * Probability that a storm follows a checked round (`FaultSchedule` describes both). A randomly chosen storm
 * is never the first round and never follows another storm.
 */
const STORM_CHANCE = 0.4;
const STORM_FAULTS = { min: 2, max: 5 };
const MAX_STORM_PAUSE_MS = 4_000;
const ACTIVE_CONTROLLER_CHANCE = 0.4;
const SECOND_VICTIM_CHANCE = 0.3;
/**
 * Probability that a fault in a checked round outlasts every timeout. Does not apply to faults whose recovery
 * is a handover.
 */
const LONG_FAULT_CHANCE = 0.25;
const RECOVERY_WAIT = { timeoutMs: 45_000, intervalMs: 100 };
const POLL_MS = 200;
/** A partition has recovered if it accepted a write within this time. */
const RECOVERED_MS = 600;

export interface ScheduleContext {
  readonly testbed: Testbed;
  readonly history: History;
  readonly probes: WriteProbes;
  readonly logs: NodeLogs;
  readonly timeouts: Timeouts;
}

/**
 * Injects faults in rounds, each of which starts and ends with all replicas in sync. A checked round injects
 * one kind of fault on one or two nodes and verifies availability, provided that a majority of the
 * controllers is unaffected. A storm overlaps faults on any number of nodes and verifies only safety.
 */
export class FaultSchedule {
  readonly #context: ScheduleContext;
  readonly #faults: readonly Fault[];
  readonly #random: Random;
  readonly #startedMs = performance.now();
  /** The faults of this round by node ID. */
  readonly #injected = new Map<number, Fault[]>();
  /** Faults left to draw. Drawing without replacement covers all kinds in few rounds. */
  #remainingFaults: Fault[] = [];
  /** Number of injected faults by kind. */
  readonly counts = new Map<string, number>();
  /** Number of rounds in which availability was verified. */
  checkedRounds = 0;
  operatorElections = 0;

  /** @param faults must not be empty */
  constructor(context: ScheduleContext, faults: readonly Fault[], random: Random) {
    this.#context = context;
    this.#faults = faults;
    this.#random = random;
  }

  /** Runs rounds until the duration has elapsed or a violation is found. All nodes are running afterwards. */
  async run(durationMs: number): Promise<void> {
    const { history, logs } = this.#context;
    const endMs = performance.now() + durationMs;
    await this.#recover();
    logs.check();
    let canStorm = false;
    while (performance.now() < endMs && history.violations.length === 0) {
      const random = this.#random.fork();
      const fault = this.#drawFault();
      // A fault that also affects a peer always starts a storm, because the availability bounds do not cover
      // it.
      const isStorm: boolean =
        fault.affectsPeer ?? (canStorm && !fault.losesData && random.chance(STORM_CHANCE));
      canStorm = !isStorm;
      this.#injected.clear();
      await (isStorm ? this.#runStorm(fault, random) : this.#runCheckedRound(fault, random));
      logs.check((id) => ({
        hasBrokenStorage: this.#hasBrokenStorage(id),
        hasKilledWorker: this.#injected.get(id)?.some(({ kind }) => kind === 'kill-worker') ?? false,
        mayHaveLostQuorum: isStorm || this.#injected.has(id) || !this.#keepsMajority(this.#injected.keys()),
      }));
    }
  }

  async #runCheckedRound(first: Fault, random: Random): Promise<void> {
    const { testbed, history, probes, timeouts } = this.#context;
    const victims = await this.#chooseVictims(first, random);
    const isAffected = (_id: number, worker: number): boolean => (first.worker ?? worker) === worker;
    const faultyBrokers = new Map(
      [...victims.keys()]
        .flatMap((id) => testbed.workerIdsOf(id).filter(isAffected))
        .map((id) => [id, first]),
    );
    // Availability is not guaranteed without a majority of the controllers.
    const isChecked = this.#keepsMajority(victims.keys());
    const startedMs = Date.now();
    const isRecoveryPending = (): boolean =>
      probes.outages.some(({ replicas, currentMs }) => {
        const allowedMs = allowedOutageMs(replicas, faultyBrokers, timeouts);
        return Number.isFinite(allowedMs) && currentMs > RECOVERED_MS && currentMs <= allowedMs;
      });
    probes.reset();
    // Keep the fault active until the partitions recover, so that the repair is not what ends the outage.
    await Promise.all(
      [...victims].map(([id, fault]) =>
        this.#inject(fault, id, random.fork(), () => isChecked && isRecoveryPending()),
      ),
    );
    await this.#recover();
    if (!isChecked) return;
    const healthyController = testbed.controllerIds.find((id) => !victims.has(id)) as number;
    const fenced = fencedSince(testbed.metadataDirectoryOf(healthyController), startedMs);
    const causes = [...victims].map(([id, { title }]) => `${title} on node ${id}`).join(' and ');
    const { outages } = probes;
    for (const [invariant, detail] of availabilityViolations({ outages, fenced }, faultyBrokers, timeouts))
      history.report(invariant, `${causes}: ${detail}`);
    this.checkedRounds++;
    const bounded = outages.filter(({ replicas }) =>
      Number.isFinite(allowedOutageMs(replicas, faultyBrokers, timeouts)),
    );
    this.#print(
      `longest checked write outage ${seconds(Math.max(0, ...bounded.map(({ longestMs }) => longestMs)))}`,
    );
  }

  async #chooseVictims(first: Fault, random: Random): Promise<Map<number, Fault>> {
    const { testbed } = this.#context;
    const candidates = this.#candidates(first);
    const activeControllerId = await testbed.withAdmin(describeQuorum).then(
      ({ leaderId }) => leaderId,
      () => -1,
    );
    const anyNode = random.pick(candidates);
    const id =
      random.chance(ACTIVE_CONTROLLER_CHANCE) && candidates.includes(activeControllerId)
        ? activeControllerId
        : anyNode;
    this.#print(`the active controller is node ${activeControllerId}`);
    const victims = new Map([[id, first]]);
    if (first.losesData || !random.chance(SECOND_VICTIM_CHANCE)) return victims;
    // Add a second victim only if both nodes are brokers. Faults on a controller and a broker can delay each
    // other's recovery, which the availability bounds do not cover.
    const others = this.#candidates(first).filter(
      (other) => other !== id && testbed.brokerIds.includes(other) && this.#keepsMajority([id, other]),
    );
    if (testbed.brokerIds.includes(id) && others.length > 0) victims.set(random.pick(others), first);
    return victims;
  }

  async #runStorm(first: Fault, random: Random): Promise<void> {
    const running = new Map<number, Promise<void>>();
    const faults = this.#faults.filter(({ losesData }) => !losesData);
    this.#print('storm');
    for (let i = 0, count = random.between(STORM_FAULTS.min, STORM_FAULTS.max); i < count; i++) {
      const fault = i === 0 ? first : random.pick(faults);
      const id = random.pick(this.#candidates(fault));
      // A node has at most one fault at a time.
      await running.get(id);
      if (!this.#hasBrokenStorage(id) && this.#context.testbed.cluster.node(id).process.running)
        running.set(id, this.#inject(fault, id, random.fork(), null));
      await sleep(random.below(MAX_STORM_PAUSE_MS));
    }
    await Promise.all(running.values());
    // Only a storm gets an operator. Other rounds must recover without one.
    const recovery = this.#recover().then(() => true);
    while (!(await Promise.race([recovery, sleep(POLL_MS)]))) await this.#runRequestedElections();
  }

  async #runRequestedElections(): Promise<void> {
    const { testbed } = this.#context;
    const requests = testbed.cluster.nodes
      .flatMap(({ process }) => process.lines.filter(isEvent('controller.election_ambiguous')))
      .map((line) => JSON.parse(line));
    try {
      for (const partition of await testbed.withAdmin((admin) => runRequestedElections(admin, requests))) {
        this.#print(`the operator elected a leader for ${partition}`);
        this.operatorElections++;
      }
    } catch (error) {
      // Nodes may still be starting. The next call tries again.
      if (!(error instanceof ClientError)) throw error;
    }
  }

  /**
   * Injects a fault on a node, waits, repairs it, and restarts the node if it has exited.
   * @param shouldPersist delays the repair while it returns true; null in a storm, where faults are short
   */
  async #inject(
    fault: Fault,
    id: number,
    random: Random,
    shouldPersist: (() => boolean) | null,
  ): Promise<void> {
    const { testbed, history, timeouts } = this.#context;
    const isLong =
      shouldPersist !== null && fault.recovery !== 'handover' && random.chance(LONG_FAULT_CHANCE);
    const durationMs = isLong
      ? outageBoundMs(timeouts, 'isr-shrink')
      : random.between(2 * RECOVERED_MS, Math.floor(outageBoundMs(timeouts, 'fencing')));
    this.#injected.set(id, [...(this.#injected.get(id) ?? []), fault]);
    this.counts.set(fault.kind, (this.counts.get(fault.kind) ?? 0) + 1);
    this.#print(`node ${id}: ${fault.title} for ${seconds(durationMs)}`);
    try {
      const repair = await fault.inject(testbed, id, random);
      await sleep(durationMs);
      while (shouldPersist?.()) await sleep(POLL_MS);
      await repair();
      const { process } = testbed.cluster.node(id);
      if (!process.running) process.launch();
    } catch (error) {
      history.report('faults can be injected and repaired', `${fault.title}: ${String(error)}`);
    }
  }

  /**
   * Waits until all replicas are in sync, the preferred leaders are elected and all partitions are writable.
   */
  async #recover(): Promise<void> {
    const { testbed, history, probes } = this.#context;
    const supervisor = setInterval(() => this.#restartExitedNodes(), POLL_MS);
    try {
      await testbed.waitUntilInSync(RECOVERY_WAIT.timeoutMs);
      const elect = (): Promise<unknown> =>
        testbed.withAdmin((admin) => electLeaders(admin, 'preferred', null));
      await eventually('preferred leaders are elected', elect, RECOVERY_WAIT);
      await testbed.waitUntilQuorumInSync(RECOVERY_WAIT.timeoutMs);
      await eventually('all partitions accept writes', () => probes.areWritable, RECOVERY_WAIT);
    } catch (error) {
      history.report('the cluster recovers without faults', (error as Error).message);
    } finally {
      clearInterval(supervisor);
    }
  }

  #restartExitedNodes(): void {
    const { testbed, history } = this.#context;
    for (const { id, process } of testbed.cluster.nodes) {
      if (process.running) continue;
      if (!this.#hasBrokenStorage(id))
        history.report(
          'nodes exit only because of a storage fault',
          `node ${id}:\n${process.lines.slice(-5).join('\n')}`,
        );
      process.launch();
    }
  }

  #drawFault(): Fault {
    if (this.#remainingFaults.length === 0)
      this.#remainingFaults = this.#faults.flatMap((fault) =>
        Array.from({ length: fault.weight }, () => fault),
      );
    return this.#remainingFaults.splice(this.#random.below(this.#remainingFaults.length), 1)[0] as Fault;
  }

  #candidates({ needsBroker }: Fault): readonly number[] {
    return needsBroker ? this.#context.testbed.brokerIds : this.#context.testbed.ids;
  }

  #keepsMajority(faulty: Iterable<number>): boolean {
    const { controllerIds } = this.#context.testbed;
    return [...faulty].filter((id) => controllerIds.includes(id)).length < controllerIds.length / 2;
  }

  #hasBrokenStorage(id: number): boolean {
    return this.#injected.get(id)?.some(({ breaksStorage }) => breaksStorage) ?? false;
  }

  #print(line: string): void {
    const time = new Date().toISOString().slice(11, 23);
    console.log(`${time} ${seconds(performance.now() - this.#startedMs).padStart(8)}  ${line}`);
  }
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}
