import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { BrokerHarness } from '../broker/helpers/broker-harness.ts';
import { isEvent } from '../harness/logged-events.ts';
import { rounds, SEED as DEFAULT_SEED } from '../harness/rounds.ts';
import { createVirtualEnv } from '../broker/helpers/test-env.ts';
import { type Corruption, formatCorruption, type DirectoryImage, randomCorruptions } from './corruptions.ts';
import { corruptBatchField, corruptCommittedOffset, corruptLastEntry } from './targeted-corruptions.ts';
import { GroupOffsets, LAST_COMMIT } from './group-offsets.ts';
import type { Outcome } from './dataset.ts';
import { PlainTopic } from './plain-topic.ts';
import { DATA, SHUTDOWN_MODES, type ShutdownMode, createSample, type Sample, SETTINGS } from './sample.ts';
import { restore, verifyStartup } from './verify-startup.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors(
  'log.records_missing_in_segment',
  'replica.corrupt',
  'replica.unrepairable',
  'log.records_missing_at_end',
  'log.records_missing_between_segments',
  'controller.load_failed',
  'controller.offline',
  'log.transactional_batch_corrupt',
  'coordinator.load_failed',
);

/** Random corruptions per sample. `npm run corruption` tries all of them. */
const CASES = rounds(100);
/** Random corruptions per sample with large batches. */
const LARGE_CASES = rounds(12);
const SEED = Number(process.env.ODRADEK_DAMAGE_SEED ?? DEFAULT_SEED);

suite('with one corrupt file, the broker serves no undetectably wrong records, or fails to start with an error naming the file', () => {
  for (const mode of SHUTDOWN_MODES) {
    test(`random corruptions after a ${mode}`, async (t) => {
      t.diagnostic(`ODRADEK_DAMAGE_SEED=${SEED}`);
      const sample = await createSample(mode);
      const failures: string[] = [];
      for (const corruption of randomCorruptions(sample.image, CASES, new Random(SEED))) {
        await verifyStartup(sample, corruption).catch((error: Error) =>
          failures.push(`${formatCorruption(corruption)}: ${error.message}`),
        );
      }
      assert.deepEqual(failures, [], `seed ${SEED}`);
    });
  }
});

suite('with one corrupt segment of very large batches, the broker serves no undetectably wrong records', () => {
  for (const mode of SHUTDOWN_MODES) {
    test(`random corruptions after a ${mode}`, async (t) => {
      t.diagnostic(`ODRADEK_DAMAGE_SEED=${SEED}`);
      const sample = await createSample(mode, [PlainTopic.large()]);
      const logs = new Map([...sample.image].filter(([path]) => /\/large-0\/.*\.log$/.test(path)));
      const failures: string[] = [];
      for (const corruption of randomCorruptions(logs, LARGE_CASES, new Random(SEED))) {
        await verifyStartup(sample, corruption).catch((error: Error) =>
          failures.push(`${formatCorruption(corruption)}: ${error.message}`),
        );
      }
      assert.deepEqual(failures, [], `seed ${SEED}`);
    });
  }
});

