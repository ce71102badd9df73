/** Measures startup time and idle memory usage. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { median, ROOT, type Row, residentBytes, startBroker, withDirectory } from '../harness.ts';

const MAX_FIRST_RESPONSE_MS = 150;
const MAX_HELP_MS = 100;
const MAX_IDLE_BYTES = 80e6;
const RUNS = 7;

/**
 * Reports the time to the first response on a fresh directory and after a clean shutdown, the run time of
 * `--help`, and idle memory.
 */
export async function startRows(): Promise<Row[]> {
  const freshStartsMs: number[] = [];
  const restartsMs: number[] = [];
  const idleBytes: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    await withDirectory(async (directory) => {
      const first = await startBroker(directory);
      freshStartsMs.push(first.firstResponseMs);
      // Sample idle memory only once, because it takes seconds to settle.
      if (run === 0) await sleep(3000);
      if (run === 0) idleBytes.push(residentBytes(first.pid));
      await first.stop();
      const second = await startBroker(directory);
      restartsMs.push(second.firstResponseMs);
      await second.stop();
    });
  }
  const helpRunsMs: number[] = [];
  for (let run = 0; run < RUNS; run++) {
    const started = performance.now();
    spawnSync(process.execPath, [join(ROOT, 'dist/odradek.mjs'), '--help']);
    helpRunsMs.push(performance.now() - started);
  }
  return [
    limitRow('first response, fresh directory', median(freshStartsMs), MAX_FIRST_RESPONSE_MS, 'ms'),
    limitRow('first response, after a clean shutdown', median(restartsMs), MAX_FIRST_RESPONSE_MS, 'ms'),
    limitRow('--help', median(helpRunsMs), MAX_HELP_MS, 'ms'),
    limitRow('idle, RSS', median(idleBytes) / 1e6, MAX_IDLE_BYTES / 1e6, 'MB'),
  ];
}

function limitRow(label: string, value: number, limit: number, unit: string): Row {
  return {
    label,
    measured: `${value.toFixed(0)} ${unit}`,
    reference: `at most ${limit} ${unit}`,
    ratio: value <= limit ? 'met' : 'MISSED',
  };
}
