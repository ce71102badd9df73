import type { Random } from '../../src/base/random.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { isWritablePhase } from '../../src/protocol/mirrors/mirror-state.ts';
import type { RecordView } from '../../src/records/reader.ts';
import {
  checkCommittedView,
  findReplicaProblem,
  SAME_REPLICAS,
} from '../checkers/mirroring/final-contents.ts';
import { FIRST_LOCAL_PRODUCER, isLocalRecord } from '../checkers/mirroring/local-writes.ts';
import type { MirroredClusters, MirroredPartition } from '../checkers/mirroring/mirrored-partition.ts';
import { watchSourceRequests } from '../checkers/mirroring/read-only-source.ts';
import { parseRecordKey, type RecordIdentity } from '../core/events.ts';
import type { World } from '../core/world.ts';
import { COMPACTED_TOPIC } from '../replication/compacted-topic.ts';
import { Failback, FAILBACK } from './failback.ts';
import { MirrorFaults } from './mirror-faults.ts';
import { MirrorMonitor } from './mirror-monitor.ts';
import { MirrorOperator } from './mirror-operator.ts';
import { MAIN_TOPIC, type MirroringScenario, PLAIN_TOPIC } from './mirroring-scenario.ts';
import { ObservedCluster } from './observed-cluster.ts';
import { SourceOperator } from './source-operator.ts';
import { Workload } from './workload.ts';

const OPERATION_EVERY_MS = 200;
const WARM_UP_MS = 300;
const POLL_MS = 50;
/** For how long the faults continue at most in the later stages, as shares of a run's events. */
const FAULT_SHARES = { earlyEnd: 0.6, checks: 0.2, cutover: 1, localWrites: 0.4, failback: 0.3 } as const;
const MAX_FAULTY_ATTEMPTS = 3;
/** About the duration of an undisturbed cutover, and the time until all brokers know its outcome. */
const CUTOVER_MS = 120;
const PROPAGATION_MS = 10;
const CATCH_UP = 'a mirror catches up after healing';
const CUTOVER_COMPLETES = 'a cutover completes after healing';
const USABLE = 'a topic serves new clients after its cutover';
const COVERED_EVENTS = /"event":"(mirror\.\w+)"/;

/**
 * Simulates a mirror from its creation to its promotion or failover, while both clusters and the links
 * between them fail. New producers then write to the destination, and a consumer reads it all.
 */
export class MirroringRun {
  readonly #clusters: MirroredClusters;
  readonly #random: Random;
  readonly #monitor: MirrorMonitor;
  readonly #faults: MirrorFaults;
  readonly #sourceOperator: SourceOperator;
  readonly #mirrorOperator: MirrorOperator;
  readonly #sourceLoad: Workload;
  /** Writes to the destination without waiting for the cutover. */
  readonly #prematureLoad: Workload;
  #stage: 'mirroring' | 'settling' | 'cutover' | 'done' = 'mirroring';
  #resumesFaultsAtCutover = false;
  #isSourceDestroyed = false;

