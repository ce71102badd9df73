// Tests that `topics reassign` and `cluster unregister` do exactly what they report.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { executePlan } from '../../src/cli/reassignment/execution.ts';
import type { Session } from '../../src/cli/session.ts';
import { Admin } from '../../src/client/admin/admin.ts';
import { Broker, type Cluster } from '../../src/index.ts';
import { nodeSecrets } from '../../src/io/node/node-secrets.ts';
import { Cli } from '../harness/clients/cli.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { retryUntilPasses } from '../harness/wait.ts';

const LEADER_RATE = 'leader.replication.throttled.rate';

/** Starts a cluster with 5 MB in the topic `orders`, whose only replica is on broker 3. */
async function start(t: TestContext): Promise<{ cluster: Cluster; cli: Cli }> {
  const cluster = await Broker.startCluster({ settings: { 'min.insync.replicas': 1 } });
  t.after(() => cluster.close());
  const cli = new Cli(cluster.nodes[0]?.bootstrapServers ?? '');
  await cli.text(['topics', 'create', 'orders', '-p', '1', '-r', '1']);
  await cli.text(['topics', 'reassign', 'orders', '--brokers', '3']);
  for (let i = 0; i < 6; i++) await cluster.produce('orders', 'x'.repeat(900_000));
  return { cluster, cli };
}

/** Returns the resource's replication throttle configs in the form `follower VALUE,leader VALUE`. */
async function throttleOf(cli: Cli, kind: string, name: string): Promise<string> {
  const lines = (await cli.text(['configs', 'describe', kind, name])).split('\n');
  return lines
    .flatMap((line) => /^ *(\w+)\.replication\.throttled\.\w+ +(\S+)/.exec(line)?.slice(1).join(' ') ?? [])
    .join();
}

test('reassign cancels nothing in a dry run, waits for an earlier reassignment, and preserves manual throttles', async (t) => {
  const { cli } = await start(t);
  await cli.text(['configs', 'alter', 'broker', '3', '-c', `${LEADER_RATE}=70000000`]);
  await retryUntilPasses(async () => assert.equal(await throttleOf(cli, 'broker', '3'), 'leader 70000000'));
  assert.match(
    (await cli.call(['topics', 'reassign', '--status'])).stderr,
    /this command did not set\. Use --remove-throttle/,
  );
  assert.equal(await throttleOf(cli, 'broker', '3'), 'leader 70000000');

  await cli.text(['topics', 'reassign', 'orders', '--brokers', '2', '--throttle', '1', '--no-wait']);
  assert.equal(
    await cli.text(['topics', 'reassign', '--cancel', '--dry-run']),
    'Would cancel the reassignment of orders:0.\n',
  );
  assert.match(await cli.text(['topics', 'reassign', '--status']), /^orders +0 +2 +2 +3$/m);

  // The plan is empty, but the command must wait because broker 3 is not drained until the throttled
  // reassignment completes.
  await cli.text(['topics', 'reassign', '--all', '--away-from', '3', '--throttle', '2000000']);
  assert.deepEqual(await cli.json(['topics', 'reassign', '--status']), []);
  await retryUntilPasses(async () => assert.equal(await throttleOf(cli, 'broker', '3'), 'leader 70000000'));
  await retryUntilPasses(async () => assert.equal(await throttleOf(cli, 'broker', '2'), ''));
  await retryUntilPasses(async () => assert.equal(await throttleOf(cli, 'topic', 'orders'), ''));

  const remove = ['topics', 'reassign', '--remove-throttle'];
  assert.match((await cli.failure([...remove, '--brokers', '2'])).stderr, /applies to the whole cluster/);
  assert.equal(await cli.text([...remove, '--dry-run']), 'Would remove the throttle from broker 3.\n');
  assert.equal(await cli.text(remove), 'Removed the throttle from broker 3.\n');
  await retryUntilPasses(async () => assert.equal(await throttleOf(cli, 'broker', '3'), ''));
});

