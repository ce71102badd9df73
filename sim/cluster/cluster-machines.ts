import { Random } from '../../src/base/random.ts';
import { randomUuid } from '../../src/base/uuid.ts';
import { Violation } from '../checkers/checker.ts';
import type { CrashKind } from '../core/machine-disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';
import { SECOND_DIRECTORY } from '../core/simulated-node.ts';
import { clearFaults, injectDiskFault } from '../broker/fault-injection.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';
import { type ClusterIdentity, ClusterNode, initialVoters } from './cluster-node.ts';
import type { ClusterPlan } from './cluster-scenario.ts';
import { NetworkFaults } from './network-faults.ts';
import { isDestructive, type NodeFaultPlan } from './node-fault-kinds.ts';
import { injectNodeFault } from './node-faults.ts';

/** A kind of unclean shutdown. `disk` is a power failure that also destroys the disk. */
export type UncleanStop = CrashKind | 'disk';

/** Maximum time that a node runs with a partially failed disk before it is restarted. */
const MAX_DEGRADED_MS = 2_000;
const MAX_OPERATIONS_BEFORE_CRASH = 30;
const CRASH_AT_OPERATION_PROBABILITY = 0.3;
/** Virtual time in which a healed cluster must have converged. */
const HEAL_TIMEOUT_MS = 90_000;
/** Number of events between checks of the brokers' internal invariants. */
const EVENTS_BETWEEN_CHECKS = 100;
const LIVENESS = 'a healed cluster serves all clients';

/** Hooks that let a run restrict and observe node failures. */
export interface MachineHooks {
  /** Whether the node may crash in this way now. By default, any crash is allowed. */
  readonly canCrash?: (node: ClusterNode, kind: UncleanStop) => boolean;
  /** Called on every unclean shutdown. */
  readonly onCrash?: (node: ClusterNode, kind: UncleanStop) => void;
  /** Called when a running node loses records. */
  readonly onDataLoss?: (node: ClusterNode) => void;
  /** Called before a node that has failed to start is started again. */
  readonly onStartupFailure?: (node: ClusterNode) => void;
  /** Called periodically to inspect the state of the nodes. */
  readonly inspect?: () => void;
}

/** Starts and stops the machines of a cluster, schedules their faults, and heals them at the end of a run. */
export class ClusterMachines {
  readonly nodes: readonly ClusterNode[];
  readonly internet: VirtualInternet;
  readonly identity: ClusterIdentity;
  /** Called between any two events. */
  afterEvent: (() => void) | null = null;
  readonly #world: World;
  readonly #plan: ClusterPlan;
  readonly #random: Random;
  readonly #networkFaults: NetworkFaults;
  readonly #hooks: MachineHooks;
  /**
   * Callbacks that lift each node's active `NodeFaultPlan` fault. A node has at most one such fault at a
   * time.
   */
  readonly #nodeFaults = new Map<ClusterNode, () => void>();
  /** Nodes that must not be started yet. */
  readonly #heldDown = new Set<ClusterNode>();
  /** Nodes that a healthy cluster does not need. */
  readonly #removed = new Set<ClusterNode>();
  readonly #faultSteps = new Set<() => void>();
  /** Restart the schedules that healing has ended. */
  readonly #endedSchedules: (() => void)[] = [];
  readonly #checkStride: number;
  #nextCheckEvent = 0;
  #isHealing = false;

