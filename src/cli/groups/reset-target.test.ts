import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UsageError } from '../command-options.ts';
import { parseResetTarget } from './reset-target.ts';

test('requires exactly one reset target', () => {
  assert.deepEqual(parseResetTarget({ toEarliest: true }), { kind: 'earliest' });
  assert.deepEqual(parseResetTarget({ shiftBy: '-10' }), { kind: 'shift', count: -10 });
  assert.deepEqual(parseResetTarget({ byDuration: 'PT1H30M' }), { kind: 'relative', ms: 5_400_000 });
  assert.throws(() => parseResetTarget({}), UsageError);
  assert.throws(() => parseResetTarget({ toEarliest: true, toOffset: '1' }), UsageError);
  assert.throws(() => parseResetTarget({ toOffset: 'x' }), UsageError);
});
