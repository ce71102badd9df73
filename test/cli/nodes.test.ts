// Tests `odradek start --nodes 3`, which starts a development cluster with one command.
import assert from 'node:assert/strict';
import { existsSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import type { LogEvent } from '../../src/base/log-events.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { Cli } from '../harness/clients/cli.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { run } from '../harness/run.ts';
import { MIXED, MOSTLY_SMALL, sizedValue } from '../harness/data/sized-records.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { IS_FULL } from '../harness/rounds.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually, sleep } from '../harness/wait.ts';

const WAIT = { timeoutMs: 15_000, intervalMs: 25 };

// Test cleanup kills the parent process, and the nodes log that after the test has finished.
expectErrors('node.parent_exited');

interface LogLine {
  readonly event: LogEvent;
  readonly nodeId?: number;
  readonly pid?: number;
  readonly connectTo?: string;
  readonly startAgain?: string;
}

/** A development cluster that can be restarted on the same ports and data directory. */
class DevCluster {
  readonly process: BrokerProcess;
  readonly directory: string;
  readonly ports: readonly number[];

  private constructor(ports: readonly number[], directory: string, process: BrokerProcess) {
    this.ports = ports;
    this.directory = directory;
    this.process = process;
  }

  static async prepare(t: TestContext, extraArgs: readonly string[] = []): Promise<DevCluster> {
    const temporary = temporaryDirectory('nodes');
    const directory = join(temporary.path, 'data');
    const ports = await reservePorts(3);
    const [port = 0] = ports;
    const parent = new BrokerProcess({
      name: 'odradek start --nodes 3',
      command: process.execPath,
      args: [ODRADEK_PROGRAM, 'start', '--nodes', '3', '--port', String(port), '-d', directory, ...extraArgs],
      port,
      startTimeoutMs: 20_000,
    });
    t.after(async () => {
      const pids = nodesOf(parent).map(({ pid }) => pid);
      await parent.kill();
      await eventually('no node outlives the parent process', () => pids.every((pid) => !isAlive(pid)), WAIT);
      temporary.remove();
    });
    return new DevCluster(ports, directory, parent);
  }

  async start(): Promise<void> {
    this.process.launch();
    await this.waitForEvent('cluster.ready');
  }

  /** Waits for a line with this event code and returns the latest. */
  async waitForEvent(event: LogEvent): Promise<LogLine> {
    const find = () => logLinesOf(this.process).findLast((line) => line.event === event);
    return await eventually(event, find, WAIT);
  }

  pid(nodeId: number): number {
    return nodesOf(this.process).find((node) => node.nodeId === nodeId)?.pid ?? 0;
  }

  cli(nodeId: number): Cli {
    return new Cli(`127.0.0.1:${this.ports[nodeId - 1]}`);
  }
}

function logLinesOf(parent: BrokerProcess): LogLine[] {
  return parent.lines.filter((line) => line.startsWith('{')).map((line) => JSON.parse(line) as LogLine);
}

/** Returns the node IDs and process IDs from the parent's log. */
function nodesOf(parent: BrokerProcess): { readonly nodeId: number; readonly pid: number }[] {
  return logLinesOf(parent)
    .filter(({ event }) => event === 'cluster.node_starting')
    .map(({ nodeId = 0, pid = 0 }) => ({ nodeId, pid }));
}

function isAlive(pid: number): boolean {
  return existsSync(`/proc/${pid}`);
}

for (const nodeId of IS_FULL ? [1, 2, 3] : [])
  test(`killing node ${nodeId} of three loses no records and leaves all partitions writable`, async (t) => {
    const cluster = await DevCluster.prepare(t);
    await cluster.start();
    await cluster.cli(1).text(['topics', 'create', 'spread', '--partitions', '6']);
    const values = Array.from({ length: 2_000 }, (_, i) => sizedValue(i, MIXED).toString('latin1'));
    const write = async (id: number): Promise<void> => {
      for (const partition of ['0', '1', '2', '3', '4', '5'])
        await cluster
          .cli(id)
          .text(['produce', 'spread', '--partition', partition], { input: `${values.join('\n')}\n` });
    };
    await write(1);
    const pidFile = join(cluster.directory, `node${nodeId}.pid`);
    assert.equal(Number(readFileSync(pidFile, 'latin1')), cluster.pid(nodeId));
    process.kill(cluster.pid(nodeId), 'SIGKILL');
    const { startAgain = '' } = await cluster.waitForEvent('cluster.node_exited');
    assert.equal(existsSync(pidFile), false);

    const [other = 0] = [1, 2, 3].filter((id) => id !== nodeId);
    const cli = cluster.cli(other);
    await cli.text(['topics', 'create', 'later', '--replication-factor', '2']);
    await write(other);
    for (const partition of ['0', '1', '2', '3', '4', '5']) {
      const read = await cli.text(['consume', 'spread', '--partition', partition]);
      assert.ok(read === `${values.join('\n')}\n`.repeat(2), `partition ${partition}`);
    }

    const [, ...extraArgs] = startAgain.split(' ');
    const restarted = new BrokerProcess({
      name: startAgain,
      command: process.execPath,
      args: [ODRADEK_PROGRAM, ...extraArgs],
      port: cluster.ports[nodeId - 1] ?? 0,
      startTimeoutMs: 15_000,
    });
    t.after(() => restarted.kill());
    await restarted.start();
    const topics = (await cluster.cli(nodeId).json(['topics', 'list'])) as { readonly name: string }[];
    assert.deepEqual(topics.map(({ name }) => name).sort(), ['later', 'spread']);
  });

