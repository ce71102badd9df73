import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { internBrokers, internDirectories } from './interned-lists.ts';

test('an interned list always equals the original', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.array(fc.integer({ min: -1, max: 6 }), { maxLength: 4 }), { maxLength: 200 }),
      (lists) => {
        for (const list of lists) {
          assert.deepEqual(internBrokers(list.slice()), list);
          const ids = list.map((id) => `dir${id}`.padEnd(22, 'A'));
          assert.deepEqual(internDirectories(ids.slice()), ids);
        }
      },
    ),
  );
});

test('equal lists are interned as the same array', () => {
  const first = internBrokers([7, 8, 9]);
  assert.equal(internBrokers([7, 8, 9]), first);
  assert.notEqual(internBrokers([7, 9, 8]), first);
  const directories = internDirectories(['a'.repeat(22), 'b'.repeat(22)]);
  assert.equal(internDirectories(['a'.repeat(22), 'b'.repeat(22)]), directories);
});
