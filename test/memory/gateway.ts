/**
 * `npm run memory:gateway`: checks that the gateway and its workers together stay below 512 MiB, and keep
 * serving schema lookups, under expensive requests. Arguments select loads by name. Linux only.
 */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { formatBytes } from '../../src/base/units.ts';
import { freePorts } from '../../src/io/node/free-ports.ts';
import { BrokerProcess } from '../harness/brokers/broker-process.ts';
import { type ApiResponse, jsonClient } from '../harness/gateway/in-process.ts';
import {
  getUnread,
  protobufSchema,
  recordsWithHeaders,
  SLOW_SEARCH,
  wordRecords,
} from '../harness/gateway/loads.ts';
import { isRunning, onlySubprocessOf, processTree, residentBytesOf } from '../harness/gateway/processes.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually, sleep } from '../harness/wait.ts';

const LIMIT_BYTES = 512 << 20;
const SAMPLE_INTERVAL_MS = 10;

interface Load {
  /** Returns the HTTP statuses. An incomplete stream counts as a 503. */
  readonly run: () => Promise<number[]>;
  /** The first one must occur. */
  readonly statuses: readonly number[];
}

const [port, consolePort, registryPort] = (await freePorts(3)) as [number, number, number];
const apiUrl = `http://127.0.0.1:${consolePort}/api/v1`;
const api = jsonClient(apiUrl);
const registry = jsonClient(`http://127.0.0.1:${registryPort}`);
const directory = temporaryDirectory('gateway-memory');
const flags = `--port ${port} --console --console-port ${consolePort} --schema-registry --schema-registry-port ${registryPort} --set message.max.bytes=20000000`;
const node = new BrokerProcess({
  name: 'Odradek',
  port,
  startTimeoutMs: 30_000,
  command: process.execPath,
  args: [
    join(import.meta.dirname, '../../dist/odradek.mjs'),
    'start',
    '--data-dir',
    directory.path,
    ...flags.split(' '),
  ],
});

const statusOf = async (response: Promise<ApiResponse>): Promise<number> => (await response).status;
const times = <T>(count: number, run: () => Promise<T>): Promise<T[]> =>
  Promise.all(Array.from({ length: count }, run));
const produce = (topic: string, body: object): Promise<number> =>
  statusOf(api('POST', `/topics/${topic}/records`, body));
const read = (path: string): Promise<number> => statusOf(api('GET', `/topics/${path}`)).catch(() => 503);
const register = (subject: string, schema: object): Promise<number> =>
  statusOf(registry('POST', `/subjects/${subject}/versions`, schema));

const LOADS: Readonly<Record<string, Load>> = {
  'malformed-produce': {
    statuses: [400, 429],
    run: () => times(3, () => produce('sink', recordsWithHeaders(10_000, { name: 'h100', value: 1 }))),
  },
  'large-produce': {
    statuses: [200, 429],
    run: () => times(3, () => produce('sink', wordRecords(10_000, 3_300))),
  },
  'many-produces': {
    statuses: [200, 429],
    run: () => times(48, () => produce('sink', wordRecords(10_000, 80))),
  },
  'json-bomb': {
    statuses: [413],
    run: () => times(1, () => produce('sink', { records: Array<object>(10_000_000).fill({}) })),
  },
  'unread-records': { statuses: [200, 429], run: () => leaveUnread(101, 'large/records/0/0') },
  'unread-downloads': { statuses: [200, 429], run: () => leaveUnread(101, 'large/records/0/0/raw') },
  'large-records': { statuses: [200, 429], run: () => times(24, () => read('large/records/0/0')) },
  'cjk-pages': { statuses: [200, 429], run: () => times(32, () => read('cjk/records?offset=0&limit=500')) },
  tails: { statuses: [200], run: () => leaveUnread(64, 'words/records/tail?offset=0') },
  'regex-searches': {
    statuses: [200],
    run: () => times(8, () => read(`words/records/search?${SLOW_SEARCH}`)),
  },
  'json-patterns': { statuses: [200, 409, 422], run: changePatternSchema },
  'protobuf-versions': { statuses: [200], run: registerProtobufVersions },
};
const ALL_AT_ONCE: Load = {
  statuses: [200, 400, 409, 413, 422, 429, 503],
  run: async () => (await Promise.all(Object.values(LOADS).map(({ run }) => run()))).flat(),
};

