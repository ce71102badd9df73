/** A simulated cluster with one tiered partition, `t-0`, whose record at offset N starts with N. */
import assert from 'node:assert/strict';
import { alterConfigs, ConfigOperation } from '../../src/client/admin/configs.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { Settings } from '../harness/cluster/virtual-node.ts';

export const T0 = { topic: 't', partition: 0 };
export const RECORDS_PER_SEGMENT = 4;
export const BATCH_BYTES = 1070;
export const SEGMENT_BYTES = RECORDS_PER_SEGMENT * BATCH_BYTES;
export const KEEP_LOCAL = { 'local.retention.bytes': '-2' };

export function range(start: number, end: number): number[] {
  return Array.from({ length: end - start }, (_, i) => start + i);
}

export async function startTiered(replicas: number[], configs: Settings = {}, settings: Settings = {}) {
  const brokers = range(1, Math.max(...replicas) + 1);
  const cluster = await VirtualBrokers.startWith({
    brokers,
    controllers: [9],
    settings: {
      'odradek.remote.storage': 's3://bucket/prefix',
      'odradek.remote.backup.interval.ms': '0',
      'rlmm.config.remote.log.metadata.topic.num.partitions': '2',
      'rlmm.config.remote.log.metadata.topic.replication.factor': String(brokers.length),
      'rlmm.config.remote.log.metadata.topic.min.isr': '1',
      ...settings,
    },
  });
  await cluster.createTopic('__transaction_state', [brokers]);
  await cluster.createTopic('t', [replicas], {
    'remote.storage.enable': 'true',
    'internal.segment.bytes': String(SEGMENT_BYTES),
    'local.retention.bytes': '1',
    ...configs,
  });
  return new TieredFixture(cluster);
}

class TieredFixture {
  readonly cluster: VirtualBrokers;
  readonly store: VirtualBrokers['objectStore'];
  nextOffset = 0;

  constructor(cluster: VirtualBrokers) {
    this.cluster = cluster;
    this.store = cluster.objectStore;
  }

  log(id = this.cluster.partition('t').leader) {
    return this.cluster.broker(id).partition('t', 0)?.log ?? assert.fail(`broker ${id} has no log`);
  }

  async produce(count: number, producer = this.cluster.producer()) {
    for (let i = 0; i < count; i++)
      await this.cluster.wait(producer.send({ ...T0, value: String(this.nextOffset++).padEnd(1000) }));
  }

  async transact(count: number, outcome: 'commit' | 'abort') {
    const producer = this.cluster.producer({ transactionalId: 'tx' });
    await this.cluster.wait(producer.begin());
    await this.produce(count, producer);
    await this.cluster.wait(producer[outcome]());
    this.nextOffset++;
    await this.cluster.runFor(500);
  }

  /** Reads the committed records from the log start offset on. */
  async consume() {
    const { cluster } = this;
    const consumer = new Consumer(cluster.clientPorts, {
      ...cluster.clientOptions,
      isolationLevel: 'read_committed',
    });
    consumer.assign([{ ...T0, offset: 'earliest' }]);
    const values: number[] = [];
    const deadlineMs = cluster.nowMs + 60_000;
    do {
      assert.ok(cluster.nowMs < deadlineMs, `the consumer is stuck after ${values.join()}`);
      for (const { records } of await cluster.wait(consumer.fetch(1000)))
        values.push(...records.map(({ value }) => Number(String(value))));
    } while (consumer.position('t', 0) < this.nextOffset);
    consumer.close();
    return values;
  }

  /** The start offsets of the complete uploads. */
  get remoteOffsets() {
    return this.store.keys().flatMap((key) => /(\d{20})-.*manifest$/.exec(key)?.slice(1).map(Number) ?? []);
  }

  async alter(configs: Settings) {
    const changes = Object.entries(configs).map(([name, value]) => ({
      name,
      value,
      operation: ConfigOperation.SET,
    }));
    const [result] = await this.cluster.wait(
      alterConfigs(this.cluster.admin, [{ type: ConfigResourceType.TOPIC, name: 't' }], changes),
    );
    assert.equal(result?.error, null);
  }

  awaitLocalStart(offset: number, id?: number) {
    return this.cluster.waitUntil(
      `the local log starts at ${offset}`,
      () => this.log(id).localStartOffset >= offset,
      120_000,
    );
  }

  /** Calls `whileDown` with the partition directory. */
  async restart(id: number, kind: 'clean' | 'process' | 'power', whileDown?: (path: string) => void) {
    const { path } = this.log(id);
    if (kind === 'clean') await this.cluster.stopNode(id);
    else this.cluster.node(id).kill(kind);
    whileDown?.(path);
    await this.cluster.startNode(id);
    await this.cluster.runFor(3000);
  }

  failures(id: number) {
    return this.cluster
      .node(id)
      .log.flatMap(({ event, why }) => (event === 'tiering.task_failed' ? String(why) : []));
  }
}