test('canceling a decommission reports the end of its drain, and a rebalance elects no broker in maintenance', async (t) => {
  const { cli } = await start(t);
  const notes = async (line: string): Promise<string> =>
    (await cli.call(line.split(' '), { expectCodes: [0] })).stderr;
  await notes('cluster decommission 3 --yes --throttle 1 --no-wait');
  assert.match(await cli.text(['cluster', 'balancer']), /The loads assume that 1 reassignment will complete/);
  assert.match(await notes('topics reassign --cancel'), /^Ended the drain of broker 3/);
  await notes('topics create wide -p 3 -r 3');
  await notes('cluster maintenance enter 2');
  assert.doesNotMatch(await notes('cluster rebalance --yes'), /Could not elect/);
});

test('unregistering the broker with the only replica of a partition requires --force', async (t) => {
  const { cluster, cli } = await start(t);
  await cluster.nodes[2]?.stop();
  await retryUntilPasses(async () => {
    const { code, stderr } = await cli.failure(['cluster', 'unregister', '3']);
    assert.match(stderr, /broker 3 may have the only complete replica of orders:0/);
    assert.equal(code, 1);
  });
  assert.equal(await cli.text(['cluster', 'unregister', '3', '--force']), 'Unregistered broker 3.\n');
});

test('reassign fails if the reassignment it is waiting for is canceled', async (t) => {
  const { cli } = await start(t);
  const reassignArgs = [
    'topics',
    'reassign',
    'orders',
    '--brokers',
    '2',
    '--throttle',
    '1',
    '--timeout',
    '5s',
  ];
  const pendingResult = cli.failure(reassignArgs);
  const status = ['topics', 'reassign', '--status'];
  await retryUntilPasses(async () => assert.match(await cli.text(status), /^orders/m));
  await cli.text(['topics', 'reassign', '--cancel']);
  const { code, stderr } = await pendingResult;
  assert.match(stderr, /the reassignment of orders:0 was canceled or replaced/);
  assert.equal(code, 1);
});

test('reassign prints only the moves that the controller accepted', async (t) => {
  const { cli } = await start(t);
  await cli.text(['topics', 'create', 'logs', '-p', '1', '-r', '1']);
  await cli.text(['policies', 'set', 'small', 'topics=orders', 'replication.factor.max=1']);
  const { code, stdout, stderr } = await cli.call(['topics', 'reassign', 'orders', 'logs', '-r', '2']);
  assert.equal(code, 1);
  assert.match(stderr, /reassign orders:0: POLICY_VIOLATION/);
  assert.match(stdout, /^TOPIC .*\nlogs +0 +\d,\d\n$/);
  assert.equal((await cli.call(['topics', 'reassign', 'orders', '-r', '2', '--json'])).stdout, '[]\n');
});

test('a partly rejected plan does not count as started', async (t) => {
  const { cluster } = await start(t);
  const { ports, close } = realPorts();
  const clientOptions = { bootstrap: cluster.bootstrapServers.split(','), timeoutMs: 30_000 };
  const admin = new Admin(ports, clientOptions);
  t.after(() => admin.close());
  t.after(close);
  const errors: string[] = [];
  const session: Session = {
    admin,
    ports: { ...ports, secrets: nodeSecrets, openObjectStore: () => assert.fail() },
    clientOptions,
    timeoutMs: clientOptions.timeoutMs,
    bootstrapsFromControllers: false,
    json: false,
    out: assert.fail,
    note: assert.fail,
    fail: ({ message }) => errors.push(message),
    hasFailed: () => errors.length > 0,
  };
  const plan = ['orders', 'deleted'].map((topic) => ({ topic, partition: 0, replicas: [2] }));
  const options = { bytesPerSecond: null, wait: false, allowReplicationFactorChange: false, earlier: [] };
  assert.deepEqual(await executePlan(session, plan, options), { outcome: 'rejected', accepted: [plan[0]] });
  assert.match(errors.join(), /^reassign deleted:0: UNKNOWN_TOPIC_OR_PARTITION/);
});
