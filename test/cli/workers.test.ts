// Tests `odradek start --workers`, which runs several broker processes as one node.
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { test, type TestContext } from 'node:test';
import type { LogEvent } from '../../src/base/log-events.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { ODRADEK_PROGRAM } from '../harness/brokers/odradek-broker.ts';
import { Cli } from '../harness/clients/cli.ts';
import { AcknowledgedLoad } from '../harness/cluster/acknowledged-load.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { loseDirectory } from '../harness/faults/lost-directory.ts';
import { isRunning, NEEDS_PROC } from '../harness/gateway/processes.ts';
import { isEvent } from '../harness/logged-events.ts';
import { fetchMetrics, parseMetrics, seriesOf } from '../harness/metrics-page.ts';
import { IS_FULL } from '../harness/rounds.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';

const WAIT = { timeoutMs: 30_000, intervalMs: 25 };

/** A node that can be restarted with another number of workers, which use consecutive ports. */
class Node {
  readonly port: number;
  readonly directory: string;
  readonly cli: Cli;
  /** Relative to `directory`. */
  logDirs: readonly string[] = [''];
  process!: BrokerProcess;

  constructor(t: TestContext, [port = 0]: readonly number[]) {
    const temporary = temporaryDirectory('workers');
    t.after(async () => {
      await this.process.kill();
      temporary.remove();
    });
    this.port = port;
    this.directory = temporary.path;
    this.cli = new Cli(`127.0.0.1:${port}`);
  }

  launch(workers: number, args: readonly string[]): void {
    const { port, directory } = this;
    this.process = new BrokerProcess({
      name: `odradek start --workers ${workers}`,
      command: process.execPath,
      args: [
        ODRADEK_PROGRAM,
        `--workers=${workers}`,
        `--port=${port}`,
        `--data-dir=${this.logDirs.map((name) => join(directory, name)).join()}`,
        '--admin-port=0',
        '--set=odradek.worker.port.step=1',
        ...args,
      ],
      port,
      startTimeoutMs: WAIT.timeoutMs,
    });
    this.process.launch();
  }

  async start(workers: number, ...args: string[]): Promise<void> {
    this.launch(workers, args);
    await eventually('the node is ready', () => !this.process.running || this.events('node.ready')[0], WAIT);
    assert.ok(this.process.running, this.process.lines.join('\n'));
  }

  /** Returns the exit code and the error message. */
  async failToStart(workers: number, ...args: string[]): Promise<string> {
    this.launch(workers, args);
    const { code } = await this.process.waitForExit(WAIT.timeoutMs);
    return `${code} ${this.process.lines.filter((line) => line.startsWith('odradek:')).join('\n')}`;
  }

  async stop(): Promise<void> {
    assert.equal((await this.process.stop()).code, 0);
  }

  events(event: LogEvent) {
    return this.process.lines.filter(isEvent(event)).map((line) => JSON.parse(line));
  }

  pid(index: number): number {
    return this.events('worker.starting').findLast(({ worker }) => worker === index).pid;
  }

  async probe(path: string): Promise<string> {
    const response = await fetch(`http://${this.events('node.ready')[0].admin}${path}`);
    return `${response.status} ${(await response.text()).trim()}`;
  }

  list(subdirectory: string, pattern: RegExp): string[] {
    return readdirSync(join(this.directory, subdirectory)).filter((name) => pattern.test(name));
  }
}

test('a node grows from one worker to three and back without losing records or offsets', async (t) => {
  const node = new Node(t, await reservePorts(3));
  const { cli } = node;
  const consume = ['consume', 'events', '--group', 'readers', '--from-beginning', '--max-messages', '1'];
  await node.start(1, '--topics=orders:6,events', '--set=offsets.topic.num.partitions=3');
  await cli.text(['produce', 'events'], { input: 'a\nb\nc\n' });
  assert.equal(await cli.text(consume), 'a\n');
  const load = new AcknowledgedLoad({ bootstrap: cli.bootstrap, topic: 'orders', partitions: 6 });
  t.after(() => load.close());
  await load.waitForMore(20);
  await node.stop();

  await node.start(3);
  await cli.text(['cluster', 'rebalance', '--yes']);
  for (const worker of ['worker1', 'worker2']) assert.equal(node.list(worker, /^orders-\d$/).length, 2);
  await load.waitForMore(20);
  assert.equal(await cli.text(consume), 'b\n');
  const { stderr } = await cli.failure(['topics', 'create', 'unsafe', '--replication-factor', '2']);
  assert.match(stderr, /machine/);
  await node.stop();
  assert.match(await node.failToStart(1), /^2 .*worker 2 still has .*--workers 3.*decommission 10001 20001/);
  assert.match(await node.failToStart(2), /^2 .*worker 2 still has .*decommission 20001/);

  await node.start(3);
  for (const id of ['10001', '20001'])
    await cli.text(['configs', 'alter', 'broker', id, '-c', 'cordoned.log.dirs=*']);
  await cli.text(['cluster', 'decommission', '10001', '20001', '--yes']);
  await cli.text(['topics', 'create', 'late', '-p', '3']);
  await node.stop();
  await node.start(1);
  await load.waitForMore(20);
  await load.finish();
  assert.equal(await cli.text(consume), 'c\n');
  assert.deepEqual(node.list('', /worker/), []);
  assert.doesNotMatch(await cli.text(['cluster']), /\b[12]0001\b(?<!:\d+)/);
  await node.stop();

  await node.start(2);
  assert.doesNotMatch(await cli.text(['log-dirs', '--summary']), /cordoned/);
});

