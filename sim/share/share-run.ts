import { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import type { World } from '../core/world.ts';
import type { ClientHost } from '../replication/client-host.ts';
import { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import { Writer } from '../replication/writer.ts';
import { Transactor } from '../transactions/transactor.ts';
import type { ShareContext } from './leader-link.ts';
import { ShareAuditor } from './share-auditor.ts';
import { ShareMember } from './share-member.ts';
import { DEAD_LETTER_TOPIC, GROUP, QUEUE, type ShareScenario } from './share-scenario.ts';

const WARM_UP_TIMEOUT_MS = 15_000;
const DEPOSED_MS = 3_500;
/** Time for a deposed leader to rejoin the ISR before the next one is deposed. */
const REJOIN_MS = 500;
const ADMIN_TIMEOUT_MS = 60_000;

/**
 * Simulates a share group. Its members process a queue while nodes stop, lose data, freeze and are
 * partitioned. After the faults are lifted, the group must finish every record.
 */
export class ShareRun {
  readonly #world: World;
  readonly #scenario: ShareScenario;
  readonly #cluster: ReplicatedCluster;
  readonly #writer: Writer;
  readonly #transactors: readonly Transactor[];
  readonly #auditor: ShareAuditor;
  readonly #members: ShareMember[] = [];
  #isDeposing = false;

  constructor(world: World, scenario: ShareScenario) {
    this.#world = world;
    this.#scenario = scenario;
    const cluster = new ReplicatedCluster(world, scenario, scenario.durableTopics, [
      'writer',
      ...scenario.transactors.map(({ transactionalId }) => transactionalId),
      ...scenario.members.map((_, i) => `member${i}`),
    ]);
    this.#cluster = cluster;
    this.#writer = new Writer(scenario.writer, cluster.createHost('writer'));
    this.#auditor = new ShareAuditor(cluster.createHost('auditor'));
    let lastId = 0;
    const context = { nextId: () => ++lastId, newestPartition: () => null, onCommit: () => {} };
    this.#transactors = scenario.transactors.map(
      (plan) => new Transactor(plan, cluster.createHost(plan.transactionalId), context),
    );
  }

  /** Simulates `events` events, then heals the cluster. Any violation is recorded in `world.failure`. */
  async run(events: number): Promise<void> {
    const world = this.#world;
    const { machines } = this.#cluster;
    const admin = this.#cluster.createHost('admin');
    await machines.start();
    await this.#cluster.createTopics(admin);
    await this.#configureGroup(admin);
    if (world.failure !== null) return;
    const disruptions = this.#startMembers();
    for (const producer of [this.#writer, ...this.#transactors]) producer.start();
    this.#auditor.watch().catch((error: Error) => world.fail(error));
    if (this.#scenario.warmsUp)
      await machines.drive(() => world.counts.has('share-acquired'), WARM_UP_TIMEOUT_MS);
    machines.scheduleFaults();
    for (const { everyMs, disrupt } of disruptions) machines.repeatUntilHealed(everyMs, disrupt);
    machines.repeatUntilHealed(this.#scenario.deposeLeaderEveryMs, () => this.#deposeLeader());
    const endEventCount = world.clock.eventsRun + events;
    await machines.drive(
      () => world.clock.eventsRun >= endEventCount && !this.#isDeposing,
      Number.POSITIVE_INFINITY,
    );
    if (world.failure === null) await this.#heal();
    if (world.failure !== null) return;
    const endOffsetOf = (partition: string): number => this.#cluster.monitor.endOffset(partition);
    this.#cluster.monitor.refresh();
    await this.#complete('the audit', this.#auditor.audit(this.#scenario.partitions, endOffsetOf));
  }

  async #complete(task: string, promise: Promise<unknown>): Promise<void> {
    let isDone = false;
    promise.then(
      () => (isDone = true),
      (error: Error) => this.#world.fail(error),
    );
    await this.#cluster.machines.expectEventually(() => (isDone ? null : `${task} has not completed`));
  }

  async #configureGroup({ ports, options }: ClientHost): Promise<void> {
    const { isReadCommitted, deadLetters } = this.#scenario.group;
    const { machines } = this.#cluster;
    const changes = Object.entries({
      'share.auto.offset.reset': 'earliest',
      'share.isolation.level': isReadCommitted ? 'read_committed' : 'read_uncommitted',
      'errors.deadletterqueue.topic.name': deadLetters === null ? '' : DEAD_LETTER_TOPIC,
      'errors.deadletterqueue.copy.record.enable': String(deadLetters === 'copies'),
    }).map(([name, value]) => ({ name, value, operation: ConfigOperation.SET }));
    const admin = new Admin(ports, { ...options, timeoutMs: ADMIN_TIMEOUT_MS });
    const altered = alterConfigs(admin, [{ type: ResourceType.GROUP, name: GROUP }], changes);
    await this.#complete(
      'configuring the group',
      altered.then(([result]) => (result?.error ? Promise.reject(result.error) : null)),
    );
    admin.close();
    await machines.expectEventually(() =>
      machines.nodes.every(({ image }) => image?.configs.of(ConfigResourceType.GROUP, GROUP).size)
        ? null
        : "a node does not have the group's configs",
    );
  }

  /** Returns each member's own faults. */
  #startMembers(): { everyMs: number; disrupt: () => void }[] {
    const { nodes } = this.#cluster.machines;
    const context: ShareContext = {
      topicId: nodes[0]?.image?.topics.byName(QUEUE)?.id ?? '',
      lockMs: this.#scenario.group.lockMs,
      leaderEpochOn: (broker, index) => {
        const partition = nodes.find(({ id }) => id === broker)?.machine.broker?.partition(QUEUE, index);
        return partition?.isLeader === true ? partition.leaderEpoch : null;
      },
    };
    return this.#scenario.members.map((plan, i) => {
      const host = this.#cluster.createHost(`member${i}`);
      let starts = 0;
      const start = () =>
        (this.#members[i] = new ShareMember(`${host.name}.${starts++}`, plan, host, context));
      let member = start();
      const disrupt = (): void => {
        const fault = host.random.pick(['disconnect', 'disconnect', 'kill', 'leave'] as const);
        this.#world.note(`${member.memberId}: ${fault}`);
        member[fault]();
        if (fault !== 'disconnect') member = start();
      };
      return { everyMs: plan.disruptEveryMs, disrupt };
    });
  }

  /**
   * Partitions a leader of the queue from the controllers only, so that it keeps serving once it is replaced.
   */
  #deposeLeader(): void {
    const { clock } = this.#world;
    const { machines, monitor } = this.#cluster;
    const leaders = [...(monitor.image?.topics.byName(QUEUE)?.partitions.values() ?? [])].map(
      ({ leader }) => leader,
    );
    const node = machines.nodes.find(
      (candidate) => leaders.includes(candidate.id) && candidate !== machines.activeController,
    );
    if (node === undefined || this.#isDeposing) return;
    this.#isDeposing = true;
    this.#world.note(`network fault: ${node.host} is partitioned from the controllers`);
    const controllers = machines.nodes.filter((other) => other.plan.isController && other !== node);
    for (const { host } of controllers) machines.internet.block(node.host, host);
    clock.schedule(clock.monotonicMs() + DEPOSED_MS, () => {
      for (const { host } of controllers) machines.internet.heal(node.host, host);
      clock.schedule(clock.monotonicMs() + REJOIN_MS, () => (this.#isDeposing = false));
    });
  }

  async #heal(): Promise<void> {
    const { machines } = this.#cluster;
    this.#writer.drain();
    for (const transactor of this.#transactors) transactor.finish();
    await machines.heal();
    for (const member of this.#members) member.drain();
    await machines.expectEventually(() => {
      if (!this.#writer.isDrained || this.#transactors.some(({ isFinished }) => !isFinished))
        return 'the producers have not finished';
      return this.#findLag() ?? this.#cluster.findOutOfSync();
    });
    for (const member of this.#members) member.kill();
  }

  /** Describes a partition that the group has not finished, or returns null if there is none. */
  #findLag(): string | null {
    const { monitor, machines } = this.#cluster;
    for (let index = 0; index < this.#scenario.partitions; index++) {
      const name = `${QUEUE}-${index}`;
      const { startOffset = -1, lag = -1 } = this.#auditor.progress.get(index) ?? {};
      if (lag !== 0) return `${name} has start offset ${startOffset} and lag ${lag}`;
      const leaderId = monitor.image?.topics.byName(QUEUE)?.partitions.get(index)?.leader;
      const leader = machines.nodes
        .find(({ id }) => id === leaderId)
        ?.machine.broker?.partition(QUEUE, index);
      const endOffset = leader?.log?.logEndOffset;
      if (startOffset !== endOffset)
        return `${name} has start offset ${startOffset}, but ends at ${endOffset}`;
      if (leader?.lastStableOffset !== endOffset) return `${name} has an open transaction`;
    }
    return null;
  }
}