async function leaveUnread(count: number, path: string): Promise<number[]> {
  const responses = await times(count, () => getUnread(`${apiUrl}/topics/${path}`));
  await sleep(5_000);
  return responses.map((response) => response.destroy().statusCode ?? 0);
}

async function changePatternSchema(): Promise<number[]> {
  const subject = crypto.randomUUID();
  const patternProperties = Object.fromEntries(
    Array.from({ length: 3_000 }, (_, i) => [`^p${i}[a-z]{900}`, {}]),
  );
  const statuses: number[] = [];
  for (const properties of [{}, { added: {} }]) {
    const schema = JSON.stringify({
      type: 'object',
      additionalProperties: false,
      patternProperties,
      properties,
    });
    statuses.push(await register(subject, { schemaType: 'JSON', schema }));
  }
  return statuses;
}

async function registerProtobufVersions(): Promise<number[]> {
  const subject = crypto.randomUUID();
  const statuses: number[] = [];
  for (let version = 0; version < 8; version++)
    statuses.push(await register(subject, protobufSchema(12_500, version)));
  return statuses;
}

async function prepare(): Promise<void> {
  await node.start();
  await eventually('the gateway responds', () => api('GET', '/session').then(Boolean, () => false), {
    timeoutMs: 30_000,
  });
  const cjk = { records: Array.from({ length: 500 }, () => ({ value: '語'.repeat(5_000) })) };
  const topics = {
    sink: wordRecords(1, 1),
    large: wordRecords(1, 10_000_000),
    words: wordRecords(8_000, 1_000),
    cjk,
  };
  for (const [name, records] of Object.entries(topics)) {
    assert.equal(await statusOf(api('POST', '/topics', { name })), 200);
    assert.equal(await produce(name, records), 200);
  }
  assert.equal(await register('lookup', { schema: '"string"' }), 200);
}

/** Returns whether the load passed. */
async function measure(name: string, load: Load, gatewayPid: number): Promise<boolean> {
  const peak = { totalBytes: 0, gatewayBytes: 0 };
  const finished = new AbortController();
  const repeat = async (task: () => unknown, intervalMs: number): Promise<void> => {
    while (!finished.signal.aborted) await Promise.all([task(), sleep(intervalMs)]);
  };
  const firstLine = node.lines.length;
  const [statuses] = await Promise.all([
    load.run().finally(() => finished.abort()),
    repeat(async () => assert.equal(await statusOf(registry('GET', '/schemas/ids/1')), 200), 200),
    repeat(() => {
      peak.totalBytes = Math.max(peak.totalBytes, residentBytesOf(processTree(gatewayPid)));
      peak.gatewayBytes = Math.max(peak.gatewayBytes, residentBytesOf([gatewayPid]));
    }, SAMPLE_INTERVAL_MS),
  ]);
  assert.ok(isRunning(gatewayPid), 'the gateway crashed');
  const kills = node.lines.slice(firstLine).filter((line) => line.includes('gateway.worker_failed')).length;
  const counts = [...Map.groupBy(statuses, Number)].map(([status, { length }]) => `${length} × ${status}`);
  const hasPassed =
    peak.totalBytes < LIMIT_BYTES &&
    statuses.includes(load.statuses[0] ?? 0) &&
    statuses.every((status) => load.statuses.includes(status)) &&
    (kills === 0 || load.statuses.some((status) => status === 413 || status === 422));
  console.log(
    `${hasPassed ? 'ok' : 'FAILED'} ${name}: peak ${formatBytes(peak.totalBytes)} ` +
      `(${formatBytes(peak.gatewayBytes)} without workers); ${counts.join(', ')}; ${kills} workers killed`,
  );
  return hasPassed;
}

try {
  const loads: Readonly<Record<string, Load>> = { ...LOADS, 'all-at-once': ALL_AT_ONCE };
  await prepare();
  const gatewayPid = onlySubprocessOf(node.pid as number, 'gateway');
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(loads)) {
    const load =
      loads[name] ?? assert.fail(`Unknown load ${name}; choose from ${Object.keys(loads).join(', ')}`);
    if (!(await measure(name, load, gatewayPid))) process.exitCode = 1;
  }
} catch (error) {
  console.error(error, `\n${node.lines.slice(-10).join('\n')}`);
  process.exitCode = 1;
}
await node.kill();
directory.remove();
process.exit();
