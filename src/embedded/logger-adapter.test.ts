import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createLogger, nullLogger } from '../base/logger.ts';
import { type LoggerLike, adaptLogger } from './logger-adapter.ts';

/** Creates a logger that records the arguments of every call. */
function recordingLogger(): { readonly calls: unknown[][]; readonly logger: LoggerLike } {
  const calls: unknown[][] = [];
  const recordCall =
    (level: string) =>
    (...args: unknown[]) =>
      void calls.push([level, ...args]);
  const logger = {
    debug: recordCall('debug'),
    info: recordCall('info'),
    warn: recordCall('warn'),
    error: recordCall('error'),
  };
  return { calls, logger };
}

test('a console-style logger receives the message, then its own and inherited fields', () => {
  const { calls, logger } = recordingLogger();
  const adapted = adaptLogger(logger);
  adapted.info('plain');
  adapted.child({ a: 1 }).child({ b: 2 }).warn('fields', { a: 3 });
  assert.deepEqual(calls, [
    ['info', 'plain'],
    ['warn', 'fields', { a: 3, b: 2 }],
  ]);
});

test('a pino-style logger receives the fields before the message', () => {
  const { calls, logger } = recordingLogger();
  const pino = {
    ...logger,
    fatal: () => undefined,
    child: () => assert.fail('the adapter must not call child()'),
  };
  adaptLogger(pino).child({ a: 1 }).error('broken', { b: 2 });
  assert.deepEqual(calls, [['error', { a: 1, b: 2 }, 'broken']]);
});

test('returns a Logger from this package unchanged and defaults to the null logger', () => {
  const logger = createLogger({ sink: () => undefined, wallMs: () => 0, format: 'human' });
  assert.equal(adaptLogger(logger), logger);
  assert.equal(adaptLogger(undefined), nullLogger);
});
