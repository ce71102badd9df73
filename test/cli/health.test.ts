// Tests `cluster health`, runtime log levels, and errors that must name their cause.
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { formatError } from '../../src/cli/output/format-error.ts';
import { Broker } from '../../src/index.ts';
import { Cli } from '../harness/clients/cli.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { ODRADEK_NODE } from '../harness/cluster/node-program.ts';
import { isEvent } from '../harness/logged-events.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';

/** Returns the exit code and the codes of the errors. Warnings depend on the machine's free disk space. */
async function health(cli: Cli): Promise<[number | null, string[]]> {
  const { code, stdout } = await cli.call(['cluster', 'health', '--json', '--timeout', '2s']);
  const { findings } = JSON.parse(stdout) as { findings: { severity: string; code: string }[] };
  return [code, findings.filter(({ severity }) => severity === 'error').map((finding) => finding.code)];
}

test('cluster health reports a stopped node, its partitions and a lost quorum', async (t) => {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    nodes: [1, 2, 3].map((id) => ({ id, roles: 'broker,controller', program: ODRADEK_NODE })),
  });
  const cli = new Cli(cluster.node(1).process.bootstrap);
  await cli.text([
    'topics',
    'create',
    'single',
    '-p',
    '3',
    '-r',
    '1',
    '-c',
    'min.insync.replicas=2',
    '--force',
  ]);
  await cli.text(['topics', 'create', 'strict', '-p', '1', '-r', '3', '-c', 'min.insync.replicas=3']);
  await cli.text(['topics', 'create', 'safe', '-p', '1', '-r', '3']);
  await retryUntilPasses(async () =>
    assert.match(await cli.text(['cluster', 'health']), /The cluster is healthy/),
  );
  assert.match(
    await cli.text(['cluster', 'health']),
    /^warning: 3 partitions with fewer replicas than min\.insync\.replicas: single:/m,
  );

  await cluster.node(3).process.stop();
  const partitionCodes = ['offline_partitions', 'under_min_isr_partitions', 'under_replicated_partitions'];
  await retryUntilPasses(async () =>
    assert.deepEqual(await health(cli), [1, ['voter_down', 'broker_fenced', ...partitionCodes]]),
  );
  const { stdout } = await cli.call(['cluster', 'health']);
  assert.match(stdout, /^error: 1 partition below min\.insync\.replicas, .*: strict:0\.\n {2}Bring/m);
  assert.doesNotMatch(stdout, /remove-controller/, 'the quorum is static');
  assert.match(stdout, /"odradek topics elect-leaders --unclean --all"/);
  const produced = await cli.call(['produce', 'strict', '--timeout', '2s'], { input: 'x\n' });
  assert.match(
    produced.stderr,
    /NOT_ENOUGH_REPLICAS \(fewer replicas are in sync than min\.insync\.replicas/,
  );

  await cluster.node(2).process.kill();
  await retryUntilPasses(async () =>
    assert.deepEqual(await health(cli), [
      1,
      ['quorum_unavailable', 'broker_unreachable', 'broker_fenced', ...partitionCodes],
    ]),
  );
  const described = await cli.call(['cluster', '--timeout', '3s']);
  assert.match(described.stdout, /^ +2 +broker +\S+ +- +-$/m, 'the state of the dead broker is unknown');
});

test('a wrong advertised.listeners is named as the cause', async (t) => {
  const [port, unusedPort] = [await freePort(), await freePort()];
  const broker = await Broker.start({
    port,
    settings: { 'advertised.listeners': `PLAINTEXT://127.0.0.1:${unusedPort}` },
  });
  t.after(() => broker.close());
  const cli = new Cli(`127.0.0.1:${port}`);
  const { stderr } = await cli.call(['produce', 'orders', '--timeout', '3s'], { input: 'x\n' });
  assert.match(
    stderr,
    new RegExp(`cannot connect to 127\\.0\\.0\\.1:${unusedPort}: .*advertised\\.listeners`),
  );
  assert.deepEqual(await health(cli), [1, ['broker_unreachable']]);

  const otherCluster = await Broker.start({ port: unusedPort });
  t.after(() => otherCluster.close());
  await otherCluster.produce('orders', [{ value: 'kept' }]);
  const [findings, trimmed] = await Promise.all([
    health(cli),
    cli.call(['topics', 'trim', 'orders', '--offset', '1', '--yes', '--timeout', '2s']),
  ]);
  assert.deepEqual(findings, [1, ['wrong_advertised_address']]);
  assert.match(`${trimmed.code} ${trimmed.stderr}`, /^1 .*belongs to another cluster/s);
  assert.equal((await otherCluster.records('orders')).length, 1);
});

test('a busy admin port is named as the cause', async (t) => {
  const settings = { 'odradek.admin.port': String(await freePort()) };
  const broker = await Broker.start({ port: 0, settings });
  t.after(() => broker.close());
  const [line = ''] = await Broker.start({ port: 0, settings }).then(() => [], formatError);
  assert.match(line, /EADDRINUSE.*; use --admin-port or odradek\.admin\.port to choose a different port$/);
});

test('log levels change at runtime, for all events or for one area', async (t) => {
  const directory = temporaryDirectory('loggers');
  const logFile = join(directory.path, 'node.log');
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    nodes: [{ id: 1, roles: 'broker,controller', program: ODRADEK_NODE, logFile }],
  });
  t.after(directory.remove);
  const cli = new Cli(cluster.bootstrap);
  const alter = ['configs', 'alter', 'broker-logger', '1'];
  for (const [topic, change] of [
    ['hidden', ['-c', 'root=WARN']],
    ['shown', ['-c', 'controller=INFO']],
    ['hidden-again', ['-d', 'controller']],
    ['dry-run', ['-c', 'root=INFO', '--dry-run']],
    ['shown-again', ['-c', 'root=TRACE']],
  ] as const) {
    await cli.text([...alter, ...change]);
    await cli.text(['topics', 'create', topic]);
  }
  await retryUntilPasses(async () => {
    const lines = readFileSync(logFile, 'utf8').split('\n').filter(isEvent('controller.topic_created'));
    assert.deepEqual(
      lines.map((line) => (JSON.parse(line) as { topic: string }).topic),
      ['shown', 'shown-again'],
    );
  });
  for (const [change, reason] of [
    [
      ['-c', 'root=ERROR', '-c', 'kafka.server=INFO'],
      /INVALID_CONFIG: Unknown logger kafka\.server; .* root, acl/,
    ],
    [['-c', 'raft=LOUD'], /INVALID_CONFIG: .* TRACE, DEBUG/],
    [['-d', 'root'], /INVALID_REQUEST: .* cannot be deleted/],
    [['--append-config', 'raft=INFO'], /INVALID_REQUEST: .* only be set or deleted/],
  ] as const)
    assert.match((await cli.failure([...alter, ...change])).stderr, reason);
  assert.match(await cli.text(['configs', 'describe', 'broker-logger', '1', '-c', 'raft']), /raft +TRACE/);
});
