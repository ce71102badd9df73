import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { codePoint } from '../../test/harness/data/code-points.ts';
import { BrokerError } from './broker-error.ts';
import { createLogger, MAX_FIELD_LENGTH, MAX_FIELDS, nullLogger, type LoggerOptions } from './logger.ts';

const NOW_MS = Date.UTC(2026, 0, 2, 3, 4, 5, 678);

function capture(options: Partial<LoggerOptions> = {}) {
  const lines: string[] = [];
  const logger = createLogger({
    sink: (line) => lines.push(line),
    wallMs: () => NOW_MS,
    format: 'human',
    ...options,
  });
  return { lines, logger };
}

test('the human format prints time, level, message and key=value pairs, quoting values where needed', () => {
  const { lines, logger } = capture();
  logger.info('Listening', {
    address: '127.0.0.1:9092',
    count: 3,
    none: null,
    text: 'two words',
    quote: 'a"b',
    left: undefined,
  });
  logger.warn('Careful');
  assert.deepEqual(lines, [
    '2026-01-02T03:04:05.678Z INFO  Listening address=127.0.0.1:9092 count=3 none=null text="two words" quote="a\\"b"',
    '2026-01-02T03:04:05.678Z WARN  Careful',
  ]);
});

test('the JSON format preserves numbers and booleans and protects reserved keys', () => {
  const { lines, logger } = capture({ format: 'json' });
  logger.error('Failed', {
    level: 'mine',
    count: 3,
    ok: false,
    big: 12345678901234567890n,
    list: [1, { a: 2n }],
    nan: Number.NaN,
  });
  assert.deepEqual(JSON.parse(lines[0] ?? ''), {
    time: '2026-01-02T03:04:05.678Z',
    level: 'error',
    message: 'Failed',
    level_: 'mine',
    count: 3,
    ok: false,
    big: '12345678901234567890',
    list: '[1,{"a":"2"}]',
    nan: 'NaN',
  });
});

test('messages below the configured level are dropped and the null logger writes nothing', () => {
  const { lines, logger } = capture({ level: 'warn' });
  logger.debug('a');
  logger.info('b');
  logger.warn('c');
  logger.child({ x: 1 }).info('d');
  nullLogger.child({ x: 1 }).warn('e');
  assert.equal(lines.length, 1);
});

test('a child logger adds its fields, and per-call fields take precedence', () => {
  const { lines, logger } = capture();
  logger.child({ topic: 't', partition: 0 }).child({ partition: 1 }).info('Rolled', { topic: 'u' });
  assert.deepEqual(lines, ['2026-01-02T03:04:05.678Z INFO  Rolled topic=u partition=1']);
});

test('control and format characters in client input are escaped', () => {
  const { lines, logger } = capture();
  const hostile = 'a\nINFO fake\r\x1b[2J\u0085\u2028\u202e\u200b\ud800 é 😀 \t';
  logger.info('Client\nsaid', { hostile });
  assert.deepEqual(lines, [
    '2026-01-02T03:04:05.678Z INFO  Client\\nsaid hostile="a\\nINFO fake\\r\\u001b[2J\\u0085\\u2028\\u202e\\u200b\\ud800 é 😀 \\t"',
  ]);
});

test('any input produces a single line of bounded length in both formats', async () => {
  await fc.assert(
    fc.property(
      fc.string({ unit: codePoint, maxLength: 3000 }),
      fc.string({ unit: codePoint }),
      (value, name) => {
        for (const format of ['human', 'json'] as const) {
          const { lines, logger } = capture({ format });
          logger.info(value, { [name]: value });
          const line = lines[0] ?? '';
          assert.equal(lines.length, 1);
          assert.doesNotMatch(line, /[\p{Cc}\p{Zl}\p{Zp}]/u);
          assert.ok(line.length < 20_000);
          if (format === 'json') JSON.parse(line);
        }
      },
    ),
  );
});

test('long values are truncated with a count of dropped characters, and the number of fields is limited', () => {
  const { lines, logger } = capture();
  const manyFields = Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`f${i}`, i]));
  logger.info('Long', { value: 'x'.repeat(MAX_FIELD_LENGTH + 7) });
  logger.info('Many', manyFields);
  assert.ok(lines[0]?.endsWith(`x…(+7)`));
  assert.equal(lines[1]?.split(' f').length, MAX_FIELDS + 1);
});

test('operational errors are logged with their causes, and unexpected errors with a stack trace', () => {
  const { lines, logger } = capture({ format: 'json' });
  const cause = Object.assign(new Error('open /x: EACCES'), { code: 'EACCES' });
  logger.error('Failed', { error: new BrokerError('DIRECTORY', 'Cannot write', { cause }) });
  logger.error('Bug', { error: new TypeError('x is undefined') });
  const [operational, bug] = lines.map((line) => JSON.parse(line) as Record<string, string>);
  assert.equal(operational?.['error'], 'Cannot write (because open /x: EACCES)');
  assert.equal(operational?.['errorStack'], undefined);
  assert.equal(bug?.['error'], 'TypeError: x is undefined');
  assert.match(bug?.['errorStack'] ?? '', /^at .*logger\.test\.ts/);
});

test('a cause already included in the message is not repeated', () => {
  const { lines, logger } = capture();
  const cause = Object.assign(new Error('open /x: EACCES'), { code: 'EACCES' });
  logger.warn('Failed', { error: new BrokerError('D', 'Cannot use /x: open /x: EACCES', { cause }) });
  assert.ok(lines[0]?.endsWith('error="Cannot use /x: open /x: EACCES"'));
});

test('circular values, buffers and out-of-range timestamps are logged without throwing', () => {
  const { lines, logger } = capture({ wallMs: () => 9e15 });
  const cycle: { self?: unknown } = {};
  cycle.self = cycle;
  logger.info('Odd', { cycle, buffer: Buffer.alloc(5), symbol: Symbol('s'), fn: undefined });
  assert.deepEqual(lines, [
    '9000000000000000 INFO  Odd cycle=[unprintable] buffer="5 bytes" symbol=Symbol(s)',
  ]);
});

test('the color option wraps the time, level and field names in ANSI codes', () => {
  const { lines, logger } = capture({ color: true });
  logger.error('No', { a: 1 });
  assert.equal(lines[0], '\x1b[2m2026-01-02T03:04:05.678Z\x1b[0m \x1b[31mERROR\x1b[0m No \x1b[2ma=\x1b[0m1');
});

test('the event code is written last and does not count toward the field limit', () => {
  const { lines, logger } = capture();
  const manyFields = Object.fromEntries(Array.from({ length: MAX_FIELDS + 5 }, (_, i) => [`f${i}`, i]));
  logger.info('Ready', { event: 'node.ready', connectTo: 'h:1' });
  logger.child(manyFields).info('Ready', { event: 'node.ready' });
  assert.match(lines[0] ?? '', / Ready connectTo=h:1 event=node\.ready$/);
  assert.ok(lines[1]?.endsWith(` f${MAX_FIELDS - 1}=${MAX_FIELDS - 1} event=node.ready`));
});
