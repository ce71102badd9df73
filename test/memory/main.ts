/** `npm run memory`: overloads a node in a memory cgroup of 512 MiB. See docs/internals/testing.md. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { ErrorCode } from '../../src/base/errors.ts';
import { formatBytes } from '../../src/base/units.ts';
import { freePorts } from '../../src/io/node/free-ports.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { createCa, issueCertificate } from '../../src/io/node/tls/certificate-generator.ts';
import { CreateTopics, Fetch, FindCoordinator } from '../broker/helpers/apis.ts';
import { recordsIn } from '../broker/helpers/broker-harness.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { parseMetrics } from '../harness/metrics-page.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually, sleep } from '../harness/wait.ts';
import { MemoryCgroup } from './cgroup.ts';
import {
  offerGroups,
  offerLargeBatches,
  offerProducers,
  offerTlsClients,
  offerTransactionalIds,
  type Outcomes,
  PARTITIONS,
} from './load.ts';
import { append, commit, idempotentBatch, initProducer, TOPIC } from './requests.ts';

const LIMIT_BYTES = 512 << 20;
const DEADLINE_MS = 600_000;
/** Only the existing client writes to this partition. */
const OWN_PARTITION = PARTITIONS;
const { NONE, COORDINATOR_LOAD_IN_PROGRESS } = ErrorCode;

const { values: flags } = parseArgs({
  options: {
    cgroup: { type: 'string' },
    portable: { type: 'boolean', default: false },
    program: { type: 'string', default: join(import.meta.dirname, '../../dist/odradek.mjs') },
  },
});
const [port, tlsPort, adminPort] = (await freePorts(3)) as [number, number, number];
const { network } = createPorts();
const cgroup = new MemoryCgroup(LIMIT_BYTES, flags.cgroup);
const directory = temporaryDirectory('memory');
const ca = createCa('memory test', 1);
const node = createNode();
const existing = { producerId: -1, sequence: 0, slowestMs: 0 };

