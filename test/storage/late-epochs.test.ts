// A follower that returns after several leader changes compares its uncommitted records with the leader's.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { readAll } from '../../src/log/testing/log-harness.ts';
import { BatchField } from '../../src/records/batch.ts';
import { Follower } from '../../src/replication/follower.ts';
import { failRead } from '../../src/replication/partition-read.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { expectErrors } from '../harness/error-guard.ts';

/** Broker 1 has crashed with four records, of which its checkpoint covers one. Broker 2 leads alone. */
async function failOver({ replicatesLast }: { replicatesLast: boolean }) {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9] });
  await cluster.createTopic('t', [[1, 2]], { 'min.insync.replicas': '1' });
  const producer = cluster.producer({ acks: 1, idempotent: false });
  const logOf = (id: number) => cluster.broker(id).partition('t', 0)?.log ?? assert.fail();
  const send = (value: string) => cluster.wait(producer.send({ topic: 't', value: Buffer.from(value) }));
  const waitForLeader = () => cluster.waitUntil('broker 2 leads', () => cluster.partition('t').leader === 2);
  await send('checkpointed');
  await cluster.runFor(6000);
  for (const value of ['a', 'b']) await send(value);
  await cluster.runFor(50);
  const { path, sizeBytes, latestEpoch } = logOf(2);
  if (!replicatesLast) cluster.internet.block('n1', 'n2');
  await send('last');
  await cluster.runFor(50);
  cluster.node(1).kill();
  cluster.internet.dropConnections('n1', 'n2');
  cluster.internet.heal();
  await waitForLeader();

  /** Removes a stopped broker's record of its epochs, and overwrites the epoch of its fourth batch. */
  function corruptEpochs(id: number, epochsAfterFirst: number): void {
    const { disk } = cluster.node(id);
    for (const { name } of disk.list(path))
      if (/^(header-evidence|leader-epoch-checkpoint)/.test(name)) disk.remove(`${path}/${name}`);
    const file = disk.open(`${path}/${'0'.repeat(20)}.log`, 'read-write');
    file.write(sizeBytes + BatchField.partitionLeaderEpoch + 3, Buffer.of(latestEpoch + epochsAfterFirst));
    file.close();
  }

  /** Restarts broker 2. If `isLate`, it takes the fourth batch for one of the first epoch. */
  async function restartLeader({ isLate }: { isLate: boolean }): Promise<void> {
    await cluster.stopNode(2);
    if (isLate) corruptEpochs(2, 0);
    await cluster.startNode(2);
    await waitForLeader();
    await cluster.runFor(500);
    if (isLate) assert.equal(logOf(2).endOffsetForEpoch(latestEpoch)?.endOffset, 4);
  }

  const valuesOf = (id: number) =>
    readAll(logOf(id), 3).map(({ value }) => Buffer.from(value, 'hex').toString());
  const waitForIsr = () =>
    cluster.waitUntil('broker 1 rejoins', () => cluster.partition('t').isr.length === 2);
  return { cluster, logOf, send, corruptEpochs, restartLeader, valuesOf, waitForIsr };
}

for (const values of [['acknowledged'], ['acknowledged', 'later']])
  for (const startOffset of [0, 2])
    test(`a follower drops a record that a late epoch hides: ${values.length} new, ${startOffset} deleted`, async () => {
      const { cluster, logOf, send, restartLeader, valuesOf, waitForIsr } = await failOver({
        replicatesLast: false,
      });
      for (const value of values) await send(value);
      await restartLeader({ isLate: true });
      logOf(2).advanceLogStart(startOffset);
      await cluster.startNode(1);
      await waitForIsr();
      assert.deepEqual(valuesOf(1), values);
      await cluster.stop();
    });

test('a follower drops a record that a late epoch hides although the leader is throttled', async () => {
  const { cluster, send, restartLeader, valuesOf, waitForIsr } = await failOver({ replicatesLast: false });
  await send('acknowledged');
  await restartLeader({ isLate: true });
  const set = (type: number, name: string, config: string, value: string) =>
    cluster.wait(
      alterConfigs(
        cluster.admin,
        [{ type, name }],
        [{ name: config, value, operation: ConfigOperation.SET }],
      ),
    );
  await set(ResourceType.TOPIC, 't', 'leader.replication.throttled.replicas', '*');
  // The check's first fetch exceeds this rate.
  await set(ResourceType.BROKER, '2', 'leader.replication.throttled.rate', '1');
  await cluster.startNode(1);
  await cluster.waitUntil('broker 1 truncates', () => valuesOf(1).length === 0);
  await set(ResourceType.BROKER, '2', 'leader.replication.throttled.rate', '1000000');
  await waitForIsr();
  assert.deepEqual(valuesOf(1), ['acknowledged']);
  await cluster.stop();
});

test('a follower joins the ISR of an idle partition only without its diverged records', async () => {
  const { cluster, restartLeader, valuesOf, waitForIsr } = await failOver({ replicatesLast: false });
  await restartLeader({ isLate: false });
  await cluster.startNode(1);
  await waitForIsr();
  assert.deepEqual(valuesOf(1), []);
  await cluster.stop();
});