  constructor(world: World, scenario: MirroringScenario) {
    const source = new ObservedCluster(world, scenario.source);
    const destination = new ObservedCluster(world, scenario.destination);
    const clusters = (this.#clusters = { world, scenario, source, destination });
    this.#random = world.random.fork();
    this.#monitor = new MirrorMonitor(clusters);
    this.#faults = new MirrorFaults(clusters);
    this.#sourceOperator = new SourceOperator(clusters);
    this.#mirrorOperator = new MirrorOperator(clusters, this.#monitor);
    this.#sourceLoad = new Workload(source, this.#random);
    this.#prematureLoad = new Workload(destination, this.#random);
    this.#monitor.onCutover = (partition) => this.#onCutover(partition);
    world.coveredEvents = COVERED_EVENTS;
    watchSourceRequests(clusters);
  }

  /** Mirrors for `events` events, and then cuts over. Throws the first violation. */
  async run(events: number): Promise<void> {
    const { world, scenario } = this.#clusters;
    await this.#start();
    this.#faults.schedule();
    this.#operate();
    await this.#runEvents(events, () => false);
    if (scenario.ending === 'settled') await this.#settle();
    await this.#cutOver(events);
    const { partitions } = this.#monitor;
    if (partitions.length === 0) return world.cover('no topic at the failover');
    await this.#writeLocally(partitions, events * FAULT_SHARES.localWrites);
    for (const partition of partitions) await this.#audit(partition);
    if (scenario.failsBack) await this.#failBack(partitions, events * FAULT_SHARES.failback);
  }

  async #start(): Promise<void> {
    const { world, source, destination } = this.#clusters;
    const { machines } = destination;
    await source.machines.start();
    await machines.start();
    await source.createTopics(source.createHost('admin'));
    await this.#expect(() => machines.findHealthProblem());
    machines.afterEvent = () => {
      world.guard(() => this.#monitor.refresh());
      if (this.#stage === 'mirroring')
        for (const partition of this.#monitor.partitions) this.#faults.interruptCatchUp(partition);
    };
    this.#monitor.refresh();
    this.#startSourceLoad();
    this.#sourceOperator.commitOffsets();
    await machines.runFor(WARM_UP_MS);
    if (this.#random.chance(0.5)) this.#sourceOperator.deleteRecords();
    await this.#complete(this.#mirrorOperator.create(), 'the mirror cannot be created');
    if (this.#random.chance(0.8)) await machines.runFor(WARM_UP_MS);
    this.#prematureLoad.addWriter({
      id: FIRST_LOCAL_PRODUCER + 1,
      topic: MAIN_TOPIC,
      partitions: 1,
      idempotent: true,
      pauseMs: 700,
    });
  }

  #startSourceLoad(): void {
    const { source, scenario } = this.#clusters;
    const random = this.#random;
    for (const [id, { name: topic, partitions }] of scenario.topics.entries())
      if (topic !== COMPACTED_TOPIC)
        this.#sourceLoad.addWriter({ id, topic, partitions, idempotent: topic === MAIN_TOPIC, pauseMs: 150 });
    if (scenario.compaction !== null) this.#sourceLoad.addCompactedWriter(scenario.compaction);
    const outputs = source.liveLogs.filter(({ topic }) => topic !== PLAIN_TOPIC);
    for (let i = random.pick([0, 1, 1, 1, 2]); i > 0; i--)
      this.#sourceLoad.addTransactor(scenario.topics.length + i, outputs, random.pick([150, 400]));
  }

  #operate(): void {
    const { world, scenario } = this.#clusters;
    const operator = this.#mirrorOperator;
    if (this.#stage === 'done') return;
    if (this.#stage === 'mirroring') {
      this.#sourceOperator.operate();
      operator.operate();
    } else if (this.#stage === 'settling' || scenario.cutover === 'promote') {
      this.#sourceOperator.createMissingTopic();
      operator.unblock();
    }
    const remaining = this.#monitor.partitions.filter(({ phase }) => phase === 'mirroring');
    if (this.#stage === 'cutover' && remaining.length > 0 && operator.isIdle)
      operator.cutOver(
        scenario.cutover,
        this.#random.chance(0.2) ? [this.#random.pick(remaining).copy.topic] : null,
      );
    world.clock.schedule(world.clock.monotonicMs() + this.#random.below(2 * OPERATION_EVERY_MS), () =>
      this.#operate(),
    );
  }

  async #settle(): Promise<void> {
    this.#stage = 'settling';
    this.#sourceLoad.drain();
    await this.#heal();
    await this.#expect(() => this.#sourceLoad.findBusy() ?? this.#monitor.findBacklog(), CATCH_UP);
  }

  async #cutOver(events: number): Promise<void> {
    const { world, source, scenario } = this.#clusters;
    const { cutover, ending, hasLastingFaults, failsBack } = scenario;
    world.cover(`${cutover} with a ${ending} source`);
    this.#stage = 'cutover';
    if (ending !== 'writing') this.#sourceLoad.drain();
    if (ending === 'lost') this.#destroySource(this.#random.pick(['kill', 'power'] as const));
    else this.#sourceOperator.commitOffsets();
    if (hasLastingFaults) await this.#cutOverUnderFaults(events);
    else if (ending !== 'settled')
      await this.#runEvents(events * FAULT_SHARES.earlyEnd, () => this.#findPending() === null);
    if (cutover === 'promote') this.#sourceLoad.drain();
    const isComplete = this.#findPending() === null;
    if (isComplete && this.#faults.isActive) world.cover(`${cutover} completed under faults`);
    const findUnfinished = (): string | null =>
      this.#findPending() ?? (this.#mirrorOperator.isIdle ? null : 'a request is in flight');
    if (isComplete && hasLastingFaults)
      await this.#runEvents(events * FAULT_SHARES.checks, () => findUnfinished() === null);
    if (!hasLastingFaults || findUnfinished() !== null) {
      await this.#heal();
      await this.#expect(findUnfinished, CUTOVER_COMPLETES);
    }
    this.#stage = 'done';
    if (!failsBack && (cutover === 'promote' || ending === 'settled')) this.#destroySource('power');
    if (source.logs.some(({ truncationOffset }) => truncationOffset < Infinity))
      world.cover('source truncated');
  }

  /**
   * The checks before a promotion need seconds in which both clusters work. So if a cutover does not begin,
   * the faults stop until the moment when it does.
   */
  async #cutOverUnderFaults(events: number): Promise<void> {
    const faults = this.#faults;
    const isRunning = (): boolean =>
      this.#monitor.partitions.some(({ phase }) => phase === 'promoting' || phase === 'failing-over');
    const hasBegun = (): boolean => isRunning() || this.#findPending() === null;
    if (faults.isActive) await this.#runEvents(events * FAULT_SHARES.checks, hasBegun);
    if (this.#clusters.scenario.cutover === 'promote') this.#sourceLoad.drain();
    for (let attempt = 0; attempt < MAX_FAULTY_ATTEMPTS && this.#findPending() !== null; attempt++) {
      if (!isRunning()) {
        faults.lift();
        this.#resumesFaultsAtCutover = true;
        await this.#expect(
          () => (faults.isActive ? null : (this.#findRecoveryProblem() ?? this.#findPending())),
          CUTOVER_COMPLETES,
        );
        this.#resumesFaultsAtCutover = false;
      }
      await this.#runEvents(events * FAULT_SHARES.cutover, () => !isRunning());
      if (isRunning()) return;
    }
  }

  #findPending(): string | null {
    const pending = this.#monitor.partitions.find(({ phase }) => !isWritablePhase(phase));
    if (pending !== undefined) return `${pending.copy.name} is ${pending.phase}`;
    const [missing] = this.#clusters.scenario.cutover === 'promote' ? this.#monitor.pendingLogs : [];
    return missing === undefined ? null : `${missing.name} is not mirrored`;
  }

  #onCutover(partition: MirroredPartition): void {
    const isComplete = isWritablePhase(partition.phase);
    if (this.#resumesFaultsAtCutover) this.#faults.resume();
    if (this.#clusters.scenario.hasLastingFaults)
      this.#faults.addFault(partition, isComplete ? PROPAGATION_MS : CUTOVER_MS);
    if (isComplete) return;
    this.#faults.interruptCutover(partition);
    if (partition.phase === 'promoting' && this.#random.chance(0.12))
      this.#sourceOperator.writeLate(partition.original);
  }

  #destroySource(kind: 'kill' | 'power'): void {
    const { machines, plan } = this.#clusters.source;
    this.#isSourceDestroyed = true;
    // The retries of its clients would only cost time.
    for (const host of machines.internet.hostNames)
      if (host.startsWith(plan.clientPrefix)) machines.internet.freeze(host);
    for (const node of machines.nodes) if (!node.isReplacingDisk) machines.takeDown(node, kind);
  }

  async #heal(): Promise<void> {
    if (this.#faults.isActive) this.#faults.lift();
    await this.#expect(() => this.#findRecoveryProblem());
  }

  #findRecoveryProblem(): string | null {
    const { source, destination } = this.#clusters;
    return (
      destination.findRecoveryProblem() ?? (this.#isSourceDestroyed ? null : source.findRecoveryProblem())
    );
  }

  async #writeLocally(partitions: readonly MirroredPartition[], faultyEvents: number): Promise<void> {
    const { world, destination, scenario } = this.#clusters;
    const load = new Workload(destination, this.#random);
    const logs = partitions.map(({ copy }) => copy);
    let id = FIRST_LOCAL_PRODUCER + 2;
    for (const topic of new Set(logs.map((log) => log.topic))) {
      const { length } = logs.filter((log) => log.topic === topic);
      load.addWriter({ id: id++, topic, partitions: length, idempotent: true, pauseMs: 100 });
    }
    load.addTransactor(FIRST_LOCAL_PRODUCER, logs, 40);
    if (this.#faults.isActive) {
      await this.#runEvents(faultyEvents, () => false);
      world.cover(`write acknowledged under faults after ${scenario.cutover}`, load.acknowledged);
      await this.#heal();
    }
    this.#prematureLoad.drain();
    await this.#expect(() => load.findStalled(), USABLE);
    load.drain();
    this.#sourceLoad.drain();
    await this.#expect(() => load.findBusy() ?? this.#prematureLoad.findBusy(), USABLE);
  }

  async #failBack(partitions: readonly MirroredPartition[], faultyEvents: number): Promise<void> {
    const failback = new Failback(this.#clusters, partitions);
    await this.#expect(() => this.#sourceLoad.findBusy());
    // `watchSourceRequests` would take the destination's responses for requests.
    this.#clusters.world.internet.onSend = null;
    await this.#complete(failback.begin(), 'the reverse mirror cannot be created');
    this.#faults.resume();
    await this.#runEvents(faultyEvents, () => false);
    await this.#heal();
    await this.#expect(() => {
      failback.resolveStops();
      return failback.findBacklog();
    }, FAILBACK);
    failback.check();
  }

  async #audit(partition: MirroredPartition): Promise<void> {
    const { world, destination } = this.#clusters;
    const { name, current } = partition.copy;
    await this.#expect(() => findReplicaProblem(destination, partition), SAME_REPLICAS);
    await this.#complete(this.#readCommitted(partition), `${name} cannot be read to its end`, USABLE);
    const records = current.entries
      .filter((entry) => isLocalRecord(entry) && current.isVisible(entry))
      .map(({ offset, key }) => ({ offset, record: parseRecordKey(String(key)) as RecordIdentity }));
    world.emit({ kind: 'audit', partition: name, start: 0, records });
  }

