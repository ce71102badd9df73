import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../broker-config.ts';
import { developmentSettings } from './development-profile.ts';
import {
  developmentClusterSettings,
  freePortCount,
  localNodeSettings,
  nodeEnvironment,
} from './local-cluster.ts';
import { usesRackAwareSelector } from '../replica-selector.ts';
import { overlay, settingsFrom } from '../settings.ts';

const HOST = { hostName: 'laptop', workingDirectory: '/w' };

/** Builds the configuration of each node. Free ports are numbered from 1001. */
function nodeConfigs(
  nodeCount: number,
  overrides: Readonly<Record<string, string>> = {},
  racks: readonly string[] = [],
): BrokerConfig[] {
  const userSettings = settingsFrom(overrides, '--set');
  const settings = developmentClusterSettings(
    overlay(developmentSettings(userSettings), userSettings),
    nodeCount,
  );
  const config = new BrokerConfig(settings, HOST);
  const freePorts = Array.from({ length: freePortCount(config, nodeCount) }, (_, i) => 1001 + i);
  return localNodeSettings({ settings, config, nodeCount, freePorts, racks, origin: '--nodes' }).map(
    (nodeSettings) => new BrokerConfig(nodeSettings, HOST),
  );
}

test('nodes use consecutive ports and subdirectories of the configured directories', () => {
  const nodes = nodeConfigs(3, {
    listeners: 'PLAINTEXT://:9092,INSIDE://127.0.0.1:19092,CONTROLLER://127.0.0.1:29092',
    'advertised.listeners': 'PLAINTEXT://laptop.example.com:9092,INSIDE://broker:19092',
    'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,INSIDE:PLAINTEXT,CONTROLLER:PLAINTEXT',
    'inter.broker.listener.name': 'INSIDE',
    'odradek.admin.port': '8080',
    'log.dirs': 'a,/b',
    'metadata.log.dir': 'm',
  });
  const ports = nodes.map(({ listeners, admin }) => [
    ...[...listeners.broker, ...listeners.advertised, ...listeners.controller].map(({ port }) => port),
    admin?.port,
  ]);
  assert.deepEqual(ports, [
    [9092, 19_092, 9092, 19_092, 29_092, 8080],
    [9093, 19_093, 9093, 19_093, 29_093, 8081],
    [9094, 19_094, 9094, 19_094, 29_094, 8082],
  ]);
  assert.deepEqual(
    nodes.map(({ logDirs, metadataLogDir }) => [...logDirs, metadataLogDir]),
    [1, 2, 3].map((id) => [`/w/a/node${id}`, `/b/node${id}`, `/w/m/node${id}`]),
  );
});

test('the default replication factor depends on the node count and can be overridden', () => {
  const factors = [1, 2, 3, 5].map((nodeCount) => {
    const [first] = nodeConfigs(nodeCount);
    return [
      first?.get('default.replication.factor'),
      first?.get('offsets.topic.replication.factor'),
      first?.get('min.insync.replicas'),
    ];
  });
  assert.deepEqual(factors, [
    [1, 1, 1],
    [2, 2, 1],
    [3, 3, 2],
    [3, 3, 2],
  ]);
  assert.equal(nodeConfigs(3, { 'min.insync.replicas': '3' })[0]?.get('min.insync.replicas'), 3);
});

test('the state of share groups survives the loss of a node', () => {
  const [first] = nodeConfigs(3);
  assert.equal(first?.get('share.coordinator.state.topic.replication.factor'), 3);
  assert.equal(first?.get('share.coordinator.state.topic.min.isr'), 2);
});

test('each listener with port 0 gets a different free port', () => {
  const nodes = nodeConfigs(4, { listeners: 'PLAINTEXT://127.0.0.1:0' });
  const ports = nodes.flatMap(({ listeners }) => [...listeners.broker, ...listeners.controller]);
  assert.equal(ports.length, 7);
  const expected = [1001, 1002, 1003, 1004, 1005, 1006, 1007];
  assert.deepEqual(new Set(ports.map(({ port }) => port)), new Set(expected));
});

test('the voter count is odd and at most five, and all nodes have the same voter list', () => {
  for (const [nodeCount, voters] of [
    [1, 1],
    [2, 1],
    [3, 3],
    [4, 3],
    [5, 5],
    [8, 5],
  ] as const) {
    const nodes = nodeConfigs(nodeCount);
    assert.equal(nodes.filter(({ isController }) => isController).length, voters);
    const controllers = nodes.slice(0, voters).map(({ nodeId, listeners }) => {
      return { nodeId, host: '127.0.0.1', port: listeners.controller[0]?.port };
    });
    for (const node of nodes) assert.deepEqual(node.quorumVoters, controllers);
  }
});

test('racks are assigned round-robin and enable rack-aware fetching', () => {
  const racksOf = (nodes: readonly BrokerConfig[]) => nodes.map(({ rack }) => rack);
  const nodes = nodeConfigs(5, {}, ['a', ' b']);
  assert.deepEqual(racksOf(nodes), ['a', 'b', 'a', 'b', 'a']);
  assert.ok(nodes.every(usesRackAwareSelector));
  assert.deepEqual(racksOf(nodeConfigs(2)), [null, null]);
  assert.deepEqual(racksOf(nodeConfigs(2, { 'broker.rack': 'r' })), ['r', 'r']);
  assert.equal(nodeConfigs(1, { 'replica.selector.class': '' }, ['a']).some(usesRackAwareSelector), false);
  assert.throws(
    () => nodeConfigs(2, { 'broker.rack': 'r' }, ['a']),
    /broker\.rack = "?r"?.*assigned per node/,
  );
  assert.throws(() => nodeConfigs(2, {}, ['a', '']), /rack names must not be empty/);
  assert.throws(() => nodeConfigs(2, {}, ['a', 'b', 'c']), /3 racks for 2 nodes/);
});

test("variables for per-node settings are removed from the nodes' environment", () => {
  const variables = {
    PATH: '/bin',
    KAFKA_NUM_PARTITIONS: '3',
    KAFKA_LOG_DIRS: '/data',
    KAFKA_CFG_LISTENERS: 'PLAINTEXT://:9092',
    KAFKA_NODE_ID: '4',
    CLUSTER_ID: 'abc',
    KAFKA_HEAP_OPTS: '-Xmx1g',
  };
  const { PATH, KAFKA_NUM_PARTITIONS, KAFKA_HEAP_OPTS } = variables;
  assert.deepEqual(nodeEnvironment(variables), { PATH, KAFKA_NUM_PARTITIONS, KAFKA_HEAP_OPTS });
});
