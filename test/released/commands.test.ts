// Tests that command lines, config files and environment variables from the last release still work the same
// way.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { DescribeConfigs } from '../broker/helpers/apis.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { LAST_RELEASE, readFixture } from './fixtures.ts';
import { findIncompatibilities } from './incompatibilities.ts';
import { type StepResult, runSteps } from './command-steps.ts';
import type { Surface } from './surface.ts';

/** Set ODRADEK_CHECKOUT to validate this test against a released build. */
const CHECKOUT = process.env['ODRADEK_CHECKOUT'] ?? ROOT_DIRECTORY;
/** Options shared by many commands need not be exercised with each one. */
const SHARED_OPTIONS =
  /^--(help|version|bootstrap-server|bootstrap-controller|profile|command-config|property|schema-registry-url|timeout|json)$/;
const CLUSTER_ID = 'promise-promise-promis';

/** Broker command lines. `FILE`, `DATA`, `PORT`, `ADMIN` and `CLUSTER` are placeholders. */
const START_COMMANDS = {
  file: '--config FILE --format --port PORT --cluster-id CLUSTER --admin-port ADMIN --set num.partitions=5 --log-format json --log-level debug',
  plain: 'start -p PORT -d DATA -s num.partitions=5 -s log.retention.hours=3 --log-format human',
  long: 'start -c FILE --data-dir DATA --format --port PORT --log-level warn',
} as const;

const RELEASED_STEPS = readFixture<StepResult[]>(LAST_RELEASE.format, 'commands.json');
/**
 * Intentional differences from the last release, each with its reason. The changelog has the upgrade steps.
 */
const CHANGES: Readonly<Record<string, string>> = {
  [String.raw`consume to -f %o|%T|%k|%s\n/output: "0|1767225600000|a|first a\n1|1767225600000|k|v\n" is "0|1767225600000|a|first a\n2|1767225600000|k|v\n"`]:
    "a replay's transaction marker takes an offset",
};
/** The options that the changelog's upgrade steps add to a released command line. */
const ADDED_OPTIONS: Readonly<Record<string, string>> = {
  'produce t --json': '--partitioning keep',
  // The topic has records, which compaction would delete.
  'configs alter topic w -c segment.ms=600000 -d flush.ms --append-config cleanup.policy=compact --json':
    '--force',
  'configs alter topic w --subtract-config cleanup.policy=compact --dry-run --json': '--force',
  // Two values have 8 bytes and a schema of another topic, so they could also be int64.
  'consume s --from-beginning --decode --json': '--value-format schema',
  'consume s --decode-only value': '--value-format schema',
};

test('command output is compatible with the last release, apart from intentional changes', async () => {
  const steps = RELEASED_STEPS.map((step) => ({
    ...step,
    line: `${step.line} ${ADDED_OPTIONS[step.line] ?? ''}`.trim(),
  }));
  const current = maskProducerIds(await runSteps(steps, CHECKOUT));
  assert.deepEqual(
    maskProducerIds(RELEASED_STEPS).flatMap(({ line, ...step }, i) =>
      findIncompatibilities(step, current[i], line),
    ),
    Object.keys(CHANGES),
  );
});

test('the recorded steps exercise every command-specific option of every released command', () => {
  const lines = RELEASED_STEPS.map(({ line }) => line);
  const { commands } = readFixture<Surface>(LAST_RELEASE.format, 'surface.json');
  for (const [command, { options }] of Object.entries(commands)) {
    const isStart = command === '' || command === 'start';
    const steps = lines.filter((line) => line.startsWith(isStart ? 'start' : command));
    const used = [...steps, ...(isStart ? Object.values(START_COMMANDS) : [])].join(' ');
    for (const [long, syntax] of Object.entries(options)) {
      const isShared = SHARED_OPTIONS.test(long);
      const isUsed = syntax
        .split(/[ ,]+/)
        .some((name) => name.startsWith('-') && new RegExp(`(^| )${name}( |=|$)`).test(used));
      assert.ok(isShared || isUsed, `no step exercises odradek ${command} ${syntax}`);
    }
  }
});

