// Tests `odradek transactions` against a broker with a misbehaving producer.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { BrokerHarness } from '../broker/helpers/broker-harness.ts';
import { TRANSACTION_V2, TransactionalProducer } from '../broker/helpers/transactional-producer.ts';
import { createRealEnv } from '../broker/helpers/test-env.ts';
import { Cli } from '../harness/clients/cli.ts';

/**
 * With this Produce version, the leader does not add the partition to the transaction. It only verifies that
 * the client did, and the test disables that verification.
 */
const UNVERIFIED_PRODUCE = 11;

test('odradek transactions lists and describes transactions, and finds and aborts hanging ones', async (t) => {
  const env = createRealEnv('portable');
  t.after(() => env.end());
  const harness = await BrokerHarness.open(env, {
    'transaction.partition.verification.enable': 'false',
    'odradek.admin.port': '0',
  });
  const cli = new Cli(`127.0.0.1:${harness.broker.addresses[0]?.port}`);
  assert.equal((await cli.call(['transactions', 'list'])).stderr, 'No transactions found.\n');
  for (const topic of ['orders', 'bills']) await harness.createTopic(topic, 2);

  const shop = await TransactionalProducer.open(harness, 'shop-1', 600_000);
  assert.equal(await shop.write('orders', 'a', TRANSACTION_V2.produce), ErrorCode.NONE);
  // Write without adding the partition to a transaction on the coordinator, as a buggy client would.
  const buggy = await TransactionalProducer.open(harness, 'lost-1');
  assert.equal(await buggy.write('bills', 'b', UNVERIFIED_PRODUCE), ErrorCode.NONE);

  const table = await cli.text(['transactions', 'list']);
  assert.match(
    table,
    /^TRANSACTIONAL ID +PRODUCER +STATE +COORDINATOR\nlost-1 +\d+ +Empty +1\nshop-1 +\d+ +Ongoing +1\n$/,
  );
  const listed = (await cli.json(['transactions', 'list', '--state', 'ongoing'])) as object[];
  assert.deepEqual(listed, [
    { transactionalId: 'shop-1', producerId: shop.producerId, state: 'Ongoing', coordinator: 1 },
  ]);
  assert.deepEqual(await cli.json(['transactions', 'list', '--older-than', 'PT5M']), []);
  assert.equal(((await cli.json(['transactions', 'list', '--match', 'lo.*'])) as object[]).length, 1);
  const [invalidState, unknown] = [
    await cli.call(['transactions', 'list', '--state', 'Asleep']),
    await cli.call(['transactions', 'describe', 'unknown-id']),
  ];
  assert.deepEqual([invalidState.code, unknown.code], [2, 1]);
  assert.match(unknown.stderr, /unknown-id/);

  const { body: metrics } = await env.http(harness.broker, '/metrics');
  assert.match(metrics, /^odradek_transactional_ids 2$/m);
  assert.match(metrics, /^odradek_open_transactions 1$/m);
  assert.match(metrics, /^odradek_partitions_with_late_transactions_count 0$/m);

  const text = await cli.text(['transactions', 'describe', 'shop-1']);
  assert.match(text, /^shop-1 {2}Ongoing\n/);
  assert.match(text, new RegExp(`producer +${shop.producerId}, epoch ${shop.producerEpoch}\n`));
  assert.match(text, /timeout +10m\n +open since +\d{4}-\S+Z \(\d+\w+\)\n +1 partition +orders:0\n$/);

  assert.equal((await cli.call(['transactions', 'find-hanging'])).stderr, 'No hanging transactions found.\n');
  const hanging = (await cli.json(['transactions', 'find-hanging', '--older-than', '0ms'])) as object[];
  assert.partialDeepStrictEqual(hanging, [
    { topic: 'bills', partition: 0, producerId: buggy.producerId, transactionStart: 0 },
  ]);
  assert.equal(hanging.length, 1, 'the other transaction is known to its coordinator');
  const wrongOffset = await cli.call(['transactions', 'abort', 'bills:0', '7', '--yes']);
  assert.match(
    wrongOffset.stderr,
    /no open transaction starts at offset 7 of bills:0; open transactions start at 0/,
  );
  const live = await cli.call(['transactions', 'abort', 'orders:0', '0', '--yes']);
  assert.deepEqual([live.code, /is not hanging.*--force/.test(live.stderr)], [1, true]);
  assert.match(
    await cli.text(['transactions', 'abort', 'bills:0', '0', '--yes']),
    /^Aborted the transaction of producer \d+ in bills:0\.\n$/,
  );
  assert.deepEqual(await cli.json(['transactions', 'find-hanging', '--older-than', '0ms']), []);
  const producers = await cli.text(['transactions', 'producers', 'bills', 'orders:0']);
  assert.match(producers, /^bills +0 +\d+ +0 +0 .*Z +-\norders +0 +\d+ +0 +0 .*Z +0\n$/m);
  assert.equal(await cli.text(['consume', 'bills', '--isolation', 'read_committed']), '');
});
