import assert from 'node:assert/strict';
import { closeSync, openSync, readSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { partitionForKey } from '../../../src/client/producer/partitioner.ts';
import type { Cli, CliCase } from '../../harness/clients/cli.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { eventually } from '../../harness/wait.ts';

const numbers = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => from + i);
const lines = (values: readonly (string | number)[]) => values.map((value) => `${value}\n`).join('');
const sortedNumbers = (text: string) =>
  text
    .split('\n')
    .filter((line) => line !== '')
    .map(Number)
    .sort((a, b) => a - b);

/** Starts a command that runs until it receives a signal. */
export async function startCommand(cli: Cli, args: readonly string[]) {
  const child = spawn(process.execPath, cli.arguments(args), { stdio: ['ignore', 'pipe', 'inherit'] });
  let stdout = '';
  child.stdout.on('data', (chunk: Buffer) => {
    stdout += chunk.toString();
  });
  await once(child, 'spawn');
  return {
    output: () => stdout,
    /** Sends the signal and returns the exit code. */
    terminate: async (signal: NodeJS.Signals): Promise<unknown> => {
      const closed = once(child, 'close');
      child.kill(signal);
      const [code] = (await closed) as unknown[];
      return code;
    },
  };
}

/** Test cases for `odradek produce` and `odradek consume`. */
export const recordsCases: readonly CliCase[] = [
  {
    title: 'produces lines as records with keys and headers, and consumes them in a custom format or as JSON',
    async run(cli) {
      await cli.text(['topics', 'create', 'formats', '-p', '2']);
      const produce = ['produce', 'formats', '-p', '1', '-K', ':', '-H', 'color=red', '-Z'];
      const { stderr, stdout } = await cli.call(produce, {
        input: 'a:one\nb:\nplain\nc:th:ree',
        expectCodes: [0],
      });
      assert.deepEqual([stderr, stdout], ['Wrote 4 records to formats.\n', '']);
      assert.equal(
        await cli.text(['consume', 'formats', '-f', '%t/%p/%o %k(%K)=%s(%S) %h\\n']),
        lines([
          'formats/1/0 a(1)=one(3) color=red',
          'formats/1/1 b(1)=(-1) color=red',
          'formats/1/2 (-1)=plain(5) color=red',
          'formats/1/3 c(1)=th:ree(6) color=red',
        ]),
      );
      const [first = ''] = (await cli.text(['consume', 'formats', '--json'])).split('\n');
      const { timestampMs, ...record } = JSON.parse(first) as { timestampMs: number };
      assert.ok(timestampMs > 0);
      assert.deepEqual(record, {
        topic: 'formats',
        partition: 1,
        offset: 0,
        key: 'a',
        value: 'one',
        headers: [{ key: 'color', value: 'red' }],
      });
    },
  },
  {
    title:
      'consume starts at an offset, N records before the end, or a timestamp, and stops after -n records',
    async run(cli) {
      await cli.text(['topics', 'create', 'positions', '-p', '1']);
      await cli.text(['produce', 'positions'], { input: lines(numbers(0, 10)) });
      const read = async (...args: string[]) =>
        sortedNumbers(await cli.text(['consume', 'positions', ...args]));
      assert.deepEqual(await read(), numbers(0, 10));
      assert.deepEqual(await read('-o', '7'), [7, 8, 9]);
      assert.deepEqual(await read('-o', 'latest'), []);
      assert.deepEqual(await read('--newest', '2'), [8, 9]);
      assert.deepEqual(await read('--newest', '100'), numbers(0, 10));
      assert.deepEqual(await read('-n', '3'), [0, 1, 2]);
      assert.deepEqual(await read('--since', '1h'), numbers(0, 10));
      assert.deepEqual(await read('--since', '2999-01-01T00:00:00'), []);
      const timestamps = (await cli.text(['consume', 'positions', '-f', '%T\\n'])).split('\n');
      assert.deepEqual(await read('--since', timestamps[0] ?? ''), numbers(0, 10));
      const unknownPartition = await cli.failure(['consume', 'positions', '-o', '5', '-p', '1']);
      assert.deepEqual(unknownPartition, {
        code: 2,
        stderr: 'odradek: invalid --partition 1: topic positions has partitions 0 to 0\n',
      });
    },
  },
  {
    title: 'produces a file with every codec and different acks, and --whole sends it as one record',
    async run(cli, t) {
      const directory = temporaryDirectory('produce');
      t.after(() => directory.remove());
      const file = join(directory.path, 'lines');
      writeFileSync(file, lines(numbers(0, 1000)));
      for (const codec of ['none', 'gzip', 'snappy', 'lz4', 'zstd']) {
        const acks = codec === 'gzip' ? '1' : 'all';
        await cli.text(['topics', 'create', `codec-${codec}`]);
        await cli.text(['produce', `codec-${codec}`, '--file', file, '-z', codec, '-a', acks]);
        assert.deepEqual(
          sortedNumbers(await cli.text(['consume', `codec-${codec}`])),
          numbers(0, 1000),
          codec,
        );
      }
      await cli.text(['topics', 'create', 'whole']);
      await cli.text(['produce', 'whole', '--file', file, '--whole', '-k', 'key']);
      assert.equal(
        await cli.text(['consume', 'whole', '-f', '%k %S']),
        `key ${lines(numbers(0, 1000)).length}`,
      );
    },
  },
  {
    title: 'the JSON output of consume can be produced again without loss',
    async run(cli) {
      await cli.text(['topics', 'create', 'from', 'to', '-p', '2']);
      await cli.text(['produce', 'from', '-K', ':', '-H', 'h=1', '-p', '1', '--raw'], {
        input: Buffer.from('a:\xff\xfe\nb:text\nc:\n', 'latin1'),
      });
      const json = await cli.text(['consume', 'from', '--json']);
      const report = JSON.parse(
        await cli.text(['produce', 'to', '--json', '--partitioning', 'keep'], { input: json }),
      ) as unknown;
      assert.deepEqual(report, { topic: 'to', written: 3, failed: 0 });
      assert.equal(
        await cli.text(['consume', 'to', '--json']),
        json.replaceAll('"topic":"from"', '"topic":"to"'),
      );
    },
  },
  {
    title: 'edge-case keys, values and headers survive a round trip through produce and consume',
    async run(cli) {
      // The timestamps are from 1970, so disable retention, which would otherwise delete the records.
      const create = ['topics', 'create', 'edge-cases', 'copied', 'repartitioned', '-p', '3'];
      await cli.text([...create, '-c', 'retention.ms=-1']);
      const megabyte = Buffer.alloc(1_000_000, 0x81).toString('base64');
      const edgeCases = [
        { partition: 2, timestampMs: -1, key: null, value: null, headers: [] },
        { partition: 2, timestampMs: 0, key: '', value: '', headers: [{ key: '', value: '' }] },
        {
          partition: 2,
          timestampMs: 1,
          key: '\0',
          value: 'a\r\nb\uFEFF',
          headers: [{ key: 'h', value: null }],
        },
        {
          partition: 2,
          timestampMs: 2,
          keyBase64: '/w==',
          valueBase64: megabyte,
          headers: [
            { key: 'h', value: '2' },
            { key: 'a', valueBase64: '/v8=' },
            { key: 'h', value: '1' },
          ],
        },
      ];
      await cli.text(['produce', 'edge-cases', '--json', '--partitioning', 'keep'], {
        input: edgeCases.map((line) => JSON.stringify(line)).join('\n'),
      });
      const json = await cli.text(['consume', 'edge-cases', '--json']);
      const records = json.trimEnd().split('\n');
      assert.deepEqual(
        records.map((line): unknown => JSON.parse(line)),
        edgeCases.map((record, offset) => ({ topic: 'edge-cases', offset, ...record })),
      );
      await cli.text(['produce', 'copied', '--json', '--partitioning', 'keep'], { input: json });
      assert.equal(
        await cli.text(['consume', 'copied', '--json']),
        json.replaceAll('"edge-cases"', '"copied"'),
      );
      await cli.text(['produce', 'repartitioned', '--json', '--repartition', '-p', '0'], { input: json });
      assert.equal(await cli.text(['consume', 'repartitioned', '-p', '0', '-f', '%T ']), '-1 0 1 2 ');
    },
  },
  {
    title: 'produce refuses records that would be misplaced or deleted at once, until the user chooses',
    async run(cli, t) {
      await cli.text(['topics', 'create', 'placed', '-p', '4', '-c', 'retention.ms=3600000']);
      const toInput = (records: object[]) => records.map((record) => `${JSON.stringify(record)}\n`).join('');
      const keys = numbers(0, 20).map((number) => `k${number}`);
      const input = toInput(
        keys.map((key) => ({ key, value: 'v', partition: partitionForKey(Buffer.from(key), 2) })),
      );
      const refusal = async (topic: string, text: string) => {
        const { code, stderr } = await cli.call(['produce', topic, '--json'], { input: text });
        return `${code} ${stderr}`;
      };
      assert.match(
        await refusal('placed', input),
        /^2 .*hashes to .* use --partitioning key.*; 0 records written/,
      );
      const old = toInput([{ value: 'v', timestampMs: Date.now() - 10 * 86_400_000 }]);
      assert.match(await refusal('placed', old), /^2 .*retention\.ms of placed .* use --timestamps now/);
      assert.match(await refusal('never-created', old), /^2 .*retention\.ms of never-created/);
      assert.doesNotMatch(await cli.text(['topics', 'list']), /never-created/);
      const directory = temporaryDirectory('produce');
      t.after(() => directory.remove());
      const config = join(directory.path, 'app.properties');
      writeFileSync(config, 'partitioner=consistent_random\n');
      const keyed = await cli.call(['produce', 'placed', '-k', 'k', '--command-config', config], {
        input: 'v',
      });
      assert.match(keyed.stderr, /partitioner=consistent_random.*--partitioning key.*; 0 records written/);
      await cli.text(['produce', 'placed', '--json', '--partitioning', 'key'], { input });
      const placed = await cli.text(['consume', 'placed', '-f', '%k %p\n']);
      assert.deepEqual(
        placed.trimEnd().split('\n').toSorted(),
        keys.map((key) => `${key} ${partitionForKey(Buffer.from(key), 4)}`).toSorted(),
      );
      await cli.text(['produce', 'created-now', '--json', '--timestamps', 'now'], { input: old });
      assert.ok(Number(await cli.text(['consume', 'created-now', '-f', '%T'])) > Date.now() - 3_600_000);
      const rounded = '{"value":"v","timestampMs":"1.79955E+12"}';
      await cli.text(['produce', 'created-now', '--json', '--timestamps', 'now'], { input: rounded });
    },
  },
  {
    title:
      'an invalid line is reported with its number; nothing is written from a file, but piped input is ' +
      'written in part',
    async run(cli, t) {
      await cli.text(['topics', 'create', 'strict', '-p', '1', '-c', 'max.message.bytes=2000']);
      const directory = temporaryDirectory('produce');
      t.after(() => directory.remove());
      const file = join(directory.path, 'records');
      const produceFile = async (content: string | Buffer, ...args: string[]) => {
        writeFileSync(file, content);
        const { code, stderr } = await cli.failure(['produce', 'strict', '--file', file, ...args]);
        assert.equal(await cli.text(['consume', 'strict']), '');
        return [code, stderr];
      };
      const input = '{"value":"x"}\n\n{"key":"k"}\n';
      const problem =
        'odradek: line 3 of the input has no value field; add "value":"text", or "value":null for a ' +
        'tombstone';
      assert.deepEqual(await produceFile(input, '--json'), [2, `${problem}; nothing was written\n`]);
      assert.deepEqual(await produceFile(`x\n${'y'.repeat(2000)}`), [
        2,
        'odradek: line 2 of the input cannot be written. Without compression, the record exceeds ' +
          'max.message.bytes of strict (2000); nothing was written\n',
      ]);
      assert.match(
        String(await produceFile('a\rb\rc\r')),
        /^2,odradek: line 1 of the input uses carriage returns .*; nothing was/,
      );
      const [code, stderr] = await produceFile(Buffer.from('x\nd\xe9j\xe0\n', 'latin1'));
      assert.equal(code, 2);
      assert.match(
        String(stderr),
        /line 2 .* not valid UTF-8; .*--encoding windows-1252.* --raw .*; nothing was written/,
      );
      // Piped input cannot be validated in advance, so the lines before the invalid one are written.
      const piped = await cli.call(['produce', 'strict', '--json'], { input });
      assert.deepEqual(
        [piped.code, piped.stderr, JSON.parse(piped.stdout)],
        [2, `${problem}; 1 record written before the error\n`, { topic: 'strict', written: 1, failed: 0 }],
      );
      const long = await cli.call(['produce', 'strict'], { input: `a\n${'y'.repeat(3000)}\nb\n` });
      assert.equal(long.code, 1);
      assert.match(long.stderr, /line 2 of the input exceeds the topic's max.message.bytes \(2000 bytes\)/);
      assert.match(long.stderr, /failed to write 1 of 3 records/);
      await cli.text(['produce', 'strict'], { input: lines(numbers(0, 1000)) });
      assert.equal(await cli.text(['consume', 'strict']), `x\na\nb\n${lines(numbers(0, 1000))}`);
    },
  },
  {
    title: 'a file redirected to standard input is also validated first, from its current position',
    async run(cli, t) {
      await cli.text(['topics', 'create', 'redirected', '-p', '1']);
      const directory = temporaryDirectory('produce');
      t.after(() => directory.remove());
      const produceFile = async (content: string) => {
        const file = join(directory.path, 'lines');
        writeFileSync(file, content);
        const descriptor = openSync(file, 'r');
        // Consume the first line, which is not JSON, so that the command inherits a nonzero file position.
        readSync(descriptor, Buffer.alloc(6));
        const args = cli.arguments(['produce', 'redirected', '--json']);
        const child = spawn(process.execPath, args, { stdio: [descriptor, 'ignore', 'ignore'] });
        const [code] = (await once(child, 'close')) as unknown[];
        closeSync(descriptor);
        return [code, await cli.text(['consume', 'redirected'])];
      };
      assert.deepEqual(await produceFile('title\n{"value":"1"}\n{}\n'), [2, '']);
      assert.deepEqual(await produceFile('title\n{"value":"1"}\n{"value":"2"}'), [0, '1\n2\n']);
    },
  },
  {
    title: 'a text file yields the same records in any encoding and line ending, and --raw keeps its bytes',
    async run(cli, t) {
      const directory = temporaryDirectory('produce');
      t.after(() => directory.remove());
      const file = join(directory.path, 'saved.csv');
      const text = 'grün;€ 5\n\nthe last line has no end';
      const windows = `\uFEFF${text.replaceAll('\n', '\r\n')}`;
      const codePage = Buffer.from(text.replace('€', '\x80'), 'latin1');
      const topics = ['plain', 'marked', 'utf16', 'utf16be', 'codepage', 'raw'].map(
        (name) => `saved-${name}`,
      );
      await cli.text(['topics', 'create', ...topics, '-p', '1']);
      const read = async (name: string, content: string | Buffer, ...args: string[]) => {
        writeFileSync(file, content);
        await cli.text(['produce', `saved-${name}`, '-f', file, ...args]);
        return await cli.text(['consume', `saved-${name}`, '-f', '%s|']);
      };
      const expected = `${text.replaceAll('\n', '|')}|`;
      assert.equal(await read('plain', text), expected);
      assert.equal(await read('marked', windows), expected);
      assert.equal(await read('utf16', Buffer.from(windows, 'utf16le')), expected);
      assert.equal(await read('utf16be', Buffer.from(windows, 'utf16le').swap16()), expected);
      assert.equal(await read('codepage', codePage, '--encoding', 'windows-1252'), expected);
      assert.equal(await read('raw', windows, '--raw'), `${windows.replaceAll('\n', '|')}|`);
      const piped = await cli.call(['produce', 'saved-raw'], { input: codePage });
      assert.equal(piped.code, 2);
      assert.match(piped.stderr, /^odradek: line 1 of the input is not valid UTF-8; .* 0 records written/);
    },
  },
  {
    title: 'produce reports the number of acknowledged records on Ctrl-C',
    async run(cli) {
      await cli.text(['topics', 'create', 'partial', '-p', '1']);
      const child = spawn(process.execPath, cli.arguments(['produce', 'partial']), { stdio: 'pipe' });
      let report = '';
      child.stderr.on('data', (chunk: Buffer) => {
        report += chunk.toString();
      });
      child.stdin.write('1\n2\nhalf a line');
      await eventually(
        'both lines are written',
        async () => (await cli.text(['consume', 'partial'])) === '1\n2\n',
        {
          timeoutMs: 20_000,
        },
      );
      const closed = once(child, 'close');
      child.kill('SIGINT');
      assert.deepEqual(await closed, [130, null]);
      assert.equal(report, 'odradek: interrupted; 2 records written to partial and acknowledged\n');
    },
  },
  {
    title: 'consume --follow prints new records until Ctrl-C',
    async run(cli) {
      await cli.text(['topics', 'create', 'followed']);
      await cli.text(['produce', 'followed'], { input: '1\n' });
      const consumer = await startCommand(cli, ['consume', 'followed', '--follow']);
      await eventually('the first record is printed', () => consumer.output() === '1\n', {
        timeoutMs: 20_000,
      });
      await cli.text(['produce', 'followed'], { input: '2\n' });
      await eventually('the second record is printed', () => consumer.output() === '1\n2\n', {
        timeoutMs: 20_000,
      });
      assert.equal(await consumer.terminate('SIGINT'), 0);
    },
  },
  {
    title: 'group members share the partitions, commit the printed records and resume from committed offsets',
    async run(cli) {
      await cli.text(['topics', 'create', 'shared', '-p', '4']);
      const fill = async (from: number, to: number) => {
        for (const partition of [0, 1, 2, 3]) {
          const input = lines(numbers(from, to).filter((number) => number % 4 === partition));
          await cli.text(['produce', 'shared', '-p', String(partition)], { input });
        }
      };
      await fill(0, 100);
      const args = ['consume', 'shared', '--group', 'shared-group'];
      assert.deepEqual(sortedNumbers(await cli.text(args)), numbers(0, 100));
      assert.equal(await cli.text(args), '', 'the group has consumed all records');
      const first = await startCommand(cli, [...args, '--follow']);
      const second = await startCommand(cli, [...args, '--follow']);
      await eventually(
        'both consumers have joined',
        async () => {
          const [group] = (await cli.json(['groups', 'describe', 'shared-group'])) as Group[];
          return (
            group?.state === 'Stable' &&
            group.members.map(({ assignment }) => assignment.length).join() === '2,2'
          );
        },
        { timeoutMs: 30_000 },
      );
      await fill(100, 200);
      const all = () => sortedNumbers(first.output() + second.output());
      await eventually('all records are consumed', () => all().length === 100, { timeoutMs: 20_000 });
      assert.deepEqual(all(), numbers(100, 200));
      assert.notEqual(first.output(), '');
      assert.notEqual(second.output(), '');
      assert.equal(await first.terminate('SIGTERM'), 0);
      await fill(200, 300);
      await eventually('the remaining consumer has taken over', () => all().length === 200, {
        timeoutMs: 20_000,
      });
      assert.deepEqual(all(), numbers(100, 300));
      assert.equal(await second.terminate('SIGTERM'), 0);
      assert.match(
        await cli.text(['groups', 'describe', 'shared-group']),
        /^shared-group {2}classic group, Empty, 0 members, lag 0\n/,
      );
    },
  },
  {
    title: 'a group member consumes a topic that is created after it joins',
    async run(cli) {
      const args = ['consume', 'later', '-g', 'early', '--follow', '--session-timeout', '6s'];
      const consumer = await startCommand(cli, args);
      await eventually(
        'the consumer has joined',
        async () => ((await cli.json(['groups', 'describe', 'early'])) as Group[])[0]?.state === 'Stable',
        { timeoutMs: 30_000 },
      );
      await cli.text(['topics', 'create', 'later']);
      await cli.text(['produce', 'later'], { input: '1\n2\n' });
      await eventually('the records are consumed', () => consumer.output() === '1\n2\n', {
        timeoutMs: 30_000,
      });
      assert.equal(await consumer.terminate('SIGTERM'), 0);
    },
  },
  {
    title: 'a group member that stops after -n records commits only those records',
    async run(cli) {
      await cli.text(['topics', 'create', 'limited']);
      await cli.text(['produce', 'limited'], { input: lines(numbers(0, 10)) });
      const consumeFour = async () =>
        sortedNumbers(await cli.text(['consume', 'limited', '-g', 'limited-group', '-n', '4']));
      assert.deepEqual(await consumeFour(), [0, 1, 2, 3]);
      assert.deepEqual(await consumeFour(), [4, 5, 6, 7]);
      assert.deepEqual(await consumeFour(), [8, 9]);
    },
  },
  {
    title: 'reports invalid options and unknown topics',
    async run(cli) {
      const failure = async (...args: string[]) => {
        const { code, stderr } = await cli.failure(args);
        return [code, stderr];
      };
      assert.deepEqual(await failure('consume', 'nowhere'), [
        1,
        'odradek: topic nowhere: UNKNOWN_TOPIC_OR_PARTITION\n',
      ]);
      assert.deepEqual(await failure('consume', 'x', '-f', '%q'), [
        2,
        'odradek: unknown specifier %q in --format; expected one of %s, %S, %k, %K, %t, %p, %o, %T, ' +
          '%D, %h, %%\n',
      ]);
      assert.deepEqual(await failure('consume', 'x', '--newest', '1', '-o', '1'), [
        2,
        'odradek: --offset, --newest and --since are mutually exclusive; specify only one\n',
      ]);
      assert.deepEqual(await failure('produce', 'x', '-z', 'lzma'), [
        2,
        'odradek: invalid --compression "lzma": expected one of none, gzip, snappy, lz4, zstd\n',
      ]);
    },
  },
];

interface Group {
  readonly state: string;
  readonly members: readonly { readonly assignment: readonly unknown[] }[];
}
