// Tests that command lines, config files and environment variables from released versions still work the same
// way.
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { DescribeConfigs } from '../broker/apis.ts';
import { BrokerProcess } from '../harness/broker-process.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { withClient } from '../harness/node-content.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { FORMATS, readKept } from './fixtures.ts';
import { missing } from './missing.ts';
import { type AnsweredStep, TOUR_SETTINGS, takeSteps } from './steps.ts';
import type { Surface } from './surface.ts';
import { brokerOn } from './writing.ts';

/** Set ODRADEK_CHECKOUT to validate this test against a released build. */
const CHECKOUT = process.env['ODRADEK_CHECKOUT'] ?? ROOT_DIRECTORY;
/** Options shared by many commands need not be exercised with each one. */
const SHARED_OPTIONS =
  /^--(help|version|bootstrap-server|bootstrap-controller|profile|command-config|timeout|json)$/;
const CLUSTER_ID = 'promise-promise-promis';

/** Broker command lines. `FILE`, `DATA`, `PORT`, `ADMIN` and `CLUSTER` are placeholders. */
const STARTS = {
  file: '--config FILE --format --port PORT --cluster-id CLUSTER --admin-port ADMIN --set num.partitions=5 --log-format json --log-level debug',
  plain: 'start -p PORT -d DATA -s num.partitions=5 -s log.retention.hours=3 --log-format human',
  long: 'start -c FILE --data-dir DATA --format --port PORT --log-level warn',
} as const;

test('command output is compatible with every released version', async (t) => {
  const directory = temporaryDirectory('commands');
  const broker = await brokerOn(CHECKOUT, join(directory.path, 'data'), TOUR_SETTINGS);
  t.after(async () => {
    await broker.dispose();
    directory.remove();
  });
  await broker.start();
  const tours = FORMATS.map(({ format }) => readKept<AnsweredStep[]>(format, 'commands.json'));
  const place = { bootstrap: broker.bootstrap, directory: directory.path };
  const today = await takeSteps(tours.at(-1) ?? [], CHECKOUT, place);
  for (const released of tours)
    assert.deepEqual(
      released.flatMap((step, i) => missing(step, today[i], step.line)),
      [],
    );
});

test('every option of every released command is exercised', () => {
  for (const { format } of FORMATS) {
    const lines = readKept<AnsweredStep[]>(format, 'commands.json').map(({ line }) => line);
    const { commands } = readKept<Surface>(format, 'surface.json');
    for (const [words, { options }] of Object.entries(commands)) {
      const isStart = words === '' || words === 'start';
      const steps = lines.filter((line) => line.startsWith(isStart ? 'start' : words));
      const used = [...steps, ...(isStart ? Object.values(STARTS) : [])].join(' ');
      for (const [long, written] of Object.entries(options)) {
        const isAsked = SHARED_OPTIONS.test(long);
        const isUsed = written
          .split(/[ ,]+/)
          .some((name) => name.startsWith('-') && new RegExp(`(^| )${name}( |=|$)`).test(used));
        assert.ok(isAsked || isUsed, `odradek ${words} ${written} is tested`);
      }
    }
  }
});

test('options override environment variables, which override the config file', async (t) => {
  const place = await placeOf(t);
  const broker = brokerBy(STARTS.file, place, {
    KAFKA_NUM_PARTITIONS: '4',
    KAFKA_LOG_RETENTION_HOURS: '2',
    KAFKA_CLUSTER_ID: 'by-a-variable-that-los',
  });
  t.after(() => broker.dispose());
  await broker.start();
  const configs = await configsOf(place.port);
  // These come from the file, the environment and an option, respectively.
  assert.equal(configs.get('message.max.bytes'), '2000000');
  assert.equal(configs.get('log.retention.hours'), '2');
  assert.equal(configs.get('num.partitions'), '5');
  assert.equal((await fetch(`http://127.0.0.1:${place.adminPort}/healthz`)).status, 200);
  const lines = broker.lines.map((line) => JSON.parse(line) as Record<string, unknown>);
  const ready = lines.find(({ message }) => String(message).startsWith('Ready'));
  assert.equal(ready?.['connectTo'], `127.0.0.1:${place.port}`);
  assert.equal(ready?.['level'], 'info');
  const properties = readFileSync(join(place.directory, 'from-file/meta.properties'), 'utf8');
  assert.match(properties, new RegExp(`^cluster.id=${CLUSTER_ID}$`, 'm'));
  assert.deepEqual(await broker.stop(), { code: 0, signal: null });
  const again = brokerBy(STARTS.long, place, {});
  t.after(() => again.dispose());
  await again.start();
  assert.equal((await configsOf(place.port)).get('num.partitions'), '7');
  await again.stop();
});

test('short options start a broker with the development profile', async (t) => {
  const place = await placeOf(t);
  const broker = brokerBy(STARTS.plain, place, {});
  t.after(() => broker.dispose());
  await broker.start();
  const configs = await configsOf(place.port);
  assert.equal(configs.get('num.partitions'), '5');
  assert.equal(configs.get('log.retention.hours'), '3');
  assert.match(broker.lines.join('\n'), new RegExp(`INFO +Ready connectTo=127.0.0.1:${place.port} `));
  await broker.stop();
});

test('an invalid setting fails startup with exit code 2', async (t) => {
  const broker = brokerBy(`${STARTS.plain} --set num.partitions=none`, await placeOf(t), {});
  broker.launch();
  assert.deepEqual(await broker.waitEnd(20_000), { code: 2, signal: null });
});

interface Place {
  readonly directory: string;
  readonly port: number;
  readonly adminPort: number;
}

async function placeOf(t: { after(end: () => void): void }): Promise<Place> {
  const directory = temporaryDirectory('start');
  t.after(directory.remove);
  const { path } = directory;
  mkdirSync(join(path, 'from-file'));
  const controllerPort = await freePort();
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

function brokerBy(
  line: string,
  { directory, port, adminPort }: Place,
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
    for (const resourceName of ['1', '3']) {
      const resources = [{ resourceType: 4, resourceName, configurationKeys: null }];
      const { results } = await client.call(DescribeConfigs, 4, { resources });
      const configs = results[0]?.configs ?? [];
      if (configs.length > 0) return new Map(configs.map(({ name, value }) => [name, value]));
    }
    return new Map();
  });
}
