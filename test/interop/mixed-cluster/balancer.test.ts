// The balancer records its moves and throttles as configs of the brokers -1 and -2 (ADR 71). The sole
// controller changes its program here, so each one starts from what the other has written.
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import type { BalancerStatus } from '../../../src/placement/balancer-status.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { kafkaProgram, type NodeProgram, ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { eventually } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 500 };

test("Apache Kafka honors and preserves the balancer's throttle, which Odradek later reverts", async (t) => {
  const tools = await KafkaTools.orSkip(t);
  if (tools === null) return;
  const kafka = kafkaProgram(tools);
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: { 'metadata.log.max.record.bytes.between.snapshots': '1000' },
    nodes: [
      {
        id: 1,
        roles: 'controller',
        program: ODRADEK_NODE,
        settings: { 'odradek.balancer.throttle.bytes.per.second': '1024' },
      },
      ...[2, 3].map((id) => ({ id, roles: 'broker', program: kafka }) as const),
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  const run = (line: string): Promise<string> => cli.text(line.split(' '));
  const controller = cluster.node(1);
  const directory = join(controller.dataDirectory, '__cluster_metadata-0');
  const lastSnapshot = () =>
    readdirSync(directory)
      .filter((name) => name.endsWith('.checkpoint'))
      .sort()
      .at(-1);
  /** Returns the last snapshot of the previous program. */
  const restartAs = async (program: NodeProgram): Promise<string | undefined> => {
    await controller.process.stop();
    const snapshot = lastSnapshot();
    controller.changeProgram(program);
    await cluster.start([1]);
    return snapshot;
  };
  const running = async () => ((await cli.json(['cluster', 'balancer'])) as BalancerStatus).running;
  const throttles = (): Promise<string> => run('topics reassign --remove-throttle --dry-run');
  await run('topics create t -p 1 -r 1');
  await run('topics reassign t --brokers 2');
  await cli.text(['produce', 't'], { input: `${'x'.repeat(900_000)}\n`.repeat(40) });
  await run('configs alter broker default -c odradek.balancer.drain.brokers=2');
  const move = await eventually('the drain has started', async () => (await running())[0], WAIT);

  const inherited = await restartAs(kafka);
  await eventually('Kafka has written a snapshot', () => lastSnapshot() !== inherited, WAIT);
  assert.match((await cli.failure(['cluster', 'balancer'])).stderr, /balancer is not available/);
  assert.equal(await throttles(), 'Would remove the throttle from topic t, broker 2, broker 3.\n');
  const snapshot = readFileSync(join(directory, String(await restartAs(ODRADEK_NODE))));
  for (const text of [move.reason, 'balancer/4/2/leader.replication.throttled.rate'])
    assert.ok(snapshot.includes(text), text);
  assert.deepEqual(await running(), [move], 'the throttle has kept the move from completing');

  const { stderr } = await cli.call(['cluster', 'decommission', '2', '--throttle', '1GB'], {
    expectCodes: [0],
  });
  assert.match(stderr, /Broker 2 has no replicas/);
  assert.doesNotMatch(stderr, /throttle/, 'the controller owns the throttle');
  await eventually('the throttle is reverted', async () => (await throttles()) === '', WAIT);
});
