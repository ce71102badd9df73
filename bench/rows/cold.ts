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
  loadBeside,
  logFiles,
  median,
  type Row,
  type Server,
  startBare,
  startBroker,
  stolenSeconds,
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
const PER_SECOND = 500;
/** Fetch rate of the fixed-rate reader. Each fetch reads `FETCH_BYTES`. */
const READS_PER_SECOND = 400;
/** Short enough that the reader never wraps around to data that it has already cached. */
const SECONDS = 1.5;
const ROUNDS = 11;
const WARM_SECONDS = 4;
const WARM_ROUNDS = 2;
/**
 * A round is retried if steal time exceeds this outside the full-speed phase, up to `MAX_RETRIES` times in
 * total.
 */
const MAX_STOLEN_SECONDS = 0.03;
const MAX_AGAIN = 15;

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
      const ours = starts.map((i) =>
        fetchFrame({ topicId, partition: 0, offset: i * batches * recordsPerBatch, maxBytes: FETCH_BYTES }),
      );
      const theirs = starts.map((i) => bareFetchFrame(i * FETCH_BYTES, FETCH_BYTES));
      const [writer, reader] = [await startBare('ingest', [directory]), await startBare('sendfile', [file])];
      servers.push(writer, reader);
      // Warm up the JIT at full speed. At the measured rate, V8 would keep compiling for the first minute.
      for (const frames of [[pacedFrame()], ours])
        await loadBeside(broker.port, { frames, connections: 8, seconds: WARM_SECONDS, discard: 1 });
      for (let i = 0; i < WARM_ROUNDS; i++)
        await round({ file, writer: broker, reader: broker, frames: ours });
      const found: Found = { broker: [], bare: [] };
      const again = { left: MAX_AGAIN };
      for (let i = 0; i < ROUNDS; i++) {
        found.broker.push(await undisturbed(again, { file, writer: broker, reader: broker, frames: ours }));
        found.bare.push(await undisturbed(again, { file, writer, reader, frames: theirs }));
      }
      return rowsOf(found);
    } finally {
      for (const server of servers.reverse()) await server.stop();
    }
  });
}

interface Side {
  readonly file: string;
  readonly writer: Server;
  readonly reader: Server;
  /** The reader's fetch requests. */
  readonly frames: readonly Buffer[];
}

/** Results of running the producer and a reader concurrently. */
interface Beside {
  readonly producer: LoadReport;
  readonly reader: LoadReport;
  /** Longest event loop stall; 0 for a bare program. */
  readonly stallMs: number;
  readonly stolenSeconds: number;
}

interface Round {
  readonly alone: LoadReport;
  readonly aloneStallMs: number;
  /** Results with the fixed-rate reader; `full` has those with the full-speed reader. */
  readonly paced: Beside;
  readonly full: Beside;
  /** Steal time during the producer-only and fixed-rate phases. */
  readonly stolenSeconds: number;
}

interface Found {
  readonly broker: Round[];
  readonly bare: Round[];
}

/** Retries a round until its steal time is acceptable or the retries are exhausted. */
async function undisturbed(again: { left: number }, side: Side): Promise<Round> {
  for (;;) {
    const found = await round(side);
    if (found.stolenSeconds <= MAX_STOLEN_SECONDS || again.left === 0) return found;
    again.left--;
  }
}

async function round(side: Side): Promise<Round> {
  const stolen = stolenSeconds();
  await stallMs(side);
  const alone = await produceAtPace(side.writer, SECONDS);
  const aloneStallMs = await stallMs(side);
  const paced = await besideReader(side, { rate: READS_PER_SECOND });
  const found = { alone, aloneStallMs, paced, stolenSeconds: stolenSeconds() - stolen };
  return { ...found, full: await besideReader(side, { depth: 2 }) };
}

/** Returns the longest event loop stall since the previous call. */
async function stallMs({ writer, reader }: Side): Promise<number> {
  return writer === reader ? (await writer.loop()).longestStallMs : 0;
}

