/** The worker behind `offerTlsClients`. */
import { connect, createSecureContext } from 'node:tls';
import { parentPort, workerData } from 'node:worker_threads';
import { ErrorCode } from '../../src/base/errors.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { ApiVersions } from '../broker/helpers/apis.ts';
import { sleep } from '../harness/wait.ts';
import type { Outcomes } from './load.ts';

const SESSIONS_PER_CLIENT = 2;
const HOLD_MS = 5000;
/** As in the Java client, the setup timeout doubles after each failed attempt. */
const SETUP_TIMEOUT_MS = 10_000;
const MAX_SETUP_TIMEOUT_MS = 30_000;
const MAX_ATTEMPTS = 12;
/** The Java client's `reconnect.backoff.max.ms`. */
const BACKOFF_MS = 1000;

/** Each client reconnects until it has been served twice, and holds each connection for a while. */
async function runClients(port: number, ca: string, total: number, closesExcess: boolean): Promise<Outcomes> {
  const secureContext = createSecureContext({ ca });
  const frame = Buffer.concat(encodeRequest(ApiVersions, 0, 1, 'tls', {}) as Buffer[]);
  const attempt = (timeoutMs: number): Promise<boolean> =>
    new Promise((resolve) => {
      let isServed = false;
      let isRejected = false;
      const socket = connect({ host: '127.0.0.1', port, secureContext }, () => socket.write(frame));
      socket.setTimeout(timeoutMs, () => socket.destroy());
      socket.on('data', () => {
        isServed = true;
        socket.setTimeout(HOLD_MS);
      });
      socket.on('error', () => {
        isRejected = !socket.authorized;
        socket.destroy();
      });
      socket.on('close', () =>
        resolve(isRejected && closesExcess ? sleep(BACKOFF_MS).then(() => attempt(timeoutMs)) : isServed),
      );
    });
  const outcomes: Outcomes = new Map();
  const run = async (): Promise<void> => {
    let served = 0;
    let timeoutMs = SETUP_TIMEOUT_MS;
    for (let i = 0; i < MAX_ATTEMPTS && served < SESSIONS_PER_CLIENT; i++) {
      const isServed = await attempt(timeoutMs);
      if (isServed) served++;
      timeoutMs = isServed ? SETUP_TIMEOUT_MS : Math.min(2 * timeoutMs, MAX_SETUP_TIMEOUT_MS);
    }
    const code = served === SESSIONS_PER_CLIENT ? ErrorCode.NONE : ErrorCode.NETWORK_EXCEPTION;
    outcomes.set(code, (outcomes.get(code) ?? 0) + 1);
  };
  await Promise.all(Array.from({ length: total }, run));
  return outcomes;
}

parentPort?.postMessage(
  await runClients(workerData.port, workerData.ca, workerData.total, workerData.closesExcess),
);
