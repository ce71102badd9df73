// Runs the balancer in auto mode on real processes, while kcat produces without a pause.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Admin } from '../../../src/client/admin/admin.ts';
import { describeBalancer } from '../../../src/client/admin/balancer-admin.ts';
import { describeQuorum } from '../../../src/client/admin/quorum-admin.ts';
import { throttledBrokers } from '../../../src/client/admin/replication-throttles.ts';
import { REPLICATED } from '../../cluster/odradek-cluster.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../../harness/cluster/node-program.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { run } from '../../harness/run.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, retryUntilPasses, sleep } from '../../harness/wait.ts';

const WAIT = { timeoutMs: 60_000, intervalMs: 500 };
const SETTLE_MS = 4000;
const SETTINGS = {
  ...REPLICATED,
  'odradek.balancer.mode': 'auto',
  'odradek.balancer.interval.ms': '1000',
  'odradek.balancer.heal.delay.ms': '20000',
  'odradek.balancer.settle.delay.ms': String(SETTLE_MS),
};

/** The keys make the partitions uneven. With 32, no placement has a spread close to the tolerance of 10%. */
const line = (number: number): string => `key-${number % 32}:${String(number).padEnd(1000, '.')}\n`;

/** Writes 60 MB, and then 500 records per second. The result stops the load and returns the record count. */
function startLoad(t: TestContext, kcat: string, bootstrap: string): () => Promise<number> {
  const args = ['-P', '-b', bootstrap, '-t', 'orders', '-K:', '-E', '-X', 'enable.idempotence=true'];
  const child = spawn(kcat, args, { stdio: ['pipe', 'ignore', 'ignore'] });
  const exit = once(child, 'exit');
  let count = 0;
  const write = (length: number) => child.stdin.write(Array.from({ length }, () => line(count++)).join(''));
  write(60_000);
  const timer = setInterval(write, 20, 10);
  t.after(() => {
    clearInterval(timer);
    child.stdin.destroy();
    child.kill('SIGKILL');
  });
  return async () => {
    clearInterval(timer);
    child.stdin.end();
    assert.deepEqual(await exit, [0, null]);
    return count;
  };
}

function bytesOnDisk(directory: string): number {
  return globSync(join(directory, 'orders-{?,??}/*.log')).reduce((sum, path) => sum + statSync(path).size, 0);
}

async function startFourOfFive(t: TestContext) {
  const { path, remove } = temporaryDirectory('self-healing');
  const logFile = (id: number): string => join(path, `${id}.log`);
  const cluster = await NodeCluster.prepare(t, {
    voters: 'configured',
    settings: SETTINGS,
    nodes: [1, 2, 3, 4, 5].map((id) => ({
      id,
      roles: id < 4 ? 'broker,controller' : 'broker',
      program: ODRADEK_NODE,
      logFile: logFile(id),
    })),
  });
  await cluster.format();
  await cluster.start([1, 2, 3, 4]);
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: cluster.bootstrap.split(',') });
  t.after(async () => {
    admin.close();
    await close();
    remove();
  });
  return { cluster, admin, path, logFile };
}

test('a cluster under load restarts without moves, replaces a destroyed broker and fills a new one', async (t) => {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  const { cluster, admin, path, logFile } = await startFourOfFive(t);
  let ids = [1, 2, 3, 4];
  await admin.createTopics([{ name: 'orders', numPartitions: 24, replicationFactor: 3 }]);
  const finishLoad = startLoad(t, kcat, cluster.bootstrap);
  const assertReplicated = async (): Promise<void> => {
    const partitions = (await admin.describeTopics(['orders']))[0]?.partitions ?? [];
    const sizes = partitions.map(({ replicas, isr }) => [
      replicas.length,
      isr.filter((id) => ids.includes(id)).length,
    ]);
    assert.deepEqual(
      sizes,
      Array.from({ length: 24 }, () => [3, 3]),
    );
  };
  const assertBalanced = async (): Promise<void> => {
    const status = await describeBalancer(admin);
    assert.deepEqual([status?.running, status?.proposed, await throttledBrokers(admin)], [[], [], []]);
    await assertReplicated();
    const bytes = ids.map((id) => bytesOnDisk(cluster.node(id).dataDirectory));
    const mean = bytes.reduce((a, b) => a + b) / bytes.length;
    assert.ok(mean > 45e6 && Math.max(...bytes) - Math.min(...bytes) <= 0.1 * mean, bytes.join());
    t.diagnostic(`bytes on brokers ${ids.join()}: ${bytes.join()}`);
  };
  const moveCount = (): number =>
    [1, 2, 3].flatMap((id) => readFileSync(logFile(id), 'utf8').match(/controller\.reassignment_/g) ?? [])
      .length;
  await retryUntilPasses(assertBalanced, WAIT);

  const movesBefore = moveCount();
  for (const id of ids) {
    await cluster.node(id).process.stop();
    await cluster.start([id]);
    await retryUntilPasses(assertReplicated, WAIT);
  }
  await sleep(SETTLE_MS);
  const settledMs = Date.now();
  const hasChecked = async () =>
    Date.now() - ((await describeBalancer(admin))?.checkedAgoMs ?? Infinity) > settledMs;
  await eventually('the balancer has checked the settled cluster', hasChecked, WAIT);
  assert.equal(moveCount(), movesBefore, 'a rolling restart causes no move');

  const { leaderId } = await describeQuorum(admin);
  await cluster.node(leaderId).process.kill();
  rmSync(cluster.node(leaderId).dataDirectory, { recursive: true });
  ids = ids.filter((id) => id !== leaderId);
  await retryUntilPasses(assertReplicated, WAIT);
  assert.ok(moveCount() > movesBefore);

  await cluster.start([5]);
  ids.push(5);
  await retryUntilPasses(assertBalanced, WAIT);

  const count = await finishLoad();
  const stdoutFile = join(path, 'consumed');
  await run(kcat, ['-C', '-b', cluster.bootstrap, '-t', 'orders', '-eq'], { timeoutMs: 60_000, stdoutFile });
  const numbers = readFileSync(stdoutFile, 'latin1')
    .trimEnd()
    .split('\n')
    .map((text) => Number.parseInt(text, 10));
  assert.equal(numbers.length, count);
  assert.ok(numbers.sort((a, b) => a - b).every((number, i) => number === i));
});
