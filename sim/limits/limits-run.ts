import type { Random } from '../../src/base/random.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import type { AmbiguousElection } from '../../src/controller/partitions/unclean-recovery.ts';
import { UNSECURED } from '../../src/security/peer-security.ts';
import { Violation } from '../checkers/checker.ts';
import { ClusterMachines } from '../cluster/cluster-machines.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { resolveAmbiguousElections } from '../cluster/election-operator.ts';
import type { World } from '../core/world.ts';
import { type ClientHost, createClientHost } from '../replication/client-host.ts';
import { INTACT_COPY_WINS } from './committed-records.ts';
import { DestroyedRecords } from './destroyed-records.ts';
import { FILE_FAULTS, type FileFault, FileFaults } from './file-faults.ts';
import { DISK_TIMEOUT_MS, type LimitsScenario } from './limits-scenario.ts';
import { storedRecords } from './stored-records.ts';
import { HOT_KEY, TopicLoad } from './topic-load.ts';

const RECOVERS = 'a healed cluster serves all clients';
const REPAIRS = 'a corrupt replica is repaired';
const STEPS_ASIDE = 'a hung disk does not stop writes';
const KEEPS_UP = 'retention and compaction keep up with load that never pauses';

const RECOVERY_LIMIT_MS = 45_000;
const OPERATOR_DELAY_MS = 6_000;
const CHECK_INTERVAL_MS = 400;
const HANGING_CALLS = [
  ['append'],
  ['flush'],
  ['flush', 'flushDirectory'],
  ['append', 'flush', 'flushDirectory'],
];

/**
 * Runs three brokers under constant load through a series of storage faults. After each, the cluster must
 * recover by itself, with every record that survived on some replica back on all of them.
 */
export class LimitsRun {
  readonly loads: readonly TopicLoad[];
  readonly #world: World;
  readonly #random: Random;
  readonly #machines: ClusterMachines;
  readonly #brokers: readonly ClusterNode[];
  /** The voters whose metadata may be damaged. They never change, because damage can stay latent. */
  readonly #minority: readonly ClusterNode[];
  readonly #files = new Map<ClusterNode, FileFaults>();
  readonly #losses: DestroyedRecords;
  /** The first offset whose last copy the latest fault has destroyed. */
  readonly #lostEverywhere = new Map<TopicLoad, number>();

