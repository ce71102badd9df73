import { Random } from '../../src/base/random.ts';
import { randomUuid } from '../../src/base/uuid.ts';
import { Violation } from '../checkers/checker.ts';
import type { CrashKind } from '../machine-disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';
import { SECOND_DIRECTORY } from '../node.ts';
import { liftTroubles, troubleDisk } from '../trouble.ts';
import { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../world.ts';
import { type ClusterIdentity, ClusterNode, votersOf } from './cluster-node.ts';
import type { ClusterPlan } from './cluster-scenario.ts';
import { ClusterTrouble } from './cluster-trouble.ts';
import { isDestructive, type NodeFaultPlan } from './node-fault-kinds.ts';
import { injectNodeFault } from './node-faults.ts';

/** How a node ends that does not shut down in good order; `disk` is a loss of power and of the disk. */
export type UncleanStop = CrashKind | 'disk';

/** How long a node that lost a part of its disk goes on before somebody starts it again. */
const LIMP_MS = 2_000;
const OPERATIONS_AHEAD = 30;
const AT_OPERATION = 0.3;
/** Virtual time in which a healed cluster must have converged. */
const HEAL_LIMIT_MS = 90_000;
/** Events between two looks at the brokers' own invariants. */
const EVENTS_BETWEEN_LOOKS = 100;
const LIVENESS = 'a healed cluster serves everybody';

/** What a run adds to its machines. */
export interface MachineRules {
  /** Whether a node may end in this way now; any may by default. */
  readonly mayStop?: (node: ClusterNode, kind: UncleanStop) => boolean;
  /** Told of each end of a node that was not in good order. */
  readonly onCrash?: (node: ClusterNode, kind: UncleanStop) => void;
  /** Told when a node loses records while it keeps running. */
  readonly onDataLoss?: (node: ClusterNode) => void;
  /** Called now and then, to look at what the nodes have. */
  readonly look?: () => void;
}

/** The machines of a cluster: starts and ends them, plans what happens to them, and heals them at the end. */
export class ClusterMachines {
  readonly nodes: readonly ClusterNode[];
  readonly internet: VirtualInternet;
  readonly identity: ClusterIdentity;
  readonly #world: World;
  readonly #plan: ClusterPlan;
  readonly #random: Random;
  readonly #trouble: ClusterTrouble;
  readonly #rules: MachineRules;
  /** Ends the fault that a node has; it has at most one of `NodeFaultPlan` at a time. */
  readonly #nodeFaults = new Map<ClusterNode, () => void>();
  /** Nodes that must not be started yet. */
  readonly #heldDown = new Set<ClusterNode>();
  #lookAt = 0;
  #healing = false;

  /** @param clients hosts of clients, which may be cut off as well */
  constructor(world: World, plan: ClusterPlan, clients: readonly string[], rules: MachineRules = {}) {
    this.#world = world;
    this.#plan = plan;
    this.#rules = rules;
    const { clock } = world;
    const random = (this.#random = world.random.fork());
    const internet = (this.internet = new VirtualInternet({ clock, random: world.random.fork() }));
    const identity = (this.identity = {
      clusterId: randomUuid(random),
      voters: votersOf(plan.nodes, () => randomUuid(random)),
    });
    this.nodes = plan.nodes.map((node) => new ClusterNode(world, internet, node, { plan, identity }));
    this.#trouble = new ClusterTrouble(world, internet, { nodes: this.nodes, clients }, random);
    // The process exits immediately, and its supervisor restarts it.
    for (const node of this.nodes) node.onStorageLost = () => this.#crash(node, 'kill');
  }

  /** Hosts of all brokers. */
  get brokers(): readonly string[] {
    return this.nodes.filter(({ plan }) => plan.isBroker).map(({ host }) => host);
  }

  /** Formats all nodes and starts them. */
  async start(): Promise<void> {
    for (const node of this.nodes) await node.format();
    for (const node of this.nodes) this.#start(node);
  }

  /** Runs events until `condition` holds, time is over (false) or the run has failed. */
  async drive(condition: () => boolean, limitMs: number): Promise<boolean> {
    const { clock } = this.#world;
    const endMs = clock.monotonicMs() + limitMs;
    const look = (): boolean => {
      this.#lookAfter();
      return this.#world.failure !== null || condition();
    };
    for (;;) {
      try {
        return await clock.driveUntilTrue(look, endMs - clock.monotonicMs());
      } catch (error) {
        if (!(error instanceof MachineDown)) throw error;
      }
    }
  }

  #lookAfter(): void {
    for (const node of this.nodes) if (node.machine.fell !== null) this.#crash(node, node.machine.fell);
    const { eventsRun } = this.#world.clock;
    if (eventsRun < this.#lookAt) return;
    this.#lookAt = eventsRun + EVENTS_BETWEEN_LOOKS;
    for (const { machine } of this.nodes) this.#world.inside(() => machine.broker?.checkInvariants());
    this.#rules.look?.();
  }

  // Trouble.

  /** Does something again and again until all is healed; 0 means never. */
  every(meanMs: number, step: () => void, random = this.#random): void {
    if (meanMs === 0) return;
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + 1 + random.below(2 * meanMs), () => {
      if (this.#healing) return;
      step();
      this.every(meanMs, step, random);
    });
  }

  /** From now on everything goes wrong that the scenario has. */
  planFaults(): void {
    const { stopEveryMs, cutEveryMs, freezeEveryMs, dropConnectionEveryMs } = this.#plan.faults;
    const { diskTroubleEveryMs, diskTroubles, isolateEveryMs = 0 } = this.#plan.faults;
    // These faults overlap, so they can take the majority away from any node.
    for (const { machine } of this.nodes) machine.logCheck.injected('no-quorum');
    this.every(this.#plan.faults.directoryFailsEveryMs ?? 0, () =>
      this.#failDirectory(this.#random.pick(this.nodes)),
    );
    this.every(stopEveryMs, () => this.#stop(this.#random.pick(this.nodes)));
    this.every(cutEveryMs, () => this.#trouble.cut());
    this.every(isolateEveryMs, () => this.#trouble.isolate());
    this.every(this.#plan.faults.deposeEveryMs ?? 0, () => this.#trouble.deposeController());
    this.every(this.#plan.faults.controllerOutageEveryMs ?? 0, () => {
      for (const node of this.nodes)
        if (node.plan.isController && node.machine.state !== 'down') this.#crash(node, 'kill');
    });
    this.every(freezeEveryMs, () => this.#trouble.freeze());
    this.every(dropConnectionEveryMs, () => this.#trouble.dropConnections());
    this.every(diskTroubleEveryMs, () => {
      const node = this.#random.pick(this.nodes);
      if (troubleDisk(this.#world, node.machine, diskTroubles, this.#random)) this.#restartSoon(node);
    });
    if (this.#plan.faults.nodeFaults !== undefined) this.#planNodeFaults(this.#plan.faults.nodeFaults);
  }

  #planNodeFaults({ seed, kinds, everyMs, durationsMs }: NodeFaultPlan): void {
    const random = new Random(seed);
    const { clock } = this.#world;
    const inject = (): void => {
      const node = random.pick(this.nodes);
      const kind = random.pick(kinds);
      if (node.machine.state !== 'up' || this.#nodeFaults.has(node)) return;
      if (isDestructive(kind) && this.#rules.mayStop?.(node, 'disk') === false) return;
      const fault = injectNodeFault(kind, { world: this.#world, cluster: this, node, random });
      const end = (): void => {
        if (this.#nodeFaults.get(node) !== end) return;
        this.#nodeFaults.delete(node);
        fault.end();
      };
      this.#nodeFaults.set(node, end);
      clock.schedule(clock.monotonicMs() + random.below(random.pick(durationsMs)), end);
    };
    this.every(everyMs, inject, random);
  }

  /** Stops a node and keeps it down. @returns lets it start again */
  takeDown(node: ClusterNode, kind: 'clean' | CrashKind): () => void {
    this.#heldDown.add(node);
    if (kind !== 'clean') this.#crash(node, kind);
    else node.machine.stop(() => this.#start(node));
    return () => {
      this.#heldDown.delete(node);
      this.#start(node);
    };
  }

  /** Removes a directory under a running broker. */
  removeDirectory(node: ClusterNode, path: string): void {
    const { tree } = node.machine.disk;
    const directory = tree.find(path);
    if (directory !== null) tree.remove(directory);
    this.#rules.onDataLoss?.(node);
  }

  /** The node may be offline in part: somebody starts it again. */
  #restartSoon(node: ClusterNode): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(LIMP_MS), () => {
      if (!this.#healing && node.machine.state !== 'down') this.#crash(node, 'kill');
    });
  }

  /**
   * The second log directory of a broker fails under it, which goes on with the first. Later it is started
   * again: with the directory as it was, or, where data may be lost, with an empty one.
   */
  #failDirectory(node: ClusterNode): void {
    const { machine, plan } = node;
    const random = this.#random;
    if (machine.state !== 'up' || !plan.isBroker || machine.disk.faults.inForce) return;
    const isLost = this.#plan.faults.powerShare > 0 && random.chance(0.5);
    if (isLost && this.#rules.mayStop?.(node, 'disk') === false) return;
    this.#world.note(`${node.host}: ${SECOND_DIRECTORY} fails`);
    machine.spoiled = true;
    machine.logCheck.injected('storage');
    // Reads fail too, which the broker treats as corruption.
    machine.logCheck.injected('corruption');
    const lift = machine.disk.faults.add({ pathPrefix: SECOND_DIRECTORY });
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + random.below(LIMP_MS), () => {
      lift();
      if (this.#healing || machine.state === 'down') return;
      this.#rules.onCrash?.(node, isLost ? 'disk' : 'kill');
      machine.crash('kill');
      if (isLost) this.#replaceDisk(node, 'directory');
      else this.#startLater(node);
    });
  }

  #stop(node: ClusterNode): void {
    const { powerShare, killShare, diskLossShare = 0 } = this.#plan.faults;
    const random = this.#random;
    const dice = random.below(1000) / 1000;
    const kind = dice < powerShare ? 'power' : dice < powerShare + killShare ? 'kill' : 'clean';
    if (node.machine.state === 'down') return;
    if (kind === 'clean') {
      if (node.machine.state === 'up') node.machine.stop(() => this.#startLater(node));
      return;
    }
    // The disk of a controller holds its votes.
    const losesDisk =
      kind === 'power' && diskLossShare > 0 && !node.plan.isController && random.chance(diskLossShare);
    const how = losesDisk ? 'disk' : kind;
    if (this.#rules.mayStop?.(node, how) === false) return;
    if (how !== 'disk' && random.chance(AT_OPERATION))
      node.machine.disk.faults.arm(random.between(1, OPERATIONS_AHEAD), how);
    else this.#crash(node, how);
  }

  #crash(node: ClusterNode, kind: UncleanStop): void {
    this.#rules.onCrash?.(node, kind);
    node.machine.crash(kind === 'disk' ? 'power' : kind);
    if (kind !== 'disk') return this.#startLater(node);
    return this.#replaceDisk(node, 'disk');
  }

  #replaceDisk(node: ClusterNode, what: 'disk' | 'directory'): void {
    // The new disk has none of the faults of the old one.
    node.isWithoutDisk = true;
    this.#nodeFaults.get(node)?.();
    node.replaceDisk(what, () => this.#startLater(node));
  }

  #startLater(node: ClusterNode): void {
    const { clock } = this.#world;
    const downMs = this.#healing ? 0 : this.#random.below(this.#random.pick(this.#plan.faults.downMs));
    clock.schedule(clock.monotonicMs() + downMs, () => this.#start(node));
  }

  #start(node: ClusterNode): void {
    const { machine } = node;
    if (machine.state !== 'down' || node.isWithoutDisk || this.#heldDown.has(node)) return;
    machine.spoiled = machine.disk.faults.inForce || machine.disk.capacityBytes === 0;
    node.start((error) => {
      if (error !== null) this.#startLater(node);
    });
  }

  // The end.

  /** Ends all trouble, and waits until all nodes are up and no broker is fenced. */
  async heal(): Promise<void> {
    this.#healing = true;
    this.#world.note('heal');
    this.#trouble.lift();
    for (const end of this.#nodeFaults.values()) end();
    for (const node of this.nodes) {
      liftTroubles(node.machine, this.internet);
      // What the disk broke stays broken until the next start.
      if (node.machine.spoiled && node.machine.state !== 'down') this.#crash(node, 'kill');
      else this.#start(node);
    }
    await this.expect(() => this.findUnhealed());
    this.#world.emit({ kind: 'healed' });
  }

  /** Waits until `findProblem` finds none; else the run has failed. */
  async expect(findProblem: () => string | null): Promise<void> {
    if (this.#world.failure !== null) return;
    const isWell = await this.drive(() => findProblem() === null, HEAL_LIMIT_MS);
    if (!isWell) this.#world.fail(new Violation(LIVENESS, findProblem() ?? 'it came too late'));
  }

  /** Why the cluster is not whole, null if it is. */
  findUnhealed(): string | null {
    const down = this.nodes.find(({ machine }) => machine.state !== 'up');
    if (down !== undefined) return `${down.host} is not up`;
    for (const { host, image } of this.nodes) {
      const fenced = this.nodes.find(
        ({ id, plan }) => plan.isBroker && image?.cluster.isUnfenced(id) !== true,
      );
      if (fenced !== undefined) return `${fenced.host} is fenced, as ${host} has it`;
    }
    return null;
  }
}
