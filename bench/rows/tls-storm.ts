/**
 * Measures how a broker with a 4096-bit key recovers when all its TLS clients reconnect at once, and compares
 * it with the last release. The clients use the Java client's default timeouts and backoff.
 */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import tls from 'node:tls';
import { LAST_RELEASE } from '../../test/released/fixtures.ts';
import { buildCommit } from '../../tools/build-commit.ts';
import { cpuSeconds, freePort, ROOT, type Row, startBroker, withDirectory } from '../harness.ts';
import { apiVersionsFrame, framed } from '../requests.ts';

const CLIENTS = 3000;
const LIMIT_MS = 50_000;
const SETUP_TIMEOUT_MS = { first: 10_000, max: 30_000 };
const BACKOFF_MS = { first: 50, max: 1000 };
const JITTER = 0.2;

interface Outcome {
  readonly connected: number;
  readonly seconds: number;
  readonly cpuMsPerClient: number;
}

export async function tlsStormRows(baseline?: string): Promise<Row[]> {
  const earlier = await storm(baseline ?? buildCommit(LAST_RELEASE.commit).directory);
  const current = await storm(ROOT);
  const row = (label: string, key: keyof Outcome, digits: number): Row => ({
    label,
    measured: current[key].toFixed(digits),
    reference: `earlier: ${earlier[key].toFixed(digits)}`,
    ratio: `${(current[key] / earlier[key]).toFixed(2)}×`,
  });
  return [
    row(`clients connected within ${LIMIT_MS / 1000} s, of ${CLIENTS}`, 'connected', 0),
    row('seconds until the last one', 'seconds', 1),
    row('broker CPU per connected client, in ms', 'cpuMsPerClient', 1),
  ];
}

function storm(checkout: string): Promise<Outcome> {
  return withDirectory(async (directory) => {
    const keystore = join(directory, 'node.pem');
    const request = 'req -x509 -newkey rsa:4096 -noenc -keyout - -subj /CN=localhost'.split(' ');
    writeFileSync(keystore, execFileSync('openssl', request, { stdio: ['ignore', 'pipe', 'ignore'] }));
    const port = await freePort();
    const settings = [
      `listeners=PLAINTEXT://127.0.0.1:9092,SSL://127.0.0.1:${port}`,
      'ssl.keystore.type=PEM',
      `ssl.keystore.location=${keystore}`,
    ].flatMap((setting) => ['--set', setting]);
    const broker = await startBroker(join(directory, 'data'), { checkout, settings });
    const options = {
      host: '127.0.0.1',
      port,
      servername: 'localhost',
      secureContext: tls.createSecureContext({ ca: readFileSync(keystore) }),
    };
    const [startMs, startCpu] = [performance.now(), cpuSeconds(broker.pid)];
    const attempts = Array.from({ length: CLIENTS }, () => connectBefore(options, startMs + LIMIT_MS));
    const sockets = (await Promise.all(attempts)).filter((socket) => socket !== null);
    const seconds = (performance.now() - startMs) / 1000;
    const cpuMsPerClient = (1000 * (cpuSeconds(broker.pid) - startCpu)) / sockets.length;
    for (const socket of sockets) socket.destroy();
    await broker.stop();
    return { connected: sockets.length, seconds, cpuMsPerClient };
  });
}

async function connectBefore(
  options: tls.ConnectionOptions,
  deadlineMs: number,
): Promise<tls.TLSSocket | null> {
  for (let attempt = 0; performance.now() < deadlineMs; attempt++) {
    const delayMs = ({ first, max }: typeof BACKOFF_MS): number =>
      Math.min(first * 2 ** attempt, max) * (1 + JITTER * (2 * Math.random() - 1));
    const socket = tls.connect(options);
    const timer = setTimeout(
      () => socket.destroy(),
      Math.min(delayMs(SETUP_TIMEOUT_MS), deadlineMs - performance.now()),
    );
    const isConnected = await new Promise<boolean>((resolve) => {
      // A client is ready once the broker has answered its first request.
      socket.once('secureConnect', () => socket.write(framed(apiVersionsFrame())));
      socket
        .once('data', () => resolve(true))
        .once('close', () => resolve(false))
        .on('error', () => undefined);
    });
    clearTimeout(timer);
    if (isConnected) return socket;
    await sleep(delayMs(BACKOFF_MS));
  }
  return null;
}