  async #readCommitted(mirrored: MirroredPartition): Promise<void> {
    const { name, topic, partition, current } = mirrored.copy;
    const { ports, options } = this.#clusters.destination.createHost(`auditor-${name}`);
    const consumer = new Consumer(ports, {
      ...options,
      isolationLevel: 'read_committed',
      offsetReset: 'earliest',
    });
    const found: RecordView[] = [];
    consumer.assign([{ topic, partition, offset: 'earliest' }]);
    while (consumer.position(topic, partition) < current.endOffset)
      for (const { records } of await consumer.fetch(POLL_MS)) found.push(...records);
    consumer.close();
    checkCommittedView(mirrored, found);
  }

  async #runEvents(count: number, isDone: () => boolean): Promise<void> {
    const { world, destination } = this.#clusters;
    const end = world.clock.eventsRun + count;
    await destination.machines.drive(() => world.clock.eventsRun >= end || isDone(), Infinity);
    if (world.failure !== null) throw world.failure;
  }

  #complete(task: Promise<void>, problem: string, invariant?: string): Promise<void> {
    let isDone = false;
    task.then(
      () => (isDone = true),
      (error: Error) => this.#clusters.world.fail(error),
    );
    return this.#expect(() => (isDone ? null : problem), invariant);
  }

  /** Polls, because some conditions walk entire logs. */
  async #expect(findProblem: () => string | null, invariant?: string): Promise<void> {
    const { world, destination } = this.#clusters;
    let problem: string | null = null;
    let nextPollMs = 0;
    await destination.machines.expectEventually(() => {
      if (world.clock.monotonicMs() < nextPollMs) return problem;
      nextPollMs = world.clock.monotonicMs() + POLL_MS;
      const previous = problem;
      problem = findProblem();
      if (problem !== null && problem !== previous) world.note(`waiting: ${problem}`);
      return problem;
    }, invariant);
    if (world.failure !== null) throw world.failure;
  }
}
