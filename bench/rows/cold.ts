/**
 * Measures how much a consumer reading cold data from disk affects the latency of a fixed-rate producer. The
 * baseline is two independent bare programs, which shows the interference caused by the CPUs, device and page
 * cache alone.
 *
 * Real clients run on separate machines and do not compete with the broker for CPU. To approximate that, the
 * producer client, which needs only microseconds per request, runs at real-time priority where permitted, and
 * the consumer client runs at idle priority.
 *
 * The consumer runs both at full speed and at a fixed rate. Some hosts suspend a virtual machine that reaches
 * its CPU limit, so one row reports steal time. A round with steal time outside the full-speed phase is
 * retried.
 */
import { availableParallelism } from 'node:os';
import {
  evictFiles,
  type LoadOptions,
  type LoadReport,
  runLoad,
  logFiles,
  median,
  type Row,
  type Server,
  startBare,
  startBroker,
  stealSeconds,
  withDirectory,
} from '../harness.ts';
import { bareFetchFrame, batchOfSize, fetchFrame, produceFrame } from '../requests.ts';
import { createTopic, fillTopic } from '../topics.ts';

const BATCH_BYTES = 64 * 1024;
const FETCH_BYTES = 1024 * 1024;
/** Must fit in one segment, because the bare reader serves a single file. */
const DATA_BYTES = 1.875 * 2 ** 30;
const SEGMENT_BYTES = 2 ** 31 - 1;
const PACED_BATCH_BYTES = 4096;
const PRODUCES_PER_SECOND = 500;
/** Fetch rate of the fixed-rate reader. Each fetch reads `FETCH_BYTES`. */
const READS_PER_SECOND = 400;
/**
 * Duration of each phase. A reader stops earlier if it reaches the end of the data, so it never rereads
 * cached data.
 */
const SECONDS = 1.5;
const ROUNDS = 11;
const WARM_UP_SECONDS = 4;
const WARM_UP_ROUNDS = 2;
/**
 * A round is retried if steal time exceeds this outside the full-speed phase, up to `MAX_RETRIES` times in
 * total.
 */
const MAX_STEAL_SECONDS = 0.03;
const MAX_RETRIES = 15;

/**
 * Reports the producer's p99 with and without a reader, for the broker and the bare programs, as well as
 * reader throughput and steal time.
 */
export async function coldRows(): Promise<Row[]> {
  return await withDirectory(async (directory) => {
    const broker = await startBroker(directory, { watchLoop: true });
    const servers = [broker];
    try {
      const topicId = await createTopic(broker, 'old', 1, { 'segment.bytes': String(SEGMENT_BYTES) });
      await createTopic(broker, 'paced', 1);
      const recordsPerBatch = await fillTopic(broker, 'old', BATCH_BYTES, DATA_BYTES);
      const [file] = logFiles(directory, 'old-0') as [string];
      const batches = FETCH_BYTES / BATCH_BYTES;
      const starts = Array.from({ length: DATA_BYTES / FETCH_BYTES }, (_, i) => i);
      const brokerFrames = starts.map((i) =>
        fetchFrame({ topicId, partition: 0, offset: i * batches * recordsPerBatch, maxBytes: FETCH_BYTES }),
      );
      const bareFrames = starts.map((i) => bareFetchFrame(i * FETCH_BYTES, FETCH_BYTES));
      const [writer, reader] = [await startBare('ingest', [directory]), await startBare('sendfile', [file])];
      servers.push(writer, reader);
      // Warm up the JIT at full speed. At the measured rate, V8 would keep compiling for the first minute.
      for (const frames of [[pacedFrame()], brokerFrames])
        await runLoad(broker.port, { frames, connections: 8, seconds: WARM_UP_SECONDS, discard: 1 });
      for (let i = 0; i < WARM_UP_ROUNDS; i++)
        await round({ file, writer: broker, reader: broker, frames: brokerFrames });
      const results: Results = { broker: [], bare: [] };
      const retries = { remaining: MAX_RETRIES };
      for (let i = 0; i < ROUNDS; i++) {
        results.broker.push(
          await roundWithRetries(retries, { file, writer: broker, reader: broker, frames: brokerFrames }),
        );
        results.bare.push(await roundWithRetries(retries, { file, writer, reader, frames: bareFrames }));
      }
      return rowsOf(results);
    } finally {
      for (const server of servers.reverse()) await server.stop();
    }
  });
}

/** The servers under test. The broker is both `writer` and `reader`; the baseline uses two bare programs. */
interface Setup {
  readonly file: string;
  readonly writer: Server;
  readonly reader: Server;
  /** The reader's fetch requests. */
  readonly frames: readonly Buffer[];
}

/** Results of running the producer and a reader concurrently. */
interface ConcurrentResult {
  readonly producer: LoadReport;
  readonly reader: LoadReport;
  /** Longest event loop stall; 0 for a bare program. */
  readonly stallMs: number;
  readonly stealSeconds: number;
}

interface Round {
  readonly alone: LoadReport;
  readonly aloneStallMs: number;
  /** Results with the fixed-rate reader; `full` has those with the full-speed reader. */
  readonly paced: ConcurrentResult;
  readonly full: ConcurrentResult;
  /** Steal time during the producer-only and fixed-rate phases. */
  readonly stealSeconds: number;
}

interface Results {
  readonly broker: Round[];
  readonly bare: Round[];
}

