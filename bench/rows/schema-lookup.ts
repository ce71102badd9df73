/**
 * Measures schema lookups by ID while the gateway does expensive work. The reference is the same lookup next
 * to as many unrelated busy processes, which separates waiting for the gateway from waiting for a core.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { get } from 'node:http';
import { type ApiCall, type ApiResponse, jsonClient } from '../../test/harness/gateway/in-process.ts';
import { protobufSchema, SLOW_SEARCH, wordRecords } from '../../test/harness/gateway/loads.ts';
import { eventually, sleep } from '../../test/harness/wait.ts';
import { freePort, median, startBroker, withDirectory } from '../harness.ts';
import { formatRatio, formatTarget, ratiosOf } from '../ratios.ts';
import type { Report } from '../report.ts';

export const SCHEMA_LOOKUP_OPTIONS = { '--lookups=2000': /^--lookups=[1-9]\d*$/ };

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 5);
const TARGET = { atMost: 2 };
const INTERVAL_MS = 5;
const VERSIONS = 10;
const MESSAGES = 1_500;

/** Runs until the signal is aborted. */
type Load = (signal: AbortSignal) => Promise<void>;

export async function schemaLookupRows(_baseline?: string, flags: readonly string[] = []): Promise<Report> {
  const lookups = Number(flags.find((flag) => flag.startsWith('--lookups='))?.split('=')[1] ?? 2000);
  const [consolePort, registryPort] = [await freePort(), await freePort()];
  const api = jsonClient(`http://127.0.0.1:${consolePort}/api/v1`);
  const registry = jsonClient(`http://127.0.0.1:${registryPort}`);
  const measure = (loads: readonly Load[]): Promise<number> =>
    p99Ms(`http://127.0.0.1:${registryPort}/schemas/ids/1`, lookups, loads);
  let version = VERSIONS;
  const search = repeat(() => api('GET', `/topics/words/records/search?${SLOW_SEARCH}`));
  const check = repeat(() =>
    registry('POST', '/compatibility/subjects/large/versions', protobufSchema(MESSAGES, version++)),
  );
  const cases = { 'regex searches': [search], 'transitive checks': [check], both: [search, check] };
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory, [
      `--console-port=${consolePort}`,
      `--schema-registry-port=${registryPort}`,
    ]);
    try {
      await fill(api, registry);
      await measure(cases.both);
      const cells = [['During', 'p99', 'Next to busy processes', `Ratio, ${formatTarget(TARGET)}`]];
      for (const [label, loads] of Object.entries(cases)) {
        const loaded: number[] = [];
        const reference: number[] = [];
        for (let round = 0; round < ROUNDS; round++) {
          reference.push(await measure(loads.map(() => busyProcess)));
          loaded.push(await measure(loads));
        }
        const medians = [loaded, reference].map((values) => `${median(values).toFixed(1)} ms`);
        cells.push([label, ...medians, formatRatio(ratiosOf(loaded, reference), TARGET)]);
      }
      const caption =
        `${lookups} lookups by ID per round, one every ${INTERVAL_MS} ms. A check covers ${VERSIONS} versions of ` +
        `a Protobuf schema with ${MESSAGES} messages. The reference has one busy process per kind of load.`;
      return { cells, caption };
    } finally {
      await broker.stop();
    }
  });
}

/** A lookup does not wait for the previous one, so a pause counts for every lookup that it delays. */
async function p99Ms(url: string, count: number, loads: readonly Load[]): Promise<number> {
  const finished = new AbortController();
  const lookUp = async (): Promise<number[]> => {
    const latencies: Promise<number>[] = [];
    while (latencies.push(timeRequest(url)) < count) await sleep(INTERVAL_MS);
    return await Promise.all(latencies);
  };
  const running = loads.map((load) => load(finished.signal));
  const [latencies] = await Promise.all([lookUp().finally(() => finished.abort()), ...running]);
  return latencies.sort((a, b) => a - b)[Math.floor(0.99 * count)] as number;
}

function timeRequest(url: string): Promise<number> {
  const startMs = performance.now();
  return new Promise((resolve, reject) => {
    get(url, (response) => {
      if (response.statusCode !== 200) reject(new Error(`the lookup returned ${response.statusCode}`));
      response.resume().on('end', () => resolve(performance.now() - startMs));
    }).on('error', reject);
  });
}

function repeat(request: () => Promise<ApiResponse>): Load {
  return async (signal) => {
    while (!signal.aborted) await succeed(request());
  };
}

async function busyProcess(signal: AbortSignal): Promise<void> {
  const child = spawn(process.execPath, ['-e', `while (process.ppid === ${process.pid});`], {
    stdio: 'ignore',
  });
  signal.addEventListener('abort', () => child.kill());
  await once(child, 'exit');
}

async function fill(api: ApiCall, registry: ApiCall): Promise<void> {
  await eventually('the gateway responds', () => api('GET', '/session').then(Boolean, () => false), {
    timeoutMs: 30_000,
  });
  await succeed(api('POST', '/topics', { name: 'words' }));
  await succeed(api('POST', '/topics/words/records', wordRecords(10_000, 2_000)));
  await succeed(registry('POST', '/subjects/small/versions', { schema: '"string"' }));
  for (let version = 0; version < VERSIONS; version++)
    await succeed(registry('POST', '/subjects/large/versions', protobufSchema(MESSAGES, version)));
  await succeed(registry('PUT', '/config/large', { compatibility: 'BACKWARD_TRANSITIVE' }));
}

async function succeed(response: Promise<ApiResponse>): Promise<void> {
  const { status, body } = await response;
  if (status !== 200) throw new Error(`the request returned ${status}: ${JSON.stringify(body)}`);
}