function createNode(): BrokerProcess {
  const { key, certificate } = issueCertificate({ name: 'node', days: 1, hosts: ['127.0.0.1'] }, ca);
  const keystore = join(directory.path, 'keystore.pem');
  writeFileSync(keystore, `${key}\n${certificate}`);
  const settings = [
    `listeners=PLAINTEXT://127.0.0.1:${port},SSL://127.0.0.1:${tlsPort}`,
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${keystore}`,
    `odradek.admin.port=${adminPort}`,
  ].flatMap((setting) => ['--set', setting]);
  const program = [process.execPath, flags.program, 'start', '--data-dir', join(directory.path, 'data')];
  return new BrokerProcess({
    name: 'Odradek',
    port,
    startTimeoutMs: 30_000,
    env: flags.portable ? { ODRADEK_ADDON: 'off' } : {},
    ...cgroup.wrap([...program, ...settings]),
  });
}

async function open(): Promise<TestClient> {
  const client = new TestClient(network, { host: '127.0.0.1', port });
  await client.open();
  return client;
}

async function scrape(): Promise<string> {
  const response = await fetch(`http://127.0.0.1:${adminPort}/metrics`, { headers: { connection: 'close' } });
  assert.equal(response.status, 200);
  return await response.text();
}

async function storedBytes(): Promise<(number | undefined)[]> {
  const metrics = parseMetrics(await scrape());
  return ['groups', 'producers', 'transactions'].map((name) =>
    metrics.get(`odradek_memory_used_bytes{component="${name}"}`),
  );
}

/** Produces a record, reads it and commits its offset, without retries. */
async function serveExistingClient(client: TestClient): Promise<void> {
  const startMs = performance.now();
  const offset = existing.sequence++;
  assert.equal(
    await append(client, idempotentBatch(existing.producerId, offset, Date.now()), OWN_PARTITION),
    NONE,
  );
  const partitions = [{ partition: OWN_PARTITION, fetchOffset: offset, partitionMaxBytes: 1000 }];
  const { responses } = await client.call(Fetch, 12, {
    maxWaitMs: 0,
    minBytes: 1,
    topics: [{ topic: TOPIC, partitions }],
  });
  assert.equal(recordsIn(responses[0]?.partitions[0]?.records ?? null).length, 1);
  assert.equal(await commit(client, 'existing', 1, offset), NONE);
  existing.slowestMs = Math.max(existing.slowestMs, performance.now() - startMs);
}

async function expectOutcomes(
  name: string,
  load: Promise<Outcomes>,
  expected: readonly number[],
): Promise<void> {
  const outcomes = await load;
  const counts = Object.entries(ErrorCode).flatMap(([error, code]) =>
    outcomes.has(code) ? `${outcomes.get(code)} ${error}` : [],
  );
  console.log(`${name}: ${counts.join(', ')}`);
  assert.deepEqual(new Set(outcomes.keys()), new Set(expected), name);
}

async function report(step: string): Promise<void> {
  const metrics = parseMetrics(await scrape());
  const peakBytes =
    1024 * Number(/VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${node.pid}/status`, 'utf8'))?.[1]);
  const heap = formatBytes(metrics.get('odradek_heap_used_bytes') ?? 0);
  console.log(
    `${step}: peak RSS ${formatBytes(peakBytes)}, heap ${heap}, node CPU ${metrics.get('process_cpu_seconds_total')?.toFixed(1)} s`,
  );
  assert.ok(peakBytes < LIMIT_BYTES);
  assert.equal(cgroup.oomKills, 0);
}

async function overload(): Promise<void> {
  const someRejected = [NONE, COORDINATOR_LOAD_IN_PROGRESS];
  await Promise.all([
    expectOutcomes('Producers', offerProducers(open, 150_000), someRejected),
    expectOutcomes('Groups', offerGroups(open, 100_000), someRejected),
    expectOutcomes('Transactional IDs', offerTransactionalIds(open, 100_000), someRejected),
  ]);
  await report('Full of state');
  await Promise.all([
    expectOutcomes('TLS clients', offerTlsClients(tlsPort, ca.certificate, 3000, flags.portable), [NONE]),
    // The batches arrive while the TLS clients hold their connections.
    expectOutcomes(
      'Batches of 1 MB',
      sleep(6000).then(() => offerLargeBatches(open, 400)),
      [NONE],
    ),
  ]);
  await report('Overloaded');
}

async function run(): Promise<void> {
  await node.start();
  const client = await open();
  const topic = {
    name: TOPIC,
    numPartitions: PARTITIONS + 1,
    replicationFactor: 1,
    assignments: [],
    configs: [],
  };
  await client.call(CreateTopics, 7, { topics: [topic], timeoutMs: 30_000 });
  for (const keyType of [0, 1]) await client.call(FindCoordinator, 3, { key: 'existing', keyType });
  // These keys cover all coordinator shards.
  for (let i = 0; i < 200; i++) {
    await eventually(
      'the group coordinator has loaded',
      async () => (await commit(client, `${i}`)) === NONE,
      { timeoutMs: 10_000 },
    );
    await eventually(
      'the transaction coordinator has loaded',
      async () => (await initProducer(client, `${i}`)).errorCode === NONE,
      { timeoutMs: 10_000 },
    );
  }
  existing.producerId = (await initProducer(client)).producerId;
  await serveExistingClient(client);

  const finished = new AbortController();
  const repeat = async (task: () => Promise<unknown>, intervalMs: number): Promise<void> => {
    while (!finished.signal.aborted) await task().then(() => sleep(intervalMs));
  };
  await Promise.all([
    overload().finally(() => finished.abort()),
    repeat(scrape, 3000),
    repeat(() => serveExistingClient(client), 100),
  ]);

  const stored = String(await storedBytes());
  for (const shutdown of ['kill', 'stop'] as const) {
    await node[shutdown]();
    await node.start();
    await eventually('all state has loaded', async () => String(await storedBytes()) === stored, {
      timeoutMs: 30_000,
      intervalMs: 2000,
    });
    await serveExistingClient(await open());
    await report(`Restarted after a ${shutdown}`);
  }
  const { user, system } = process.cpuUsage();
  console.log(
    `Existing client: ${existing.sequence} rounds, the slowest in ${Math.round(existing.slowestMs)} ms`,
  );
  console.log(
    `Passed in ${Math.round(process.uptime())} s; load generator CPU ${((user + system) / 1e6).toFixed(1)} s`,
  );
}

try {
  const interrupted = new Promise((_, reject) => {
    setTimeout(() => reject(new Error('Timed out')), DEADLINE_MS);
    for (const signal of ['SIGINT', 'SIGTERM']) process.on(signal, () => reject(new Error(signal)));
  });
  await Promise.race([run(), interrupted]);
} catch (error) {
  const lines = node.lines.filter((line) => !line.includes('tls.handshake_failed'));
  console.error(
    error,
    `\nNode running: ${node.running}; OOM kills: ${cgroup.oomKills}\n${lines.slice(-30).join('\n')}`,
  );
  process.exitCode = 1;
}
await node.kill();
cgroup.remove();
directory.remove();
process.exit();
