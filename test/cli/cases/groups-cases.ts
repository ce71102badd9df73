import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cli, CliCase } from '../../harness/clients/cli.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';
import { startCommand } from './records-cases.ts';

/** `reset-offsets` arguments, applied in order, and the committed offsets of both partitions afterwards. */
const RESETS: readonly { readonly args: string[]; readonly expected: number[] }[] = [
  { args: ['--topic', 'moved', '--to-earliest'], expected: [0, 0] },
  { args: ['--topic', 'moved:1', '--to-offset', '3'], expected: [0, 3] },
  { args: ['--topic', 'moved', '--shift-by', '1'], expected: [1, 4] },
  { args: ['--topic', 'moved:0,1', '--shift-by=-2', '--clamp'], expected: [0, 2] },
  { args: ['--all-topics', '--to-current'], expected: [0, 2] },
  { args: ['--all-topics', '--to-latest'], expected: [5, 5] },
  { args: ['--all-topics', '--by-duration', '1h'], expected: [0, 0] },
  { args: ['--all-topics', '--by-duration', 'PT0S'], expected: [5, 5] },
  { args: ['--all-topics', '--to-datetime', '2020-01-01T00:00:00.000'], expected: [0, 0] },
  { args: ['--all-topics', '--to-offset', '99', '--clamp'], expected: [5, 5] },
];

interface Group {
  readonly groupId: string;
  readonly type: string;
  readonly state: string;
  readonly assignor: string;
  readonly members: readonly {
    readonly clientId: string;
    readonly host: string;
    readonly assignment: readonly { readonly topic: string; readonly partition: number }[];
  }[];
  readonly offsets: readonly {
    readonly topic: string;
    readonly partition: number;
    readonly committedOffset: number | null;
    readonly logEndOffset: number;
    readonly lag: number | null;
    readonly memberId: string | null;
  }[];
}

async function describeGroup(cli: Cli, groupId: string): Promise<Group> {
  const [group] = (await cli.json(['groups', 'describe', groupId])) as Group[];
  assert.ok(group !== undefined);
  return group;
}

const committedOffsets = async (cli: Cli, groupId: string) =>
  (await describeGroup(cli, groupId)).offsets.map(({ committedOffset }) => committedOffset);

/** Creates a topic with two partitions of five records each and consumes it with a group of the same name. */
async function createAndConsume(cli: Cli, name: string): Promise<void> {
  await cli.text(['topics', 'create', name, '-p', '2']);
  for (const partition of ['0', '1'])
    await cli.text(['produce', name, '-p', partition], { input: '1\n2\n3\n4\n5\n' });
  await cli.text(['consume', name, '-g', name]);
}