/** Specific corruptions that are easy to mistake for valid data or that could trip an assertion. */
const TARGETED_CASES: readonly {
  readonly title: string;
  readonly mode: ShutdownMode;
  readonly corrupt: (image: DirectoryImage) => Corruption;
  readonly outcome: Outcome | 'rejected';
}[] = [
  {
    title: 'an offset index entry that ends a range too early does not hide a later aborted transaction',
    mode: 'late crash',
    corrupt: (image) => ({
      path: firstFileOf(image, 'transactional', '.index'),
      kind: 'bit',
      position: 4,
      bit: 4,
    }),
    outcome: 'complete',
  },
  {
    title: 'the startup error names an emptied metadata segment',
    mode: 'crash',
    corrupt: (image) => ({
      path: firstFileOf(image, '__cluster_metadata', '.log'),
      kind: 'cut',
      position: 0,
      bit: 0,
    }),
    outcome: 'rejected',
  },
  {
    title: 'an emptied segment of a compacted log is not taken for compaction',
    mode: 'clean stop',
    corrupt: (image) => ({ path: firstFileOf(image, 'compacted', '.log'), kind: 'cut', position: 0, bit: 0 }),
    outcome: 'incomplete',
  },
  {
    title: 'a corrupt abort marker below the recovery point leaves its transaction aborted',
    mode: 'late crash',
    corrupt: (image) => corruptBatchField(image, 'transactional', 10, 'producerId', { byte: 1 }),
    outcome: 'detectable',
  },
  {
    title: 'a transaction stays aborted after further writes when its abort marker was truncated away',
    mode: 'crash',
    corrupt: (image) => corruptBatchField(image, 'transactional', 4, 'baseOffset', { kind: 'cut' }),
    outcome: 'incomplete',
  },
  {
    title: 'a transaction index that a truncation has emptied is not reported as corrupt',
    mode: 'clean stop',
    corrupt: (image) => corruptBatchField(image, 'transactional', 15, 'baseOffset', { kind: 'cut' }),
    outcome: 'incomplete',
  },
  {
    title: 'a corrupt committed offset is never returned to a group',
    mode: 'clean stop',
    corrupt: (image) => corruptCommittedOffset(image, LAST_COMMIT),
    outcome: 'incomplete',
  },
  {
    title: 'the log does not continue from a last batch whose base offset is far too high',
    mode: 'clean stop',
    corrupt: (image) => corruptBatchField(image, 'compacted', 22, 'baseOffset', { kind: 'bit', bit: 3 }),
    outcome: 'incomplete',
  },
  {
    title: 'the log end offset is not taken from a last batch whose base offset is below its segment',
    mode: 'clean stop',
    corrupt: (image) => corruptBatchField(image, 'zstd', 19, 'baseOffset', { byte: 7, kind: 'zero' }),
    outcome: 'incomplete',
  },
  {
    title: 'missing records are logged when the base offset of the first batch in a segment is too high',
    mode: 'late crash',
    corrupt: (image) => corruptBatchField(image, 'zstd', 0, 'baseOffset', { byte: 7, kind: 'bit', bit: 4 }),
    outcome: 'incomplete',
  },
  {
    title: 'a batch that overlaps the offsets of later batches is truncated after a crash',
    mode: 'crash',
    corrupt: (image) => corruptBatchField(image, 'plain', 6, 'baseOffset', { byte: 6 }),
    outcome: 'incomplete',
  },
  {
    title: 'startup fails when a committed metadata batch has a leader epoch that is too high',
    mode: 'crash',
    corrupt: (image) =>
      corruptBatchField(image, '__cluster_metadata', 1, 'partitionLeaderEpoch', { byte: 1 }),
    outcome: 'rejected',
  },
  {
    title: 'appends succeed when the last index entry has an offset beyond the log end offset',
    mode: 'clean stop',
    corrupt: (image) => corruptLastEntry(image, 'compacted', '.index', 8, 2),
    outcome: 'complete',
  },
  {
    title: 'all data is served when the last index entry has a negative position',
    mode: 'clean stop',
    corrupt: (image) => corruptLastEntry(image, 'compacted', '.index', 8, 4),
    outcome: 'complete',
  },
  {
    title: 'a corrupt metadata snapshot is logged only once',
    mode: 'clean stop',
    corrupt: (image) => ({ path: lastSnapshot(image), kind: 'inverted', position: 500, bit: 0 }),
    outcome: 'complete',
  },
  {
    title: 'an empty partition.metadata file of the metadata log is rewritten',
    mode: 'clean stop',
    corrupt: () => ({
      path: `${DATA}/__cluster_metadata-0/partition.metadata`,
      kind: 'cut',
      position: 0,
      bit: 0,
    }),
    outcome: 'complete',
  },
  {
    title: 'a corrupt node.id fails startup with an error naming meta.properties',
    mode: 'late crash',
    corrupt: (image) => {
      const path = `${DATA}/meta.properties`;
      const position = (image.get(path) as Buffer).indexOf('node.id=') + 'node.id='.length;
      return { path, kind: 'bit', position, bit: 1 };
    },
    outcome: 'rejected',
  },
];

suite('targeted corruptions', () => {
  const samples = new Map<ShutdownMode, Promise<Sample>>();
  const sampleOf = (mode: ShutdownMode): Promise<Sample> => {
    const sample = samples.get(mode) ?? createSample(mode);
    samples.set(mode, sample);
    return sample;
  };
  for (const { title, mode, corrupt, outcome } of TARGETED_CASES) {
    test(title, async () => {
      const sample = await sampleOf(mode);
      assert.equal(await verifyStartup(sample, corrupt(sample.image)), outcome);
    });
  }
});

test('groups resume from the remaining data after a corrupt offsets segment is deleted', async () => {
  const { image, datasets } = await createSample('clean stop');
  const groups = datasets.find((dataset) => dataset instanceof GroupOffsets) as GroupOffsets;
  const { path } = corruptCommittedOffset(image, LAST_COMMIT);
  const env = createVirtualEnv();
  await restore(env, new Map([...image].filter(([name]) => name !== path)));
  const harness = await BrokerHarness.open(env, SETTINGS);
  assert.equal(await groups.check(harness), 'incomplete');
  assert.ok(!env.lines.some(isEvent('coordinator.load_failed')));
  await groups.write(harness, 1);
  assert.equal(await groups.check(harness), 'complete');
  await env.end();
});

function firstFileOf(image: DirectoryImage, topic: string, suffix: string): string {
  return [...image.keys()].find((path) => path.includes(`/${topic}-0/`) && path.endsWith(suffix)) ?? '';
}

function lastSnapshot(image: DirectoryImage): string {
  return [...image.keys()].findLast((path) => /-\d{10}\.checkpoint$/.test(path)) ?? '';
}
