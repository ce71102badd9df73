// Topic policies from end to end, through a broker whose controller is another process.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import kafkajs from 'kafkajs';
import { buildCommit } from '../../tools/build-commit.ts';
import { Cli } from '../harness/clients/cli.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE, odradekProgram } from '../harness/cluster/node-program.ts';
import { ApiCalls } from '../harness/gateway/api-calls.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { isEvent } from '../harness/logged-events.ts';
import { retryUntilPasses } from '../harness/wait.ts';

test('topic policies', async (t) => {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    releaseVersion: '4.2',
    // Earlier releases need at least one thread of each kind.
    settings: { 'num.io.threads': '1', 'num.network.threads': '1' },
    nodes: [
      { id: 1, roles: 'broker', program: ODRADEK_NODE },
      { id: 9, roles: 'controller', program: ODRADEK_NODE },
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  /** Matches the exit code, followed by stdout and stderr. */
  const expect = async (line: string, expected: RegExp): Promise<void> => {
    const { code, stdout, stderr } = await cli.call(line.split(' '));
    assert.match(`${code} ${stdout}${stderr}`, expected);
  };

  await t.test('the CLI sets, checks and deletes rules', async () => {
    await expect('topics create old -c retention.ms=-1', /^0/);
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

  await t.test('the HTTP API reports the rule', async (step) => {
    const gateway = await startTestGateway({ bootstrap: cluster.bootstrap });
    step.after(() => gateway.close());
    const api = new ApiCalls(gateway);
    await api.fails(/^400 POLICY_VIOLATION: .*retention.ms.max=86400000/, 'POST /topics', { name: 'new' });
    await api.fails(/^400 POLICY_VIOLATION: .*deletion.protection/, 'DELETE /topics/old');
  });

  await t.test('KafkaJS cannot create a topic automatically, and the broker logs the rule', async (step) => {
    const kafka = new kafkajs.Kafka({ brokers: [cluster.bootstrap], logLevel: kafkajs.logLevel.NOTHING });
    const producer = kafka.producer();
    step.after(() => producer.disconnect());
    await producer.connect();
    await assert.rejects(producer.send({ topic: 'new', messages: [{ value: 'v' }] }), {
      message: /do not satisfy the configured policy/,
    });
    await retryUntilPasses(async () =>
      assert.match(
        cluster.node(1).process.lines.find(isEvent('topic.auto_creation_rejected')) ?? '',
        /retention.ms.max/,
      ),
    );
  });

  await t.test('a controller of release 0.3.0 keeps the policies, and causes a warning', async () => {
    const controller = cluster.node(9);
    await controller.process.stop();
    controller.changeProgram(
      odradekProgram(join(buildCommit('0.3.0').directory, 'dist', 'odradek.mjs'), '0.3.0'),
    );
    await controller.process.start();
    await expect('policies set q topics=*', /^1 .*the active controller does not support topic policies/);
    await retryUntilPasses(() => expect('policies list', /^0 .*86400000.*Warning: Controller 9 has not/s));
  });
});
