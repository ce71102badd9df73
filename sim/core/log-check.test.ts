import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { assert as productAssert } from '../../src/base/assert.ts';
import { Random } from '../../src/base/random.ts';
import { DiskError } from '../../src/io/disk.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';
import { LogCheck } from './log-check.ts';
import { World } from './world.ts';

const EIO = { error: new DiskError('EIO', '/data/t-0', 'append') };

function createWorld(): World {
  const options = { print: null, isIdempotent: () => false, hasRetention: () => false, checkInternals: true };
  return new World(new Random(1), options);
}

function failureAfter(act: (check: LogCheck) => void): string {
  const world = createWorld();
  act(new LogCheck(world, 'n1'));
  return world.failure?.message ?? 'none';
}

suite('LogCheck', () => {
  test('a run fails on an assertion that is caught and never logged', async () => {
    expectErrors(/swallowed/);
    const world = createWorld();
    await world.run(() =>
      Promise.resolve()
        .then(() => productAssert(false, 'swallowed'))
        .catch(() => undefined),
    );
    assert.match(world.failure?.message ?? '', /^no assertion fails: .*swallowed/);
  });

  test('a run fails on a logged programming error, regardless of injected faults', () => {
    const failure = failureAfter((check) => {
      check.recordFault('storage');
      check.logger().warn('Disk write failed', { error: new TypeError('not a function') });
    });
    assert.match(failure, /^no assertion fails/);
  });

  test('a file name in a stack trace does not explain an error', () => {
    const error = new Error('unexpected state');
    error.stack = 'Error: unexpected state\n    at complete (sim/virtual/disk.ts:1:1)';
    const failure = failureAfter((check) => {
      check.recordFault('storage');
      check.logger().error('A request handler failed', { error });
    });
    assert.match(failure, /explained by an injected fault/);
  });

  test('a logged error is accepted only if a matching fault was injected on that node', () => {
    const logAfter = (inject: (check: LogCheck) => void): string =>
      failureAfter((check) => {
        inject(check);
        check.logger().error('Write failed', EIO);
      });
    assert.equal(
      logAfter((check) => check.recordFault('storage')),
      'none',
    );
    assert.match(
      logAfter(() => undefined),
      /explained by an injected fault/,
    );
    assert.match(
      logAfter((check) => check.recordFault('corruption')),
      /explained by an injected fault/,
    );
  });

  test('an error is matched by its event code, not by its message', () => {
    const failureOf = (message: string, event: string): string =>
      failureAfter((check) => {
        check.recordFault('corruption');
        check.logger().error(message, { event });
      });
    assert.equal(failureOf('Any text', 'replica.unrepairable'), 'none');
    assert.match(failureOf('A corrupt batch', 'request.handler_failed'), /explained by an injected fault/);
  });

  test('a storage fault does not explain errors after a restart on a healthy disk', () => {
    const failure = failureAfter((check) => {
      check.recordFault('storage');
      check.onProcessStart(false);
      check.logger().error('Write failed', EIO);
    });
    assert.match(failure, /explained by an injected fault/);
  });
});
