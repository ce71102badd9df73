import type { Random } from '../../src/base/random.ts';
import type { Uuid } from '../../src/base/uuid.ts';
import { developmentConfig } from '../../src/config/sources/development-profile.ts';
import type { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { formatNode } from '../../src/node/format/format-node.ts';
import { initialFeatureLevels } from '../../src/metadata/features/initial-features.ts';
import type { InitialVoter } from '../../src/node/format/initial-voters.ts';
import { Violation } from '../checkers/checker.ts';
import { hasEvent } from '../core/log-check.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY, SimulatedNode } from '../core/simulated-node.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import type { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';
import type { ClusterNodePlan, ClusterPlan } from './cluster-scenario.ts';
import { isUnexpectedDenial } from './cluster-security.ts';

export const BROKER_PORT = 9092;
const CONTROLLER_PORT = 9093;
const MAINTENANCE_INTERVALS = { checkpointMs: 60_000, highWatermarkMs: 5_000, retentionMs: 60_000 };

/** Identity shared by all nodes of a cluster. */
export interface ClusterIdentity {
  readonly clusterId: string;
  readonly voters: readonly InitialVoter[];
}

export function hostOf(nodeId: number): string {
  return `n${nodeId}`;
}

/** Returns the controllers as initial voters, each with a new directory ID. */
export function initialVoters(nodes: readonly ClusterNodePlan[], directoryId: () => Uuid): InitialVoter[] {
  return nodes
    .filter(({ isController }) => isController)
    .map(({ id, host = hostOf(id) }) => ({
      nodeId: id,
      host,
      port: CONTROLLER_PORT,
      directoryId: directoryId(),
    }));
}

/** A cluster node running on a dedicated simulated machine. */
export class ClusterNode {
  readonly id: number;
  readonly plan: ClusterNodePlan;
  readonly machine: SimulatedNode;
  readonly #world: World;
  readonly #cluster: { readonly plan: ClusterPlan; readonly identity: ClusterIdentity };
  readonly #settings: Readonly<Record<string, string>>;
  readonly #random: Random;
  /** The latest metadata image published since the node last started, or null if there is none yet. */
  image: MetadataImage | null = null;
  /** The last epoch in which this node was the active controller, or -1. */
  controllerEpoch = -1;
  /** Whether the node's disk is being replaced. */
  isReplacingDisk = false;
  /** Called when the broker asks to be shut down because it has lost its storage. */
  onStorageLost: () => void = () => undefined;

  constructor(
    world: World,
    internet: VirtualInternet,
    plan: ClusterNodePlan,
    cluster: { readonly plan: ClusterPlan; readonly identity: ClusterIdentity },
  ) {
    this.id = plan.id;
    this.plan = plan;
    this.#world = world;
    this.#random = world.random.fork();
    this.#cluster = cluster;
    this.#settings = nodeSettings(plan, cluster.plan, cluster.identity);
    this.machine = new SimulatedNode(
      world,
      internet,
      {
        host: plan.host ?? hostOf(plan.id),
        faults: { disk: cluster.plan.faults.disk, shortWrites: 0 },
        taskIntervals: MAINTENANCE_INTERVALS,
        settings: this.#settings,
        onImage: (image) => this.#onImage(image),
        onLogLine: (line) => this.#onLogLine(line),
        onStorageLost: (error) => {
          world.note(`${this.host} exits: ${error.message}`);
          this.machine.logCheck.checkFatalError(error);
          this.onStorageLost();
        },
      },
      this.#random.fork(),
    );
  }

  get host(): string {
    return this.machine.host;
  }

  /** Formats the node's storage in the same way as the format command. */
  async format(): Promise<void> {
    const { plan, identity } = this.#cluster;
    await this.#world.clock.drive(this.#format(plan.hasDynamicVoters ? identity.voters : null));
  }

  /**
   * Wipes the whole disk or only the second log directory, then formats it as for a node joining the cluster.
   * The machine must be down.
   */
  replaceDisk(scope: 'disk' | 'directory', done: () => void): void {
    const { disk } = this.machine;
    this.#world.note(`${this.host} gets a replacement ${scope}`);
    this.isReplacingDisk = true;
    disk.faults.clear();
    disk.faults.disarm();
    for (const path of scope === 'disk' ? [DATA_DIRECTORY, SECOND_DIRECTORY] : [SECOND_DIRECTORY])
      if (disk.exists(path)) disk.removeTree(path);
    this.#format(null).then(
      () => {
        this.isReplacingDisk = false;
        done();
      },
      (error: Error) => this.#world.fail(error),
    );
  }

  async #format(voters: readonly InitialVoter[] | null): Promise<void> {
    const clock = this.#world.clock.forHost();
    const config = developmentConfig(this.#settings, { hostName: this.host, workingDirectory: '/' });
    const ports = {
      clock,
      disk: this.machine.disk,
      compute: new VirtualCompute(clock),
      random: this.#random.fork(),
    };
    const { plan, identity } = this.#cluster;
    const levels = initialFeatureLevels({
      levels: new Map(Object.entries(plan.features ?? {})),
      hasDynamicQuorum: plan.hasDynamicVoters,
    });
    const { clusterId } = identity;
    // Without voters, skip directories that are already formatted, such as the one that survives a directory
    // replacement.
    const ignoreFormatted = voters === null;
    await formatNode({
      ports,
      config,
      clusterId,
      levels,
      records: plan.bootstrapRecords ?? [],
      ignoreFormatted,
      ...(voters === null ? {} : { voters }),
    });
  }

  /**
   * Notifies the checkers and starts the broker.
   * @param done receives null once the broker is serving, or the startup error
   */
  start(done: (error: Error | null) => void): void {
    this.image = null;
    this.#world.emit({ kind: 'node-starting', node: this.host, atMs: this.#world.clock.monotonicMs() });
    this.machine.start(done);
  }

  #onImage(image: MetadataImage): void {
    this.image = image;
    this.#world.emit({ kind: 'image', node: this.host, image, atMs: this.#world.clock.monotonicMs() });
  }

  /**
   * Watches for authorization denials and controller activation, which are visible only in the node's log.
   */
  #onLogLine(line: string): void {
    if (isUnexpectedDenial(line))
      this.#world.fail(new Violation('an authorized user is never denied', `${this.host}: ${line}`));
    if (!hasEvent(line, 'controller.activated')) return;
    const { epoch } = JSON.parse(line) as { readonly epoch: number };
    this.controllerEpoch = epoch;
    this.#world.emit({ kind: 'controller-activated', node: this.host, epoch });
  }
}

