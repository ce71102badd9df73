import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { Empty } from '../../src/gateway/api/common.ts';
import {
  HangingTransactions,
  Transaction,
  TransactionList,
} from '../../src/gateway/api/transactions/model.ts';
import { Broker } from '../../src/index.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { ApiCalls, startRestricted } from '../harness/gateway/api-calls.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { OpenTransactions } from '../harness/gateway/open-transactions.ts';
import { retryUntilPasses } from '../harness/wait.ts';

const broker = await Broker.start({
  topics: ['orders', 'bills'],
  settings: { 'transaction.partition.verification.enable': false, 'transaction.state.log.num.partitions': 1 },
});
const gateway = await startTestGateway({ bootstrap: broker.bootstrapServers });
const api = new ApiCalls(gateway);
const open = new OpenTransactions({ bootstrap: [broker.bootstrapServers] });
after(async () => {
  await open.close();
  await gateway.close();
  await broker.close();
});

test('transactions are listed, filtered, described and aborted by fencing', async () => {
  const transactionalId = 'shop/../100%';
  const producer = await open.ongoing(transactionalId, 'orders');
  await (await open.ongoing('Shop-done', 'orders')).commit();
  const ids = async (query: string): Promise<string[]> =>
    (await api.ok(TransactionList, `GET /transactions?${query}`)).transactions.map(
      (each) => each.transactionalId,
    );
  assert.deepEqual(await ids('search=SHOP'), ['Shop-done', transactionalId]);
  assert.deepEqual(await ids('search=done'), ['Shop-done']);
  assert.deepEqual(await ids('state=Ongoing'), [transactionalId]);
  assert.deepEqual(await ids(`producerId=${producer.producerId}`), [transactionalId]);
  assert.deepEqual(await ids('olderThanMs=3600000'), []);
  await api.fails(/^400 .*must be an integer/, 'GET /transactions?olderThanMs=');
  const limited = await api.ok(TransactionList, 'GET /transactions?limit=1');
  assert.deepEqual([limited.transactions.length, limited.total], [1, 2]);

  const describe = `GET /transactions/describe?transactionalId=${encodeURIComponent(transactionalId)}`;
  assert.partialDeepStrictEqual(await api.ok(Transaction, describe), {
    state: 'Ongoing',
    producerId: String(producer.producerId),
    partitions: [{ topic: 'orders', partition: 0 }],
  });
  await api.ok(Empty, 'POST /transactions/abort', { transactionalId });
  assert.equal((await api.ok(Transaction, describe)).startTimeMs, null);
  await assert.rejects(producer.commit(), { reason: 'PRODUCER_FENCED' });
  await api.fails(/^409 INVALID_TXN_STATE/, 'POST /transactions/abort', { transactionalId });
  await api.fails(/^404 TRANSACTIONAL_ID_NOT_FOUND/, 'POST /transactions/abort', { transactionalId: 'none' });
});

test("an abort never hits the producer's next transaction", async () => {
  const producer = await open.ongoing('next', 'orders');
  const preview = async (): Promise<object> => {
    const described = await api.ok(Transaction, 'GET /transactions/describe?transactionalId=next');
    const { transactionalId, producerId, producerEpoch, startTimeMs } = described;
    return { transactionalId, producerId, producerEpoch, startTimeMs };
  };
  const beginNext = async (): Promise<void> => {
    await producer.commit();
    await producer.begin();
    await producer.send({ topic: 'orders', partition: 0, value: Buffer.from('next') });
  };
  const first = await preview();
  await beginNext();
  await api.fails(/^409 PREVIEW_CHANGED/, 'POST /transactions/abort', first);

  // The next transaction begins while the abort is waiting to be retried.
  const fence = broker.failNext('InitProducerId', { error: 'NOT_COORDINATOR', delayMs: 1_000 });
  const abort = api.fails(/^409 ABORT_UNCONFIRMED/, 'POST /transactions/abort', await preview());
  await retryUntilPasses(async () => assert.equal(fence.struck, 1));
  await beginNext();
  await abort;
  await producer.commit();
});

test('a hanging transaction is found although its record has a timestamp in the future', async () => {
  await open.hanging(9_000_002, 'orders', Date.now() + 1_800_000);
  const { transactions } = await api.ok(HangingTransactions, 'GET /transactions/hanging?topic=orders');
  const { topic, partition, producerId, startOffset } = transactions[0] ?? assert.fail();
  assert.equal(producerId, '9000002');
  await api.ok(Empty, 'POST /transactions/hanging/abort', { topic, partition, producerId, startOffset });
});

