import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../broker-config.ts';
import { formatEndpoint } from '../endpoints.ts';
import { developmentConfig } from './development-profile.ts';
import { checkWorkers, resolveWorkerCount, workerSettings } from './workers.ts';

const GIB = 2 ** 30;
const HOST = { hostName: 'kafka-1', workingDirectory: '/srv', cores: 16 };
const MEMBER = {
  listeners: 'PLAINTEXT://:9092,CONTROLLER://:9093',
  'advertised.listeners': 'PLAINTEXT://public:31000,CONTROLLER://kafka-1:9093',
  'controller.quorum.voters': '1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093',
};

async function plan(settings: Record<string, string>, count = 3) {
  const config = developmentConfig(settings, HOST);
  let port = 20_000;
  const derived = await workerSettings({ config, count, memoryBytes: 4 * GIB, freePort: async () => port++ });
  const workers = derived.map((values) => new BrokerConfig(values, HOST));
  checkWorkers(config, workers);
  return workers;
}

test('worker 0 is the configured node, and the others are brokers with derived IDs, ports and directories', async () => {
  const workers = await plan({
    ...MEMBER,
    'log.dirs': '/a,b',
    'metadata.log.dir': '/m',
    'cordoned.log.dirs': '/a',
  });
  assert.deepEqual(
    workers.map(({ nodeId, machineId, isController, listeners }) => [
      nodeId,
      machineId,
      isController,
      [...listeners.broker, ...listeners.controller, ...listeners.advertised].map(({ port }) => port),
    ]),
    [
      [1, 1, true, [9092, 9093, 31_000]],
      [10_001, 1, false, [9192, 31_100]],
      [20_001, 1, false, [9292, 31_200]],
    ],
  );
  assert.deepEqual(
    workers.map((worker) => [...worker.logDirs, worker.metadataLogDir, ...worker.cordonedLogDirs].join(' ')),
    [
      '/a /srv/b /m /a',
      '/a/worker1 /srv/b/worker1 /m/worker1 /a/worker1',
      '/a/worker2 /srv/b/worker2 /m/worker2 /a/worker2',
    ],
  );
  assert.deepEqual(workers[2]?.quorumVoters, workers[0]?.quorumVoters);
});

test('workers divide the memory and the cores', async () => {
  for (const worker of await plan({}, 4)) {
    assert.equal(worker.get('odradek.memory.limit.bytes'), 1008 * 2 ** 20);
    assert.equal(worker.get('num.io.threads'), 2);
  }
});

test('a sole voter gets a controller listener on loopback', async () => {
  const [first, second] = await plan({ 'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT' });
  assert.deepEqual(first?.listeners.controller.map(formatEndpoint), ['CONTROLLER://127.0.0.1:20000']);
  assert.deepEqual(second?.quorumServers, [{ host: '127.0.0.1', port: 20_000 }]);
});

test('collisions and unsafe settings are rejected', async () => {
  const cases: [Record<string, string>, RegExp][] = [
    [
      { ...MEMBER, 'odradek.worker.port.step': '1' },
      /worker 1 and listener CONTROLLER of worker 0 .* port 9093/,
    ],
    [{ 'odradek.admin.port': '9292' }, /worker 2 and odradek.admin.port would both use port 9292/],
    [{ ...MEMBER, 'advertised.listeners': 'PLAINTEXT://kafka-1:8993' }, /would both advertise port 9093/],
    [{ listeners: 'PLAINTEXT://:65400' }, /worker 2 would have port 65600/],
    [{ ...MEMBER, 'odradek.worker.id.step': '2' }, /worker 1 would have ID 3, which belongs to a controller/],
    [{ 'node.id': '2147480000' }, /ID 2147490000, which is out of range/],
    [{ 'odradek.memory.limit.bytes': String(GIB / 4) }, /at least 448 MiB/],
    [{ 'process.roles': 'controller', listeners: 'CONTROLLER://:9093' }, /without the broker role/],
    [
      {
        listeners: 'SASL_PLAINTEXT://:9092',
        'sasl.enabled.mechanisms': 'PLAIN',
        'sasl.mechanism.inter.broker.protocol': 'PLAIN',
      },
      /add CONTROLLER to listeners/,
    ],
    [{ 'odradek.workers': '0' }, /allowed: 1 to 64, or auto/],
  ];
  for (const [settings, message] of cases)
    await assert.rejects(plan(settings), { code: 'CONFIG_INVALID', message });
});

test('auto follows the cores and the memory, but keeps existing workers', () => {
  const config = developmentConfig({ 'odradek.workers': 'auto' }, HOST);
  const count = (cores: number, gibibytes: number, existingWorkers: number) =>
    resolveWorkerCount(config, { cores, memoryBytes: gibibytes * GIB, existingWorkers });
  assert.deepEqual(
    [count(16, 64, 1), count(16, 4, 1), count(2, 0.5, 1), count(2, 64, 5), count(128, 512, 1)],
    [16, 4, 1, 5, 64],
  );
});
