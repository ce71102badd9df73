import assert from 'node:assert/strict';
import type { CliCase } from '../../harness/clients/cli.ts';

interface TopicDescription {
  readonly name: string;
  readonly configs: Readonly<Record<string, string>>;
  readonly partitions: readonly {
    readonly partition: number;
    readonly leader: number;
    readonly earliest: number;
    readonly latest: number;
  }[];
}

/** Test cases for `odradek topics`. */
export const topicsCases: readonly CliCase[] = [
  {
    title: 'creates a topic with partitions and configs, then lists, describes and deletes it',
    async run(cli) {
      const create = ['topics', 'create', 'lifecycle', '-p', '3', '-c', 'retention.ms=5000'];
      assert.equal(await cli.text(create), 'Created topic lifecycle.\n');
      assert.match(await cli.text(['topics', 'list']), /^lifecycle +3 +1$/m);
      const described = await cli.text(['topics', 'describe', 'lifecycle']);
      assert.match(
        described,
        /^lifecycle {2}3 partitions, replication factor 1, id \S{22}\n {2}retention.ms=5000\n/,
      );
      assert.match(described, /^ +2 +1 {2}1 +1 +0 +0$/m);
      const [topic] = (await cli.json(['topics', 'describe', 'lifecycle'])) as TopicDescription[];
      assert.deepEqual(topic?.configs, { 'retention.ms': '5000' });
      assert.deepEqual(
        topic.partitions.map(({ partition, leader, earliest, latest }) => [
          partition,
          leader,
          earliest,
          latest,
        ]),
        [0, 1, 2].map((partition) => [partition, 1, 0, 0]),
      );
      const [all] = (await cli.json([
        'topics',
        'describe',
        'lifecycle',
        '--all-configs',
      ])) as TopicDescription[];
      assert.equal(all?.configs['cleanup.policy'], 'delete');
      assert.equal(await cli.text(['topics', 'delete', 'lifecycle', '--yes']), 'Deleted topic lifecycle.\n');
      assert.doesNotMatch(await cli.text(['topics', 'list']), /^lifecycle/m);
    },
  },
  {
    title:
      'creating an existing topic or deleting a missing topic fails without --if-not-exists or --if-exists',
    async run(cli) {
      await cli.text(['topics', 'create', 'twice']);
      const again = await cli.failure(['topics', 'create', 'twice', 'thrice']);
      assert.equal(again.code, 1);
      assert.match(again.stderr, /^odradek: create topic twice: TOPIC_ALREADY_EXISTS: .*twice/);
      assert.match(await cli.text(['topics', 'create', 'twice', '--if-not-exists']), /already exists/);
      assert.equal(
        await cli.text(['topics', 'delete', 'twice', 'thrice', '--yes']),
        'Deleted topic twice.\nDeleted topic thrice.\n',
      );
      const missing = await cli.failure(['topics', 'delete', 'twice', '--yes']);
      assert.deepEqual(
        [missing.code, missing.stderr.split(':').at(2)?.trim()],
        [1, 'UNKNOWN_TOPIC_OR_PARTITION'],
      );
      assert.match(
        await cli.text(['topics', 'delete', 'twice', '--yes', '--if-exists']),
        /Topic twice does not exist/,
      );
      const described = await cli.failure(['topics', 'describe', 'twice']);
      assert.deepEqual(described, {
        code: 1,
        stderr: 'odradek: describe topic twice: UNKNOWN_TOPIC_OR_PARTITION\n',
      });
    },
  },
  {
    title: "a dry run creates nothing but reports the broker's validation errors",
    async run(cli) {
      assert.match(await cli.text(['topics', 'create', 'dry', '--dry-run']), /Would create topic dry/);
      assert.doesNotMatch(await cli.text(['topics', 'list']), /^dry/m);
      const rejected = await cli.failure(['topics', 'create', 'dry', '--dry-run', '-c', 'retention.ms=soon']);
      assert.equal(rejected.code, 1);
      assert.match(rejected.stderr, /create topic dry: INVALID_CONFIG: .*retention\.ms/);
    },
  },
  {
    title: 'deleting a topic without a terminal requires --yes',
    async run(cli) {
      await cli.text(['topics', 'create', 'kept']);
      const rejected = await cli.failure(['topics', 'delete', 'kept']);
      assert.equal(rejected.code, 2);
      assert.match(rejected.stderr, /Delete topic kept and all its records\? .*--yes/);
      assert.match(await cli.text(['topics', 'list']), /^kept/m);
    },
  },
  {
    title: 'alter sets, appends to and deletes configs, and adds partitions',
    async run(cli) {
      await cli.text(['topics', 'create', 'altered', '-p', '2', '-c', 'retention.ms=5000']);
      const alter = async (...args: string[]) => await cli.text(['topics', 'alter', 'altered', ...args]);
      const configs = async () => {
        const [topic] = (await cli.json(['topics', 'describe', 'altered'])) as TopicDescription[];
        return [topic?.partitions.length, topic?.configs];
      };
      assert.equal(
        await alter('--config', 'segment.bytes=2000000', '--append-config', 'cleanup.policy=compact'),
        'Altered topic altered.\n',
      );
      const expectedConfigs = {
        'retention.ms': '5000',
        'segment.bytes': '2000000',
        'cleanup.policy': 'delete,compact',
      };
      assert.deepEqual(await configs(), [2, expectedConfigs]);
      await alter('--delete-config', 'retention.ms,segment.bytes', '-p', '5', '--dry-run');
      assert.deepEqual(await configs(), [2, expectedConfigs]);
      await alter('--delete-config', 'retention.ms', '-d', 'segment.bytes', '-p', '5');
      assert.deepEqual(await configs(), [5, { 'cleanup.policy': 'delete,compact' }]);
      await alter('--subtract-config', 'cleanup.policy=compact');
      assert.deepEqual(await configs(), [5, { 'cleanup.policy': 'delete' }]);
    },
  },
  {
    title: 'a failed alter reports the reason and suggests a correction',
    async run(cli) {
      await cli.text(['topics', 'create', 'cannot-alter', '-p', '3']);
      const alter = async (...args: string[]) => {
        const { code, stderr } = await cli.failure(['topics', 'alter', ...args]);
        return `${code} ${stderr}`;
      };
      assert.match(
        await alter('cannot-alter', '-p', '2'),
        /^1 odradek: add partitions .* INVALID_PARTITIONS: /,
      );
      for (const args of [
        ['-c', 'retension.ms=5'],
        ['-d', 'retension.ms'],
      ])
        assert.match(
          await alter('cannot-alter', ...args),
          /^1 odradek: alter configs of topic cannot-alter: .*retension\.ms.* \(did you mean retention\.ms\?\)\n$/,
        );
      assert.match(
        await alter('canot-alter', '-p', '9'),
        /^1 odradek: .* UNKNOWN_TOPIC_OR_PARTITION.* \(did you mean cannot-alter\?\)\n$/,
      );
      assert.equal(
        await cli.text(['topics', 'alter', 'gone-for-good', '-p', '9', '--if-exists']),
        'Topic gone-for-good does not exist.\n',
      );
      assert.match(await alter('cannot-alter'), /^2 odradek: no changes specified/);
      assert.match(
        await alter('cannot-alter', '-c', 'a=1', '-d', 'a'),
        /^2 odradek: config a is specified more than once/,
      );
    },
  },
  {
    title: 'selects topics by regular expressions that must match the entire name',
    async run(cli) {
      await cli.text(['topics', 'create', 'logs-a', 'logs-b', 'old-logs-a']);
      const listNames = async (...patterns: string[]) =>
        ((await cli.json(['topics', 'list', ...patterns])) as TopicDescription[]).map(({ name }) => name);
      assert.deepEqual(await listNames('logs-.*'), ['logs-a', 'logs-b']);
      assert.deepEqual(await listNames('logs-b', 'old.+'), ['logs-b', 'old-logs-a']);
      await cli.text(['topics', 'alter', '--regex', '.*logs-a', '-c', 'retention.ms=5000']);
      const described = (await cli.json(['topics', 'describe', '--regex', '.*logs-.'])) as TopicDescription[];
      assert.deepEqual(
        described.map(({ name, configs }) => [name, configs['retention.ms']]),
        [
          ['logs-a', '5000'],
          ['logs-b', undefined],
          ['old-logs-a', '5000'],
        ],
      );
      const rejected = await cli.failure(['topics', 'delete', '--regex', 'logs-.*']);
      assert.equal(rejected.code, 2);
      assert.match(rejected.stderr, /^odradek: Delete topics logs-a, logs-b and all their records\? .*--yes/);
      await cli.text(['topics', 'delete', '--regex', 'logs-.*', '--yes']);
      assert.deepEqual(await listNames('.*logs-.*'), ['old-logs-a']);
      const noMatch = await cli.failure(['topics', 'delete', '--regex', 'logs-.*', '--yes']);
      assert.deepEqual(noMatch, { code: 1, stderr: 'odradek: no topic matches logs-.*\n' });
      assert.match(
        (await cli.failure(['topics', 'list', '('])).stderr,
        /^odradek: invalid regular expression "\("/,
      );
    },
  },
  {
    title: 'healthy partitions need no election and are not under-replicated, under min ISR or unavailable',
    async run(cli) {
      await cli.text(['topics', 'create', 'led', '-p', '3']);
      const elect = async (...args: string[]) => await cli.call(['topics', 'elect-leaders', ...args]);
      assert.equal(
        (await elect('led:0,2')).stdout,
        'The preferred replica is already the leader for led:0,2.\n',
      );
      assert.equal(
        (await elect('led', '--unclean', '--yes')).stdout,
        'A leader is already available for led:0,1,2.\n',
      );
      assert.equal((await elect('--all')).stderr, 'No partitions need an election.\n');
      assert.match((await elect('leed')).stderr, /UNKNOWN_TOPIC_OR_PARTITION \(did you mean led\?\)\n$/);
      for (const args of [[], ['led', '--all']]) {
        const { code, stderr } = await elect(...args);
        assert.equal(code, 2);
        assert.match(
          stderr,
          /^odradek: specify either topics \(use topic:0,1 to select partitions\) or --all\n/,
        );
      }
      for (const filter of ['--under-replicated', '--under-min-isr', '--unavailable'])
        assert.equal(
          (await cli.call(['topics', 'describe', 'led', filter])).stderr,
          'No matching partitions found.\n',
        );
      assert.match(await cli.text(['topics', 'describe', 'led', '--at-min-isr']), /^led +2 +1 +1 +1 +1$/m);
    },
  },
  {
    title: 'shows the earliest and latest offsets, and the offset at a timestamp',
    async run(cli) {
      await cli.text(['topics', 'create', 'timed', '-p', '2']);
      const now = Date.now();
      const lines = [9, 8, 1].map((hours) =>
        JSON.stringify({ value: 'x', timestampMs: now - hours * 3_600_000 }),
      );
      await cli.text(['produce', 'timed', '-p', '1', '--json'], { input: `${lines.join('\n')}\n` });
      await cli.text(['topics', 'trim', 'timed:1', '--offset', '1', '--yes']);
      assert.deepEqual(await cli.json(['topics', 'offsets', 'timed']), [
        { topic: 'timed', partition: 0, earliest: 0, latest: 0 },
        { topic: 'timed', partition: 1, earliest: 1, latest: 3 },
      ]);
      const table = await cli.text(['topics', 'offsets', 'timed', '--at', '2h']);
      assert.match(table, /^TOPIC +PARTITION +EARLIEST +LATEST +AT\ntimed +0 +0 +0 +-\ntimed +1 +1 +3 +2\n$/);
      assert.match(await cli.text(['topics', 'offsets', 'timed:1', '--at', '1m']), /^timed +1 +1 +3 +-$/m);
    },
  },
];
