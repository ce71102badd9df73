/** The load of the memory test. Each function returns how often each error code occurred. */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { ErrorCode } from '../../src/base/errors.ts';
import { codecOf } from '../../src/protocol/codec.ts';
import { encodeRequest, responseBodyStart } from '../../src/protocol/headers.ts';
import { ApiVersions, Produce } from '../broker/helpers/apis.ts';
import { batchOf } from '../broker/helpers/broker-harness.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { append, commit, idempotentBatch, initProducer, produceRequest } from './requests.ts';

export const PARTITIONS = 100;
export type Outcomes = Map<number, number>;
export type Connect = () => Promise<TestClient>;

async function offer(
  open: Connect,
  total: number,
  connections: number,
  send: (client: TestClient, i: number) => Promise<number>,
): Promise<Outcomes> {
  const outcomes: Outcomes = new Map();
  const clients = await Promise.all(Array.from({ length: connections }, open));
  let next = 0;
  await Promise.all(
    clients.map(async (client) => {
      while (next < total) {
        const code = await send(client, next++);
        outcomes.set(code, (outcomes.get(code) ?? 0) + 1);
      }
      client.close();
    }),
  );
  return outcomes;
}

/** Each producer writes to two partitions. */
export function offerProducers(open: Connect, total: number): Promise<Outcomes> {
  return offer(open, total, 100, async (client, i) => {
    const { errorCode, producerId } = await initProducer(client);
    if (errorCode !== ErrorCode.NONE) return errorCode;
    const batch = idempotentBatch(producerId, 0, Date.now());
    return Math.max(...(await Promise.all([i, i + 1].map((n) => append(client, batch, n % PARTITIONS)))));
  });
}

export function offerTransactionalIds(open: Connect, total: number): Promise<Outcomes> {
  return offer(open, total, 50, async (client, i) => (await initProducer(client, `id-${i}`)).errorCode);
}

/** Each group commits five offsets. */
export function offerGroups(open: Connect, total: number): Promise<Outcomes> {
  return offer(open, total, 100, (client, i) => commit(client, `abandoned-group-${i}`, 5));
}

/** Sends one batch of 1 MB on each of `total` connections concurrently. */
export function offerLargeBatches(open: Connect, total: number): Promise<Outcomes> {
  const request = produceRequest(batchOf(['x'.repeat(1_000_000)], {}, Date.now()));
  const frame = Buffer.concat(encodeRequest(Produce, 11, 1, 'large', request) as Buffer[]);
  // A busy node accepts connections slowly, which would spread out the batches.
  const openAccepted = async (): Promise<TestClient> => {
    const client = await open();
    await client.call(ApiVersions, 0, {});
    return client;
  };
  return offer(openAccepted, total, total, async (client) => {
    client.sendRaw(frame);
    const bytes = await client.expectResponse(1);
    const start = responseBodyStart(Produce, 11, bytes, 0, bytes.length);
    const { responses } = codecOf(Produce.response, 11).decode(bytes, start, bytes.length);
    return responses[0]?.partitionResponses[0]?.errorCode ?? -1;
  });
}

/**
 * Runs in a worker, because the handshakes would stall the other clients.
 * @param closesExcess whether the node closes excess connections instead of leaving them in the backlog
 */
export async function offerTlsClients(
  port: number,
  ca: string,
  total: number,
  closesExcess: boolean,
): Promise<Outcomes> {
  const worker = new Worker(new URL('./tls-clients.ts', import.meta.url), {
    workerData: { port, ca, total, closesExcess },
  });
  const [outcomes] = await once(worker, 'message');
  return outcomes as Outcomes;
}
