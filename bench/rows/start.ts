/** Measures startup time and idle memory usage, against fixed limits or a baseline commit. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median, ROOT, type Row, residentBytes, startBroker, withDirectory } from '../harness.ts';

const ROUNDS = Number(process.env['ODRADEK_BENCH_TURNS'] ?? 7);
/** Time for memory usage to settle after startup. */
const SETTLE_MS = 3_000;

const MEASURES = [
  { key: 'freshStartMs', label: 'first response, fresh directory', limit: 150, unit: 'ms' },
  { key: 'restartMs', label: 'first response, after a clean shutdown', limit: 150, unit: 'ms' },
  { key: 'helpMs', label: '--help', limit: 100, unit: 'ms' },
  { key: 'idleMegabytes', label: 'idle, RSS', limit: 80, unit: 'MB' },
] as const;

type Sample = Record<(typeof MEASURES)[number]['key'], number>;

/**
 * Reports the time to the first response on a fresh directory and after a clean shutdown, the run time of
 * `--help`, and idle memory.
 * @param baseline checkout to compare against instead of the limits
 */
export async function startRows(baseline?: string): Promise<Row[]> {
  const current = { checkout: ROOT, samples: new Array<Sample>() };
  const other = baseline === undefined ? null : { checkout: baseline, samples: new Array<Sample>() };
  const sides = other === null ? [current] : [current, other];
  // The first run of a build compiles it and stores the code for later runs.
  for (const { checkout } of sides) await measure(checkout);
  for (let round = 0; round < ROUNDS; round++)
    for (const { checkout, samples } of round % 2 === 0 ? sides : sides.toReversed())
      samples.push(await measure(checkout));
  return MEASURES.map(({ key, label, limit, unit }) => {
    const values = current.samples.map((sample) => sample[key]);
    const measured = `${median(values).toFixed(0)} ${unit}`;
    if (other === null) {
      const ratio = median(values) <= limit ? 'met' : 'MISSED';
      return { label, measured, reference: `target ≤ ${limit} ${unit}`, ratio };
    }
    const references = other.samples.map((sample) => sample[key]);
    const ratios = references.map((reference, round) => (values[round] as number) / reference);
    const reference = `baseline ${median(references).toFixed(0)} ${unit}`;
    return { label, measured, reference, ratio: `${median(ratios).toFixed(2)}×` };
  });
}

function measure(checkout: string): Promise<Sample> {
  return withDirectory(async (directory) => {
    const first = await startBroker(directory, { checkout });
    await sleep(SETTLE_MS);
    const idleMegabytes = residentBytes(first.pid) / 1e6;
    await first.stop();
    const second = await startBroker(directory, { checkout });
    await second.stop();
    const helpStartedMs = performance.now();
    spawnSync(process.execPath, [join(checkout, 'dist/odradek.mjs'), '--help']);
    const helpMs = performance.now() - helpStartedMs;
    return { freshStartMs: first.firstResponseMs, restartMs: second.firstResponseMs, helpMs, idleMegabytes };
  });
}