test('options override environment variables, which override the config file', async (t) => {
  const setup = await createSetup(t);
  const broker = brokerFromCommandLine(START_COMMANDS.file, setup, {
    KAFKA_NUM_PARTITIONS: '4',
    KAFKA_LOG_RETENTION_HOURS: '2',
    // Overridden by --cluster-id.
    KAFKA_CLUSTER_ID: 'by-a-variable-that-los',
  });
  t.after(() => broker.dispose());
  await broker.start();
  const configs = await configsOf(setup.port);
  // These values come from the config file, an environment variable and a command-line option, respectively.
  assert.equal(configs.get('message.max.bytes'), '2000000');
  assert.equal(configs.get('log.retention.hours'), '2');
  assert.equal(configs.get('num.partitions'), '5');
  assert.equal((await fetch(`http://127.0.0.1:${setup.adminPort}/healthz`)).status, 200);
  const lines = broker.lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  const ready = lines.find(({ message }) => String(message).startsWith('Ready'));
  assert.equal(ready?.['connectTo'], `127.0.0.1:${setup.port}`);
  assert.equal(ready?.['level'], 'info');
  const properties = readFileSync(join(setup.directory, 'from-file/meta.properties'), 'utf8');
  assert.match(properties, new RegExp(`^cluster.id=${CLUSTER_ID}$`, 'm'));
  assert.deepEqual(await broker.stop(), { code: 0, signal: null });
  const restarted = brokerFromCommandLine(START_COMMANDS.long, setup, {});
  t.after(() => restarted.dispose());
  await restarted.start();
  assert.equal((await configsOf(setup.port)).get('num.partitions'), '7');
  await restarted.stop();
});

test('short options start a broker with the development profile', async (t) => {
  const setup = await createSetup(t);
  const broker = brokerFromCommandLine(START_COMMANDS.plain, setup, {});
  t.after(() => broker.dispose());
  await broker.start();
  const configs = await configsOf(setup.port);
  assert.equal(configs.get('num.partitions'), '5');
  assert.equal(configs.get('log.retention.hours'), '3');
  assert.match(broker.lines.join('\n'), new RegExp(`INFO +Ready connectTo=127.0.0.1:${setup.port} `));
  await broker.stop();
});

test('an invalid setting fails startup with exit code 2', async (t) => {
  const broker = brokerFromCommandLine(
    `${START_COMMANDS.plain} --set num.partitions=none`,
    await createSetup(t),
    {},
  );
  broker.launch();
  assert.deepEqual(await broker.waitForExit(20_000), { code: 2, signal: null });
});

/** A cluster's range of producer IDs is random, so only the position within the first block is compared. */
function maskProducerIds(steps: readonly StepResult[]): StepResult[] {
  return JSON.parse(JSON.stringify(steps), (name, value) =>
    name === 'producerId' && typeof value === 'number' ? value % 1000 : value,
  );
}

interface BrokerSetup {
  readonly directory: string;
  readonly port: number;
  readonly adminPort: number;
}

async function createSetup(t: { after(end: () => void): void }): Promise<BrokerSetup> {
  const directory = temporaryDirectory('start');
  t.after(directory.remove);
  const { path } = directory;
  mkdirSync(join(path, 'from-file'));
  const controllerPort = await freePort();
  // Includes a comment, spaces around `=`, a `:` separator and a continuation line, which Java properties
  // files allow.
  const settings = [
    '# As for Apache Kafka.',
    'process.roles = broker,controller',
    'node.id=3',
    `listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:${controllerPort}`,
    'controller.listener.names=CONTROLLER',
    `controller.quorum.voters=3@127.0.0.1:${controllerPort}`,
    `log.dirs=${join(path, 'from-file')}`,
    'num.partitions:7',
    'log.retention.hours=1',
    'message.max.bytes=\\',
    '  2000000',
    'offsets.topic.replication.factor=1',
  ];
  writeFileSync(join(path, 'server.properties'), `${settings.join('\n')}\n`);
  return { directory: path, port: await freePort(), adminPort: await freePort() };
}

function brokerFromCommandLine(
  line: string,
  { directory, port, adminPort }: BrokerSetup,
  env: Readonly<Record<string, string>>,
): BrokerProcess {
  const values: Readonly<Record<string, string>> = {
    FILE: join(directory, 'server.properties'),
    DATA: join(directory, 'data'),
    PORT: String(port),
    ADMIN: String(adminPort),
    CLUSTER: CLUSTER_ID,
  };
  return new BrokerProcess({
    name: line,
    command: process.execPath,
    args: [join(CHECKOUT, 'dist/odradek.mjs'), ...line.split(' ').map((word) => values[word] ?? word)],
    env,
    port,
    startTimeoutMs: 20_000,
  });
}

async function configsOf(port: number): Promise<Map<string, string | null>> {
  return await withClient(port, async (client) => {
    // The node ID is 1 by default and 3 with the config file. Resource type 4 is BROKER.
    for (const resourceName of ['1', '3']) {
      const resources = [{ resourceType: 4, resourceName, configurationKeys: null }];
      const { results } = await client.call(DescribeConfigs, 4, { resources });
      const configs = results[0]?.configs ?? [];
      if (configs.length > 0) return new Map(configs.map(({ name, value }) => [name, value]));
    }
    return new Map();
  });
}
