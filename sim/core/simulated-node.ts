import type { BrokerError } from '../../src/base/broker-error.ts';
import { createLogger, type Logger } from '../../src/base/logger.ts';
import type { Random } from '../../src/base/random.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { Broker } from '../../src/node/broker.ts';
import type { BrokerConfig } from '../../src/config/broker-config.ts';
import { developmentConfig } from '../../src/config/sources/development-profile.ts';
import { Violation } from '../checkers/checker.ts';
import { hasEvent, LogCheck } from './log-check.ts';
import { type CrashKind, MachineDisk } from './machine-disk.ts';
import type { TaskIntervals, DiskSpeed, FaultPlan } from '../broker/scenario.ts';
import type { HostClock } from '../virtual/clock.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import { type DiskLatency, SSD_LATENCY } from '../virtual/disk.ts';
import { VirtualHttpServer } from '../virtual/http.ts';
import { MachineClock } from '../virtual/machine-clock.ts';
import type { VirtualInternet, VirtualNetwork } from '../virtual/network.ts';
import { virtualSecurityPorts } from '../virtual/secrets.ts';
import type { World } from './world.ts';

const STACK_FIELD = /,"\w+Stack":"(?:[^"\\]|\\.)*"/g;

export const BROKER_ADDRESS = { host: 'broker', port: 9092 } as const;

/** The broker's first log directory, which also holds the metadata log. */
export const DATA_DIRECTORY = '/data';

/** Used only by brokers with two log directories. */
export const SECOND_DIRECTORY = '/more';

const LATENCY: Readonly<Record<DiskSpeed, DiskLatency>> = {
  fast: SSD_LATENCY,
  busy: { appendMs: [0.1, 5], flushMs: [3, 50], flushDirectoryMs: [1, 20], inlineAppends: 0.5 },
  slow: { appendMs: [1, 60], flushMs: [5, 400], flushDirectoryMs: [1, 100], inlineAppends: 0.1 },
};
/** Log events showing that the broker had to recover a log. */
const RECOVERY_EVENTS = ['log.recovered', 'log.corrupt_after_clean_shutdown', 'log.truncated'] as const;

export type StopKind = 'clean' | CrashKind;

/** Configuration of a simulated machine and its broker. */
export interface NodePlan {
  /** Defaults to the host of `BROKER_ADDRESS`. */
  readonly host?: string;
  readonly faults: Pick<FaultPlan, 'disk' | 'shortWrites'>;
  readonly taskIntervals: TaskIntervals;
  readonly settings?: Readonly<Record<string, string>>;
  /**
   * Work per event loop iteration when computing a consumer group's assignment. Passed to `BrokerOptions`.
   */
  readonly groupAssignmentStepSize?: number | undefined;
  /** Called with each metadata image that the broker receives. */
  readonly onImage?: (image: MetadataImage) => void;
  /** Called with each line of the broker's log, in JSON format. */
  readonly onLogLine?: (line: string) => void;
  /** Called when the broker asks to be shut down because it has lost its storage. */
  readonly onStorageLost?: (error: BrokerError) => void;
}

/** A real broker running on a virtual machine. The machine and its disk persist across broker restarts. */
export class SimulatedNode {
  readonly host: string;
  readonly disk: MachineDisk;
  readonly logCheck: LogCheck;
  readonly #machineClock: MachineClock;
  readonly #plan: NodePlan;
  readonly #world: World;
  readonly #internet: VirtualInternet;
  readonly #random: Random;
  readonly #settings: Readonly<Record<string, string>>;
  #clock: HostClock | null = null;
  #network: VirtualNetwork | null = null;
  #broker: Broker | null = null;
  /** `transitioning` means that the broker is starting up or shutting down. */
  state: 'down' | 'transitioning' | 'up' = 'down';
  /**
   * Whether the current process has seen a disk fault, so it may be partly offline and its shutdown may be
   * unclean. Set by the scenario.
   */
  hadDiskFault = false;
  /**
   * True after a clean shutdown without disk faults, until the next startup ends. All acknowledged records
   * are flushed, and that startup has nothing to recover.
   */
  wasCleanShutdown = false;

