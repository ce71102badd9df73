// Broker 2 resigns because of a corrupt batch, and broker 1 then writes other records at its last offsets.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { BatchField } from '../../src/records/batch.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors('replica.corrupt');

async function start(replicas: number[], configs = {}) {
  const cluster = await VirtualBrokers.start({
    'auto.leader.rebalance.enable': 'false',
    'min.insync.replicas': '1',
    'transaction.state.log.replication.factor': '1',
    'transaction.state.log.min.isr': '1',
    'transaction.state.log.num.partitions': '3',
  });
  await cluster.createTopic('t', [replicas], configs);
  const log = cluster.broker(2).partition('t', 0)?.log ?? assert.fail();
  const plain = cluster.producer({ acks: 1, idempotent: false });
  const send = async (values: string[], producer = plain) => {
    for (const value of values) await cluster.wait(producer.send({ topic: 't', value }));
    await cluster.runFor(1000);
  };
  const disconnect = async (...ids: number[]) => {
    for (const id of ids) {
      cluster.internet.block('n1', `n${id}`);
      cluster.internet.block(`n${id}`, 'n1');
    }
    await cluster.runFor(1000);
  };
  /** Overwrites the first byte of the record's value, or a byte of its batch's header. */
  const overwrite = (id: number, value: string, headerPosition?: number) => {
    const { file } = cluster.broker(id).partition('t', 0)?.log?.segments[0] ?? assert.fail();
    const bytes = cluster.disk(id).readFile(file.path);
    const position = bytes.indexOf(value);
    let start = 0;
    for (let end = 0; end <= position; end += 12 + bytes.readInt32BE(end + 8)) start = end;
    file.write(headerPosition === undefined ? position : start + headerPosition, Buffer.of(0x41));
  };
  const corrupt = async (value: string, headerPosition?: number) => {
    overwrite(2, value, headerPosition);
    log.corruption.report(log.logStartOffset, 'test');
    await cluster.waitUntil('broker 1 leads', () => cluster.partition('t').leader === 1);
    await cluster.runFor(2000);
  };
  /** Returns the callback that waits for the first change of broker 2's records. */
  const watchRecords = () => {
    const { logEndOffset } = log;
    const hasChanged = () => log.corruption.repairCount > 0 || log.logEndOffset < logEndOffset;
    return () => cluster.waitUntil('a swap or a truncation', hasChanged);
  };
  const consume = async (offset: number) => {
    const options = { ...cluster.clientOptions, isolationLevel: 'read_committed' } as const;
    const consumer = new Consumer(cluster.clientPorts, options);
    consumer.assign([{ topic: 't', partition: 0, offset }]);
    const values: string[] = [];
    for (let fetches = 0; fetches < 10 && values.at(-1) !== 'last'; fetches++)
      for (const { records } of await cluster.wait(consumer.fetch(1000)))
        values.push(...records.map(({ value }) => String(value)));
    return values;
  };
  await send(['first', 'deleted', 'kept']);
  await cluster.wait(cluster.admin.deleteRecords([{ topic: 't', partition: 0, offset: 2 }]));
  return { cluster, log, send, disconnect, overwrite, corrupt, watchRecords, consume };
}

for (const victim of ['deleted', 'old-1'])
  for (const event of ['failover', 'crash and failover'])
    test(`a ${event} during the repair of '${victim}' leaves no records of the lost leader`, async () => {
      const { cluster, send, disconnect, corrupt, watchRecords, consume } = await start([2, 1, 3]);
      await disconnect(2, 3);
      await send(['old-1', 'old-2', 'old-3']);
      const recordsChange = watchRecords();
      await corrupt(victim);
      await send(['new-1', 'new-2', 'new-3']);
      cluster.internet.heal();
      cluster.internet.block('n1', 'n3');
      await recordsChange();
      cluster.node(1).kill('process');
      cluster.internet.heal();
      if (event !== 'failover') {
        cluster.node(2).kill('process');
        await cluster.startNode(2);
      }
      await cluster.waitUntil('broker 2 follows 3', () => cluster.partition('t').isr.join() === '3,2');
      await send(['last']);
      await cluster.stopNode(3);
      assert.deepEqual(await consume(2), ['kept', 'old-1', 'old-2', 'old-3', 'last']);
    });

