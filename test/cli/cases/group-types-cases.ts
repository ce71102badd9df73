import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import process from 'node:process';
import { defineCall } from '../../../src/client/apis.ts';
import { Cluster } from '../../../src/client/cluster.ts';
import { CoordinatorClient } from '../../../src/client/coordinator-client.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../../src/protocol/messages/streams-group-heartbeat.ts';
import type { Cli, CliCase } from '../../harness/clients/cli.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';
import { startCommand } from './records-cases.ts';

/** The broker settings that the cases need. */
export const GROUP_TYPES_SETTINGS = {
  'offsets.topic.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
  'group.streams.initial.rebalance.delay.ms': '0',
};

const WAIT = { timeoutMs: 15_000, intervalMs: 100 };
const STREAMS_HEARTBEAT = defineCall(StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse);

interface Group {
  readonly type: string;
  readonly state: string;
  readonly members: readonly { readonly assignment: unknown[]; readonly streams?: unknown }[];
  readonly offsets: readonly { readonly committedOffset: number | null; readonly lag: number | null }[];
}

async function describe(cli: Cli, groupId: string): Promise<Group> {
  return ((await cli.json(['groups', 'describe', groupId])) as [Group])[0];
}

/** Waits for the offset and lag of each partition, because share state is written in the background. */
function expectOffsets(cli: Cli, groupId: string, ...expected: (number | null)[][]): Promise<void> {
  return retryUntilPasses(
    async () => {
      const { offsets } = await describe(cli, groupId);
      assert.deepEqual(
        offsets.map(({ committedOffset, lag }) => [committedOffset, lag]),
        expected,
      );
    },
    { timeoutMs: 3000, intervalMs: 200 },
  );
}

/** After acknowledgements only the lag is exact, because the stored start offset can trail the leader's. */
function expectLag(cli: Cli, groupId: string, expected: number): Promise<void> {
  const check = async () => assert.equal((await describe(cli, groupId)).offsets[0]?.lag, expected);
  return retryUntilPasses(check, { timeoutMs: 3000, intervalMs: 200 });
}

/** Creates a topic and a share group of the same name, which starts at the first record. */
async function createQueue(
  cli: Cli,
  name: string,
  input: string,
  produceArgs: string[] = [],
): Promise<string[]> {
  await cli.text(['topics', 'create', name]);
  await cli.text(['produce', name, ...produceArgs], { input });
  await cli.text([
    'groups',
    'reset-offsets',
    name,
    '--type',
    'share',
    '-t',
    name,
    '--to-earliest',
    '--execute',
  ]);
  return ['consume', name, '--share-group', name];
}

async function expectFailure(cli: Cli, args: string[], expected: RegExp): Promise<void> {
  const { code, stderr } = await cli.failure(args);
  assert.match(`${code} ${stderr}`, expected);
}

