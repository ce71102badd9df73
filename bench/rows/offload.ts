/**
 * Measures the main thread's CPU time for TLS handshakes and log recovery, compared with that of all threads
 * or with a baseline commit.
 */
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import tls from 'node:tls';
import { RECOVERY_POINT_FILE } from '../../src/log/directory/file-names.ts';
import { certificateFor, testCa } from '../../test/harness/security/tls.ts';
import {
  cpuSeconds,
  freePort,
  logBytes,
  median,
  ROOT,
  type Row,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { apiVersionsFrame, framed } from '../requests.ts';
import { createTopic, fillTopic } from '../topics.ts';

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 3);
const CLIENTS = 8;
const HANDSHAKES_PER_CLIENT = 60;
const BATCH_KILOBYTES = [16, 1000] as const;
const LOG_BYTES = 500e6;

/** CPU milliseconds. */
interface Cost {
  readonly main: number;
  readonly total: number;
}

export async function offloadRows(baseline?: string): Promise<Row[]> {
  const rows = await compare('TLS connection, 2048-bit RSA key', measureHandshakes, baseline);
  for (const kilobytes of BATCH_KILOBYTES) {
    const measure = (checkout: string, root: string): Promise<Cost> =>
      measureRecovery(checkout, root, kilobytes * 1024);
    rows.push(...(await compare(`recovery per GB, ${kilobytes} KB batches`, measure, baseline)));
  }
  return rows;
}

async function compare(
  label: string,
  measure: (checkout: string, root: string) => Promise<Cost>,
  baseline?: string,
): Promise<Row[]> {
  const current: Cost[] = [];
  const other: Cost[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    current.push(await withDirectory((root) => measure(ROOT, root)));
    if (baseline !== undefined) other.push(await withDirectory((root) => measure(baseline, root)));
  }
  const row = (kind: keyof Cost, referenceName: string, references: readonly number[]): Row => ({
    label: `${label}: ${kind === 'main' ? 'main thread' : 'all threads'}`,
    measured: `${median(current.map((cost) => cost[kind])).toFixed(2)} ms CPU`,
    reference: `${referenceName} ${median(references).toFixed(2)} ms CPU`,
    ratio: `${median(current.map((cost, i) => cost[kind] / (references[i] as number))).toFixed(2)}×`,
  });
  if (baseline === undefined)
    return [
      row(
        'main',
        'all threads',
        current.map(({ total }) => total),
      ),
    ];
  return (['main', 'total'] as const).map((kind) =>
    row(
      kind,
      'baseline',
      other.map((cost) => cost[kind]),
    ),
  );
}

/** Each connection has a full handshake and one request. */
async function measureHandshakes(checkout: string, root: string): Promise<Cost> {
  const { key, certificate } = certificateFor('node');
  writeFileSync(join(root, 'node.pem'), key + certificate);
  const port = await freePort();
  const settings = [
    `listeners=PLAINTEXT://127.0.0.1:0,SSL://127.0.0.1:${port}`,
    'ssl.keystore.type=PEM',
    `ssl.keystore.location=${join(root, 'node.pem')}`,
  ].flatMap((setting) => ['--set', setting]);
  const server = await startBroker(join(root, 'data'), { checkout, settings });
  const secureContext = tls.createSecureContext({ ca: testCa.certificate });
  const runClient = async (): Promise<void> => {
    for (let i = 0; i < HANDSHAKES_PER_CLIENT; i++) {
      const socket = tls.connect({ host: '127.0.0.1', port, secureContext });
      socket.write(framed(apiVersionsFrame()));
      await once(socket, 'data');
      socket.destroy();
    }
  };
  const run = async (): Promise<Cost> => {
    await Promise.all(Array.from({ length: CLIENTS }, runClient));
    return costOf(server);
  };
  const afterWarmUp = await run();
  const cost = increase(afterWarmUp, await run(), CLIENTS * HANDSHAKES_PER_CLIENT);
  await server.stop();
  return cost;
}

/** Subtracts the cost of a startup after a crash in which the log was empty. */
async function measureRecovery(checkout: string, root: string, batchBytes: number): Promise<Cost> {
  const [directory, logFile] = [join(root, 'data'), join(root, 'broker.log')];
  let server = await startBroker(directory, { checkout });
  const crashAndRestart = async (): Promise<Cost> => {
    await kill(server);
    rmSync(join(directory, RECOVERY_POINT_FILE), { force: true });
    server = await startBroker(directory, { checkout, logFile });
    return costOf(server);
  };
  await createTopic(server, 'large', 1);
  const empty = await crashAndRestart();
  await fillTopic(server, 'large', batchBytes, LOG_BYTES);
  const full = await crashAndRestart();
  await kill(server);
  const bytes = logBytes(directory, 'large-0');
  if (bytes < LOG_BYTES || !readFileSync(logFile, 'utf8').includes(`"checkedBytes":${bytes},`))
    throw new Error(`recovery did not check a log of at least ${LOG_BYTES} bytes`);
  return increase(empty, full, bytes / 1e9);
}

function kill(server: Server): Promise<void> {
  process.kill(server.pid, 'SIGKILL');
  return server.stop();
}

function costOf({ pid }: Server): Cost {
  const mainNs = Number(readFileSync(`/proc/${pid}/task/${pid}/schedstat`, 'utf8').split(' ')[0]);
  return { main: mainNs / 1e6, total: 1000 * cpuSeconds(pid) };
}

function increase(before: Cost, after: Cost, units: number): Cost {
  return { main: (after.main - before.main) / units, total: (after.total - before.total) / units };
}
