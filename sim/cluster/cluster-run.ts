import type { World } from '../core/world.ts';
import { ClusterMachines } from './cluster-machines.ts';
import type { ClusterScenario } from './cluster-scenario.ts';
import { MetadataClient } from './metadata-client.ts';
import { VoterAdmin } from './voter-admin.ts';

/**
 * Simulates a whole cluster. Clients change metadata continuously while nodes shut down, crash, freeze and
 * are partitioned. After the faults are lifted, every node must catch up to the latest metadata, every broker
 * must be unfenced, and every client must make progress.
 */
export class ClusterRun {
  readonly #world: World;
  readonly #scenario: ClusterScenario;
  readonly #machines: ClusterMachines;
  readonly #clients: readonly MetadataClient[];

  constructor(world: World, scenario: ClusterScenario) {
    this.#world = world;
    this.#scenario = scenario;
    const names = Array.from({ length: scenario.clients }, (_, i) => `c${i + 1}`);
    const machines = (this.#machines = new ClusterMachines(world, scenario, names));
    this.#clients = names.map(
      (name) =>
        new MetadataClient({
          world,
          name,
          clock: world.clock.forHost(),
          network: machines.internet.host(name),
          random: world.random.fork(),
          brokers: machines.brokers,
          pauseMs: scenario.pauseMs,
        }),
    );
  }

  /** Simulates `events` events, then heals the cluster. Any violation is recorded in `world.failure`. */
  async run(events: number): Promise<void> {
    const { clock } = this.#world;
    await this.#machines.start();
    for (const client of this.#clients) client.start();
    this.#machines.scheduleFaults();
    this.#scheduleVoterChanges();
    const end = clock.eventsRun + events;
    await this.#machines.drive(() => clock.eventsRun >= end, Number.POSITIVE_INFINITY);
    if (this.#world.failure === null) await this.#heal();
  }

  #scheduleVoterChanges(): void {
    const { changeVotersEveryMs } = this.#scenario.faults;
    if (changeVotersEveryMs === 0) return;
    const { identity, internet, brokers } = this.#machines;
    const admin = new VoterAdmin(this.#world, internet.host('admin'), { voters: identity.voters, brokers });
    this.#machines.repeatUntilHealed(changeVotersEveryMs, () => admin.change());
  }

  async #heal(): Promise<void> {
    const { nodes } = this.#machines;
    for (const client of this.#clients) client.extendTimeout();
    await this.#machines.heal();
    const offset = Math.max(...nodes.map(({ image }) => image?.provenance.offset ?? -1));
    const acknowledgedBefore = this.#clients.map(({ acknowledged }) => acknowledged);
    await this.#machines.expectEventually(() => {
      const lagging = nodes.find(({ image }) => (image?.provenance.offset ?? -1) < offset);
      if (lagging !== undefined) return `${lagging.host} has not reached offset ${offset}`;
      const stalled = this.#clients.find(({ acknowledged }, i) => acknowledged === acknowledgedBefore[i]);
      return stalled === undefined
        ? this.#machines.findHealthProblem()
        : `no request from ${stalled.name} has succeeded`;
    });
    for (const client of this.#clients) client.stop();
    await this.#machines.expectEventually(() => this.#findInactiveLeader());
  }

  /**
   * Describes the first partition whose leader in the newest metadata is not acting as leader. Returns null
   * if all leaders are active.
   */
  #findInactiveLeader(): string | null {
    const { nodes } = this.#machines;
    const images = nodes.map(({ image }) => image);
    const offsets = images.map((image) => image?.provenance.offset ?? -1);
    const newest = images[offsets.indexOf(Math.max(...offsets))];
    for (const topic of newest?.topics.all() ?? []) {
      for (const [id, { leader }] of topic.partitions) {
        const broker = nodes.find((node) => node.id === leader)?.machine.broker;
        const partition = broker?.partition(topic.name, id);
        if (partition?.isLeader !== true || partition.topicId !== topic.id)
          return `broker ${leader} is not acting as leader of ${topic.name}-${id}`;
      }
    }
    return null;
  }
}
