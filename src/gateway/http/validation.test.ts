import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { limitJsonValues } from './json-body.ts';
import { validate } from './request-input.ts';
import { safeParseBounded } from './validation.ts';

test('validation stops at the first invalid element, whatever is wrong with it', () => {
  const element = z.strictObject({ name: z.string().min(1) });
  const schema = z.object({ rows: z.array(z.array(element).transform((row) => row.length)).optional() });
  for (const invalid of [1, { name: 1 }, { name: '' }, { name: 'a', unknown: 1 }]) {
    const row = [{ name: 'a' }, invalid, invalid];
    const { error } = safeParseBounded(schema, { rows: [row, row] });
    assert.deepEqual(
      error?.issues.map(({ path }) => path.slice(0, 3)),
      [['rows', 0, 1]],
    );
  }
  assert.deepEqual(safeParseBounded(schema, { rows: [[{ name: 'a' }], []] }).data, { rows: [1, 0] });
});

test('an invalid request is explained in plain words', () => {
  const schema = z.strictObject({
    name: z.string().min(1).max(3),
    count: z.int().min(1).optional(),
    mode: z.enum(['a', 'b']).optional(),
    target: z.discriminatedUnion('to', [z.object({ to: z.literal('x') })]).optional(),
    id: z.string().regex(/^\d+$/, 'expected digits').optional(),
  });
  for (const [input, message] of [
    [{ name: undefined }, 'Invalid name: a value is required.'],
    [{ name: 'long' }, 'Invalid name: expected at most 3 characters.'],
    [{ count: 0 }, 'Invalid count: expected at least 1.'],
    [{ count: 1.5 }, 'Invalid count: expected a whole number.'],
    [{ mode: 'c' }, 'Invalid mode: expected "a" or "b".'],
    [{ target: { to: 'y' } }, 'Invalid target.to: expected "x".'],
    [{ id: 'x' }, 'Invalid id: expected digits.'],
    [{ other: 1 }, 'Invalid body: there is no field named "other".'],
  ] as const)
    assert.throws(() => validate('body', schema, { name: 'a', ...input }), { message });
});

test('JSON inside a string does not count toward the limit on values', () => {
  const body = Buffer.from(JSON.stringify(['{"a":[1,2],"b":"\\"}\\', 1, 2]));
  limitJsonValues(body, 3);
  assert.throws(() => limitJsonValues(body, 2), { status: 413 });
});
