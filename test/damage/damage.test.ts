import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { Bench } from '../broker/records.ts';
import { isEvent } from '../harness/logged-events.ts';
import { rounds, SEED as DEFAULT_SEED } from '../harness/rounds.ts';
import { virtualWorld } from '../broker/worlds.ts';
import { type Damage, damageText, type DirectoryImage, someDamages } from './damages.ts';
import { inBatch, inCommit, inLastEntry } from './found.ts';
import { GroupOffsets, LAST_COMMIT } from './group-offsets.ts';
import type { Outcome } from './content.ts';
import { PlainTopic } from './plain-topic.ts';
import { DATA, ENDS, type End, makeSample, type Sample, SETTINGS } from './sample.ts';
import { restore, startOn } from './start.ts';
import { expectErrors } from '../harness/error-guard.ts';

expectErrors(
  'log.records_missing_in_segment',
  'replica.corrupt',
  'replica.unrepairable',
  'log.records_missing_at_end',
  'log.records_missing_between_segments',
  'controller.activation_failed',
  'controller.offline',
  'log.transactional_batch_corrupt',
  'coordinator.load_failed',
);

/** Random corruptions per sample. `npm run damage` tries all of them. */
const CASES = rounds(100);
/** Random corruptions per sample with large batches. */
const LARGE_CASES = rounds(12);
const SEED = Number(process.env.ODRADEK_DAMAGE_SEED ?? DEFAULT_SEED);

suite('with one corrupt file, the broker serves the valid data or fails to start with an error naming the file', () => {
  for (const end of ENDS) {
    test(`random corruptions after a ${end}`, async (t) => {
      t.diagnostic(`ODRADEK_DAMAGE_SEED=${SEED}`);
      const sample = await makeSample(end);
      const failures: string[] = [];
      for (const damage of someDamages(sample.image, CASES, new Random(SEED))) {
        await startOn(sample, damage).catch((error: Error) =>
          failures.push(`${damageText(damage)}: ${error.message}`),
        );
      }
      assert.deepEqual(failures, [], `seed ${SEED}`);
    });
  }
});

suite('with one corrupt segment of very large batches, the broker serves the valid data', () => {
  for (const end of ENDS) {
    test(`random corruptions after a ${end}`, async (t) => {
      t.diagnostic(`ODRADEK_DAMAGE_SEED=${SEED}`);
      const sample = await makeSample(end, [PlainTopic.large()]);
      const logs = new Map([...sample.image].filter(([path]) => /\/large-0\/.*\.log$/.test(path)));
      const failures: string[] = [];
      for (const damage of someDamages(logs, LARGE_CASES, new Random(SEED))) {
        await startOn(sample, damage).catch((error: Error) =>
          failures.push(`${damageText(damage)}: ${error.message}`),
        );
      }
      assert.deepEqual(failures, [], `seed ${SEED}`);
    });
  }
});