/** Retries a round until its steal time is acceptable or the retries are exhausted. */
async function roundWithRetries(retries: { remaining: number }, setup: Setup): Promise<Round> {
  for (;;) {
    const result = await round(setup);
    if (result.stealSeconds <= MAX_STEAL_SECONDS || retries.remaining === 0) return result;
    retries.remaining--;
  }
}

/** Runs the producer alone, then with the fixed-rate reader, then with the full-speed reader. */
async function round(setup: Setup): Promise<Round> {
  const steal = stealSeconds();
  // Discard the stalls from before this round.
  await stallMs(setup);
  const alone = await produceAtFixedRate(setup.writer, SECONDS);
  const aloneStallMs = await stallMs(setup);
  const paced = await runWithReader(setup, { rate: READS_PER_SECOND });
  const partial = { alone, aloneStallMs, paced, stealSeconds: stealSeconds() - steal };
  return { ...partial, full: await runWithReader(setup, { depth: 2 }) };
}

/**
 * Returns the longest event loop stall since the previous call and resets it. Always 0 for the bare programs.
 */
async function stallMs({ writer, reader }: Setup): Promise<number> {
  return writer === reader ? (await writer.takeLoopReport()).longestStallMs : 0;
}

async function runWithReader(
  setup: Setup,
  pace: Pick<LoadOptions, 'rate' | 'depth'>,
): Promise<ConcurrentResult> {
  const { file, frames, writer } = setup;
  evictFiles([file]);
  await stallMs(setup);
  const steal = stealSeconds();
  const [producer, reader] = await Promise.all([
    produceAtFixedRate(writer, SECONDS),
    runLoad(setup.reader.port, {
      frames,
      connections: 1,
      seconds: SECONDS,
      responses: frames.length,
      discard: 1,
      idle: 1,
      ...pace,
    }),
  ]);
  return { producer, reader, stallMs: await stallMs(setup), stealSeconds: stealSeconds() - steal };
}

async function produceAtFixedRate(server: Server, seconds: number): Promise<LoadReport> {
  return await runLoad(server.port, {
    frames: [pacedFrame()],
    connections: 4,
    rate: PRODUCES_PER_SECOND,
    seconds,
  });
}

function pacedFrame(): Buffer {
  return produceFrame('paced', 0, batchOfSize(PACED_BATCH_BYTES, 1024).batch);
}

function rowsOf({ broker, bare }: Results): Row[] {
  const pace = `${((READS_PER_SECOND * FETCH_BYTES) / 1e6).toFixed(0)} MB/s`;
  return [
    brokerRow(broker, 'full', 'at full speed'),
    bareRow(bare, 'full'),
    brokerRow(broker, 'paced', `at ${pace}`),
    bareRow(bare, 'paced'),
    {
      label: 'cold reader throughput at full speed',
      measured: `${medianReaderRate(broker).toFixed(0)} MB/s`,
      reference: `bare sendfile ${medianReaderRate(bare).toFixed(0)} MB/s`,
      ratio: '',
    },
    {
      label: 'CPU steal time at full speed',
      measured: stealText(broker, 'full'),
      reference: `bare ${stealText(bare, 'full')}; at ${pace} ${stealText(broker, 'paced')}`,
      ratio: '',
    },
  ];
}

type Pace = 'paced' | 'full';

function brokerRow(rounds: readonly Round[], pace: Pace, paceLabel: string): Row {
  const factor = p99Increase(rounds, pace);
  const stall = median(rounds.map((round) => round[pace].stallMs));
  const aloneStall = median(rounds.map((round) => round.aloneStallMs));
  return {
    label: `producer at ${PRODUCES_PER_SECOND}/s, p99 with a concurrent cold reader ${paceLabel}`,
    measured: latencyText(rounds.map((round) => round[pace].producer)),
    reference: `alone ${latencyText(rounds.map((round) => round.alone))}`,
    ratio: `${factor.toFixed(2)}×`,
    stall: `${stall.toFixed(1)} ms (alone ${aloneStall.toFixed(1)} ms)`,
  };
}

function bareRow(rounds: readonly Round[], pace: Pace): Row {
  return {
    label: 'same load, bare reference programs',
    measured: latencyText(rounds.map((round) => round[pace].producer)),
    reference: `alone ${latencyText(rounds.map((round) => round.alone))}`,
    ratio: `${p99Increase(rounds, pace).toFixed(2)}×`,
  };
}

/** Returns the median factor by which the reader increases the producer's p99. */
function p99Increase(rounds: readonly Round[], pace: Pace): number {
  return median(rounds.map((round) => round[pace].producer.p99Us / round.alone.p99Us));
}

function latencyText(reports: readonly LoadReport[]): string {
  const p99 = median(reports.map((report) => report.p99Us));
  const p50 = median(reports.map((report) => report.p50Us));
  return `${p99.toFixed(0)} µs (p50 ${p50.toFixed(0)} µs)`;
}

function medianReaderRate(rounds: readonly Round[]): number {
  return median(rounds.map(({ full: { reader } }) => reader.receivedBytes / 1e6 / reader.seconds));
}

/** Formats steal time as a percentage of total CPU time across all rounds. */
function stealText(rounds: readonly Round[], pace: Pace): string {
  let steal = 0;
  for (const round of rounds) steal += round[pace].stealSeconds;
  return `${((100 * steal) / (rounds.length * SECONDS * availableParallelism())).toFixed(1)} %`;
}
