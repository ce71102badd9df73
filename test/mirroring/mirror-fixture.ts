/** Two simulated clusters on one network, and the mirror `m` between them. */
import assert from 'node:assert/strict';
import {
  changeMirror,
  cutOver,
  describeMirrors,
  pendingLosses,
} from '../../src/client/admin/mirror-admin.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { isWritablePhase } from '../../src/protocol/mirrors/mirror-state.ts';
import type { MirrorDescription } from '../../src/protocol/mirrors/mirror-status.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { Settings, Topology } from '../harness/cluster/virtual-node.ts';

export const T0 = { topic: 't', partition: 0 };

/** Starts cluster number `n`, by default with broker `10n + 1` and controller `10n + 9`. */
export function startCluster(n: number, topology: Partial<Topology> = {}, neighbor?: VirtualBrokers) {
  const settings = {
    'offsets.topic.num.partitions': '2',
    'transaction.state.log.num.partitions': '1',
    ...topology.settings,
  };
  const defaults = {
    brokers: [10 * n + 1],
    controllers: [10 * n + 9],
    clusterId: `cluster${n}`.padEnd(22, 'A'),
    seed: n + 1,
  };
  return new VirtualBrokers({ ...defaults, ...topology, settings }, neighbor).startAll();
}

/** The source is cluster 0 and the destination cluster 1. The mirror is not created yet. */
export async function startPair(source: Partial<Topology> = {}, destination: Partial<Topology> = {}) {
  const first = await startCluster(0, source);
  return new MirrorFixture(first, await startCluster(1, destination, first));
}

export function leaderLog(cluster: VirtualBrokers, topic = 't', index = 0) {
  return (
    cluster.broker(cluster.partition(topic, index).leader).partition(topic, index)?.log ??
    assert.fail('the leader has no log')
  );
}

/** Writes each value in its own batch. */
export async function produce(
  cluster: VirtualBrokers,
  values: readonly string[],
  producer = cluster.producer(),
  topic = 't',
) {
  for (const value of values)
    await cluster.wait(producer.send({ topic, partition: 0, key: value[0] ?? '', value }));
}

/** Returns the readable records of partition 0 as `offset:value`. */
export async function consume(
  cluster: VirtualBrokers,
  isolationLevel: 'read_committed' | 'read_uncommitted' = 'read_committed',
  topic = 't',
) {
  const log = leaderLog(cluster, topic);
  const endOffset = isolationLevel === 'read_committed' ? log.lastStableOffset : log.highWatermark;
  const consumer = new Consumer(cluster.clientPorts, { ...cluster.clientOptions, isolationLevel });
  consumer.assign([{ topic, partition: 0, offset: 'earliest' }]);
  const values: string[] = [];
  const deadlineMs = cluster.nowMs + 60_000;
  do {
    assert.ok(cluster.nowMs < deadlineMs, `the consumer is stuck after ${values.join()}`);
    for (const { records } of await cluster.wait(consumer.fetch(1000)))
      values.push(...records.map(({ offset, value }) => `${offset}:${String(value)}`));
  } while (consumer.position(topic, 0) < endOffset);
  consumer.close();
  return values;
}

export class MirrorFixture {
  readonly source: VirtualBrokers;
  readonly destination: VirtualBrokers;

  constructor(source: VirtualBrokers, destination: VirtualBrokers) {
    this.source = source;
    this.destination = destination;
  }

  create(settings: Settings = {}) {
    const address =
      'remote.storage' in settings ? {} : { 'bootstrap.servers': this.source.clientOptions.bootstrap.join() };
    return this.change({
      type: 'create',
      mirror: 'm',
      sourceClusterId: '',
      settings: { ...address, ...settings },
    });
  }

  change(command: Parameters<typeof changeMirror>[1]) {
    return this.destination.wait(changeMirror(this.destination.admin, command));
  }

  async pause() {
    await this.change({ type: 'pause', mirror: 'm', topics: null });
    await this.destination.runFor(1000);
  }

  async resume(acceptsLoss = false) {
    const acceptedLosses = acceptsLoss ? pendingLosses((await this.describe()).topics) : [];
    await this.change({ type: 'resume', mirror: 'm', topics: null, acceptedLosses });
  }

  async describe() {
    const [mirror] = await this.destination.wait(describeMirrors(this.destination.admin, 'm'));
    return mirror ?? assert.fail('the mirror does not exist');
  }

  async partition(topic = 't', index = 0) {
    const { topics } = await this.describe();
    return (
      topics.find(({ name }) => name === topic)?.partitions[index] ?? assert.fail(`${topic} is not mirrored`)
    );
  }

  async waitUntil(description: string, isMet: (mirror: MirrorDescription) => boolean, limitMs = 90_000) {
    for (const deadlineMs = this.source.nowMs + limitMs; ; await this.source.runFor(250)) {
      const mirror = await this.describe();
      if (isMet(mirror)) return mirror;
      assert.ok(
        this.source.nowMs < deadlineMs,
        `timed out waiting until ${description}: ${JSON.stringify(mirror)}`,
      );
    }
  }

  /** Waits until the topic has everything that the source has now. */
  catchUp(topic = 't') {
    const nowMs = this.source.clock.wallMs();
    return this.waitUntil(`${topic} has caught up`, ({ topics }) =>
      topics.some(
        ({ name, partitions }) =>
          name === topic && partitions.every(({ progress }) => (progress?.syncedMs ?? 0) > nowMs),
      ),
    );
  }

  requestCutover(mode: 'promote' | 'failover', topics: string[] | null = null, isPreview = false) {
    return this.destination.wait(cutOver(this.destination.admin, { mirror: 'm', mode, topics, isPreview }));
  }

  /** Waits until the topics are writable. */
  async cutOver(mode: 'promote' | 'failover', selected: string[] | null = null) {
    const result = await this.requestCutover(mode, selected);
    assert.ok(result.isStarted, JSON.stringify(result));
    const mirror = await this.waitUntil('the topics are writable', ({ topics }) =>
      topics.every(({ name, phase }) => isWritablePhase(phase) || !result.topics.includes(name)),
    );
    await this.destination.runFor(1000);
    return mirror;
  }
}

/** Removes the expired tombstones of one replica without waiting for the others, as Apache Kafka does. */
export function compactAlone(cluster: VirtualBrokers, brokerId: number): Promise<void> {
  return cluster.wait(cluster.broker(brokerId).maintenance.compact('t'));
}
