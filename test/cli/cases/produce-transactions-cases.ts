import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import type { Cli, CliCase } from '../../harness/clients/cli.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

const UNCOMMITTED = ['--isolation', 'read_uncommitted'];

/** Returns the values visible to a read_committed consumer. */
async function committedValues(cli: Cli, topic: string): Promise<string[]> {
  const text = await cli.text(['consume', topic, '--isolation', 'read_committed']);
  return text.split('\n').slice(0, -1);
}

/** Starts a command with a pipe on stdin, so that the test can feed it input incrementally. */
async function startWithStdin(cli: Cli, args: readonly string[]) {
  const child = spawn(process.execPath, cli.arguments(args), { stdio: ['pipe', 'ignore', 'pipe'] });
  let stderr = '';
  child.stderr.on('data', (chunk: Buffer) => {
    stderr += chunk.toString();
  });
  await once(child, 'spawn');
  const closed = once(child, 'close') as Promise<[number | null]>;
  return {
    write: (text: string) => child.stdin.write(text),
    end: () => child.stdin.end(),
    interrupt: () => child.kill('SIGINT'),
    result: async () => ({ code: (await closed)[0], stderr }),
  };
}

const WAIT = { timeoutMs: 20_000, intervalMs: 50 };

/** Test cases for `odradek produce --transactional-id`. */
export const produceTransactionsCases: readonly CliCase[] = [
  {
    title: 'commits atomically at the end of the input',
    async run(cli) {
      await cli.text(['topics', 'create', 'all-or-none']);
      const args = ['produce', 'all-or-none', '--transactional-id', 'all-or-none-1'];
      const input = Array.from({ length: 50_000 }, (_, i) => `${i} ${'x'.repeat(i % 90)}\n`).join('');
      const { stderr } = await cli.call(args, { input, expectCodes: [0] });
      assert.equal(stderr, 'Wrote 50000 records to all-or-none.\n');
      const malformed = await cli.call([...args, '--json'], { input: '{"value":"v"}\n{"val":1}\n' });
      assert.equal(malformed.code, 2);
      assert.match(
        malformed.stderr,
        /line 2 .*; the current transaction was aborted \(0 records committed before the error\)\n$/,
      );
      const large = await cli.call(args, { input: `small\n${'x'.repeat(1_100_000)}\n` });
      assert.equal(large.code, 1);
      assert.match(
        large.stderr,
        /^odradek: line 2 of the input exceeds .*; 0 records committed before the error/,
      );
      assert.equal(large.stderr.split('\n').length, 2, large.stderr);
      const lines = input.split('\n').slice(0, -1);
      await retryUntilPasses(async () => assert.deepEqual(await committedValues(cli, 'all-or-none'), lines));
    },
  },
  {
    title: 'commits periodically while the input stays open, and aborts the open transaction on a signal',
    async run(cli) {
      await cli.text(['topics', 'create', 'pipe']);
      const args = ['produce', 'pipe', '--transactional-id', 'pipe-1', '--transaction-duration'];
      const short = await startWithStdin(cli, [...args, '200ms']);
      short.write('one\ntwo\n');
      await eventually(
        'the records are committed',
        async () => (await committedValues(cli, 'pipe')).length === 2,
        WAIT,
      );
      short.write('three\n');
      short.end();
      assert.deepEqual(await short.result(), { code: 0, stderr: 'Wrote 3 records to pipe.\n' });

      const long = await startWithStdin(cli, [...args, '1m']);
      long.write('lost\n');
      const isWritten = async () => (await cli.text(['consume', 'pipe', ...UNCOMMITTED])).includes('lost');
      await eventually('the uncommitted record is written', isWritten, WAIT);
      long.interrupt();
      const { code, stderr } = await long.result();
      assert.equal(code, 130);
      assert.match(stderr, /interrupted; 0 records written to pipe and committed\n$/);
      await retryUntilPasses(async () =>
        assert.deepEqual(await committedValues(cli, 'pipe'), ['one', 'two', 'three']),
      );
    },
  },
  {
    title: 'a new producer with the same transactional ID fences the old producer',
    async run(cli) {
      await cli.text(['topics', 'create', 'taken']);
      const args = ['produce', 'taken', '--transactional-id', 'taken-1'];
      const first = await startWithStdin(cli, args);
      first.write('first producer\n');
      const isWritten = async () =>
        (await cli.text(['consume', 'taken', ...UNCOMMITTED])).includes('first producer');
      await eventually('the uncommitted record is written', isWritten, WAIT);
      await cli.text(args, { input: 'second producer\n' });
      first.end();
      const { code, stderr } = await first.result();
      assert.equal(code, 1);
      assert.match(stderr, /^odradek: another producer has taken over transactional id taken-1/);
      await retryUntilPasses(async () =>
        assert.deepEqual(await committedValues(cli, 'taken'), ['second producer']),
      );
    },
  },
  {
    title: 'rejects invalid transaction options',
    async run(cli) {
      for (const [options, expectedError] of [
        [['--transactional-id', ''], /--transactional-id must not be empty/],
        [['--transactional-id', 'x', '--acks', '1'], /requires --acks all, but --acks is 1/],
        [['--transaction-duration', '1s'], /--transaction-duration requires --transactional-id/],
        [['--transactional-id', 'x', '--transaction-duration', '0s'], /"0s": expected a positive duration/],
      ] as const) {
        const { code, stderr } = await cli.call(['produce', 't', ...options], { input: '' });
        assert.equal(code, 2);
        assert.match(stderr, expectedError);
      }
    },
  },
];
