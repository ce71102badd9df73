import { changeMirror, cutOver, describeMirrors } from '../../src/client/admin/mirror-admin.ts';
import { mirrorDefinition, mirrorTopicState } from '../../src/metadata/mirrors/mirror-records.ts';
import type { AcceptedLoss, OperatorCommand } from '../../src/protocol/mirrors/mirror-commands.ts';
import type { CutoverRequest } from '../../src/protocol/mirrors/mirror-status.ts';
import type { MirroredClusters } from '../checkers/mirroring/mirrored-partition.ts';
import { BROKER_PORT } from '../cluster/cluster-node.ts';
import type { MirrorMonitor } from './mirror-monitor.ts';
import { MAIN_TOPIC, MIRROR } from './mirroring-scenario.ts';
import { Operator } from './operator.ts';

/** Manages the mirror, and decides what happens to stopped partitions. */
export class MirrorOperator extends Operator {
  readonly #clusters: MirroredClusters;
  readonly #monitor: MirrorMonitor;

  constructor(clusters: MirroredClusters, monitor: MirrorMonitor) {
    super(clusters.destination.createHost('operator'));
    this.#clusters = clusters;
    this.#monitor = monitor;
  }

  async create(): Promise<void> {
    const { source, scenario } = this.#clusters;
    const { brokers, identity } = source.machines;
    const settings = {
      ...scenario.mirrorSettings,
      'bootstrap.servers': brokers.map((host) => `${host}:${BROKER_PORT}`).join(),
    };
    await changeMirror(this.admin, {
      type: 'create',
      mirror: MIRROR,
      sourceClusterId: identity.clusterId,
      settings,
    });
  }

  operate(): void {
    const { random } = this.host;
    const { partitions } = this.#monitor;
    const { hazard, compaction } = this.#clusters.scenario;
    const needsLag = hazard === 'record-expiry' || compaction !== null;
    if (random.chance(needsLag ? 0.25 : 0.5)) this.unblock();
    if (partitions.length === 0) return;
    const topics = random.chance(0.5) ? null : [random.pick(partitions).copy.topic];
    if (random.chance(needsLag ? 0.15 : 0.05))
      this.#change('pause', { type: 'pause', mirror: MIRROR, topics });
    if (random.chance(0.03)) {
      const settings = { 'throttle.bytes.per.second': random.pick([null, '10000']) };
      this.#change('alter throttle', { type: 'alter', mirror: MIRROR, settings });
    }
    if (random.chance(0.05)) this.perform('describe', () => describeMirrors(this.admin, MIRROR));
    if (random.chance(0.05))
      this.perform('attempt to delete records', () =>
        this.admin.deleteRecords([{ topic: MAIN_TOPIC, partition: 0, offset: -1 }]),
      );
  }

  /** Resumes what is paused, and resolves a stop. */
  unblock(): void {
    const { random } = this.host;
    const { configs } = this.#clusters.destination.image;
    const resume = (name: string, topics: string[] | null, acceptedLosses: AcceptedLoss[] = []): void =>
      this.#change(name, { type: 'resume', mirror: MIRROR, topics, acceptedLosses });
    const mirroring = this.#monitor.partitions.filter(({ phase }) => phase === 'mirroring');
    const states = [
      mirrorDefinition(configs, MIRROR),
      ...mirroring.map(({ copy }) => mirrorTopicState(configs, MIRROR, copy.topic)),
    ];
    if (states.some((state) => state?.isPaused === true)) return resume('resume', null);
    const stopped = mirroring.find(({ state }) => state.stop?.isAccepted === false);
    if (stopped === undefined || !this.isIdle) return;
    const topics = [stopped.copy.topic];
    const losses = mirroring.flatMap(({ copy: { topic, partition }, state: { stop } }) =>
      stop?.loss && topics.includes(topic) ? { topic, partition, cause: stop.cause, ...stop.loss } : [],
    );
    if (random.chance(0.15)) resume('retry after a stop', topics);
    else if (stopped.state.stop?.loss !== null && random.chance(0.7)) resume('accept loss', topics, losses);
    else if (random.chance(0.7)) this.perform('copy afresh', () => this.admin.deleteTopics(topics));
    else this.cutOver('failover', topics);
  }

  cutOver(mode: CutoverRequest['mode'], topics: readonly string[] | null): void {
    this.perform(topics === null ? mode : `${mode} of one topic`, async () => {
      const result = await cutOver(this.admin, { mirror: MIRROR, mode, topics, isPreview: false });
      for (const { severity, code } of result.problems) this.host.world.cover(`${mode} ${severity} ${code}`);
      return result;
    });
  }

  #change(name: string, command: OperatorCommand): void {
    this.perform(name, () => changeMirror(this.admin, command));
  }
}
