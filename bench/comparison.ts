/**
 * Compares the broker with a baseline commit or a bare program (a minimal C server in `limits/`) under the
 * same load. The two run in alternating rounds so that background noise affects both equally.
 */
import { type LoadOptions, type LoadReport, measureLoad, median, type Server } from './harness.ts';

/** Results of one side of a comparison. `cost` is CPU seconds per unit of work (byte or response). */
export interface SideResult {
  readonly cost: number;
  readonly p50Us: number;
  readonly p99Us: number;
  /** Units per second of wall-clock time. */
  readonly rate: number;
}

/** The medians of both sides, and the median of the per-round cost ratios. */
export interface Comparison {
  readonly broker: SideResult;
  readonly other: SideResult;
  readonly ratio: number;
}

/** A server and the load to run against it. */
export interface Contender {
  readonly server: Server;
  readonly load: LoadOptions;
  /** Extracts the units of work (bytes or responses) from a load report. */
  readonly units: (report: LoadReport) => number;
}

/** Rounds per side. Override with `npm run bench -- --rounds=15`. */
const ROUNDS = Number(process.env.ODRADEK_BENCH_TURNS ?? 5);
const WARM_UP_SECONDS = 1;

/** Measures both sides once per round, alternating which one runs first. */
export async function compare(broker: Contender, other: Contender): Promise<Comparison> {
  for (const { server, load } of [broker, other])
    await measureLoad(server, { ...load, seconds: WARM_UP_SECONDS });
  const brokerResults: SideResult[] = [];
  const otherResults: SideResult[] = [];
  const ratios: number[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    const otherResultIfFirst = round % 2 === 0 ? null : await measureSide(other);
    const brokerResult = await measureSide(broker);
    const otherResult = otherResultIfFirst ?? (await measureSide(other));
    brokerResults.push(brokerResult);
    otherResults.push(otherResult);
    ratios.push(brokerResult.cost / otherResult.cost);
  }
  return { broker: medians(brokerResults), other: medians(otherResults), ratio: median(ratios) };
}

async function measureSide({ server, load, units }: Contender): Promise<SideResult> {
  const report = await measureLoad(server, load);
  const count = units(report);
  return {
    cost: report.cpuSeconds / count,
    p50Us: report.p50Us,
    p99Us: report.p99Us,
    rate: count / report.seconds,
  };
}

function medians(sides: readonly SideResult[]): SideResult {
  return {
    cost: median(sides.map(({ cost }) => cost)),
    p50Us: median(sides.map(({ p50Us }) => p50Us)),
    p99Us: median(sides.map(({ p99Us }) => p99Us)),
    rate: median(sides.map(({ rate }) => rate)),
  };
}
