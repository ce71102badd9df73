import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerError } from '../../base/broker-error.ts';
import { formatError } from './format-error.ts';

test('formats an operating error as one line with its cause and a hint', () => {
  const cause = Object.assign(new Error('EADDRINUSE'), { code: 'EADDRINUSE' });
  const error = new BrokerError('LISTEN_FAILED', 'Cannot listen on 127.0.0.1:9092', { cause });
  assert.deepEqual(formatError(error), [
    'odradek: Cannot listen on 127.0.0.1:9092 (because EADDRINUSE); choose another address with --port, --host or listeners',
  ]);
  assert.deepEqual(formatError(new BrokerError('OTHER', 'Disk\nfull')), ['odradek: Disk\\nfull']);
});

test('formats an invalid configuration as one line per problem', () => {
  assert.deepEqual(formatError(new BrokerError('CONFIG_INVALID', 'a\nb')), ['odradek: a', 'odradek: b']);
});

test('formats an unexpected error as one line with its top stack frame', () => {
  const [line = '', ...more] = formatError(new TypeError('x is\nundefined'));
  assert.match(
    line,
    /^odradek: unexpected error, please report this as a bug: TypeError: x is\\nundefined at .*\/cli\/.*\.test\.ts/,
  );
  assert.deepEqual(more, []);
  assert.deepEqual(formatError('text'), ['odradek: unexpected error: text']);
});
