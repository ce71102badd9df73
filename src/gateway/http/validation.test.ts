import assert from 'node:assert/strict';
import { test } from 'node:test';
import { z } from 'zod';
import { limitJsonValues } from './json-body.ts';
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

test('JSON inside a string does not count toward the limit on values', () => {
  const body = Buffer.from(JSON.stringify(['{"a":[1,2],"b":"\\"}\\', 1, 2]));
  limitJsonValues(body, 3);
  assert.throws(() => limitJsonValues(body, 2), { status: 413 });
});