  constructor(world: World, internet: VirtualInternet, plan: NodePlan, random: Random) {
    const { faults, taskIntervals } = plan;
    this.host = plan.host ?? BROKER_ADDRESS.host;
    this.#plan = plan;
    this.logCheck = new LogCheck(world, this.host);
    this.#machineClock = new MachineClock(world.clock);
    this.#world = world;
    this.#internet = internet;
    this.#random = random;
    this.#settings = {
      listeners: `PLAINTEXT://${this.host}:${BROKER_ADDRESS.port}`,
      'log.dir': DATA_DIRECTORY,
      'log.initial.task.delay.ms': String(Math.min(taskIntervals.checkpointMs, taskIntervals.retentionMs)),
      'log.flush.offset.checkpoint.interval.ms': String(taskIntervals.checkpointMs),
      'log.flush.start.offset.checkpoint.interval.ms': String(taskIntervals.checkpointMs),
      'replica.high.watermark.checkpoint.interval.ms': String(taskIntervals.highWatermarkMs),
      'log.retention.check.interval.ms': String(taskIntervals.retentionMs),
      'num.io.threads': random.pick(['0', '2']),
      ...plan.settings,
    };
    this.disk = new MachineDisk({
      clock: this.#machineClock,
      random: random.fork(),
      latency: LATENCY[faults.disk],
      shortWrites: faults.shortWrites,
    });
    world.ignoreAssertionsWhile(() => this.pendingCrash !== null);
  }

  get config(): BrokerConfig {
    return developmentConfig(this.#settings, { hostName: this.host, workingDirectory: '/' });
  }

  /** The running broker, for checking its internal invariants; null unless the node is up. */
  get broker(): Broker | null {
    return this.state === 'up' ? this.#broker : null;
  }

  /** Like `broker`, but also during a shutdown, when it still serves requests. */
  get servingBroker(): Broker | null {
    return this.#broker;
  }

  /**
   * Starts a broker on the existing disk contents.
   * @param done receives null once the broker is serving, or the startup error
   */
  start(done: (error: Error | null) => void): void {
    this.state = 'transitioning';
    const clock = this.#machineClock.forHost();
    this.#clock = clock;
    this.#network = this.#internet.host(this.host, { clock: this.#machineClock });
    this.logCheck.onProcessStart(this.disk.isFaulty);
    const random = this.#random.fork();
    const disk = this.disk.forProcess();
    const startup = Broker.start({
      config: this.config,
      ports: {
        clock,
        disk,
        network: this.#network,
        compute: new VirtualCompute(clock),
        http: new VirtualHttpServer(clock),
        ...virtualSecurityPorts(clock, this.host),
        random,
        openObjectStore: () => this.#world.objectStore.client({ clock, disk, name: this.host }),
      },
      logger: this.#logger(clock),
      groupAssignmentStepSize: this.#plan.groupAssignmentStepSize,
      onStorageLost: this.#plan.onStorageLost,
      metadataObserver: {
        onMetadata: (_delta, image) => this.#plan.onImage?.(image),
      },
    });
    startup.then(
      (broker) =>
        this.#ifCurrent(clock, () => {
          this.#broker = broker;
          this.state = 'up';
          this.wasCleanShutdown = false;
          this.#world.note(`${this.host} started`);
          done(null);
        }),
      (error: Error) =>
        this.#ifCurrent(clock, () => {
          this.#world.note(`${this.host} failed to start: ${error.message}`);
          this.logCheck.checkFatalError(error);
          this.crash('kill');
          done(error);
        }),
    );
  }

  /**
   * Kills the process, which preserves the page cache, or cuts the power. A power loss may also hit a machine
   * whose broker is down.
   */
  crash(kind: CrashKind): void {
    this.#world.note(`${this.state === 'down' ? this.#machineName : this.host} crashed: ${kind}`);
    // Startup removes the clean shutdown marker when it opens the directory.
    if (this.state !== 'down') this.wasCleanShutdown = false;
    if (kind === 'power') this.logCheck.recordFault('lost-writes');
    this.#terminate(kind);
  }

  /** Shuts the broker down cleanly. */
  stop(done: () => void): void {
    const { broker } = this;
    const clock = this.#clock;
    if (broker === null || clock === null) throw new Error('cannot stop a broker that is not up');
    this.state = 'transitioning';
    this.#world.note(`${this.host} shutting down`);
    broker.close().then(
      () =>
        this.#ifCurrent(clock, () => {
          this.#world.note(`${this.host} shut down`);
          this.#terminate('clean');
          this.wasCleanShutdown = !this.hadDiskFault && !this.logCheck.hasStorageFault;
          done();
        }),
      (error: Error) =>
        this.#ifCurrent(clock, () => {
          throw error;
        }),
    );
  }

  /** Suspends the machine's timers and network until `thaw`. */
  freeze(): void {
    this.#world.note(`${this.host} frozen`);
    this.#machineClock.freeze();
    this.#internet.freeze(this.host);
  }

  thaw(): void {
    if (!this.#machineClock.isFrozen) return;
    this.#world.note(`${this.host} thawed`);
    this.#machineClock.thaw();
    this.#internet.thaw(this.host);
  }

  /** The kind of crash that fired at a disk operation and has not yet been completed by `crash`, or null. */
  get pendingCrash(): CrashKind | null {
    return this.disk.faults.pendingCrash;
  }

  get #machineName(): string {
    return this.host === BROKER_ADDRESS.host ? 'machine' : `machine ${this.host}`;
  }

  #terminate(kind: StopKind): void {
    this.thaw();
    this.#clock?.stop();
    this.#clock = null;
    this.#broker = null;
    this.state = 'down';
    if (kind === 'clean') this.#network?.exit();
    else this.#network?.crash(kind === 'power' ? 'power' : 'process');
    this.#network = null;
    this.disk.faults.clearCrash();
    this.disk.crash(kind === 'power' ? 'power' : 'process');
  }

  /** Ignores promise callbacks that belong to a crashed or replaced process. */
  #ifCurrent(clock: HostClock, callback: () => void): void {
    if (this.#clock === clock && this.pendingCrash === null) this.#world.guard(callback);
  }

  #logger(clock: HostClock): Logger {
    return createLogger({
      sink: (line) => {
        // Stack traces contain the path of the checkout, which must not affect the hash of a run.
        this.#world.note(`${this.host}: ${line.replaceAll(STACK_FIELD, '')}`);
        this.#plan.onLogLine?.(line);
        const event = this.#world.coveredEvents?.exec(line)?.[1];
        if (event !== undefined) this.#world.cover(event);
        // Ignore lines caused by `MachineDown`: a real process would have died before logging them.
        if (this.pendingCrash === null) this.logCheck.check(line);
        if (this.wasCleanShutdown && this.state === 'transitioning' && isRecovery(line))
          this.#world.fail(new Violation('no recovery is needed after a clean shutdown', line));
      },
      wallMs: () => clock.wallMs(),
      format: 'json',
    });
  }
}

/**
 * Whether the line reports the recovery of a log other than the metadata log, which is recovered at every
 * startup.
 */
function isRecovery(line: string): boolean {
  return hasEvent(line, ...RECOVERY_EVENTS) && !line.includes('"__cluster_metadata"');
}
