/** Three brokers in virtual time, with a topic that they compact every few writes. */
import assert from 'node:assert/strict';
import { alterConfigs, ConfigOperation } from '../../src/client/admin/configs.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

export async function startCompactedTopic(configs = {}) {
  const cluster = await VirtualBrokers.start({
    'log.cleaner.backoff.ms': '100',
    'transaction.state.log.num.partitions': '1',
  });
  await cluster.createTopic('t', [[1, 2, 3]], {
    'cleanup.policy': 'compact',
    'delete.retention.ms': '500',
    'segment.ms': '200',
    'min.cleanable.dirty.ratio': '0.001',
    ...configs,
  });
  const plain = cluster.producer();
  const send = (key: string, value: string | null, producer = plain) =>
    cluster.wait(producer.send({ topic: 't', partition: 0, key, value }));
  const compact = async (): Promise<void> => {
    for (let i = 0; i < 8; i++) {
      await send('filler', 'value');
      await cluster.runFor(300);
    }
  };
  const setCleaner = async (id: number, state: 'running' | 'paused'): Promise<void> => {
    const changes = [
      {
        name: 'log.cleaner.backoff.ms',
        operation: ConfigOperation.SET,
        value: state === 'paused' ? '3600000' : '100',
      },
    ];
    const broker = { type: ConfigResourceType.BROKER, name: String(id) };
    await cluster.wait(alterConfigs(cluster.admin, [broker], changes));
    await cluster.runFor(1000);
  };
  const logOf = (id: number) => cluster.broker(id).partition('t', 0)?.log ?? assert.fail();
  const waitForFullIsr = (): Promise<void> =>
    cluster.waitUntil('a full ISR', () => cluster.partition('t').isr.length === 3);
  return { cluster, send, compact, setCleaner, logOf, waitForFullIsr };
}