test('only a transaction that no coordinator tracks is found and aborted as hanging', async () => {
  await open.hanging(9_000_001, 'bills');
  const healthy = await open.ongoing('healthy', 'bills');
  const find = async (query: string): Promise<HangingTransactions['transactions']> =>
    (await api.ok(HangingTransactions, `GET /transactions/hanging?${query}`)).transactions;
  const hanging = { topic: 'bills', partition: 0, producerId: '9000001', startOffset: '0' };
  const found = await find('olderThanMs=0');
  assert.equal(found.length, 1);
  assert.partialDeepStrictEqual(found, [hanging]);
  assert.deepEqual(await find('olderThanMs=7200000'), []);
  assert.deepEqual(await find('topic=orders'), []);
  await api.fails(/^404 UNKNOWN_TOPIC/, 'GET /transactions/hanging?topic=none');

  const abort = 'POST /transactions/hanging/abort';
  await api.fails(/^404 TRANSACTION_NOT_FOUND/, abort, { ...hanging, startOffset: '1' });
  await api.fails(/^404 UNKNOWN_TOPIC/, abort, { ...hanging, partition: 7 });
  await api.fails(/^409 .*not hanging/, abort, {
    ...hanging,
    producerId: String(healthy.producerId),
    startOffset: '1',
  });
  await api.ok(Empty, abort, hanging);
  assert.deepEqual(await find('olderThanMs=0'), []);
  await healthy.commit();
});

test('a caller to whom some transactional IDs are hidden cannot abort a transaction as hanging', async (t) => {
  const { bootstrap, api: limited } = await startRestricted(
    t,
    ['bills'],
    [
      ['topic', '*', 'READ'],
      ['cluster', 'kafka-cluster', 'ALTER'],
    ],
  );
  const superUser = await startTestGateway({ bootstrap });
  const owner = new OpenTransactions({ bootstrap: [bootstrap] });
  const acls = new ApiCalls(superUser);
  const grant = (permission: string, patternType: string, resourceName: string): Promise<unknown> => {
    const subject = { principal: 'User:limited', host: '*', operation: 'DESCRIBE' };
    const acl = { ...subject, permission, resourceType: 'TRANSACTIONAL_ID', patternType, resourceName };
    return acls.ok(Empty, 'POST /acls', { acls: [acl] });
  };
  try {
    const healthy = await owner.ongoing('pay-1', 'bills');
    const request = { topic: 'bills', partition: 0, producerId: `${healthy.producerId}`, startOffset: '0' };
    const abort = (expected: RegExp): Promise<void> =>
      limited.fails(expected, 'POST /transactions/hanging/abort', request);
    await abort(/^403 TRANSACTIONAL_ID_AUTH/);
    await limited.fails(/^403 TRANSACTIONAL_ID_AUTH/, 'GET /transactions/hanging?topic=bills&olderThanMs=0');
    await grant('ALLOW', 'LITERAL', '*');
    await abort(/^409 .*not hanging/);
    await grant('DENY', 'PREFIXED', 'pay-');
    await abort(/^403 TRANSACTIONAL_ID_AUTH/);
    await healthy.commit();
  } finally {
    await owner.close();
    await superUser.close();
  }
});

test('a caller who may only read the topic finds a hanging transaction, with a warning', async (t) => {
  const { bootstrap, api: limited } = await startRestricted(t, ['bills'], [['topic', 'bills', 'READ']]);
  const owner = new OpenTransactions({ bootstrap: [bootstrap] });
  try {
    const { ports, close } = realPorts();
    const admin = new Admin(ports, { bootstrap: [bootstrap] });
    const name = 'transaction.partition.verification.enable';
    const change = { name, operation: ConfigOperation.SET, value: 'false' };
    await alterConfigs(admin, [{ type: ResourceType.BROKER, name: '' }], [change]);
    admin.close();
    await close();
    await retryUntilPasses(() => owner.hanging(9_000_001, 'bills'));
    const healthy = await owner.ongoing('pay-1', 'bills');
    const { transactions, warning } = await limited.ok(HangingTransactions, 'GET /transactions/hanging');
    assert.deepEqual(
      transactions.map(({ producerId }) => producerId),
      ['9000001'],
    );
    assert.match(warning ?? '', /^Cannot verify/);
    await limited.fails(/^403 TRANSACTIONAL_ID_AUTH/, 'GET /transactions/hanging?olderThanMs=0');
    await healthy.commit();
  } finally {
    await owner.close();
  }
});

test('a transaction whose coordinator is offline cannot be aborted as hanging', async (t) => {
  const cluster = await Broker.startCluster({
    nodes: 3,
    settings: {
      'transaction.state.log.num.partitions': 1,
      'transaction.state.log.replication.factor': 1,
      'transaction.state.log.min.isr': 1,
    },
    topics: ['bills'],
  });
  const other = await startTestGateway({ bootstrap: cluster.bootstrapServers });
  const owner = new OpenTransactions({ bootstrap: cluster.bootstrapServers.split(',') });
  t.after(async () => {
    await owner.close();
    await other.close();
    await cluster.close();
  });
  const calls = new ApiCalls(other);
  const { producerId } = await owner.ongoing('stranded', 'bills');
  const { coordinator } = await calls.ok(Transaction, 'GET /transactions/describe?transactionalId=stranded');
  await cluster.nodes.find(({ nodeId }) => nodeId === coordinator)?.stop();
  await retryUntilPasses(async () => {
    assert.equal((await calls.ok(TransactionList, 'GET /transactions')).total, 0);
  });
  const request = { topic: 'bills', partition: 0, producerId: String(producerId), startOffset: '0' };
  await calls.fails(/^503 COORDINATOR_NOT_AVAILABLE/, 'POST /transactions/hanging/abort', request);
});
