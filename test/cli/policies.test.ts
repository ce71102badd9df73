// Topic policies from end to end, through a broker whose controller is another process.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import kafkajs from 'kafkajs';
import { Cli } from '../harness/clients/cli.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { ApiCalls } from '../harness/gateway/api-calls.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { isEvent } from '../harness/logged-events.ts';
import { retryUntilPasses } from '../harness/wait.ts';

test('topic policies', async (t) => {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    nodes: [
      { id: 1, roles: 'broker', program: ODRADEK_NODE },
      { id: 2, roles: 'broker', program: ODRADEK_NODE },
      { id: 9, roles: 'controller', program: ODRADEK_NODE },
    ],
  });
  const [first = '', second = ''] = cluster.bootstrap.split(',');
  const cli = new Cli(first);
  /** Matches the exit code, followed by stdout and stderr. */
  const expect = async (line: string, expected: RegExp): Promise<void> => {
    const { code, stdout, stderr } = await cli.call(line.split(' '));
    assert.match(`${code} ${stdout}${stderr}`, expected);
  };

  await t.test('the CLI sets, checks and deletes rules', async () => {
    await new Cli(second).json(['topics', 'create', 'old', '-c', 'retention.ms=-1']);
    await retryUntilPasses(() => expect('topics list', /old/));
    await expect('policies set p retention.ms=1d', /^2 .*did you mean retention.ms.min or retention.ms.max/);
    await expect(
      'policies set p topics=* retention.ms.max=1d partitions.min=2 deletion.protection=true',
      /^0 Set policy p, which matches 1 topic\.\n$/,
    );
    await expect(
      'policies check',
      /^1 .*\nold +p +partitions.min=2 +1\nold +p +retention.ms.max=86400000 +unlimited\n/,
    );
    await expect('policies delete p partitions.min', /^0 Deleted partitions.min from policy p/);
    const settings = { topics: '*', 'retention.ms.max': '86400000', 'deletion.protection': 'true' };
    assert.deepEqual(await cli.json(['policies', 'list']), [{ name: 'p', settings }]);
  });

  await t.test('check covers the defaults of every broker, and lists a violation once', async () => {
    for (const id of [1, 2]) await expect(`configs alter broker ${id} -c log.roll.ms=${id}000`, /^0/);
    await expect('policies set q topics=* retention.ms.max=1 segment.ms.max=1500 segment.ms.min=1500', /^0/);
    await expect(
      'policies check q',
      /^1 .*max=1 +unlimited\n.*max=1500 +2000\n.*min=1500 +1000\n.*found 3 violations/s,
    );
    await expect('policies delete q', /^0/);
  });

  await t.test('the HTTP API reports the rule', async (step) => {
    const gateway = await startTestGateway({ bootstrap: cluster.bootstrap });
    step.after(() => gateway.close());
    const api = new ApiCalls(gateway);
    await api.fails(/^400 POLICY_VIOLATION: .*retention.ms.max=86400000/, 'POST /topics', { name: 'new' });
    await api.fails(/^400 POLICY_VIOLATION: .*deletion.protection/, 'DELETE /topics/old');
  });

  await t.test('KafkaJS cannot create a topic automatically, and the broker logs the rule', async (step) => {
    const kafka = new kafkajs.Kafka({ brokers: [first], logLevel: kafkajs.logLevel.NOTHING });
    const producer = kafka.producer();
    step.after(() => producer.disconnect());
    await producer.connect();
    await assert.rejects(producer.send({ topic: 'new', messages: [{ value: 'v' }] }), {
      message: /do not satisfy the configured policy/,
    });
    await retryUntilPasses(async () =>
      assert.match(
        [1, 2]
          .flatMap((id) => cluster.node(id).process.lines)
          .find(isEvent('topic.auto_creation_rejected')) ?? '',
        /retention.ms.max/,
      ),
    );
  });
});

test('a policy needs --force while a voter is not known to enforce it, even the first', async (t) => {
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    nodes: [1, 2, 3].map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE })),
  });
  await cluster.format([1, 2]);
  await cluster.start([1, 2]);
  const cli = new Cli(cluster.node(1).process.bootstrap);
  const set = ['policies', 'set', 'p', 'topics=*'];
  const { code, stderr } = await cli.failure(set);
  assert.match(`${code} ${stderr}`, /^1 .*Controller 3 has not registered support.*--force/);
  assert.deepEqual(await cli.json(['policies', 'list']), []);
  assert.match(await cli.text([...set, '--force']), /^Set policy p/);
});
