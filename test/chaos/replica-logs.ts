import { readFileSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { FastCompute } from '../../sim/virtual/compute.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../../src/records/batch.ts';
import type { History } from './history.ts';
import { type LoadedPartition, nameOf } from './readers.ts';

const compute = new FastCompute();

/** Where the replicas of a cluster are stored. */
export interface ReplicaLocations {
  readonly ids: readonly number[];
  readonly replicationFactor: number;
  readonly dataDirectoryOf: (id: number) => string;
}

/**
 * Compares the logs of all replicas batch by batch and reports differences to the history. The nodes must
 * have shut down cleanly.
 * @returns the number of batches, counting one replica per partition
 */
export function compareReplicas(
  { ids, replicationFactor, dataDirectoryOf }: ReplicaLocations,
  partitions: readonly Pick<LoadedPartition, 'topic' | 'partition'>[],
  history: History,
): number {
  let batchCount = 0;
  for (const partition of partitions) {
    const name = nameOf(partition);
    const replicas = ids
      .map((id) => ({ id, path: join(dataDirectoryOf(id), name) }))
      .filter(({ path }) => hasLog(path))
      .map(({ id, path }) => ({ id, batches: summarizeBatches(path) }));
    const [first, ...others] = replicas;
    if (first === undefined || replicas.length !== replicationFactor) {
      history.report('every replica has a log', `${name} has ${replicas.length} logs`);
      continue;
    }
    batchCount += first.batches.length;
    for (const { id, batches } of others) {
      const length = Math.max(batches.length, first.batches.length);
      const firstDifference = Array.from({ length }, (_, i) => i).find(
        (i) => batches[i] !== first.batches[i],
      );
      if (firstDifference === undefined) continue;
      const difference = `"${first.batches[firstDifference]}" on node ${first.id} and "${batches[firstDifference]}" on node ${id}`;
      history.report('all replicas are equal', `${name}, batch ${firstDifference}: ${difference}`);
    }
  }
  return batchCount;
}

function hasLog(path: string): boolean {
  try {
    return readdirSync(path).some((name) => name.endsWith('.log'));
  } catch {
    return false;
  }
}

/** Summarizes each batch of a log in one line. The CRC stands in for the contents. */
function summarizeBatches(path: string): string[] {
  const lines: string[] = [];
  for (const { view, isValid } of readBatches(path)) {
    const { baseOffset, endOffset, partitionLeaderEpoch, sizeBytes, crc } = view;
    lines.push(
      `offsets ${baseOffset}..${endOffset - 1}, epoch ${partitionLeaderEpoch}, ${sizeBytes} bytes, ` +
        `${isValid ? `crc ${crc}` : 'corrupt'}`,
    );
  }
  return lines;
}

/**
 * Yields the batches of a log, stopping in each segment after the first corrupt one. The view is reused
 * between batches.
 */
export function* readBatches(
  path: string,
): Generator<{ readonly view: BatchView; readonly isValid: boolean }, void, void> {
  const view = new BatchView();
  const segments = readdirSync(path).filter((name) => /^\d{20}\.log$/.test(name));
  for (const segment of segments.sort()) {
    const bytes = readFileSync(join(path, segment));
    for (let position = 0; position + BATCH_HEADER_BYTES <= bytes.length; position += view.sizeBytes) {
      view.moveTo(bytes, position);
      const isValid =
        position + view.sizeBytes <= bytes.length && isCrcValid(compute, bytes, position, view.sizeBytes);
      yield { view, isValid };
      if (!isValid) break;
    }
  }
}