  constructor(world: World, scenario: LimitsScenario) {
    this.#world = world;
    this.#random = world.random.fork();
    this.#machines = new ClusterMachines(world, scenario, [], {
      onStartupFailure: (node) => this.#files.get(node)?.restore(),
    });
    this.#brokers = this.#machines.nodes.filter(({ plan }) => plan.isBroker);
    const voters = this.#machines.nodes.filter(({ plan }) => plan.isController);
    this.#minority = voters.length < 3 ? [] : [this.#random.pick(voters)];
    for (const node of this.#machines.nodes) {
      this.#files.set(node, new FileFaults(node, this.#random));
      node.machine.disk.flushDelayMs = (path) =>
        /\/[a-z]+-0\/\d+\.log$/.test(path) ? scenario.fsyncDelayMs : 0;
    }
    this.loads = scenario.topics.map((topic) => new TopicLoad(topic, this.#createHost(topic.name)));
    this.#losses = new DestroyedRecords(scenario.topics.map(({ name }) => name));
    resolveAmbiguousElections(
      world,
      this.#machines,
      () => this.#createHost('operator'),
      (topic, election) => this.#giveUpBatch(topic, election),
    );
    world.note(JSON.stringify(scenario));
  }

  /** Injects at least one fault, and more until `events` have run. */
  async run(events: number): Promise<void> {
    await this.#start();
    do {
      await this.#machines.runFor(this.#random.between(200, 1_000));
      const kind = this.#random.pick([
        'corruption',
        'restart',
        'restart',
        'outage',
        'outage',
        'outage',
        'hang',
        ...this.#minority.map(() => 'voter'),
      ]);
      const victim = this.#random.pick(this.#brokers);
      if (kind === 'hang') await this.#hang(victim);
      else if (kind === 'corruption') this.#corrupt(victim);
      else if (kind === 'voter') await this.#restartMinority();
      else await this.#restart(kind === 'outage' ? this.#machines.nodes : [victim]);
      await this.#restoreClusterIds();
      await this.#acceptLosses();
      await this.#expectRecovery();
    } while (this.#world.failure === null && this.#world.clock.eventsRun < events);
    await this.#expectCleanup();
  }

  async #start(): Promise<void> {
    await this.#machines.start();
    await this.#expect(RECOVERS, () => this.#machines.findHealthProblem());
    const { ports, options } = this.#createHost('admin');
    const admin = new Admin(ports, options);
    const topics = this.loads.map(({ topic: { name, configs } }) => ({
      name,
      configs,
      numPartitions: 1,
      replicationFactor: this.#brokers.length,
    }));
    for (const { error } of await this.#world.clock.drive(admin.createTopics(topics))) if (error) throw error;
    admin.close();
    for (const load of this.loads) load.restart();
    await this.#machines.runFor(2_000);
  }

  // Faults

  #corrupt(node: ClusterNode): void {
    this.#expectErrors(node);
    this.#world.note(`fault on running ${node.host}: ${this.#inject(node, 'corrupt')}`);
    for (const voter of this.#minority) this.#damageVoter(voter, 'corrupt');
    this.#onLoss();
  }

  /** Stops the nodes in various ways, damages up to two brokers, and restarts them at different times. */
  async #restart(nodes: readonly ClusterNode[]): Promise<void> {
    const random = this.#random;
    const kinds = random.pick([['power'], ['kill'], ['clean'], ['clean', 'kill', 'power']] as const);
    for (const { machine } of this.#machines.nodes) machine.logCheck.recordFault('no-quorum');
    const restarts = nodes.map((node) =>
      this.#losses.during(node, () =>
        this.#machines.takeDown(node, node.machine.state === 'up' ? random.pick(kinds) : 'kill'),
      ),
    );
    await this.#machines.drive(() => nodes.every(({ machine }) => machine.state === 'down'), 3_000);
    // As a service manager does when a shutdown waits for a controller that is gone.
    for (const { machine } of nodes) if (machine.state !== 'down') machine.crash('kill');
    const spared = nodes.length > 1 ? random.pick(this.#brokers) : null;
    for (const node of nodes)
      if (node.plan.isBroker && node !== spared && (spared === null || random.chance(0.6)))
        await this.#damage(node);
    for (const voter of this.#minority)
      if (nodes.includes(voter) && random.chance(0.8)) this.#damageVoter(voter, random.pick(FILE_FAULTS));
    this.#onLoss();
    const { clock } = this.#world;
    for (const restart of restarts)
      clock.schedule(clock.monotonicMs() + random.below(random.pick([50, 3_000])), restart);
  }

  /** A damaged voter and one that lags form a majority, which must not outvote the intact voter. */
  async #restartMinority(): Promise<void> {
    const { nodes } = this.#machines;
    if (this.#random.chance(0.5)) return await this.#restart(this.#minority);
    const others = nodes.filter((node) => node.plan.isController && !this.#minority.includes(node));
    for (const { machine } of nodes) machine.logCheck.recordFault('no-quorum');
    this.#machines.takeDown(this.#random.pick(others), 'kill');
    await this.#machines.runFor(this.#random.between(1_000, 8_000));
    return await this.#restart(nodes);
  }

  async #damage(node: ClusterNode): Promise<void> {
    this.#expectErrors(node);
    if (!node.plan.isController && this.#random.chance(0.15)) {
      this.#files.get(node)?.discardBackup();
      node.replaceDisk('disk', () => undefined);
      await this.#machines.drive(() => !node.isReplacingDisk, RECOVERY_LIMIT_MS);
    } else this.#world.note(`fault on ${node.host}: ${this.#inject(node, this.#random.pick(FILE_FAULTS))}`);
  }

  #damageVoter(node: ClusterNode, fault: FileFault): void {
    this.#expectErrors(node);
    this.#world.note(`fault on voter ${node.host}: ${this.#files.get(node)?.inject(fault, 'voter')}`);
  }

  #inject(node: ClusterNode, fault: FileFault): string | undefined {
    return this.#losses.during(node, () => this.#files.get(node)?.inject(fault, 'broker'));
  }

  async #hang(node: ClusterNode): Promise<void> {
    const { machine } = node;
    const calls = this.#random.pick(HANGING_CALLS);
    this.#world.note(`fault on ${node.host}: ${calls.join(' and ')} hang`);
    this.#expectErrors(node);
    for (const other of this.#machines.nodes) other.machine.logCheck.recordFault('no-quorum');
    // Only this process is affected, so a node that exits recovers. The metadata log has its own device.
    const { boot } = machine.disk;
    machine.disk.hangs = (call, path) =>
      machine.disk.boot === boot && calls.includes(call) && !path.includes('__cluster_metadata');
    await this.#machines.runFor(DISK_TIMEOUT_MS / 2);
    await this.#expectWrites(STEPS_ASIDE);
    if (machine.disk.boot === boot) this.#machines.takeDown(node, 'kill')();
  }

  /** A broker with a wrong cluster ID does not exit. It warns and waits for its quorum, or an operator. */
  async #restoreClusterIds(): Promise<void> {
    for (const [node, files] of this.#files) {
      const isStuck = (): boolean => node.machine.state !== 'up' && files.isClusterIdCorrupt;
      if (isStuck()) await this.#machines.runFor(OPERATOR_DELAY_MS);
      if (!isStuck()) continue;
      const restart = this.#machines.takeDown(node, 'kill');
      files.restore();
      restart();
    }
  }

  /** No follower can get past a corrupt batch that only the leader has, until an operator gives it up. */
  async #acceptLosses(): Promise<void> {
    for (const [load, offset] of new Map(this.#lostEverywhere)) {
      const { name } = load.topic;
      const partition = () => this.#machines.activeController.image?.topics.byName(name)?.partition(0);
      for (let waitedMs = 0; waitedMs < 2 * OPERATOR_DELAY_MS; waitedMs += CHECK_INTERVAL_MS) {
        if (this.#machines.findHealthProblem() === null && this.#findOutOfSync() === null) break;
        await this.#machines.runFor(CHECK_INTERVAL_MS);
      }
      const leader = this.#brokers.find(({ plan }) => plan.id === partition()?.leader);
      if (leader === undefined || partition()?.isr.length !== 1) continue;
      if (storedRecords(leader.machine.disk, name).has(offset)) continue;
      this.#world.note(`the operator truncates ${name} on ${leader.host}`);
      const restart = this.#machines.takeDown(leader, 'kill');
      this.#files.get(leader)?.giveUpFrom(name, offset);
      load.committed.truncate(offset);
      this.#onLoss();
      restart();
    }
    this.#lostEverywhere.clear();
  }

  /** The operator's election loses the unconfirmed batch unless the winner has it too. */
  #giveUpBatch(name: string, { rival, offset }: AmbiguousElection): void {
    const load = this.loads.find(({ topic }) => topic.name === name);
    const winner = this.#brokers.find(({ id }) => id === rival);
    if (load === undefined || winner === undefined) return;
    load.committed.truncate(
      Math.max(offset, load.committed.intactEnd(storedRecords(winner.machine.disk, name))),
    );
    load.restart();
  }

  #expectErrors({ machine }: ClusterNode): void {
    machine.logCheck.recordFault('any-file');
    machine.wasCleanShutdown = false;
  }

  #onLoss(): void {
    for (const load of this.loads) {
      const { committed, topic } = load;
      const replicas = this.#brokers.map(({ machine }) => storedRecords(machine.disk, topic.name));
      const destroyed = this.#brokers.map((node) => this.#losses.take(node, topic.name));
      // A log cannot continue after a destroyed record, even one that compaction would have removed.
      const ends = replicas.map((stored, i) =>
        Math.min(committed.intactEnd(stored), ...(destroyed[i] ?? [])),
      );
      const lost = destroyed.flat().filter((offset) => !replicas.some((stored) => stored.has(offset)));
      if (lost.length > 0) this.#lostEverywhere.set(load, Math.min(...lost));
      this.#world.note(
        `${topic.name} is committed to ${committed.endOffset}, and intact to ${ends.join(' ')}`,
      );
      committed.truncate(Math.max(...ends));
      load.restart();
    }
  }

  // Expectations

  async #expectRecovery(): Promise<void> {
    await this.#expect(RECOVERS, () => this.#machines.findHealthProblem());
    await this.#expectWrites(RECOVERS);
    for (const load of this.loads) {
      const { committed, topic } = load;
      const { endOffset } = committed;
      await this.#expect(INTACT_COPY_WINS, () =>
        load.position >= endOffset ? null : `a reader is stuck at ${topic.name}@${load.position}`,
      );
      await this.#expect(REPAIRS, () => {
        for (const { host, machine } of this.#brokers) {
          const end = committed.intactEnd(storedRecords(machine.disk, topic.name));
          if (end < endOffset) return `${host} lacks ${topic.name}@${end}`;
        }
        return null;
      });
    }
    await this.#expect(RECOVERS, () => this.#machines.findHealthProblem() ?? this.#findOutOfSync());
  }

  #expectWrites(invariant: string): Promise<void> {
    const before = this.loads.map(({ acknowledged }) => acknowledged);
    return this.#expect(invariant, () => {
      const stalled = this.loads.find(({ acknowledged }, i) => acknowledged === before[i]);
      return stalled === undefined ? null : `no write to ${stalled.topic.name} is acknowledged`;
    });
  }

  /** Everything that is obsolete now must be removed from every replica while the load continues. */
  async #expectCleanup(): Promise<void> {
    for (const { topic, lastOffset } of this.loads.filter((load) => load.topic.name !== 'kept')) {
      const isObsolete = ([offset, key]: [number, string]): boolean =>
        offset < lastOffset && (topic.name === 'expiring' || key === HOT_KEY);
      await this.#expect(KEEPS_UP, () => {
        const late = this.#brokers.find(({ machine }) =>
          [...storedRecords(machine.disk, topic.name)].some(isObsolete),
        );
        return late === undefined
          ? null
          : `${late.host} has obsolete records below ${topic.name}@${lastOffset}`;
      });
    }
  }

  #findOutOfSync(): string | null {
    for (const topic of this.#machines.activeController.image?.topics.all() ?? []) {
      const isr = topic.partition(0)?.isr ?? [];
      if (isr.length < this.#brokers.length) return `${topic.name} has the ISR ${isr.join(' ')}`;
    }
    return null;
  }

  async #expect(invariant: string, findProblem: () => string | null): Promise<void> {
    for (let waitedMs = 0; this.#world.failure === null; waitedMs += CHECK_INTERVAL_MS) {
      const problem = findProblem();
      if (problem === null) return;
      if (waitedMs >= RECOVERY_LIMIT_MS) this.#world.fail(new Violation(invariant, problem));
      await this.#machines.runFor(CHECK_INTERVAL_MS);
    }
  }

  #createHost(name: string): ClientHost {
    const { brokers, internet } = this.#machines;
    const config = { brokers, requestTimeoutMs: 3_000, expectsCorruption: true, security: UNSECURED };
    const host = createClientHost(this.#world, internet, `${name}-client`, config);
    return { ...host, options: { ...host.options, retryBackoffMs: 200 } };
  }
}
