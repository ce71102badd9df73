import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger, nullLogger } from '../base/logger.ts';
import { type LoggerLike, loggerOver } from './any-logger.ts';

/** Creates a logger that records the arguments of every call. */
function recorder(): { readonly calls: unknown[][]; readonly logger: LoggerLike } {
  const calls: unknown[][] = [];
  const note =
    (level: string) =>
    (...given: unknown[]) =>
      void calls.push([level, ...given]);
  const logger = { debug: note('debug'), info: note('info'), warn: note('warn'), error: note('error') };
  return { calls, logger };
}

test('a console-style logger receives the message, then its own and inherited fields', () => {
  const { calls, logger } = recorder();
  const over = loggerOver(logger);
  over.info('plain');
  over.child({ a: 1 }).child({ b: 2 }).warn('fields', { a: 3 });
  assert.deepEqual(calls, [
    ['info', 'plain'],
    ['warn', 'fields', { a: 3, b: 2 }],
  ]);
});

test('a pino-style logger receives the fields before the message', () => {
  const { calls, logger } = recorder();
  const pino = {
    ...logger,
    fatal: () => undefined,
    child: () => assert.fail('the adapter must not call child()'),
  };
  loggerOver(pino).child({ a: 1 }).error('broken', { b: 2 });
  assert.deepEqual(calls, [['error', { a: 1, b: 2 }, 'broken']]);
});

test('returns a native Logger unchanged and defaults to the null logger', () => {
  const own = createLogger({ sink: () => undefined, wallMs: () => 0, format: 'human' });
  assert.equal(loggerOver(own), own);
  assert.equal(loggerOver(undefined), nullLogger);
});