for (const startOffset of [0, 2, 4])
  test(`a follower whose records match rejoins without truncating them: ${startOffset} deleted`, async (t) => {
    const { cluster, logOf, restartLeader, waitForIsr } = await failOver({ replicatesLast: true });
    await restartLeader({ isLate: false });
    logOf(2).advanceLogStart(startOffset);
    cluster.internet.block('n1', 'n2');
    await cluster.startNode(1);
    assert.equal(logOf(1).highWatermark, 1);
    const truncateTo = t.mock.method(logOf(1), 'truncateTo');
    cluster.internet.heal();
    await waitForIsr();
    await cluster.runFor(1000);
    const { logStartOffset, highWatermark, logEndOffset } = logOf(1);
    assert.deepEqual([logStartOffset, highWatermark, logEndOffset], [startOffset, 4, 4]);
    assert.equal(truncateTo.mock.callCount(), 0);
    await cluster.stop();
  });

test("a follower drops a diverged record whose header has the leader's epoch", async () => {
  const { cluster, send, corruptEpochs, valuesOf, waitForIsr } = await failOver({ replicatesLast: false });
  await send('acknowledged');
  corruptEpochs(1, 1);
  await cluster.startNode(1);
  await waitForIsr();
  assert.deepEqual(valuesOf(1), ['acknowledged']);
  await cluster.stop();
});

for (const isInterrupted of [false, true])
  test(`a follower drops a hidden record after it repairs an earlier one: interrupted ${isInterrupted}`, async (t) => {
    expectErrors(/replica.corrupt|log.records_missing/);
    const { cluster, logOf, send, restartLeader, valuesOf, waitForIsr } = await failOver({
      replicatesLast: false,
    });
    await send('acknowledged');
    await restartLeader({ isLate: true });
    const path = `${logOf(2).path}/${'0'.repeat(20)}.log`;
    const { disk } = cluster.node(1);
    const file = disk.open(path, 'read-write');
    file.write(disk.readFile(path).indexOf('checkpointed') + 13 + BatchField.crc, Buffer.alloc(4));
    file.close();
    const checkTail = Reflect.get(Follower.prototype, 'checkTail');
    const check = t.mock.method(Follower.prototype, 'checkTail', function (this: Follower, ...args) {
      if (isInterrupted && this.log.corruption.repairCount > 0) cluster.internet.block('n1', 'n2');
      checkTail.apply(this, args);
    } as Follower['checkTail']);
    await cluster.startNode(1);
    await cluster.waitUntil('broker 1 is repaired', () => logOf(1).corruption.repairCount > 0);
    await cluster.runFor(1000);
    check.mock.restore();
    if (isInterrupted) await restartLeader({ isLate: false });
    cluster.internet.dropConnections('n1', 'n2');
    cluster.internet.heal();
    await waitForIsr();
    assert.deepEqual(valuesOf(1), ['acknowledged']);
    await cluster.stop();
  });

for (const error of ['UNKNOWN_LEADER_EPOCH', 'KAFKA_STORAGE_ERROR'] as const)
  for (const onCall of [0, 1])
    test(`a follower repeats a check whose fetch ${onCall + 1} fails with ${error}`, async (t) => {
      const { cluster, logOf, send, restartLeader, valuesOf, waitForIsr } = await failOver({
        replicatesLast: false,
      });
      await send('acknowledged');
      await restartLeader({ isLate: true });
      logOf(2).advanceLogStart(2);
      const read = t.mock.method(cluster.broker(2).partition('t', 0) ?? assert.fail(), 'read');
      read.mock.mockImplementationOnce(
        (_offset, _options, result) => failRead(result, ErrorCode[error]),
        onCall,
      );
      await cluster.startNode(1);
      await waitForIsr();
      assert.deepEqual(valuesOf(1), ['acknowledged']);
      await cluster.stop();
    });

test('a broker checks only some of its tails at a time', async (t) => {
  const cluster = await VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9] });
  const partitions = Array.from({ length: 40 }, (_, partition) => partition);
  await cluster.createTopic(
    't',
    partitions.map(() => [1, 2]),
    { 'min.insync.replicas': '1' },
  );
  const producer = cluster.producer({ acks: -1, idempotent: false });
  await cluster.wait(
    Promise.all(partitions.map((partition) => producer.send({ topic: 't', partition, value: 'v' }))),
  );
  cluster.node(1).kill();
  await cluster.waitUntil('broker 2 leads', () => cluster.partition('t').leader === 2);
  await cluster.stopNode(2);
  await cluster.startNode(2);
  await cluster.waitUntil('broker 2 leads again', () => cluster.partition('t').leader === 2);
  const checkTail = Reflect.get(Follower.prototype, 'checkTail');
  const running = [0];
  const count = (change: number) => running.push((running.at(-1) ?? 0) + change);
  Follower.prototype.checkTail = function (end, fetchBatches, done) {
    count(1);
    checkTail.call(this, end, fetchBatches, (...result) => {
      count(-1);
      done(...result);
    });
  };
  t.after(() => (Follower.prototype.checkTail = checkTail));
  await cluster.startNode(1);
  await cluster.waitUntil('broker 1 rejoins', () =>
    partitions.every((partition) => cluster.partition('t', partition).isr.length === 2),
  );
  assert.equal(running.length, 1 + 2 * partitions.length);
  assert.ok(Math.max(...running) <= 16, `${Math.max(...running)} checks ran at once`);
  await cluster.stop();
});
