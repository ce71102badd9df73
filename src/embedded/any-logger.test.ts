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

test('a logger like console gets the message, then the fields of the line and of its parents', () => {
  const { calls, logger } = recorder();
  const over = loggerOver(logger);
  over.info('plain');
  over.child({ a: 1 }).child({ b: 2 }).warn('fields', { a: 3 });
  assert.deepEqual(calls, [
    ['info', 'plain'],
    ['warn', 'fields', { a: 3, b: 2 }],
  ]);
});

test('a logger like pino gets the fields first', () => {
  const { calls, logger } = recorder();
  const pino = { ...logger, fatal: () => undefined, child: () => assert.fail('its children differ') };
  loggerOver(pino).child({ a: 1 }).error('broken', { b: 2 });
  assert.deepEqual(calls, [['error', { a: 1, b: 2 }, 'broken']]);
});

test("this package's loggers stay as they are, and none is needed", () => {
  const own = createLogger({ sink: () => undefined, wallMs: () => 0, format: 'human' });
  assert.equal(loggerOver(own), own);
  assert.equal(loggerOver(undefined), nullLogger);
});
