// Tests that nodes formatted with `odradek format` form a single cluster, however the initial voters are
// specified.
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { Cli } from '../harness/clients/cli.ts';
import { isEvent } from '../harness/logged-events.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { eventually, retryUntilPasses } from '../harness/wait.ts';

const CLUSTER_ID = '4L6g3nShT-eMCtK--X86sw';

interface Node {
  readonly id: number;
  readonly controllerPort: number;
  readonly process: BrokerProcess;
  readonly cli: Cli;
  readonly format: (...options: string[]) => Promise<void>;
}

/**
 * Prepares nodes that discover each other through controller.quorum.bootstrap.servers. Automatic formatting
 * is enabled to check that it does not interfere.
 */
async function prepare(t: TestContext, roles: readonly string[]): Promise<Node[]> {
  const directory = temporaryDirectory('format-cluster');
  const ports = [];
  for (const _ of roles) ports.push({ port: await freePort(), controllerPort: await freePort() });
  const servers = ports.map(({ controllerPort }) => `127.0.0.1:${controllerPort}`);
  const isController = (i: number) => roles[i]?.includes('controller') === true;
  const nodes = ports.map(({ port, controllerPort }, i) => {
    const id = i + 1;
    const file = join(directory.path, `${id}.properties`);
    const controller = isController(i) ? `,CONTROLLER://127.0.0.1:${controllerPort}` : '';
    const properties = {
      'process.roles': roles[i],
      'node.id': id,
      listeners: `PLAINTEXT://127.0.0.1:${port}${controller}`,
      'controller.listener.names': 'CONTROLLER',
      'controller.quorum.bootstrap.servers': servers.filter((_, k) => isController(k)).join(','),
      'log.dirs': join(directory.path, String(id)),
      'offsets.topic.replication.factor': 1,
      'odradek.auto.format': true,
    };
    const lines = Object.entries(properties).map((entry) => entry.join('='));
    writeFileSync(file, lines.join('\n'));
    const node = new BrokerProcess({
      name: `node ${id}`,
      command: process.execPath,
      args: [ODRADEK_PROGRAM, 'start', '--config', file],
      port,
      startTimeoutMs: 40_000,
    });
    const format = async (...options: string[]): Promise<void> => {
      const args = ['format', '-c', file, '-t', CLUSTER_ID, ...options];
      await run(process.execPath, [ODRADEK_PROGRAM, ...args], { timeoutMs: 30_000 });
    };
    return { id, controllerPort, process: node, cli: new Cli(node.bootstrap), format };
  });
  t.after(async () => {
    await Promise.all(nodes.map((node) => node.process.kill()));
    directory.remove();
  });
  return nodes;
}

test('controllers formatted as initial voters elect one leader, and a broker follows it', async (t) => {
  const nodes = await prepare(t, ['broker,controller', 'broker,controller', 'broker,controller', 'broker']);
  const ids = ['JEXY6aqzQY-32P5TStzaFg', 'MvDxzVmcRsaTz33bUuRU6A', '07R5amHmR32VDA6jHkGbTA'];
  const voters = ids.map((id, i) => `${i + 1}@127.0.0.1:${nodes[i]?.controllerPort}:${id}`).join(',');
  for (const { id, format } of nodes) await (id === 4 ? format() : format('-I', voters));
  await Promise.all(nodes.map((node) => node.process.start()));
  await nodes[3]?.cli.text(['topics', 'create', 'orders']);
  await retryUntilPasses(async () => {
    const descriptions = await Promise.all(nodes.map(({ cli }) => cli.json(['cluster'])));
    const leaders = descriptions.map(
      (description) => (description as { readonly controllerId: number }).controllerId,
    );
    assert.equal(new Set(leaders).size, 1, leaders.join());
  });
  for (const { cli } of nodes)
    await retryUntilPasses(async () => assert.match(await cli.text(['topics', 'list']), /orders/));
});

test('a controller formatted with --no-initial-controllers does not bootstrap a separate cluster', async (t) => {
  const [first, second] = (await prepare(t, ['broker,controller', 'broker,controller'])) as [Node, Node];
  await first.format('--standalone');
  await second.format('--no-initial-controllers');
  second.process.launch();
  await eventually('the node is starting', () => second.process.lines.some(isEvent('node.starting')), {
    timeoutMs: 10_000,
  });
  await first.process.start();
  await first.cli.text(['topics', 'create', 'orders']);
  await eventually(
    'the second node follows the first',
    async () => (await second.cli.call(['topics', 'list'])).stdout.includes('orders'),
    { timeoutMs: 30_000 },
  );
  assert.ok(!second.process.lines.some(isEvent('controller.activated')));
});