  /** @param clients client hosts, which network partitions can also affect */
  constructor(world: World, plan: ClusterPlan, clients: readonly string[], hooks: MachineHooks = {}) {
    this.#world = world;
    this.#plan = plan;
    this.#hooks = hooks;
    this.#checkStride = plan.checkStride ?? 1;
    const random = (this.#random = world.random.fork());
    const internet = (this.internet = world.internet);
    const identity = (this.identity = {
      clusterId: randomUuid(random),
      voters: initialVoters(plan.nodes, () => randomUuid(random)),
    });
    this.nodes = plan.nodes.map((node) => new ClusterNode(world, internet, node, { plan, identity }));
    this.#networkFaults = new NetworkFaults(world, internet, { nodes: this.nodes, clients }, random);
    // A broker that has lost its storage exits immediately, and its supervisor restarts it.
    for (const node of this.nodes) node.onStorageLost = () => this.#crash(node, 'kill');
    world.clusterSteps.push(() => this.#checkNodes());
  }

  /** Hosts of all brokers. */
  get brokers(): readonly string[] {
    return this.nodes.filter(({ plan }) => plan.isBroker).map(({ host }) => host);
  }

  /** The node that most recently became the active controller. */
  get activeController(): ClusterNode {
    return this.nodes.reduce((a, b) => (b.controllerEpoch > a.controllerEpoch ? b : a));
  }

  /** Formats and starts all nodes. */
  async start(): Promise<void> {
    for (const node of this.nodes) await node.format();
    for (const node of this.nodes) this.#start(node);
  }

  /** Runs events until `condition` holds or the run fails. Returns false if `limitMs` elapses first. */
  async drive(condition: () => boolean, limitMs: number): Promise<boolean> {
    const { clock } = this.#world;
    const endMs = clock.monotonicMs() + limitMs;
    const isDone = (): boolean => {
      for (const step of this.#world.clusterSteps) step();
      return this.#world.failure !== null || condition();
    };
    for (;;) {
      try {
        return await clock.driveUntilTrue(isDone, endMs - clock.monotonicMs());
      } catch (error) {
        // `MachineDown` only unwinds the broker. `#checkNodes` completes the crash in the next iteration.
        if (!(error instanceof MachineDown)) throw error;
      }
    }
  }

  /** Runs events for `durationMs` of virtual time, or until the run fails. */
  async runFor(durationMs: number): Promise<void> {
    const { clock } = this.#world;
    let hasElapsed = false;
    clock.schedule(clock.monotonicMs() + durationMs, () => (hasElapsed = true));
    await this.drive(() => hasElapsed, durationMs + 1);
  }

  #checkNodes(): void {
    for (const node of this.nodes)
      if (node.machine.pendingCrash !== null) this.#crash(node, node.machine.pendingCrash);
    this.afterEvent?.();
    const { eventsRun } = this.#world.clock;
    if (eventsRun < this.#nextCheckEvent) return;
    this.#nextCheckEvent = eventsRun + EVENTS_BETWEEN_CHECKS * this.#checkStride;
    for (const { machine } of this.nodes) this.#world.checkInternal(() => machine.broker?.checkInvariants());
    this.#hooks.inspect?.();
  }

  // Fault injection

  /** Runs `step` at random intervals averaging `meanMs` until healing begins. A mean of 0 disables it. */
  repeatUntilHealed(meanMs: number, step: () => void, random = this.#random): void {
    if (meanMs === 0) return;
    this.#faultSteps.add(step);
    const repeat = (): void => this.repeatUntilHealed(meanMs, step, random);
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + 1 + random.below(2 * meanMs), () => {
      if (this.#isHealing) return void this.#endedSchedules.push(repeat);
      step();
      repeat();
    });
  }

  /** Runs a random step of `repeatUntilHealed` ahead of its schedule, unless healing has begun. */
  injectFault(): void {
    if (!this.#isHealing) this.#random.pick([...this.#faultSteps])();
  }

  /** Continues to inject faults after `liftFaults`. */
  resumeFaults(): void {
    this.#isHealing = false;
    for (const repeat of this.#endedSchedules.splice(0)) repeat();
  }

  /** Starts injecting the scenario's faults. */
  scheduleFaults(): void {
    const { stopEveryMs, partitionEveryMs, freezeEveryMs, dropConnectionEveryMs } = this.#plan.faults;
    const { diskFaultEveryMs, diskFaults, isolateEveryMs = 0 } = this.#plan.faults;
    // These faults overlap, so any node can lose contact with the quorum.
    for (const { machine } of this.nodes) machine.logCheck.recordFault('no-quorum');
    this.repeatUntilHealed(this.#plan.faults.directoryFailsEveryMs ?? 0, () =>
      this.#failDirectory(this.#random.pick(this.nodes)),
    );
    this.repeatUntilHealed(stopEveryMs, () => this.#stop(this.#random.pick(this.nodes)));
    this.repeatUntilHealed(partitionEveryMs, () => this.#networkFaults.partition());
    this.repeatUntilHealed(isolateEveryMs, () => this.#networkFaults.isolate());
    this.repeatUntilHealed(this.#plan.faults.deposeEveryMs ?? 0, () =>
      this.#networkFaults.deposeController(),
    );
    this.repeatUntilHealed(this.#plan.faults.controllerOutageEveryMs ?? 0, () => {
      for (const node of this.nodes)
        if (node.plan.isController && node.machine.state !== 'down') this.#crash(node, 'kill');
    });
    this.repeatUntilHealed(freezeEveryMs, () => this.#networkFaults.freeze());
    this.repeatUntilHealed(dropConnectionEveryMs, () => this.#networkFaults.dropConnections());
    this.repeatUntilHealed(diskFaultEveryMs, () => {
      const node = this.#random.pick(this.nodes);
      if (injectDiskFault(this.#world, node.machine, diskFaults, this.#random)) this.#restartSoon(node);
    });
    if (this.#plan.faults.nodeFaults !== undefined) this.#scheduleNodeFaults(this.#plan.faults.nodeFaults);
  }

  #scheduleNodeFaults({ seed, kinds, everyMs, durationsMs }: NodeFaultPlan): void {
    const random = new Random(seed);
    const { clock } = this.#world;
    const inject = (): void => {
      const node = random.pick(this.nodes);
      const kind = random.pick(kinds);
      if (node.machine.state !== 'up' || this.#nodeFaults.has(node)) return;
      if (isDestructive(kind) && this.#hooks.canCrash?.(node, 'disk') === false) return;
      const fault = injectNodeFault(kind, { world: this.#world, cluster: this, node, random });
      const end = (): void => {
        if (this.#nodeFaults.get(node) !== end) return;
        this.#nodeFaults.delete(node);
        fault.end();
      };
      this.#nodeFaults.set(node, end);
      clock.schedule(clock.monotonicMs() + random.below(random.pick(durationsMs)), end);
    };
    this.repeatUntilHealed(everyMs, inject, random);
  }

  /**
   * Stops a node and keeps it down.
   * @returns a callback that restarts the node
   */
  takeDown(node: ClusterNode, kind: 'clean' | CrashKind): () => void {
    this.#heldDown.add(node);
    if (kind !== 'clean') this.#crash(node, kind);
    else node.machine.stop(() => this.#start(node));
    return () => {
      this.#heldDown.delete(node);
      this.#start(node);
    };
  }

  /**
   * Powers a node off, or keeps it from starting. The cluster counts as healthy without it.
   * @returns a callback that adds the node
   */
  remove(node: ClusterNode): () => void {
    this.#removed.add(node);
    const start = this.takeDown(node, 'power');
    return () => {
      this.#removed.delete(node);
      start();
    };
  }

  /** Deletes a directory while the broker is running. */
  removeDirectory(node: ClusterNode, path: string): void {
    const { tree } = node.machine.disk;
    const directory = tree.find(path);
    if (directory !== null) tree.remove(directory);
    this.#hooks.onDataLoss?.(node);
  }

  /** Simulates an operator restarting a node whose storage may be partially offline. */
  #restartSoon(node: ClusterNode): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(MAX_DEGRADED_MS), () => {
      if (!this.#isHealing && node.machine.state !== 'down') this.#crash(node, 'kill');
    });
  }

  /**
   * Fails a broker's second log directory while the broker keeps running on the first. The broker is later
   * restarted with the directory intact or, if the scenario allows data loss, empty.
   */
  #failDirectory(node: ClusterNode): void {
    const { machine, plan } = node;
    const random = this.#random;
    if (machine.state !== 'up' || !plan.isBroker || machine.disk.faults.hasActiveFaults) return;
    const isLost = this.#plan.faults.powerShare > 0 && random.chance(0.5);
    // The restart is unclean even if the directory is intact.
    const stopKind = isLost ? 'disk' : 'kill';
    if (this.#hooks.canCrash?.(node, stopKind) === false) return;
    this.#world.note(`${node.host}: ${SECOND_DIRECTORY} fails`);
    machine.hadDiskFault = true;
    machine.logCheck.recordFault('storage');
    // Reads fail too, which the broker treats as corruption.
    machine.logCheck.recordFault('corruption');
    const lift = machine.disk.faults.add({ pathPrefix: SECOND_DIRECTORY });
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + random.below(MAX_DEGRADED_MS), () => {
      lift();
      if (this.#isHealing) return;
      // Also reported if the node is already down, because its next registration releases the fault budget.
      this.#hooks.onCrash?.(node, machine.state === 'down' ? 'kill' : stopKind);
      if (machine.state === 'down') return;
      machine.crash('kill');
      if (isLost) this.#replaceDisk(node, 'directory');
      else this.#startLater(node);
    });
  }

  #stop(node: ClusterNode): void {
    const { powerShare, killShare, diskLossShare = 0 } = this.#plan.faults;
    const random = this.#random;
    const roll = random.below(1000) / 1000;
    const kind = roll < powerShare ? 'power' : roll < powerShare + killShare ? 'kill' : 'clean';
    if (node.machine.state === 'down') return;
    if (kind === 'clean') {
      if (node.machine.state === 'up') node.machine.stop(() => this.#startLater(node));
      return;
    }
    // Controllers never lose their disk, because it stores their votes.
    const losesDisk =
      kind === 'power' && diskLossShare > 0 && !node.plan.isController && random.chance(diskLossShare);
    const crashKind = losesDisk ? 'disk' : kind;
    if (this.#hooks.canCrash?.(node, crashKind) === false) return;
    if (crashKind !== 'disk' && random.chance(CRASH_AT_OPERATION_PROBABILITY))
      node.machine.disk.faults.arm(random.between(1, MAX_OPERATIONS_BEFORE_CRASH), crashKind);
    else this.#crash(node, crashKind);
  }

  #crash(node: ClusterNode, kind: UncleanStop): void {
    this.#hooks.onCrash?.(node, kind);
    node.machine.crash(kind === 'disk' ? 'power' : kind);
    if (kind !== 'disk') return this.#startLater(node);
    return this.#replaceDisk(node, 'disk');
  }

  #replaceDisk(node: ClusterNode, scope: 'disk' | 'directory'): void {
    // Faults on the old disk do not carry over to the new one.
    node.isReplacingDisk = true;
    this.#nodeFaults.get(node)?.();
    node.replaceDisk(scope, () => this.#startLater(node));
  }

  #startLater(node: ClusterNode): void {
    const { clock } = this.#world;
    const downMs = this.#isHealing ? 0 : this.#random.below(this.#random.pick(this.#plan.faults.downMs));
    clock.schedule(clock.monotonicMs() + downMs, () => this.#start(node));
  }

  #start(node: ClusterNode): void {
    const { machine } = node;
    if (machine.state !== 'down' || node.isReplacingDisk || this.#heldDown.has(node)) return;
    machine.hadDiskFault = machine.disk.faults.hasActiveFaults || machine.disk.capacityBytes === 0;
    node.start((error) => {
      if (error === null) return;
      this.#hooks.onStartupFailure?.(node);
      this.#startLater(node);
    });
  }

  // Healing

  /** Lifts all faults and waits until every node is up and no broker is fenced. */
  async heal(): Promise<void> {
    this.liftFaults();
    await this.expectEventually(() => this.findHealthProblem());
    this.#world.emit({ kind: 'healed' });
  }

  liftFaults(): void {
    this.#isHealing = true;
    this.#world.note('heal');
    this.#networkFaults.lift();
    for (const end of this.#nodeFaults.values()) end();
    for (const node of this.nodes) {
      clearFaults(node.machine, this.internet);
      // Storage that went offline after a disk fault stays offline until a restart.
      if (node.machine.hadDiskFault && node.machine.state !== 'down') this.#crash(node, 'kill');
      else this.#start(node);
    }
  }

  /** Waits until `findProblem` returns null, and fails the run on timeout. */
  async expectEventually(findProblem: () => string | null, invariant = LIVENESS): Promise<void> {
    if (this.#world.failure !== null) return;
    let calls = 0;
    const hasRecovered = (): boolean => calls++ % this.#checkStride === 0 && findProblem() === null;
    const recovered = await this.drive(hasRecovered, HEAL_TIMEOUT_MS);
    if (!recovered)
      this.#world.fail(new Violation(invariant, findProblem() ?? 'the cluster recovered after the deadline'));
  }

  /** Returns the reason the cluster is unhealthy, or null if it is healthy. */
  findHealthProblem(): string | null {
    const nodes = this.nodes.filter((node) => !this.#removed.has(node));
    const down = nodes.find(({ machine }) => machine.state !== 'up');
    if (down !== undefined) return `${down.host} is not up`;
    for (const { host, image } of nodes) {
      const fenced = nodes.find(({ id, plan }) => plan.isBroker && image?.cluster.isUnfenced(id) !== true);
      if (fenced !== undefined) return `${fenced.host} is fenced in the metadata of ${host}`;
    }
    return null;
  }
}
