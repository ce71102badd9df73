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

suite('a data directory with one damaged file is served as far as it is sound, or refused by its name', () => {
  for (const end of ENDS) {
    test(`after a ${end}, anywhere`, async (t) => {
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

suite('a topic with batches as large as the buffers of the broker is served as far as it is sound', () => {
  for (const end of ENDS) {
    test(`after a ${end}, with one damaged file`, async (t) => {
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
  readonly outcome: Outcome | 'refused';
}[] = [
  {
    title: 'an entry of the offset index that ends a range too early hides no aborted transaction behind it',
    end: 'late crash',
    where: (image) => ({ path: firstOf(image, 'transactional', '.index'), kind: 'bit', position: 4, bit: 4 }),
    outcome: 'whole',
  },
  {
    title: 'a damaged abort marker that a recovery need not check leaves its transaction aborted',
    end: 'late crash',
    where: (image) => inBatch(image, 'transactional', 10, 'producerId', { byte: 1 }),
    outcome: 'told',
  },
  {
    title: 'a segment that ends before an abort marker leaves the transaction aborted, whoever writes on',
    end: 'crash',
    where: (image) => inBatch(image, 'transactional', 4, 'baseOffset', { kind: 'cut' }),
    outcome: 'less',
  },
  {
    title: 'a wrong byte in a committed offset is nobody’s offset',
    end: 'clean stop',
    where: (image) => inCommit(image, LAST_COMMIT),
    outcome: 'less',
  },
  {
    title: 'the last batch has an offset far away: the log does not go on from there',
    end: 'clean stop',
    where: (image) => inBatch(image, 'compacted', 22, 'baseOffset', { kind: 'bit', bit: 3 }),
    outcome: 'less',
  },
  {
    title: 'the last batch has an offset below its segment: the log does not end there',
    end: 'clean stop',
    where: (image) => inBatch(image, 'zstd', 19, 'baseOffset', { byte: 7, kind: 'zero' }),
    outcome: 'less',
  },
  {
    title:
      'the first batch of a segment has a later offset: that there is nothing where it should be is told',
    end: 'late crash',
    where: (image) => inBatch(image, 'zstd', 0, 'baseOffset', { byte: 7, kind: 'bit', bit: 4 }),
    outcome: 'less',
  },
  {
    title: 'a batch that claims the offsets of those behind it is cut after a crash, not believed',
    end: 'crash',
    where: (image) => inBatch(image, 'plain', 6, 'baseOffset', { byte: 6 }),
    outcome: 'less',
  },
  {
    title: 'a batch of the metadata that claims a later epoch is cut, so that the snapshot takes its place',
    end: 'crash',
    where: (image) => inBatch(image, '__cluster_metadata', 1, 'partitionLeaderEpoch', { byte: 1 }),
    outcome: 'whole',
  },
  {
    title: 'the last entry of an index names an offset that the log has yet to reach: appends go on',
    end: 'clean stop',
    where: (image) => inLastEntry(image, 'compacted', '.index', 8, 2),
    outcome: 'whole',
  },
  {
    title: 'the last entry of an index names a position before the file',
    end: 'clean stop',
    where: (image) => inLastEntry(image, 'compacted', '.index', 8, 4),
    outcome: 'whole',
  },
  {
    title: 'a damaged snapshot of the metadata is told of once',
    end: 'clean stop',
    where: (image) => ({ path: lastSnapshot(image), kind: 'inverted', position: 500, bit: 0 }),
    outcome: 'whole',
  },
  {
    title: 'the partition.metadata of the metadata log is written anew',
    end: 'clean stop',
    where: () => ({
      path: `${DATA}/__cluster_metadata-0/partition.metadata`,
      kind: 'cut',
      position: 0,
      bit: 0,
    }),
    outcome: 'whole',
  },
  {
    title: 'a wrong digit in node.id: the refusal names meta.properties',
    end: 'late crash',
    where: (image) => {
      const path = `${DATA}/meta.properties`;
      const position = (image.get(path) as Buffer).indexOf('node.id=') + 'node.id='.length;
      return { path, kind: 'bit', position, bit: 1 };
    },
    outcome: 'refused',
  },
];

suite('damage that was once taken for good', () => {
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

test('once the damaged file of a coordinator is removed groups go on from what is left', async () => {
  const { image, contents } = await makeSample('clean stop');
  const groups = contents.find((content) => content instanceof GroupOffsets) as GroupOffsets;
  const { path } = inCommit(image, LAST_COMMIT);
  const world = virtualWorld();
  await restore(world, new Map([...image].filter(([name]) => name !== path)));
  const bench = await Bench.open(world, SETTINGS);
  assert.equal(await groups.check(bench), 'less');
  assert.ok(!world.lines.some(isEvent('coordinator.load_failed')));
  await groups.write(bench, 1);
  assert.equal(await groups.check(bench), 'whole');
  await world.end();
});

function firstOf(image: DirectoryImage, topic: string, suffix: string): string {
  return [...image.keys()].find((path) => path.includes(`/${topic}-0/`) && path.endsWith(suffix)) ?? '';
}

function lastSnapshot(image: DirectoryImage): string {
  return [...image.keys()].findLast((path) => /-\d{10}\.checkpoint$/.test(path)) ?? '';
}