function nodeSettings(
  { id, host: ownHost = hostOf(id), isBroker, isController, rack }: ClusterNodePlan,
  { settings, hasDynamicVoters }: ClusterPlan,
  { voters }: ClusterIdentity,
): Record<string, string> {
  const roles = [...(isBroker ? ['broker'] : []), ...(isController ? ['controller'] : [])];
  const listeners = [
    ...(isBroker ? [`PLAINTEXT://${ownHost}:${BROKER_PORT}`] : []),
    ...(isController ? [`CONTROLLER://${ownHost}:${CONTROLLER_PORT}`] : []),
  ];
  const quorum = hasDynamicVoters
    ? {
        'controller.quorum.bootstrap.servers': voters.map(({ host, port }) => `${host}:${port}`).join(','),
      }
    : {
        'controller.quorum.voters': voters
          .map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`)
          .join(','),
      };
  return {
    'node.id': String(id),
    'process.roles': roles.join(','),
    listeners: listeners.join(','),
    'controller.listener.names': 'CONTROLLER',
    'odradek.auto.format': 'false',
    'log.dir': DATA_DIRECTORY,
    ...(rack === undefined ? {} : { 'broker.rack': rack }),
    ...quorum,
    // As in Apache Kafka, whatever the number of machines.
    'default.replication.factor': '1',
    'min.insync.replicas': '1',
    ...settings,
  };
}
