/** Measures loading and writing the metadata snapshot of a large cluster. */
import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import type { ReplayReport } from '../metadata-replay.ts';
import { ROOT, type Row, withDirectory } from '../harness.ts';

const HEAP_MB = 6000;
const SHAPES = [
  { topics: 1_000, partitionsPerTopic: 100 },
  { topics: 10_000, partitionsPerTopic: 100 },
] as const;

/** Uses a 300-broker cluster with 100,000 and 1,000,000 partitions, at replication factor 3. */
export async function metadataRows(): Promise<Row[]> {
  const rows: Row[] = [];
  for (const shape of SHAPES) {
    const report = await withDirectory((directory) =>
      Promise.resolve(replay(join(directory, 'snapshot'), shape)),
    );
    const { partitions, fileBytes, loaded, longestStepMs, snapshotMs, started } = report;
    const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(0)} MB`;
    const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
    const count = partitions.toLocaleString('en');
    rows.push({
      label: `load ${count} partitions from a snapshot of ${megabytes(fileBytes)}`,
      measured: `${seconds(loaded.ms)}, ${megabytes(loaded.heapBytes)} of heap`,
      reference:
        `longest step ${longestStepMs.toFixed(1)} ms, longest GC pause ` +
        `${loaded.longestPauseMs.toFixed(1)} ms (total ${seconds(loaded.pausesMs)}); snapshot write ` +
        `${seconds(snapshotMs)}`,
      ratio: '',
      stall: `${loaded.longestStallMs.toFixed(0)} ms`,
    });
    rows.push({
      label: `start a node in a cluster of ${count} partitions`,
      measured: `${seconds(started.ms)}, ${megabytes(started.heapBytes)} of heap`,
      reference: `longest GC pause ${started.longestPauseMs.toFixed(1)} ms (total ${seconds(started.pausesMs)})`,
      ratio: '',
      stall: `${started.longestStallMs.toFixed(0)} ms`,
    });
  }
  return rows;
}

function replay(path: string, shape: (typeof SHAPES)[number]): ReplayReport {
  const script = join(ROOT, 'bench/metadata-replay.ts');
  const flags = ['--expose-gc', `--max-old-space-size=${HEAP_MB}`];
  const args = [...flags, script, path, String(shape.topics), String(shape.partitionsPerTopic)];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    timeout: 300_000,
  });
  if (status !== 0) throw new Error(`the metadata replay exited with code ${status}: ${stderr}`);
  return JSON.parse(stdout) as ReplayReport;
}