test('one signal shuts down all nodes cleanly, and a restart keeps their data', async (t) => {
  const cluster = await DevCluster.prepare(t, ['--set', 'num.partitions=6', '--admin-port', '0']);
  await cluster.start();
  const { connectTo } = await cluster.waitForEvent('cluster.ready');
  assert.equal(connectTo, cluster.ports.map((port) => `127.0.0.1:${port}`).join());
  const settings = statSync(join(cluster.directory, 'node1.properties'));
  assert.equal(settings.mode & 0o777, 0o600, 'the file may contain passwords');
  const values = Array.from({ length: 3_000 }, (_, i) => sizedValue(i, MOSTLY_SMALL).toString('latin1'));
  await cluster.cli(2).text(['topics', 'create', 'kept']);
  await cluster.cli(2).text(['produce', 'kept'], { input: `${values.join('\n')}\n` });
  const pids = [1, 2, 3].map((id) => cluster.pid(id));
  cluster.process.signal('SIGINT');
  assert.deepEqual(await cluster.process.waitForExit(10_000), { code: 0, signal: null });
  assert.deepEqual(pids.filter(isAlive), []);
  for (const id of [1, 2, 3])
    assert.ok(existsSync(join(cluster.directory, `node${id}`, '.kafka_cleanshutdown')), `node ${id}`);

  await cluster.start();
  const read = await cluster.cli(3).text(['consume', 'kept']);
  assert.deepEqual(read.trimEnd().split('\n').sort(), values.sort());

  const start = async (...extraArgs: readonly string[]) => {
    const args = [ODRADEK_PROGRAM, 'start', '-d', cluster.directory, ...extraArgs];
    const { code, stderr } = await run(process.execPath, args, { timeoutMs: 15_000, expectCodes: 'any' });
    return [code, stderr.trimEnd().replaceAll(cluster.directory, 'DIR')];
  };
  const [lockedCode, locked] = await start('--nodes', '3', '--port', '0');
  assert.equal(lockedCode, 1);
  assert.match(String(locked), /^odradek: DIR is in use by another broker .*$/);
  cluster.process.signal('SIGTERM');
  assert.deepEqual(await cluster.process.waitForExit(10_000), { code: 0, signal: null });
  assert.deepEqual(await start('--nodes', '5', '--port', '0'), [
    1,
    'odradek: DIR contains a cluster of 3 nodes, not 5: start 3 nodes, or choose another data directory',
  ]);
  assert.deepEqual(await start('--port', '0'), [
    1,
    'odradek: DIR contains a multi-node cluster: start it with its number of nodes, or choose another ' +
      'data directory',
  ]);
});

test('no node outlives the parent process, and a second signal kills all nodes immediately', async (t) => {
  const cluster = await DevCluster.prepare(t);
  await cluster.start();
  const pids = [1, 2, 3].map((id) => cluster.pid(id));
  await cluster.process.kill();
  await eventually('the nodes have exited', () => !pids.some(isAlive), WAIT);

  await cluster.start();
  const [first = 0, ...others] = [1, 2, 3].map((id) => cluster.pid(id));
  // A suspended node never finishes a graceful shutdown.
  process.kill(first, 'SIGSTOP');
  cluster.process.signal('SIGINT');
  await cluster.waitForEvent('cluster.stopping');
  await sleep(400);
  cluster.process.signal('SIGINT');
  assert.deepEqual(await cluster.process.waitForExit(5_000), { code: 130, signal: null });
  await eventually('the nodes have exited', () => ![first, ...others].some(isAlive), WAIT);
});

test('if one node fails to start, the others are stopped and the command reports why', async (t) => {
  expectErrors('cluster.node_start_failed');
  const cluster = await DevCluster.prepare(t);
  const other = createServer();
  await new Promise<void>((resolve) => other.listen(cluster.ports[1], '127.0.0.1', resolve));
  t.after(() => other.close());
  cluster.process.launch();
  assert.deepEqual(await cluster.process.waitForExit(15_000), { code: 1, signal: null });
  const plainLines = cluster.process.lines.filter((line) => !line.startsWith('{'));
  assert.equal(plainLines.length, 1);
  assert.match(plainLines[0] ?? '', /^odradek: node 2: cannot listen on 127\.0\.0\.1:\d+: EADDRINUSE/);
});

const INVALID_ARGUMENTS: readonly (readonly [extraArgs: readonly string[], message: RegExp])[] = [
  [['0'], /invalid --nodes "0": expected an integer from 1 to 20/],
  [['three'], /invalid --nodes "three": expected an integer/],
  [['3', '--config', 'server.properties'], /--nodes cannot be combined with --config/],
  [['3', '--set', 'node.id=4'], /node\.id = "4" \(--set\) is not valid; .* assigned per node/],
  [['2', '--racks', 'a,'], /rack names must not be empty/],
  [['3', '--port', '65534'], /cannot assign ports to 3 nodes starting at listener port 65534/],
  [['3', '--set', 'num.partitions=x'], /num\.partitions = "x" \(--set\) is not valid/],
];
for (const [extraArgs, message] of INVALID_ARGUMENTS)
  test(`--nodes ${extraArgs.join(' ')} is rejected with a reason`, async () => {
    const args = [ODRADEK_PROGRAM, 'start', '--nodes', ...extraArgs];
    const { code, stderr } = await run(process.execPath, args, { timeoutMs: 10_000, expectCodes: 'any' });
    assert.equal(code, 2);
    assert.match(stderr, message);
    assert.equal(stderr.trimEnd().split('\n').length, 1);
  });