/** Test cases for `odradek consume --share-group`, and for `odradek groups` with share groups. */
export const shareGroupCases: readonly CliCase[] = [
  {
    title: 'accepts, releases and rejects exactly the printed records',
    async run(cli) {
      const consume = [...(await createQueue(cli, 'jobs', 'a\nb\nc\nd\ne\nf\n')), '-f', '%s%D '];
      assert.equal(await cli.text([...consume, '-n', '2']), 'a1 b1 ');
      await expectLag(cli, 'jobs', 4);
      assert.equal(await cli.text([...consume, '-n', '1', '--release']), 'c1 ');
      assert.equal(await cli.text([...consume, '-n', '1', '--reject']), 'c2 ');
      assert.equal(await cli.text([...consume, '--idle-timeout', '500ms']), 'd1 e1 f1 ');
      await expectLag(cli, 'jobs', 0);
      const { stdout, stderr } = await cli.call([...consume, '--idle-timeout', '100ms'], {
        expectCodes: [0],
      });
      assert.equal(stdout, '');
      assert.match(stderr, /No records found/);
    },
  },
  {
    title: 'skips transaction markers, and prints JSON that produce accepts',
    async run(cli) {
      const transactional = ['--transactional-id', 'markers'];
      const consume = await createQueue(cli, 'markers', 'a\n', transactional);
      await cli.text(['produce', 'markers', ...transactional], { input: 'b\n' });
      const input = await cli.text([...consume, '--json', '--idle-timeout', '1s']);
      assert.match(input, /^.*"offset":0,"deliveryCount":1,.*\n.*"offset":2,"deliveryCount":1,.*\n$/);
      await expectLag(cli, 'markers', 0);
      await cli.text(['produce', 'markers', '--json'], { input });
    },
  },
  {
    title: 'releases the records that it could not write',
    async run(cli) {
      const value = 'x'.repeat(400_000);
      const consume = await createQueue(cli, 'unwritten', `${value}\n`);
      for (const reader of ['closed', 'stalled']) {
        const args = cli.arguments([...consume, '--follow', '-f', '%s'.repeat(20)]);
        const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
        const exit = once(child, 'exit');
        await once(child.stdout, 'readable');
        if (reader === 'closed') child.stdout.destroy();
        else child.kill('SIGINT');
        assert.deepEqual(await exit, [0, null]);
        child.stdout.destroy();
      }
      assert.equal(await cli.text([...consume, '-f', '%o %S', '--idle-timeout', '1s']), `0 ${value.length}`);
    },
  },
  {
    title: 'fails and releases a record that only partly fits in the output file',
    async run(cli, t) {
      const directory = temporaryDirectory('share-output');
      t.after(() => directory.remove());
      const consume = [...(await createQueue(cli, 'partial', `${'x'.repeat(10_000)}\n`)), '-n', '1'];
      const shell = ['-c', 'ulimit -f 2; exec "$@" > "$0"', join(directory.path, 'out'), process.execPath];
      const child = spawn('sh', [...shell, ...cli.arguments(consume)], { stdio: 'ignore' });
      assert.deepEqual(await once(child, 'exit'), [1, null]);
      assert.equal(await cli.text([...consume, '-f', '%S']), '10000');
    },
  },
  {
    title: 'lists, describes, resets and deletes a share group',
    async run(cli) {
      const consume = await createQueue(cli, 'queue', 'a\nb\nc\n');
      const member = await startCommand(cli, [...consume, '--follow']);
      const reset = ['groups', 'reset-offsets', 'queue', '--all-topics', '--to-offset=1', '--execute'];
      try {
        await eventually('the records are printed', () => member.output() === 'a\nb\nc\n', WAIT);
        await expectLag(cli, 'queue', 0);
        assert.match(
          await cli.text(['groups', 'list', '--type', 'share']),
          /^queue +share +Stable +share +1$/m,
        );
        assert.match(
          await cli.text(['groups', 'describe', 'queue']),
          /^queue {2}share group, Stable, .*1 member, lag 0\n.*START +END +LAG\n +queue +0 +\d +3 +0\n\n.*READS\n.*odradek-cli.*queue\(0\)\n$/,
        );
        await expectFailure(cli, reset, /^1 .*is Stable with 1 member/);
        await expectFailure(cli, ['groups', 'delete', 'queue', '--yes'], /^1 .*NON_EMPTY_GROUP/);
      } finally {
        assert.equal(await member.terminate('SIGTERM'), 0);
      }
      assert.equal((await describe(cli, 'queue')).state, 'Empty');
      await expectFailure(cli, [...reset, '--type', 'consumer'], /^2 .*is a share group/);
      await cli.text(reset);
      await expectOffsets(cli, 'queue', [1, 2]);
      assert.equal(await cli.text([...consume, '-n', '2']), 'b\nc\n');
      const deleteOffsets = ['groups', 'delete-offsets', 'queue', '--yes', '-t'];
      await expectFailure(cli, [...deleteOffsets, 'queue:0'], /^2 .*entire topics/);
      assert.match(await cli.text([...deleteOffsets, 'queue']), /queue +0 +deleted/);
      await expectOffsets(cli, 'queue');
      await cli.text(['groups', 'delete', 'queue', '--yes']);
      await expectFailure(cli, ['groups', 'describe', 'queue'], /^1 .*GROUP_ID_NOT_FOUND/);
    },
  },
  {
    title: 'rejects options and groups that do not fit a share consumer',
    async run(cli) {
      await cli.text(['topics', 'create', 'misfit']);
      const consume = ['consume', 'misfit', '--share-group', 'misfit'];
      await expectFailure(cli, ['consume', 'misfit', '--release'], /^2 .*require --share-group/);
      await expectFailure(cli, [...consume, '--from-beginning'], /^2 .*reset-offsets misfit --type share/);
      await expectFailure(cli, [...consume, '--isolation', 'read_committed'], /^2 .*share\.isolation\.level/);
      await cli.text(['groups', 'reset-offsets', 'misfit', '-t', 'misfit', '--to-earliest', '--execute']);
      await expectFailure(cli, consume, /^1 .*GROUP_ID_NOT_FOUND/);
    },
  },
];