/** Specific corruptions that are easy to mistake for valid data or that could trip an assertion. */
const FOUND: readonly {
  readonly title: string;
  readonly end: End;
  readonly where: (image: DirectoryImage) => Damage;
  readonly outcome: Outcome | 'rejected';
}[] = [
  {
    title: 'an offset index entry that ends a range too early does not hide a later aborted transaction',
    end: 'late crash',
    where: (image) => ({ path: firstOf(image, 'transactional', '.index'), kind: 'bit', position: 4, bit: 4 }),
    outcome: 'complete',
  },
  {
    title: 'a corrupt abort marker below the recovery point leaves its transaction aborted',
    end: 'late crash',
    where: (image) => inBatch(image, 'transactional', 10, 'producerId', { byte: 1 }),
    outcome: 'detectable',
  },
  {
    title: 'a transaction stays aborted after further writes when its abort marker was truncated away',
    end: 'crash',
    where: (image) => inBatch(image, 'transactional', 4, 'baseOffset', { kind: 'cut' }),
    outcome: 'incomplete',
  },
  {
    title: 'a corrupt committed offset is never returned to a group',
    end: 'clean stop',
    where: (image) => inCommit(image, LAST_COMMIT),
    outcome: 'incomplete',
  },
  {
    title: 'the log does not continue from a last batch whose base offset is far too high',
    end: 'clean stop',
    where: (image) => inBatch(image, 'compacted', 22, 'baseOffset', { kind: 'bit', bit: 3 }),
    outcome: 'incomplete',
  },
  {
    title: 'the log end offset is not taken from a last batch whose base offset is below its segment',
    end: 'clean stop',
    where: (image) => inBatch(image, 'zstd', 19, 'baseOffset', { byte: 7, kind: 'zero' }),
    outcome: 'incomplete',
  },
  {
    title: 'missing records are logged when the base offset of the first batch in a segment is too high',
    end: 'late crash',
    where: (image) => inBatch(image, 'zstd', 0, 'baseOffset', { byte: 7, kind: 'bit', bit: 4 }),
    outcome: 'incomplete',
  },
  {
    title: 'a batch that overlaps the offsets of later batches is truncated after a crash',
    end: 'crash',
    where: (image) => inBatch(image, 'plain', 6, 'baseOffset', { byte: 6 }),
    outcome: 'incomplete',
  },
  {
    title: 'a metadata batch whose epoch is too high is truncated and replaced by the snapshot',
    end: 'crash',
    where: (image) => inBatch(image, '__cluster_metadata', 1, 'partitionLeaderEpoch', { byte: 1 }),
    outcome: 'complete',
  },
  {
    title: 'appends succeed when the last index entry has an offset beyond the log end offset',
    end: 'clean stop',
    where: (image) => inLastEntry(image, 'compacted', '.index', 8, 2),
    outcome: 'complete',
  },
  {
    title: 'all data is served when the last index entry has a negative position',
    end: 'clean stop',
    where: (image) => inLastEntry(image, 'compacted', '.index', 8, 4),
    outcome: 'complete',
  },
  {
    title: 'a corrupt metadata snapshot is logged only once',
    end: 'clean stop',
    where: (image) => ({ path: lastSnapshot(image), kind: 'inverted', position: 500, bit: 0 }),
    outcome: 'complete',
  },
  {
    title: 'an empty partition.metadata file of the metadata log is rewritten',
    end: 'clean stop',
    where: () => ({
      path: `${DATA}/__cluster_metadata-0/partition.metadata`,
      kind: 'cut',
      position: 0,
      bit: 0,
    }),
    outcome: 'complete',
  },
  {
    title: 'a corrupt node.id fails startup with an error naming meta.properties',
    end: 'late crash',
    where: (image) => {
      const path = `${DATA}/meta.properties`;
      const position = (image.get(path) as Buffer).indexOf('node.id=') + 'node.id='.length;
      return { path, kind: 'bit', position, bit: 1 };
    },
    outcome: 'rejected',
  },
];

suite('targeted corruptions', () => {
  const samples = new Map<End, Promise<Sample>>();
  const sampleOf = (end: End): Promise<Sample> => {
    const sample = samples.get(end) ?? makeSample(end);
    samples.set(end, sample);
    return sample;
  };
  for (const { title, end, where, outcome } of FOUND) {
    test(title, async () => {
      const sample = await sampleOf(end);
      assert.equal(await startOn(sample, where(sample.image)), outcome);
    });
  }
});

test('groups resume from the remaining data after a corrupt offsets segment is deleted', async () => {
  const { image, contents } = await makeSample('clean stop');
  const groups = contents.find((content) => content instanceof GroupOffsets) as GroupOffsets;
  const { path } = inCommit(image, LAST_COMMIT);
  const world = virtualWorld();
  await restore(world, new Map([...image].filter(([name]) => name !== path)));
  const bench = await Bench.open(world, SETTINGS);
  assert.equal(await groups.check(bench), 'incomplete');
  assert.ok(!world.lines.some(isEvent('coordinator.load_failed')));
  await groups.write(bench, 1);
  assert.equal(await groups.check(bench), 'complete');
  await world.end();
});

function firstOf(image: DirectoryImage, topic: string, suffix: string): string {
  return [...image.keys()].find((path) => path.includes(`/${topic}-0/`) && path.endsWith(suffix)) ?? '';
}

function lastSnapshot(image: DirectoryImage): string {
  return [...image.keys()].findLast((path) => /-\d{10}\.checkpoint$/.test(path)) ?? '';
}