async function besideReader(side: Side, pace: Pick<LoadOptions, 'rate' | 'depth'>): Promise<Beside> {
  const { file, frames, writer } = side;
  evictFiles([file]);
  await stallMs(side);
  const stolen = stolenSeconds();
  const [producer, reader] = await Promise.all([
    produceAtPace(writer, SECONDS),
    loadBeside(side.reader.port, {
      frames,
      connections: 1,
      seconds: SECONDS,
      answers: frames.length,
      discard: 1,
      idle: 1,
      ...pace,
    }),
  ]);
  return { producer, reader, stallMs: await stallMs(side), stolenSeconds: stolenSeconds() - stolen };
}

async function produceAtPace(server: Server, seconds: number): Promise<LoadReport> {
  return await loadBeside(server.port, {
    frames: [pacedFrame()],
    connections: 4,
    rate: PER_SECOND,
    seconds,
  });
}

function pacedFrame(): Buffer {
  return produceFrame('paced', 0, batchOfSize(PACED_BATCH_BYTES, 1024).batch);
}

function rowsOf({ broker, bare }: Found): Row[] {
  const pace = `${((READS_PER_SECOND * FETCH_BYTES) / 1e6).toFixed(0)} MB/s`;
  return [
    ownRow(broker, 'full', 'at full speed'),
    bareRow(bare, 'full'),
    ownRow(broker, 'paced', `at ${pace}`),
    bareRow(bare, 'paced'),
    {
      what: 'the cold reader at full speed',
      measured: `${rate(broker).toFixed(0)} MB/s`,
      beside: `bare sendfile ${rate(bare).toFixed(0)} MB/s`,
      ratio: '',
    },
    {
      what: 'time for which the host stopped the processors, at full speed',
      measured: stoppedText(broker, 'full'),
      beside: `bare ${stoppedText(bare, 'full')}; at ${pace} ${stoppedText(broker, 'paced')}`,
      ratio: '',
    },
  ];
}

type Pace = 'paced' | 'full';

function ownRow(rounds: readonly Round[], pace: Pace, how: string): Row {
  const grown = growth(rounds, pace);
  const stall = median(rounds.map((round) => round[pace].stallMs));
  const aloneStall = median(rounds.map((round) => round.aloneStallMs));
  return {
    what: `producer at ${PER_SECOND}/s, p99 beside a cold reader ${how}`,
    measured: latencyText(rounds.map((round) => round[pace].producer)),
    beside: `alone ${latencyText(rounds.map((round) => round.alone))}`,
    ratio: `${grown.toFixed(2)}×`,
    stall: `${stall.toFixed(1)} ms (alone ${aloneStall.toFixed(1)} ms)`,
  };
}

function bareRow(rounds: readonly Round[], pace: Pace): Row {
  return {
    what: 'the same, two bare programs',
    measured: latencyText(rounds.map((round) => round[pace].producer)),
    beside: `alone ${latencyText(rounds.map((round) => round.alone))}`,
    ratio: `${growth(rounds, pace).toFixed(2)}×`,
  };
}

/** Returns the median factor by which the reader increases the producer's p99. */
function growth(rounds: readonly Round[], pace: Pace): number {
  return median(rounds.map((round) => round[pace].producer.p99Us / round.alone.p99Us));
}

function latencyText(reports: readonly LoadReport[]): string {
  const p99 = median(reports.map((report) => report.p99Us));
  const p50 = median(reports.map((report) => report.p50Us));
  return `${p99.toFixed(0)} µs (p50 ${p50.toFixed(0)} µs)`;
}

function rate(rounds: readonly Round[]): number {
  return median(rounds.map(({ full: { reader } }) => reader.receivedBytes / 1e6 / reader.seconds));
}

/** Formats steal time as a percentage of total CPU time across all rounds. */
function stoppedText(rounds: readonly Round[], pace: Pace): string {
  let stolen = 0;
  for (const round of rounds) stolen += round[pace].stolenSeconds;
  return `${((100 * stolen) / (rounds.length * SECONDS * availableParallelism())).toFixed(1)} %`;
}
