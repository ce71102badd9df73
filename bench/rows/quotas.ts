/**
 * Measures how much a "greedy" client, which produces as fast as its quota allows, affects the latency of
 * other clients' small Produce requests.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterClientQuotas } from '../../src/client/admin/client-quotas.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { ProduceRequest } from '../../src/protocol/messages/produce.ts';
import {
  type LoadReport,
  logBytes,
  runLoad,
  median,
  type Row,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { batchOfSize, produceFrame } from '../requests.ts';
import { createTopic } from '../topics.ts';

const GREEDY = 'greedy';
const GREEDY_CONNECTIONS = 8;
const GREEDY_BATCH_BYTES = 1 << 20;
const QUOTA_BYTES_PER_SECOND = 10e6;
const SMALL_BATCH_BYTES = 200;
const SMALL_REQUESTS_PER_SECOND = 1000;
const SMALL_CONNECTIONS = 16;
const ROUNDS = Number(process.env.ODRADEK_BENCH_TURNS ?? 3);
/**
 * The quota window: `quota.window.num` samples of one second. A measurement lasts one window, because a
 * throttled client's rate varies within it.
 */
const WINDOW_SECONDS = 11;
/**
 * An idle client may use a window's quota in one burst. The measurement starts once that has left the window.
 */
const BURST_SECONDS = WINDOW_SECONDS + 2;
const WARM_UP_SECONDS = 5;
/** Maximum factor by which the other clients' p99 may increase. */
const MAX_RATIO = 1.2;

/** Reports the other clients' p99 with and without the greedy client. */
export async function quotasRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory);
    try {
      await createTopic(broker, 'small', 1);
      await createTopic(broker, GREEDY, GREEDY_CONNECTIONS);
      await setGreedyQuota(broker);
      await runSmallProducers(broker, WARM_UP_SECONDS);
      const rounds: { alone: LoadReport; withGreedy: LoadReport; greedyBytesPerSecond: number }[] = [];
      for (let round = 0; round < ROUNDS; round++) {
        const alone = await runSmallProducers(broker, WINDOW_SECONDS);
        const greedy = runGreedyProducer(broker, BURST_SECONDS + WINDOW_SECONDS + 1);
        await sleep(BURST_SECONDS * 1000);
        const bytesBefore = greedyBytes(directory);
        const withGreedy = await runSmallProducers(broker, WINDOW_SECONDS);
        const greedyBytesPerSecond = (greedyBytes(directory) - bytesBefore) / withGreedy.seconds;
        rounds.push({ alone, withGreedy, greedyBytesPerSecond });
        await greedy;
      }
      const ratio = median(rounds.map(({ alone, withGreedy }) => withGreedy.p99Us / alone.p99Us));
      const p99 = (side: 'alone' | 'withGreedy') =>
        median(rounds.map((round) => round[side].p99Us)).toFixed(0);
      const greedy = median(rounds.map(({ greedyBytesPerSecond }) => greedyBytesPerSecond)) / 1e6;
      return [
        {
          label: `p99 of ${SMALL_REQUESTS_PER_SECOND} small produce requests/s while another client is throttled to ${QUOTA_BYTES_PER_SECOND / 1e6} MB/s (achieved ${greedy.toFixed(0)} MB/s)`,
          measured: `${p99('withGreedy')} µs`,
          reference: `alone ${p99('alone')} µs`,
          ratio: `${ratio.toFixed(2)}× ${ratio <= MAX_RATIO ? 'met' : 'MISSED'}`,
        },
      ];
    } finally {
      await broker.stop();
    }
  });
}

function greedyBytes(directory: string): number {
  let bytes = 0;
  for (let partition = 0; partition < GREEDY_CONNECTIONS; partition++)
    bytes += logBytes(directory, `${GREEDY}-${partition}`);
  return bytes;
}

async function runSmallProducers(broker: Server, seconds: number): Promise<LoadReport> {
  const { batch } = batchOfSize(SMALL_BATCH_BYTES, SMALL_BATCH_BYTES);
  const frames = [produceFrame('small', 0, batch)];
  return await runLoad(broker.port, {
    frames,
    connections: SMALL_CONNECTIONS,
    rate: SMALL_REQUESTS_PER_SECOND,
    seconds,
  });
}

async function runGreedyProducer(broker: Server, seconds: number): Promise<LoadReport> {
  const { batch } = batchOfSize(GREEDY_BATCH_BYTES, 1024);
  const frames = Array.from({ length: GREEDY_CONNECTIONS }, (_, index) => {
    const topicData = [{ name: GREEDY, partitionData: [{ index, records: batch }] }];
    const body = { transactionalId: null, acks: 1, timeoutMs: 30_000, topicData };
    return Buffer.concat(encodeRequest({ request: ProduceRequest }, 12, 1, GREEDY, body) as Buffer[]);
  });
  return await runLoad(broker.port, { frames, connections: GREEDY_CONNECTIONS, seconds });
}

async function setGreedyQuota(broker: Server): Promise<void> {
  const ports = createPorts();
  const admin = new Admin(ports, { bootstrap: [`127.0.0.1:${broker.port}`] });
  try {
    await alterClientQuotas(admin, { 'client-id': GREEDY }, { producer_byte_rate: QUOTA_BYTES_PER_SECOND });
  } finally {
    admin.close();
    await new Promise<void>((done) => ports.network.shutdown(done));
    await new Promise<void>((done) => ports.disk.close(done));
  }
}
