/**
 * Measures creation, shutdown and startup (clean and unclean) with many partitions, and compares recovery of
 * a large log with a bare program that verifies the same files.
 */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  sendRequest,
  bareProgram,
  cpuSeconds,
  logBytes,
  logFiles,
  median,
  type Row,
  residentBytes,
  type Server,
  startBroker,
  withDirectory,
} from '../harness.ts';
import { batchOfSize, produceErrorCode, produceFrame } from '../requests.ts';
import { createTopic, fillTopic } from '../topics.ts';

/** Target time to the first response with 1,000 partitions after a clean shutdown. */
const MAX_FIRST_RESPONSE_MS = 300;
const PARTITIONS_PER_TOPIC = 1000;
const RUNS = 3;
const RECORD_BYTES = 200;
const LOG_BYTES = 800e6;
const BATCH_BYTES = 16_384;
const SETTLE_MS = 300;
/** The broker is considered idle if it uses less CPU time than this within `SETTLE_MS`. */
const IDLE_CPU_SECONDS = 0.02;

export async function partitionRows(): Promise<Row[]> {
  return [
    ...(await partitionCountRows(1000)),
    ...(await partitionCountRows(10_000)),
    ...(await recoveryRows()),
  ];
}

async function partitionCountRows(partitions: number): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const name = `${partitions.toLocaleString('en')} partitions`;
    const first = await startBroker(directory, { watchLoop: true });
    await first.takeLoopReport();
    const creationMs = await timed(async () => {
      for (let i = 0; i < partitions / PARTITIONS_PER_TOPIC; i++)
        await createTopic(first, `topic${i}`, PARTITIONS_PER_TOPIC);
    });
    const { longestStallMs } = await first.takeLoopReport();
    await waitUntilIdle(first);
    const bytes = residentBytes(first.pid);
    const shutdownTimesMs = [await timed(() => first.stop())];
    const cleanStartupsMs: number[] = [];
    const firstWritesMs: number[] = [];
    const uncleanStartupsMs: number[] = [];
    for (let run = 0; run < RUNS; run++) {
      const second = await startBroker(directory);
      cleanStartupsMs.push(second.firstResponseMs);
      firstWritesMs.push(second.firstResponseMs + (await timed(() => produceOneRecord(second))));
      await waitUntilIdle(second);
      await kill(second);
      const third = await startBroker(directory);
      uncleanStartupsMs.push(third.firstResponseMs);
      await waitUntilIdle(third);
      shutdownTimesMs.push(await timed(() => third.stop()));
    }
    const hasLimit = partitions === 1000;
    return [
      row(`${name}, creation`, `${creationMs.toFixed(0)} ms`, { stall: `${longestStallMs.toFixed(1)} ms` }),
      row(`${name}, RSS`, `${(bytes / 1e6).toFixed(0)} MB`),
      row(`${name}, first response after a clean shutdown`, `${median(cleanStartupsMs).toFixed(0)} ms`, {
        reference: hasLimit ? `at most ${MAX_FIRST_RESPONSE_MS} ms` : '',
        ratio: !hasLimit ? '' : median(cleanStartupsMs) <= MAX_FIRST_RESPONSE_MS ? 'met' : 'MISSED',
      }),
      row(
        `${name}, first record acknowledged after a clean shutdown`,
        `${median(firstWritesMs).toFixed(0)} ms`,
      ),
      row(`${name}, first response after kill -9`, `${median(uncleanStartupsMs).toFixed(0)} ms`),
      row(`${name}, shutdown`, `${median(shutdownTimesMs).toFixed(0)} ms`),
    ];
  });
}

/**
 * Compares the recovery time that the broker logs with that of the bare program. Both read from the page
 * cache.
 */
async function recoveryRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const first = await startBroker(directory);
    await createTopic(first, 'large', 1);
    await fillTopic(first, 'large', BATCH_BYTES, LOG_BYTES);
    await first.stop();
    const brokerRates: number[] = [];
    const bareRates: number[] = [];
    for (let run = 0; run < RUNS; run++) {
      await kill(await startBroker(directory));
      const bytes = logBytes(directory, 'large-0');
      // Only batch headers are checked below the recovery point. Remove the checkpoint to force full
      // validation.
      spawnSync('rm', [`${directory}/recovery-point-offset-checkpoint`]);
      const logFile = `${directory}/bench-log`;
      const recovered = await startBroker(directory, { logFile });
      await recovered.stop();
      const match = /"checkedBytes":(\d+),"tookMs":(\d+)/.exec(readFileSync(logFile, 'utf8'));
      if (Number(match?.[1]) !== bytes)
        throw new Error(`recovery checked only ${match?.[1]} of ${bytes} bytes`);
      brokerRates.push(bytes / (Number(match?.[2]) / 1000));
      const input = `${logFiles(directory, 'large-0').join('\n')}\n`;
      const check = spawnSync(bareProgram('recover'), { input, encoding: 'utf8' });
      if (check.status !== 0) throw new Error(`recover failed: ${check.stderr}`);
      const { seconds } = JSON.parse(check.stdout) as { readonly seconds: number };
      bareRates.push(bytes / seconds);
    }
    const [brokerRate, bareRate] = [median(brokerRates), median(bareRates)];
    return [
      row('recovery of one log, validation throughput', `${gigabytes(brokerRate)} GB/s`, {
        reference: `bare program ${gigabytes(bareRate)} GB/s`,
        ratio: `${(bareRate / brokerRate).toFixed(2)}× as long`,
      }),
    ];
  });
}

/** Produces one record to the last partition of the first topic. */
async function produceOneRecord({ port }: Server): Promise<void> {
  const { batch } = batchOfSize(RECORD_BYTES, RECORD_BYTES);
  const response = await sendRequest(port, produceFrame('topic0', PARTITIONS_PER_TOPIC - 1, batch, -1));
  const errorCode = response === null ? -1 : produceErrorCode(response);
  if (errorCode !== 0) throw new Error(`the record was rejected with error code ${errorCode}`);
}

function row(label: string, measured: string, extra: Partial<Row> = {}): Row {
  return { label, measured, reference: '', ratio: '', ...extra };
}

function gigabytes(bytesPerSecond: number): string {
  return (bytesPerSecond / 1e9).toFixed(2);
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const started = performance.now();
  await action();
  return performance.now() - started;
}

/** Waits until background work has finished, judging by the broker's CPU usage. */
async function waitUntilIdle(broker: Server): Promise<void> {
  for (let before = cpuSeconds(broker.pid); ;) {
    await sleep(SETTLE_MS);
    const after = cpuSeconds(broker.pid);
    if (after - before < IDLE_CPU_SECONDS) return;
    before = after;
  }
}

async function kill(broker: Server): Promise<void> {
  process.kill(broker.pid, 'SIGKILL');
  await broker.stop();
}
