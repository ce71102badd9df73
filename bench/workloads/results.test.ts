import assert from 'node:assert/strict';
import test from 'node:test';
import type { Workload } from './catalog.ts';
import type { Measurement } from './measure.ts';
import { workloadReport } from './results.ts';

const FIXED: Workload = {
  name: 'fixed',
  label: 'fixed',
  partitions: 1,
  keys: 'none',
  recordsPerSecond: 1_000,
};
const UNLIMITED = { ...FIXED, name: 'unlimited', label: 'unlimited', recordsPerSecond: 0 };

function measurement(cpuUs: readonly number[], p99Ms: number, isWarm = true): Measurement {
  return {
    isWarm,
    rounds: cpuUs.map((us) => ({
      cpuUs: us,
      busiestThreadPercent: 90,
      recordsPerSecond: 1_000,
      p50Ms: 2,
      p99Ms,
    })),
  };
}

test('the report pairs rounds, and marks missed targets and unfinished warm-ups', () => {
  const { cells, summary } = workloadReport(
    [
      {
        workload: FIXED,
        nodes: 1,
        odradek: measurement([3, 8, 2], 6),
        reference: measurement([10, 20, 20], 10),
      },
      {
        workload: UNLIMITED,
        nodes: 3,
        odradek: measurement([5], 90),
        reference: measurement([10], 100, false),
      },
    ],
    'Kafka',
  );
  assert.deepEqual(
    cells.slice(1).map((row) => row.join(' | ')),
    [
      'fixed | 1 | 3.0 / 20.0 | 0.30× (0.10 to 0.40) | 90 / 90 | 1,000 / 1,000 | 2.0 / 2.0 | 6.0 / 10.0 | 0.60× (0.60 to 0.60) MISSED',
      'unlimited (NOT WARM: Kafka) | 3 | 5.0 / 10.0 | 0.50× (0.50 to 0.50) MISSED | 90 / 90 | 1,000 / 1,000, 1.00× (1.00 to 1.00) | 2.0 / 2.0 | 90.0 / 100.0 | ',
    ],
  );
  assert.match(summary ?? '', /CPU per record: 0\.30× to 0\.50×.*\n.*p99 latency: 0\.60× to 0\.60×/);
});

test('a workload can have its own CPU target', () => {
  const result = {
    workload: { ...FIXED, maxCpuRatio: 0.7 },
    nodes: 1,
    odradek: measurement([6], 1),
    reference: measurement([10], 10),
  };
  const [label, , , ratio] = workloadReport([result], 'Kafka').cells[1] ?? [];
  assert.deepEqual([label, ratio], ['fixed, target ≤ 0.7×', '0.60× (0.60 to 0.60)']);
});