test('a crash during a repair does not apply a diverged abort marker to a committed transaction', async () => {
  const { cluster, log, send, disconnect, corrupt, watchRecords, consume } = await start([2, 1]);
  // This ID has a coordinator that can reach both brokers.
  const options = { transactionalId: 'a' };
  const fenced = cluster.producer(options);
  await cluster.wait(fenced.begin());
  await disconnect(2);
  // The aborted range must start after broker 1's own abort marker.
  await send(['old-0']);
  const sent = fenced.send({ topic: 't', value: 'aborted' }).catch(() => {});
  await cluster.runFor(500);
  await send(['old-1', 'old-2', 'old-3', 'old-4']);
  const producer = cluster.producer(options);
  const begun = producer.begin();
  await cluster.waitUntil('the abort marker', () => log.segments[0]?.txnIndex.count === 1);
  const recordsChange = watchRecords();
  await corrupt('deleted');
  await cluster.wait(Promise.all([sent, begun]));
  await send(['committed-1', 'committed-2'], producer);
  await cluster.wait(producer.commit());
  await send(['new-1', 'new-2', 'new-3', 'last']);
  cluster.internet.heal();
  await recordsChange();
  cluster.node(2).kill('process');
  await cluster.startNode(2);
  await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.includes(2));
  await cluster.stopNode(1);
  assert.deepEqual(await consume(2), [
    'kept',
    'committed-1',
    'committed-2',
    'new-1',
    'new-2',
    'new-3',
    'last',
  ]);
});

for (const field of ['baseOffset', 'batchLength'] as const)
  for (const tail of ['intact', 'corrupt'])
    test(`a corrupt ${field} before a diverged tail that is ${tail} does not cost the only copy of a batch`, async () => {
      // The leader may find its own corrupt batch while it is the only replica in sync.
      expectErrors('replica.unrepairable');
      const { cluster, send, disconnect, overwrite, corrupt, consume } = await start([2, 1]);
      await send(['between', 'only-on-2', 'common']);
      await disconnect(2);
      await send(['old-1', 'old-2']);
      overwrite(1, 'only-on-2');
      if (tail === 'corrupt') overwrite(2, 'old-1');
      await corrupt('kept', BatchField[field] + 2);
      await send(['last']);
      cluster.internet.heal();
      await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.includes(2));
      await cluster.stopNode(1);
      assert.deepEqual(await consume(2), ['kept', 'between', 'only-on-2', 'common', 'last']);
      assert.match(await cluster.metrics(2), /^odradek_unrepairable_replicas.* 0$/m);
    });

test('a diverged segment that is unreadable is replaced before it is truncated', async () => {
  const { cluster, log, send, disconnect, corrupt, watchRecords, consume } = await start([2, 1]);
  await disconnect(2);
  await send(['old-1', 'old-2']);
  const recordsChange = watchRecords();
  await corrupt('old-1');
  const source = log.segments[0] ?? assert.fail();
  const matches = (path: string) => path === source.file.path && log.segments[0] === source;
  cluster.disk(2).faults.add({ operation: 'read', matches });
  await send(['last']);
  cluster.internet.heal();
  await recordsChange();
  await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.includes(2));
  await cluster.stopNode(1);
  assert.deepEqual(await consume(2), ['kept', 'last']);
});

for (const tail of [['old-1'], ['old-1', 'old-2']])
  test(`a diverged transaction does not hang if the leader deletes below 6 and the log ends at ${5 + tail.length}`, async () => {
    const { cluster, log, send, disconnect, corrupt } = await start([2, 1], {
      'internal.segment.bytes': '1024',
    });
    await send(['kept'.padEnd(900)]);
    const producer = cluster.producer({ transactionalId: 'a' });
    await cluster.wait(producer.begin());
    await disconnect(2);
    void producer.send({ topic: 't', value: 'diverged' }).catch(() => {});
    await cluster.waitUntil('the transaction is open', () => log.logEndOffset === 5);
    await send(tail);
    await corrupt('kept');
    // Broker 1 aborts the transaction.
    await cluster.wait(cluster.producer({ transactionalId: 'a' }).begin());
    await send(['new-1', 'new-2']);
    await cluster.wait(cluster.admin.deleteRecords([{ topic: 't', partition: 0, offset: 6 }]));
    cluster.internet.heal();
    await cluster.waitUntil('broker 2 is in sync', () => cluster.partition('t').isr.includes(2));
    await cluster.runFor(2000);
    assert.deepEqual([log.logStartOffset, log.lastStableOffset], [6, log.logEndOffset]);
  });
