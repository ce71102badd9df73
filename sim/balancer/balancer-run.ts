import type { Random } from '../../src/base/random.ts';
import {
  BALANCER_MODE_CONFIG,
  DRAIN_CONFIG,
  MAINTENANCE_CONFIG,
} from '../../src/placement/balancer-status.ts';
import type { PartitionView } from '../checkers/balancer/cluster-view.ts';
import {
  CONVERGES,
  findMaintenanceLeader,
  findMisplacement,
  LEADS_LAST,
  MAX_DISK_SHARE,
} from '../checkers/balancer/convergence.ts';
import { NO_THROTTLE_LEFT } from '../checkers/balancer/throttle-checker.ts';
import type { ClusterMachines } from '../cluster/cluster-machines.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { DATA_DIRECTORY } from '../core/simulated-node.ts';
import type { World } from '../core/world.ts';
import { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import { Writer } from '../replication/writer.ts';
import { BalancerMonitor } from './balancer-monitor.ts';
import { BalancerOperator } from './balancer-operator.ts';
import {
  type BalancerScenario,
  CHECK_INTERVAL_MS,
  HEAL_DELAY_MS,
  SCRATCH_TOPIC,
  SETTLE_DELAY_MS,
  type Step,
} from './balancer-scenario.ts';

const LOAD_MS = 100;
/** Long enough for a check that starts after the settle delay, including its disk reports. */
const QUIET_MS = SETTLE_DELAY_MS + 5 * CHECK_INTERVAL_MS;
/** Has room for a copy of every partition, even above `MAX_DISK_SHARE`. */
const SMALL_DISK_BYTES = 6_000_000;

/**
 * Simulates the balancer. Under load, the scenario's steps give it work and disturb its moves. The placement
 * must then converge and stay unchanged, and no record may be lost.
 */
export class BalancerRun {
  readonly #world: World;
  readonly #scenario: BalancerScenario;
  readonly #random: Random;
  readonly #cluster: ReplicatedCluster;
  readonly #machines: ClusterMachines;
  readonly #monitor: BalancerMonitor;
  readonly #operator: BalancerOperator;
  #addBroker = (): void => undefined;
  #destroyed: ClusterNode | null = null;
  #withSmallDisk: ClusterNode | null = null;

  readonly #steps: Readonly<Record<Step, () => void | Promise<void>>> = {
    'add-broker': () => this.#addBroker(),
    'destroy-broker': () => this.#destroyBroker(),
    'long-outage': () => this.#restart(this.#pickBroker(), 3 * HEAL_DELAY_MS),
    'fill-disk': () => this.#fillDisk(this.#pickBroker()),
    drain: () => this.#operator.setDefault(DRAIN_CONFIG, String(this.#pickBroker().id)),
    failover: () => this.#failOver(),
    restart: () => this.#restart(this.#pickBroker(), this.#random.below(HEAL_DELAY_MS)),
    reassign: () => this.#operator.interfere(),
    throttle: () => this.#operator.throttle(this.#scenario.writer.topic),
    maintenance: () => this.#operator.setDefault(MAINTENANCE_CONFIG, String(this.#pickBroker().id)),
    'change-mode': () =>
      this.#operator.setDefault(BALANCER_MODE_CONFIG, this.#random.pick(['off', 'advise'])),
    'delete-topic': () => this.#operator.deleteTopic(SCRATCH_TOPIC),
  };

  constructor(world: World, scenario: BalancerScenario) {
    this.#world = world;
    this.#scenario = scenario;
    this.#random = world.random.fork();
    this.#cluster = new ReplicatedCluster(world, scenario, new Map(), ['writer', 'operator']);
    this.#machines = this.#cluster.machines;
    this.#monitor = new BalancerMonitor(world, this.#machines, scenario.maxMovesPerBroker);
    this.#operator = new BalancerOperator(this.#cluster.createHost('operator'), this.#monitor);
  }

  /** Any violation is recorded in `world.failure`. */
  async run(): Promise<void> {
    const [cluster, machines, scenario] = [this.#cluster, this.#machines, this.#scenario];
    if (scenario.steps.includes('add-broker'))
      this.#addBroker = machines.remove(machines.nodes.at(-1) as ClusterNode);
    await machines.start();
    await cluster.createTopics(cluster.createHost('admin'));
    const loaders = scenario.loaders.map((plan) => new Writer(plan, cluster.createHost(`loader${plan.id}`)));
    const writer = new Writer(scenario.writer, cluster.createHost('writer'));
    for (const each of [...loaders, writer]) each.start();
    await machines.runFor(LOAD_MS);
    await this.#finish(loaders);
    machines.scheduleFaults();
    for (const step of scenario.steps) if (this.#world.failure === null) await this.#take(step);
    await this.#heal();
    await this.#converge();
    await this.#finish([writer]);
    await machines.expectEventually(
      () => this.#monitor.throttles.findLeftover(this.#monitor.view),
      NO_THROTTLE_LEFT,
    );
    cluster.monitor.refresh();
    const { topics } = this.#monitor.view.image;
    const remaining = scenario.topics.filter(({ name }) => topics.byName(name) !== undefined);
    if (this.#world.failure === null) await cluster.audit(cluster.createHost('auditor'), false, remaining);
  }

  async #finish(writers: readonly Writer[]): Promise<void> {
    for (const writer of writers) writer.drain();
    await this.#machines.expectEventually(() =>
      writers.every(({ isDrained }) => isDrained) ? null : 'writes are outstanding',
    );
    for (const writer of writers) writer.stop();
  }

  /** Takes a step, and waits for a move that the next one can disturb. */
  async #take(step: Step): Promise<void> {
    const { balancerMoves } = this.#monitor.moves;
    this.#world.note(`step: ${step}`);
    this.#world.cover(`step ${step}${balancerMoves.size > 0 ? ' during a move' : ''}`);
    await this.#steps[step]();
    await this.#machines.runFor(this.#random.below(this.#random.pick([5, 100])));
    const isLoss = step === 'destroy-broker' || step === 'long-outage';
    await this.#machines.drive(() => balancerMoves.size > 0, QUIET_MS + (isLoss ? HEAL_DELAY_MS : 0));
  }

  /** Prefers the destination of a move. */
  #pickBroker(nodes = this.#machines.nodes): ClusterNode {
    const { image, partitions } = this.#monitor.view;
    const brokers = nodes.filter((node) => image.cluster.brokers.has(node.id) && node !== this.#destroyed);
    const receiving = brokers.filter(({ id }) => partitions.some((each) => each.addingReplicas.includes(id)));
    return this.#random.pick(receiving.length > 0 && this.#random.chance(0.6) ? receiving : brokers);
  }

  #restart(node: ClusterNode, downMs: number): void {
    if (node.machine.state === 'up')
      this.#after(downMs, this.#machines.takeDown(node, this.#random.pick(['clean', 'kill'] as const)));
  }

  /** An isolated controller keeps appending, so it has moves and throttles to roll back. */
  async #failOver(): Promise<void> {
    const machines = this.#machines;
    const { internet, nodes, activeController: node } = machines;
    const epoch = node.controllerEpoch;
    if (this.#random.chance(0.5)) this.#restart(node, this.#random.below(HEAL_DELAY_MS));
    else
      for (const { host, plan } of nodes)
        if (plan.isController && host !== node.host) internet.block(node.host, host);
    await machines.expectEventually(() =>
      machines.activeController.controllerEpoch > epoch ? null : 'no controller has taken over',
    );
    internet.heal();
    this.#world.cover('move inherited by a new controller', this.#monitor.moves.balancerMoves.size);
  }

  /** No other node stops until the broker is fenced, so it never has the only complete replica. */
  async #destroyBroker(): Promise<void> {
    const [machines, monitor] = [this.#machines, this.#monitor];
    const isDegraded = ({ isr, target }: PartitionView): boolean => isr.length < target.length;
    await machines.expectEventually(
      () =>
        machines.findHealthProblem() ?? (monitor.view.partitions.some(isDegraded) ? 'an ISR is short' : null),
    );
    const node = (this.#destroyed = this.#pickBroker(
      machines.nodes.filter(({ plan }) => !plan.isController),
    ));
    machines.remove(node);
    await machines.expectEventually(() => (monitor.view.isUp(node.id) ? `${node.host} is not fenced` : null));
    if (this.#random.chance(0.2)) this.#operator.unregister(node.id);
  }

  /** Another program fills the disk to just above the maximum. */
  #fillDisk(node: ClusterNode): void {
    const { disk } = node.machine;
    this.#withSmallDisk = node;
    disk.capacityBytes = SMALL_DISK_BYTES;
    const sizeBytes = Math.ceil(disk.freeBytes('/') - (1 - MAX_DISK_SHARE) * SMALL_DISK_BYTES) + 10_000;
    disk.tree.createFile('/ballast', disk.wallMs).content.write(0, Buffer.alloc(sizeBytes), disk.nowMs);
  }

  async #heal(): Promise<void> {
    const [machines, monitor] = [this.#machines, this.#monitor];
    machines.liftFaults();
    if (this.#withSmallDisk !== null) this.#withSmallDisk.machine.disk.capacityBytes = SMALL_DISK_BYTES;
    await machines.expectEventually(() =>
      this.#operator.isIdle ? machines.findHealthProblem() : 'a request is in flight',
    );
    this.#world.cover('broker in maintenance', monitor.view.maintenance.length);
    await machines.expectEventually(() => findMaintenanceLeader(monitor.view), LEADS_LAST);
    if (!monitor.view.isAuto && this.#random.chance(0.6))
      this.#operator.setDefault(BALANCER_MODE_CONFIG, 'auto');
    if (this.#findStuckReassignment() === undefined) return;
    // The balancer would cancel a move of its own in this time.
    this.#world.cover("operator's reassignment to a lost broker");
    await machines.runFor(HEAL_DELAY_MS + QUIET_MS);
  }

  async #converge(): Promise<void> {
    const { clock } = this.#world;
    let [nextPollMs, settledMs] = [0, clock.monotonicMs()];
    let problem: string | null = null;
    await this.#machines.expectEventually(() => {
      const nowMs = clock.monotonicMs();
      if (nowMs < nextPollMs) return problem;
      nextPollMs = nowMs + CHECK_INTERVAL_MS;
      if (this.#operator.isIdle) this.#removeObstacle();
      problem = this.#operator.isIdle ? this.#findMisplacement() : 'a request is in flight';
      settledMs = Math.max(problem === null ? settledMs : nowMs, this.#monitor.moves.changedMs);
      return (problem ??= nowMs < settledMs + QUIET_MS ? 'the assignments keep changing' : null);
    }, CONVERGES);
  }

  /** Does what the balancer leaves to the operator. */
  #removeObstacle(): void {
    const { maintenance, isAuto, draining, openBrokers, partitions } = this.#monitor.view;
    const [stuck, lostId] = [this.#findStuckReassignment(), this.#destroyed?.id];
    if (maintenance.length > 0) this.#operator.setDefault(MAINTENANCE_CONFIG, '');
    else if (lostId !== undefined && partitions.some((each) => this.#awaitedBy(each).includes(lostId)))
      this.#operator.unregister(lostId);
    else if (stuck !== undefined) this.#operator.reassignAmong(stuck, openBrokers);
    else if (!isAuto && lostId !== undefined && !draining.includes(lostId))
      this.#operator.setDefault(DRAIN_CONFIG, [...draining, lostId].join());
  }

  /** If the last ISR member was killed, the election waits for the logs of these brokers (ADR 49). */
  #awaitedBy({ lastKnownElr, isr, replicas }: PartitionView): readonly number[] {
    return this.#scenario.hasElr || isr.length > 0 ? lastKnownElr : replicas;
  }

  #findStuckReassignment(): PartitionView | undefined {
    const { view, moves } = this.#monitor;
    return view.partitions.find(
      ({ name, isMoving, target }) =>
        isMoving && !moves.balancerMoves.has(name) && target.includes(this.#destroyed?.id ?? -1),
    );
  }

  #findMisplacement(): string | null {
    const node = this.#withSmallDisk;
    const small = node && {
      id: node.id,
      totalBytes: SMALL_DISK_BYTES,
      usedShare: 1 - node.machine.disk.freeBytes('/') / SMALL_DISK_BYTES,
    };
    const sizeBytes = ({ name, leader }: PartitionView): number => {
      const { disk } = (this.#machines.nodes.find(({ id }) => id === leader) as ClusterNode).machine;
      const segment = disk.tree.find(`${DATA_DIRECTORY}/${name}/${'0'.repeat(20)}.log`);
      return segment?.kind === 'file' ? segment.content.sizeBytes : 0;
    };
    return findMisplacement(this.#monitor.view, { sizeBytes, small }, this.#scenario.toleranceBytes);
  }

  #after(delayMs: number, action: () => void): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + delayMs, action);
  }
}
