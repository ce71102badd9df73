// Manages client quotas with Apache Kafka's ConfigCommand and `odradek quotas`, and checks that they are
// enforced.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quotasCases } from '../../cli/cases/configs-cases.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { startTarget } from '../../harness/brokers/interop-target.ts';

const TOOL_OPTIONS = { timeoutMs: 60_000 };

test('client quotas can be managed with both tools and are enforced', async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const target = await startTarget(t);
  const { bootstrap } = target.process;
  const cli = new Cli(bootstrap);
  const configs = async (options: string): Promise<string> => {
    const args = ['--bootstrap-server', bootstrap, ...options.split(' ')];
    return (await tools.run('kafka.admin.ConfigCommand', args, TOOL_OPTIONS)).stdout.trim();
  };

  for (const { title, run } of quotasCases) await t.test(title, (step) => run(cli, step));

  await t.test("Apache Kafka's ConfigCommand sets and describes quotas", async () => {
    const userAndClient = '--entity-type users --entity-name alice --entity-type clients --entity-name app';
    await configs(`--alter ${userAndClient} --add-config producer_byte_rate=1024`);
    await configs('--alter --entity-type ips --entity-default --add-config connection_creation_rate=500');
    assert.equal(
      await configs(`--describe ${userAndClient}`),
      "Quota configs for user-principal 'alice', client-id 'app' are producer_byte_rate=1024.0",
    );
    assert.equal(
      await configs('--describe --entity-type ips'),
      'Quota configs for the default ip are connection_creation_rate=500.0',
    );
    await configs(`--alter ${userAndClient} --delete-config producer_byte_rate`);
    assert.deepEqual(await cli.json(['quotas', 'list', 'user']), []);
  });

  await t.test('odradek quotas sets, lists and removes quotas', async () => {
    const entity = ['user=bob', 'client-id'];
    assert.equal(
      await cli.text(['quotas', 'set', ...entity, 'consumer_byte_rate=5', 'request_percentage=2.5']),
      'Updated quotas for user bob, client-id (default).\n',
    );
    await cli.text(['quotas', 'set', 'user=bob', 'consumer_byte_rate=7']);
    assert.match(
      await cli.text(['quotas', 'list', ...entity]),
      /^bob +\(default\) +request_percentage +2\.5$/m,
    );
    await cli.text(['quotas', 'remove', ...entity, 'request_percentage']);
    assert.equal(
      await cli.text(['quotas', 'remove', ...entity]),
      'Removed consumer_byte_rate for user bob, client-id (default).\n',
    );
    assert.deepEqual(await cli.json(['quotas', 'list', 'user=bob']), [
      { entity: { user: 'bob' }, quotas: { consumer_byte_rate: 7 } },
    ]);
    await cli.text(['quotas', 'remove', 'user=bob']);
  });

  await t.test('invalid arguments get an error that explains the fix', async () => {
    const errorOf = async (...args: string[]) =>
      (await cli.failure(['quotas', ...args])).stderr.split('\n')[0];
    assert.equal(
      await errorOf('set', 'user=bob', 'produce_byte_rate=5'),
      'odradek: unknown quota produce_byte_rate (did you mean producer_byte_rate?)',
    );
    assert.equal(
      await errorOf('set', 'user=bob', 'producer_byte_rate=0'),
      'odradek: invalid value "0" for quota producer_byte_rate: expected a positive number',
    );
    assert.match((await errorOf('set', 'producer_byte_rate=5')) ?? '', /no entity specified/);
    assert.match((await errorOf('set', 'user=bob', 'producer_byte_rate=0.5')) ?? '', /fractional/);
  });

  await t.test('a producer that exceeds its quota is throttled', async () => {
    await cli.text(['quotas', 'set', 'client-id=greedy', 'producer_byte_rate=50000']);
    const produce = [
      '--topic',
      'greedy',
      '--num-records',
      '700',
      '--record-size',
      '1000',
      '--throughput',
      '-1',
    ];
    const props = [
      '--print-metrics',
      '--producer-props',
      `bootstrap.servers=${bootstrap}`,
      'client.id=greedy',
    ];
    const main = 'org.apache.kafka.tools.ProducerPerformance';
    const { stdout } = await tools.run(main, [...produce, ...props], TOOL_OPTIONS);
    const throttleTimeMs = /produce-throttle-time-max:\{client-id=greedy\} *: ([\d.]+)/.exec(stdout)?.[1];
    assert.ok(Number(throttleTimeMs) > 0, stdout);
  });
});