/** Test cases for `odradek groups` with streams groups. */
export const streamsGroupCases: readonly CliCase[] = [
  {
    title: 'lists, describes, resets and deletes a streams group',
    async run(cli, t) {
      await cli.text(['topics', 'create', 'words', '-p', '2']);
      await cli.text(['produce', 'words', '-p', '0'], { input: 'a\nb\n' });
      const { ports, close } = realPorts();
      const cluster = new Cluster(ports, { bootstrap: [cli.bootstrap] });
      t.after(() => cluster.close());
      t.after(close);
      const heartbeat = streamsMember(new CoordinatorClient(cluster, 30_000));
      await eventually('the member has tasks', () => heartbeat(), WAIT);
      assert.match(
        await cli.text(['groups', 'list', '--type', 'streams']),
        /^counter +streams +Stable +streams +1$/m,
      );
      assert.match(
        await cli.text(['groups', 'describe', 'counter', '--members']),
        /^counter {2}streams group, Stable, .*\n\n.*PROCESS +ACTIVE +STANDBY +WARMUP\n.* process +0_0,0_1 +- +-\n$/,
      );
      const tasks = { active: ['0_0', '0_1'], standby: [], warmup: [] };
      const [member] = (await describe(cli, 'counter')).members;
      assert.equal(member?.assignment.length, 2);
      assert.deepEqual(member.streams, {
        processId: 'process',
        endpoint: 'app:8080',
        topologyEpoch: 0,
        tasks,
        targetTasks: tasks,
      });
      const reset = ['groups', 'reset-offsets', 'counter', '-t', 'words', '--to-earliest', '--execute'];
      await expectFailure(cli, reset, /^1 .*is Stable with 1 member/);
      await heartbeat(-1);
      await cli.text(reset);
      await expectOffsets(cli, 'counter', [0, 2], [0, 0]);
      assert.equal((await describe(cli, 'counter')).type, 'streams');
      await cli.text(['groups', 'delete-offsets', 'counter', '-t', 'words:1', '--yes']);
      await expectOffsets(cli, 'counter', [0, 2]);
      await cli.text(['groups', 'delete', 'counter', '--yes']);
      await expectFailure(cli, ['groups', 'describe', 'counter'], /^1 .*GROUP_ID_NOT_FOUND/);
    },
  },
];

/** Returns a function that sends a heartbeat and reports whether its response assigns tasks. */
function streamsMember(coordinators: CoordinatorClient): (memberEpoch?: number) => Promise<boolean> {
  const join = {
    rebalanceTimeoutMs: 60_000,
    processId: 'process',
    userEndpoint: { host: 'app', port: 8080 },
    activeTasks: [],
    standbyTasks: [],
    warmupTasks: [],
    topology: {
      epoch: 0,
      subtopologies: [
        {
          subtopologyId: '0',
          sourceTopics: ['words'],
          sourceTopicRegex: [],
          stateChangelogTopics: [],
          repartitionSinkTopics: [],
          repartitionSourceTopics: [],
          copartitionGroups: [],
        },
      ],
    },
  };
  let epoch = 0;
  return async (memberEpoch = epoch) => {
    const identity = { groupId: 'counter', memberId: 'member', memberEpoch, endpointInformationEpoch: 0 };
    const response = await coordinators.send('counter', {
      call: STREAMS_HEARTBEAT,
      buildRequest: () => ({ ...identity, ...(memberEpoch === 0 ? join : {}) }),
      errorCodeOf: ({ errorCode }) => errorCode,
    });
    assert.equal(response.errorCode, 0, response.errorMessage ?? '');
    epoch = response.memberEpoch;
    return (response.activeTasks?.length ?? 0) > 0;
  };
}