test('the supervisor reports and restarts failed workers, and none outlives it', NEEDS_PROC, async (t) => {
  expectErrors('worker.exited');
  const node = new Node(t, await reservePorts(2));
  const settings = ['odradek.worker.timeout.ms=4000', 'broker.heartbeat.interval.ms=200'];
  await node.start(2, '--topics=orders:2', ...settings.map((setting) => `--set=${setting}`));
  await node.cli.text(['produce', 'orders', '--partition', '0'], { input: 'a\n' });
  await node.cli.text(['produce', 'orders', '--partition', '1'], { input: 'b\n' });
  assert.equal(await node.probe('/insyncz'), '200 ok');

  process.kill(node.pid(1), 'SIGSTOP');
  assert.equal(await node.probe('/readyz'), '503 worker 1: not responding');
  assert.equal(await node.probe('/livez'), '200 ok');
  const degraded = parseMetrics(await fetchMetrics(node.process));
  assert.deepEqual(seriesOf(degraded, 'odradek_worker_up'), { 0: 1, 1: 0 });
  process.kill(node.pid(0), 'SIGKILL');
  await eventually('both workers have restarted', () => node.events('worker.ready').length === 4, WAIT);
  assert.deepEqual(
    node.events('worker.exited').map(({ error }) => error),
    ['unresponsive for 4000 ms', 'killed by SIGKILL'],
  );
  assert.equal(await node.probe('/healthz'), '200 ok');
  assert.deepEqual((await node.cli.text(['consume', 'orders'])).trim().split('\n').sort(), ['a', 'b']);
  const metrics = parseMetrics(await fetchMetrics(node.process));
  assert.deepEqual(seriesOf(metrics, 'odradek_worker_restarts_total'), { 0: 1, 1: 1 });
  assert.deepEqual(Object.keys(seriesOf(metrics, 'odradek_heap_used_bytes')), ['0', '1']);
  assert.equal(node.events('node.ready').length, 1);

  node.process.signal('SIGKILL');
  await eventually('the workers have exited', () => !isRunning(node.pid(0)) && !isRunning(node.pid(1)), WAIT);
});

test('the node exits instead of restarting empty when its only disk is lost', async (t) => {
  expectErrors('worker.exited', /ENOENT/);
  const node = new Node(t, await reservePorts(2));
  node.logDirs = ['a'];
  await node.start(2);
  loseDirectory(join(node.directory, 'a'));
  assert.equal((await node.process.waitForExit(WAIT.timeoutMs)).code, 1);
  assert.match(node.events('node.storage_failed').at(-1).reason, /^worker \d: .*meta.properties/);
  assert.deepEqual(node.list('', /./), []);
});

test('workers start and restart with a failed log directory offline', { skip: !IS_FULL }, async (t) => {
  expectErrors('worker.exited', /ENOENT|EISDIR/);
  const node = new Node(t, await reservePorts(2));
  node.logDirs = ['a', 'b'];
  const offline = async () => (await node.cli.text(['log-dirs', '--summary'])).match(/OFFLINE/g)?.length;
  // Reading it fails.
  mkdirSync(join(node.directory, 'b/worker1/meta.properties'), { recursive: true });
  await node.start(2);
  assert.equal(await offline(), 1);
  loseDirectory(join(node.directory, 'b'));
  for (const index of [0, 1]) process.kill(node.pid(index), 'SIGKILL');
  await eventually('both workers have restarted', () => node.events('worker.ready').length === 4, WAIT);
  assert.equal(await offline(), 2);
  assert.deepEqual(node.list('', /./), ['a']);
});

test('--nodes validates the settings of the workers', async (t) => {
  const node = new Node(t, await reservePorts(2));
  const result = await node.failToStart(2, '--nodes=3', '--check', '--set=odradek.worker.id.step=1');
  assert.match(result, /^2 .*ID 2, which belongs to a controller/);
});

test("startup fails if a worker's port is in use, its ID has changed or its directory is lost", async (t) => {
  const node = new Node(t, await reservePorts(2));
  const blocker = createServer().listen(node.port + 1, '127.0.0.1');
  t.after(() => blocker.close());
  assert.match(await node.failToStart(2), new RegExp(`^1 .*worker 1: .*${node.port + 1}.*worker.port.step`));
  assert.match(
    await node.failToStart(2, '--set=odradek.worker.id.step=7'),
    /belongs to broker 10001, but worker 1 has ID 8/,
  );
  rmSync(join(node.directory, 'worker1'), { recursive: true });
  blocker.close();
  for (const count of [2, 1])
    assert.match(await node.failToStart(count), /restore the directory of worker 1/);
  for (const count of [2, 1]) {
    rmSync(join(node.directory, 'worker1'), { recursive: true, force: true });
    await node.start(count, '--set=odradek.worker.accept.lost.dirs=true');
    assert.equal(node.events('worker.directory_lost').length, 1);
    await node.stop();
  }
});
