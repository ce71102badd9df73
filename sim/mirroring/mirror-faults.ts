import type { Random } from '../../src/base/random.ts';
import type { MirroredClusters, MirroredPartition } from '../checkers/mirroring/mirrored-partition.ts';
import type { ClusterNode } from '../cluster/cluster-node.ts';
import { PLAIN_TOPIC } from './mirroring-scenario.ts';
import type { ObservedCluster } from './observed-cluster.ts';

const LINK_FAULTS = ['partition', 'lost requests', 'silence', 'reset', 'delay'] as const;
const LINK_FAULT_MS = [300, 1_000, 3_000] as const;
const MAX_DELAY_MS = 150;
const MAX_CUTOVER_FAULTS = 2;
const MAX_CATCH_UP_FAULTS = 2;
const MAX_EXTRA_FAULTS = 6;
const CATCH_UP_OFFSETS = 10;
const POLL_MS = 100;

/** Faults in and between the clusters, and those that are aimed at a mirror's critical moments. */
export class MirrorFaults {
  readonly #clusters: MirroredClusters;
  readonly #random: Random;
  #isActive = true;
  #extraFaults = 0;
  #cutoverFaults = 0;
  #catchUpFaults = 0;
  #resumeReplication: (() => void) | null = null;

  constructor(clusters: MirroredClusters) {
    this.#clusters = clusters;
    this.#random = clusters.world.random.fork();
  }

  /** Whether random faults are being injected. */
  get isActive(): boolean {
    return this.#isActive;
  }

  schedule(): void {
    const { source, destination, scenario } = this.#clusters;
    source.scheduleFaults();
    destination.scheduleFaults();
    source.machines.repeatUntilHealed(scenario.linkFaultEveryMs, () => this.#breakLinks());
    if (scenario.hazard === 'unclean-election') this.#forceUncleanElection();
  }

  lift(): void {
    const { source, destination } = this.#clusters;
    this.#isActive = false;
    this.#resumeReplication?.();
    source.machines.liftFaults();
    destination.machines.liftFaults();
  }

  resume(): void {
    if (this.#isActive) return;
    const { world, source, destination } = this.#clusters;
    this.#isActive = true;
    world.note('the faults resume');
    source.machines.resumeFaults();
    destination.machines.resumeFaults();
  }

  /** Sometimes adds a random fault, because the steps of a cutover are too short for the scheduled ones. */
  addFault(partition: MirroredPartition, withinMs: number): void {
    const { world, source, destination } = this.#clusters;
    const random = this.#random;
    if (!random.chance(0.4) || this.#extraFaults++ >= MAX_EXTRA_FAULTS) return;
    const { machines } = partition.phase === 'promoting' && random.chance(0.3) ? source : destination;
    this.#after(random.below(withinMs), () => {
      if (this.#isActive) world.cover(`extra fault while ${partition.phase}`);
      machines.injectFault();
    });
  }

  /** Sometimes restarts the partition's leader or the controller within the next moments. */
  interruptCutover({ copy }: MirroredPartition): void {
    const { world, destination } = this.#clusters;
    const random = this.#random;
    if (!random.chance(0.25) || this.#cutoverFaults++ >= MAX_CUTOVER_FAULTS) return;
    const leader = destination.image.topics.byName(copy.topic)?.partition(copy.partition)?.leader;
    const { nodes, activeController } = destination.machines;
    const node = nodes.find(({ id }) => id === leader && random.chance(0.8)) ?? activeController;
    world.cover('restart aimed at a cutover');
    this.#after(random.below(random.pick([15, 60])), () =>
      this.#restart(destination, node, random.pick([20, 800])),
    );
  }

  /** Sometimes restarts a broker while a large append, which may have offset gaps, is not yet committed. */
  interruptCatchUp({ copy }: MirroredPartition): void {
    const { world, destination } = this.#clusters;
    if (copy.maxEndOffset - copy.current.highWatermark < CATCH_UP_OFFSETS) return;
    if (!this.#random.chance(0.03) || this.#catchUpFaults++ >= MAX_CATCH_UP_FAULTS) return;
    const node = destination.machines.nodes.find(
      (other) => copy.logOn(other)?.logEndOffset === copy.maxEndOffset,
    );
    if (node === undefined) return;
    world.cover(`restart aimed at a catch-up of ${copy.topic}`);
    this.#restart(destination, node, this.#random.pick([20, 800]));
  }

  #breakLinks(): void {
    const { world, source, destination } = this.#clusters;
    const { internet } = world;
    const random = this.#random;
    const kind = random.pick(LINK_FAULTS);
    const select = ({ machines: { brokers } }: ObservedCluster): readonly string[] =>
      random.chance(0.5) ? brokers : [random.pick(brokers)];
    const [clients, servers] = [select(destination), select(source)];
    // A blocked link queues its packets, so a short block delays them.
    const durationMs = random.below(kind === 'delay' ? MAX_DELAY_MS : random.pick(LINK_FAULT_MS));
    world.note(`link fault: ${kind} between ${clients.join()} and ${servers.join()} for ${durationMs} ms`);
    world.cover(`link ${kind}`);
    for (const client of clients)
      for (const server of servers) {
        if (kind === 'reset') internet.dropConnections(client, server);
        else if (kind === 'silence') internet.block(server, client, 'one-way');
        else internet.block(client, server, kind === 'lost requests' ? 'one-way' : 'both');
        this.#after(durationMs, () => internet.heal(client, server));
      }
  }

  /** Stalls the source's followers until the leader has committed records alone, and then kills it. */
  #forceUncleanElection(): void {
    const { world, source } = this.#clusters;
    const { machines } = source;
    let isDone = false;
    this.#resumeReplication = world.internet.stallResponses(
      (clientId, server) => clientId.startsWith('replica-fetcher') && machines.brokers.includes(server),
    );
    machines.repeatUntilHealed(POLL_MS, () => {
      const partition = source.image.topics.byName(PLAIN_TOPIC)?.partition(0);
      const leader = machines.nodes.find(({ id }) => id === partition?.leader);
      if (isDone || leader === undefined || partition?.isr.length !== 1 || this.#random.chance(0.5)) return;
      isDone = true;
      for (const host of machines.brokers) world.internet.dropConnections(host, leader.host);
      this.#restart(source, leader, 2_500);
      this.#resumeReplication?.();
    });
  }

  #restart({ machines, plan }: ObservedCluster, node: ClusterNode, downMs: number): void {
    // With power failures, `FaultBudget` has to allow every unclean shutdown.
    if (node.machine.state === 'up')
      this.#after(downMs, machines.takeDown(node, plan.losses === 'kills' ? 'kill' : 'clean'));
  }

  #after(delayMs: number, step: () => void): void {
    const { clock } = this.#clusters.world;
    clock.schedule(clock.monotonicMs() + delayMs, step);
  }
}