/** Test cases for `odradek groups`. */
export const groupsCases: readonly CliCase[] = [
  {
    title: 'lists and describes a group with its active members',
    async run(cli) {
      await createAndConsume(cli, 'active');
      const member = await startCommand(cli, ['consume', 'active', '-g', 'active', '--follow']);
      await eventually(
        'the group is stable',
        async () => (await describeGroup(cli, 'active')).state === 'Stable',
        {
          timeoutMs: 30_000,
        },
      );
      const group = await describeGroup(cli, 'active');
      assert.deepEqual([group.type, group.assignor], ['classic', 'range']);
      assert.deepEqual(
        group.members.map(({ clientId, host, assignment }) => [clientId, host, assignment]),
        [['odradek-cli', '127.0.0.1', [0, 1].map((partition) => ({ topic: 'active', partition }))]],
      );
      assert.deepEqual(
        group.offsets.map(({ committedOffset, logEndOffset, lag, memberId }) => [
          committedOffset,
          logEndOffset,
          lag,
          memberId !== null,
        ]),
        [
          [5, 5, 0, true],
          [5, 5, 0, true],
        ],
      );
      const text = await cli.text(['groups', 'describe', 'active']);
      assert.match(text, /^active {2}classic group, Stable, assignor range, 1 member, lag 0\n/);
      assert.match(
        text,
        /^ +TOPIC +PARTITION +COMMITTED +END +LAG +MEMBER\n +active +0 +5 +5 +0 +odradek-cli-/m,
      );
      assert.match(text, /odradek-cli +127\.0\.0\.1 +active\(0,1\)$/m);
      assert.match(await cli.text(['groups', 'list']), /^active +classic +Stable +consumer +1$/m);
      assert.match(
        await cli.text(['groups', 'list', '--state', 'stable,empty', '--type', 'classic']),
        /^active /m,
      );
      assert.doesNotMatch(await cli.text(['groups', 'list', '--state', 'Empty']), /^active /m);
      await assertRejectedWhileActive(cli);
      assert.equal(await member.terminate('SIGINT'), 0);
      assert.equal((await describeGroup(cli, 'active')).state, 'Empty');
    },
  },
  {
    title: 'reset-offsets defaults to a dry run and supports every reset strategy',
    async run(cli, t) {
      await createAndConsume(cli, 'moved');
      const reset = (...args: string[]) => cli.text(['groups', 'reset-offsets', 'moved', ...args]);
      const dryRun = await cli.call(['groups', 'reset-offsets', 'moved', '--all-topics', '--to-earliest']);
      assert.match(
        dryRun.stdout,
        /^TOPIC +PARTITION +CURRENT +NEW +CHANGE\nmoved +0 +5 +0 +-5\nmoved +1 +5 +0 +-5\n$/,
      );
      assert.equal(dryRun.stderr, 'Dry run: no offsets were changed. Add --execute to apply the reset.\n');
      await assert.rejects(reset('--all-topics', '--to-offset=-3', '--execute'), /out of range .*--clamp/);
      await assert.rejects(
        reset('--all-topics', '--to-datetime', '2100-01-01'),
        /2100-01-01T00:00:00.000Z is in the future.*--clamp/,
      );
      assert.deepEqual(await committedOffsets(cli, 'moved'), [5, 5]);
      for (const { args, expected } of RESETS) {
        await reset(...args, '--execute');
        assert.deepEqual(await committedOffsets(cli, 'moved'), expected, args.join(' '));
      }
      const directory = temporaryDirectory('reset');
      t.after(() => directory.remove());
      const file = join(directory.path, 'offsets.csv');
      writeFileSync(file, await reset('--topic', 'moved:1', '--to-offset', '2', '--export'));
      await reset('--from-file', file, '--execute');
      assert.deepEqual(await committedOffsets(cli, 'moved'), [5, 2]);
      const preview = await cli.json([
        'groups',
        'reset-offsets',
        'moved',
        '--topic',
        'moved:1',
        '--to-latest',
      ]);
      assert.deepEqual(preview, {
        executed: false,
        offsets: [{ topic: 'moved', partition: 1, current: 2, offset: 5 }],
      });
    },
  },
  {
    title: 'reset-offsets sets offsets for a group that has never committed',
    async run(cli) {
      await cli.text(['topics', 'create', 'unread', '-p', '1']);
      await cli.text(['produce', 'unread'], { input: '1\n2\n' });
      const created = await cli.call(
        'groups reset-offsets newcomer -t unread --to-latest --execute'.split(' '),
      );
      assert.equal(created.stderr, 'Group newcomer does not exist; the reset creates it.\n');
      assert.deepEqual(await committedOffsets(cli, 'newcomer'), [2]);
      const unknown = await cli.failure([
        'groups',
        'reset-offsets',
        'other',
        '-t',
        'unread',
        '--shift-by',
        '1',
      ]);
      assert.deepEqual(unknown, {
        code: 1,
        stderr:
          'odradek: the group has no committed offset for unread-0; select only the partitions that have one\n',
      });
      const misspelled = await cli.failure('groups reset-offsets other --all-topics --to-latest'.split(' '));
      assert.match(misspelled.stderr, /group other does not exist/);
    },
  },
  {
    title: 'a shift needs a committed offset only for the partitions that have records',
    async run(cli) {
      await cli.text('topics create sparse -p 2'.split(' '));
      await cli.text('produce sparse -p 0'.split(' '), { input: '1\n2\n' });
      await cli.text('groups reset-offsets sparse -t sparse:0 --to-latest --execute'.split(' '));
      const options = ['--all-topics', '--shift-by=-1', '--export'];
      const shift = () => cli.text(['groups', 'reset-offsets', 'sparse', ...options]);
      assert.equal(await shift(), 'sparse,0,1\nsparse,1,0\n');
      await cli.text('produce sparse -p 1'.split(' '), { input: '3\n' });
      await assert.rejects(shift(), /no committed offset for sparse-1/);
      const script = ['kafka-consumer-groups', '--reset-offsets', '--group', 'sparse', ...options];
      assert.equal(await cli.text(script), 'sparse,0,1\n');
    },
  },
  {
    title: 'deletes offsets by topic or partition, and deletes groups with their offsets',
    async run(cli) {
      await createAndConsume(cli, 'cleared');
      const deleteOffsets = ['groups', 'delete-offsets', 'cleared', '--yes', '--topic'];
      assert.match(await cli.text([...deleteOffsets, 'cleared:1']), /^cleared +1 +deleted$/m);
      assert.deepEqual(await committedOffsets(cli, 'cleared'), [5]);
      assert.deepEqual(await cli.json([...deleteOffsets, 'cleared']), [
        { topic: 'cleared', partition: 0, deleted: true, error: null },
        { topic: 'cleared', partition: 1, deleted: true, error: null },
      ]);
      await createAndConsume(cli, 'deleted');
      const unconfirmed = await cli.failure(['groups', 'delete', 'deleted']);
      assert.equal(unconfirmed.code, 2);
      assert.match(unconfirmed.stderr, /Delete group deleted and all committed offsets\? .*--yes/);
      const { code, stdout, stderr } = await cli.call(['groups', 'delete', 'deleted', 'never', '--yes']);
      assert.deepEqual([code, stdout], [1, 'Deleted group deleted.\n']);
      assert.equal(stderr, 'odradek: delete group never: GROUP_ID_NOT_FOUND\n');
      const notFound = await cli.failure(['groups', 'describe', 'deleted']);
      assert.equal(notFound.code, 1);
      assert.match(notFound.stderr, /^odradek: describe group deleted: GROUP_ID_NOT_FOUND/);
    },
  },
  {
    title: 'reset-offsets requires existing partitions and exactly one reset strategy',
    async run(cli) {
      const failure = async (...args: string[]) => {
        const { code, stderr } = await cli.failure(['groups', 'reset-offsets', 'g', ...args]);
        return [code, stderr.slice(0, 40)];
      };
      assert.deepEqual(await failure('--to-earliest'), [2, 'odradek: no partitions specified; use --']);
      assert.deepEqual(await failure('-t', 'x'), [2, 'odradek: specify exactly one of --to-ear']);
      assert.deepEqual(await failure('-t', 'nowhere', '--to-latest'), [
        1,
        'odradek: topic nowhere: UNKNOWN_TOPIC_OR',
      ]);
    },
  },
  {
    title: 'an unknown state or type is rejected with the list of valid values',
    async run(cli) {
      const state = await cli.failure(['groups', 'list', '--state', 'stable,idle']);
      assert.deepEqual(
        [state.code, state.stderr.slice(0, 51)],
        [2, 'odradek: invalid --state "idle": expected one of Em'],
      );
      const type = await cli.failure(['groups', 'list', '--type', 'modern']);
      assert.equal(
        type.stderr.trim(),
        'odradek: invalid --type "modern": expected one of classic, consumer, share, streams',
      );
    },
  },
];

/** Asserts that an active group cannot be deleted and that its offsets cannot be reset or deleted. */
async function assertRejectedWhileActive(cli: Cli): Promise<void> {
  const reset = await cli.failure([
    'groups',
    'reset-offsets',
    'active',
    '--all-topics',
    '--to-earliest',
    '--execute',
  ]);
  assert.deepEqual(reset, {
    code: 1,
    stderr: 'odradek: cannot reset offsets: group active is Stable with 1 member; stop its consumers first\n',
  });
  const deleted = await cli.failure(['groups', 'delete', 'active', '--yes']);
  assert.equal(deleted.code, 1);
  assert.match(
    deleted.stderr,
    /^odradek: delete group active: NON_EMPTY_GROUP.*; stop the group's consumers/,
  );
  const offsetsDeleted = await cli.failure(['groups', 'delete-offsets', 'active', '-t', 'active:0', '--yes']);
  assert.equal(offsetsDeleted.code, 1);
  assert.match(offsetsDeleted.stderr, /delete offset of active-0 in group active: GROUP_SUBSCRIBED_TO_TOPIC/);
  assert.deepEqual(await committedOffsets(cli, 'active'), [5, 5]);
}
