import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../broker-config.ts';
import { environmentSettings } from '../sources/environment.ts';
import { checkMembership } from './quorum-rules.ts';
import { fileSettings } from '../sources/load-settings.ts';

const COMBINED = `
process.roles=broker,controller
node.id=1
listeners=PLAINTEXT://:9092,CONTROLLER://:9093
controller.listener.names=CONTROLLER
`;

/** The state on disk: unformatted, formatted, or formatted with a single-node quorum. */
type DiskState = 'blank' | 'formatted' | 'sole-voter';

/**
 * Runs `checkMembership` on the host `kafka-1`. The name `alias` resolves to that host, `unresolvable` does
 * not resolve at all, and other names resolve to other hosts.
 */
async function check(file: string, diskState: DiskState = 'blank'): Promise<string[]> {
  const config = new BrokerConfig(fileSettings('f', Buffer.from(file)), {
    hostName: 'kafka-1',
    workingDirectory: '/',
  });
  return checkMembership(config, {
    isFormatted: (directory) => diskState !== 'blank' && directory !== '/new-disk',
    hasSoleVoter: () => diskState === 'sole-voter',
    isLocalHost: (host) => Promise.resolve(host === 'unresolvable' ? null : host === 'alias'),
  });
}

const AUTO_FORMAT = 'odradek.auto.format=true\n';
const servers = (list: string) => `${COMBINED}controller.quorum.bootstrap.servers=${list}\n`;

test('a node whose quorum settings refer only to itself starts', async () => {
  for (const localServer of [
    '',
    'localhost:9093',
    '127.0.0.1:9093',
    '[::1]:9093',
    'Kafka-1:9093',
    'alias:9093',
    'CONTROLLER://localhost:9093',
  ])
    assert.deepEqual(
      await check((localServer === '' ? COMBINED : servers(localServer)) + AUTO_FORMAT),
      [],
      localServer,
    );
  assert.deepEqual(await check(`${COMBINED}controller.quorum.voters=1@broker:29093\n${AUTO_FORMAT}`), []);
  const advertised = `advertised.listeners=PLAINTEXT://kafka.example.com:9092\n${AUTO_FORMAT}`;
  assert.deepEqual(await check(`${servers('kafka.example.com:9093')}${advertised}`), []);
});

const BROKER_ONLY = `
process.roles=broker
node.id=1
listeners=PLAINTEXT://:9092
controller.listener.names=CONTROLLER
`;

test('without a cluster id, startup does not format a cluster member and suggests the format command', async () => {
  const [clusterIdHint, initialControllersHint] = [
    /--cluster-id ID", where ID is the same/,
    /--initial-controllers VOTERS", where both values/,
  ];
  for (const [file, name, command] of [
    [
      servers('kafka-1:9093,kafka-2:9093,kafka-3:9093'),
      'controller.quorum.bootstrap.servers',
      initialControllersHint,
    ],
    [servers('kafka-2:9093'), 'controller.quorum.bootstrap.servers', initialControllersHint],
    [servers('localhost:9094'), 'controller.quorum.bootstrap.servers', initialControllersHint],
    [servers('unresolvable:9093'), 'controller.quorum.bootstrap.servers', initialControllersHint],
    [`${COMBINED}controller.quorum.voters=1@a:9093,2@b:9093\n`, 'controller.quorum.voters', clusterIdHint],
    [`${BROKER_ONLY}controller.quorum.bootstrap.servers=a:9093\n`, 'process.roles', clusterIdHint],
    [`${BROKER_ONLY}controller.quorum.voters=2@b:9093\n`, 'controller.quorum.voters', clusterIdHint],
  ] as const) {
    const isExpectedError = ({ code, message }: Error & { code: string }): boolean => {
      assert.equal(code, 'CONFIG_INVALID');
      assert.ok(message.startsWith(`${name} = "`), message);
      assert.match(message, /\(f, line \d+\).* is not formatted: .*"odradek format --config FILE/);
      assert.match(message, command);
      assert.ok(!message.includes('\n'), message);
      return true;
    };
    await assert.rejects(check(file + AUTO_FORMAT), isExpectedError);
    await assert.rejects(
      check(`${file}metadata.log.dir=/new-disk\n${AUTO_FORMAT}`, 'formatted'),
      isExpectedError,
    );
    assert.deepEqual(await check(file + AUTO_FORMAT, 'formatted'), [], file);
    assert.deepEqual(await check(file), [], file);
  }
});

test('with a cluster id, startup formats static voters and brokers but not a controller of a dynamic quorum', async () => {
  const formatSettings = `${AUTO_FORMAT}odradek.cluster.id=c\n`;
  assert.deepEqual(
    await check(`${COMBINED}controller.quorum.voters=1@a:9093,2@b:9093\n${formatSettings}`),
    [],
  );
  assert.deepEqual(
    await check(`${BROKER_ONLY}controller.quorum.bootstrap.servers=a:9093\n${formatSettings}`),
    [],
  );
  await assert.rejects(check(servers('kafka-1:9093,kafka-2:9093') + formatSettings), /--initial-controllers/);
});

test('inconsistent voters and roles are rejected', async () => {
  for (const [file, expected] of [
    [
      `${COMBINED}controller.quorum.voters=2@b:9093`,
      /node 1 has the controller role and must be one of the voters/,
    ],
    [`${BROKER_ONLY}controller.quorum.voters=1@b:9093`, /^process.roles .* must have the controller role/],
    [BROKER_ONLY, /^process.roles .*set controller.quorum.bootstrap.servers/],
    [
      `${COMBINED.replace(',CONTROLLER://:9093', '')}controller.quorum.voters=1@a:9093,2@b:9093`,
      /^controller.listener.names .*cannot reach this node/,
    ],
  ] as const)
    await assert.rejects(check(file), { code: 'CONFIG_INVALID', message: expected }, file);
});

test('a node with a single-node cluster starts with a warning when its settings name other controllers', async () => {
  for (const formatSettings of ['', AUTO_FORMAT]) {
    const [warning = ''] = await check(servers('localhost:9093,kafka-2:9093') + formatSettings, 'sole-voter');
    assert.match(warning, /^controller\.quorum\.bootstrap\.servers: kafka-2:9093 .* will not join another$/);
    assert.deepEqual(await check(servers('unresolvable:9093') + formatSettings, 'sole-voter'), []);
  }
  // No warning once the node is reconfigured as a broker only or as one of several static voters.
  assert.deepEqual(
    await check(`${BROKER_ONLY}controller.quorum.bootstrap.servers=a:9093\n`, 'sole-voter'),
    [],
  );
  assert.deepEqual(await check(`${COMBINED}controller.quorum.voters=1@a:9093,2@b:9093\n`, 'sole-voter'), []);
});

test('a malformed bootstrap server is rejected', async () => {
  for (const bad of ['localhost', 'localhost:', 'h:70000', 'a b:1'])
    await assert.rejects(check(servers(bad)), /is not host:port/, bad);
});

test('Bitnami variables configure the node id, the voters and the cluster id', () => {
  const bitnami = environmentSettings({
    KAFKA_CFG_NODE_ID: '0',
    KAFKA_CFG_CONTROLLER_QUORUM_VOTERS: '0@kafka:9093',
    KAFKA_KRAFT_CLUSTER_ID: 'abcdefghijklmnopqrstuv',
  });
  assert.deepEqual(
    [...bitnami].map(([name, { text }]) => [name, text]),
    [
      ['node.id', '0'],
      ['controller.quorum.voters', '0@kafka:9093'],
      ['odradek.cluster.id', 'abcdefghijklmnopqrstuv'],
    ],
  );
});
