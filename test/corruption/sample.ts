/** Creates a sample data directory by running a complete broker on a virtual disk. */
import assert from 'node:assert/strict';
import type { VirtualDisk } from '../../sim/virtual/disk.ts';
import { BrokerHarness } from '../broker/helpers/broker-harness.ts';
import { createVirtualEnv } from '../broker/helpers/test-env.ts';
import { CompactedTopic } from './compacted-topic.ts';
import type { Dataset } from './dataset.ts';
import type { DirectoryImage } from './corruptions.ts';
import { GroupOffsets } from './group-offsets.ts';
import { PlainTopic } from './plain-topic.ts';
import { Transactions } from './transactions.ts';

/** Path of the data directory. */
export const DATA = '/data';

/** A data directory and the datasets written to it. */
export interface Sample {
  readonly image: DirectoryImage;
  readonly datasets: readonly Dataset[];
  /**
   * Whether `path` is a log segment that startup does not validate: any segment after a clean shutdown, and
   * otherwise a segment whose base offset is below the recovery point.
   */
  isTrusted(path: string): boolean;
}

/**
 * How the broker's last run ended. `crash` occurs before any recovery point is checkpointed; `late crash`
 * occurs after the recovery points have passed the sealed segments.
 */
export const SHUTDOWN_MODES = ['clean stop', 'crash', 'late crash'] as const;
export type ShutdownMode = (typeof SHUTDOWN_MODES)[number];

/** Settings used both to write a sample and to read it back. */
export const SETTINGS = { 'offsets.topic.num.partitions': '1' } as const;

/** Even a small amount of data yields several segments, work for the cleaner and a metadata snapshot. */
const WRITE_SETTINGS = {
  ...SETTINGS,
  'log.roll.ms': '1000',
  'log.segment.delete.delay.ms': '0',
  'log.cleaner.backoff.ms': '1000',
  'log.cleaner.min.cleanable.ratio': '0.01',
  'metadata.log.max.record.bytes.between.snapshots': '1500',
} as const;

function defaultDatasets(): Dataset[] {
  return [...PlainTopic.all(), new Transactions(), new CompactedTopic(), new GroupOffsets()];
}

/** Writes the datasets in two halves with a restart in between, then ends the broker in the given mode. */
export async function createSample(
  mode: ShutdownMode,
  datasets: readonly Dataset[] = defaultDatasets(),
): Promise<Sample> {
  const env = createVirtualEnv(5 + SHUTDOWN_MODES.indexOf(mode));
  // For an early crash, delay the background tasks so that no recovery point is checkpointed.
  const settings = { ...WRITE_SETTINGS, 'log.initial.task.delay.ms': mode === 'crash' ? '3600000' : '500' };
  const harness = await BrokerHarness.open(env, settings);
  for (const half of [0, 1]) {
    for (const dataset of datasets) await dataset.write(harness, half);
    await env.advance(10_000);
    if (half === 1) break;
    if (mode === 'crash') {
      env.kill();
      await harness.startNewBroker(settings);
    } else await harness.restart(settings);
  }
  if (mode === 'clean stop') await env.wait(harness.broker.close());
  else env.kill();
  const image = new Map<string, Buffer>();
  collectFiles(env.disk, DATA, image);
  const points = recoveryPoints(image);
  assert.equal(
    points.size > 0,
    mode !== 'crash',
    'recovery points must be checkpointed in every mode except an early crash',
  );
  const isTrusted = (path: string): boolean => {
    const [, partition, base] = /\/([^/]+)\/(\d{20})\.log$/.exec(path) ?? [];
    if (partition === undefined) return false;
    return mode === 'clean stop' || Number(base) < (points.get(partition) ?? 0);
  };
  return { image, datasets, isTrusted };
}

/** Parses the recovery point checkpoint into offsets by partition directory. */
function recoveryPoints(image: DirectoryImage): Map<string, number> {
  const lines = image.get(`${DATA}/recovery-point-offset-checkpoint`)?.toString().trim().split('\n') ?? [];
  return new Map(
    // The first two lines are the version and the entry count.
    lines.slice(2).map((line) => {
      const [topic, partition, offset] = line.split(' ');
      return [`${topic}-${partition}`, Number(offset)];
    }),
  );
}

function collectFiles(disk: VirtualDisk, path: string, image: Map<string, Buffer>): void {
  for (const { name, kind } of disk.list(path)) {
    if (kind === 'directory') collectFiles(disk, `${path}/${name}`, image);
    else image.set(`${path}/${name}`, disk.readFile(`${path}/${name}`));
  }
}
