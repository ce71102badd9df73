import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatTable } from './table.ts';
import { pluralize, formatBytes } from '../../base/units.ts';

test('sizes columns to fit, right-aligns numbers and shows empty cells as a dash', () => {
  assert.deepEqual(
    formatTable(
      ['NAME', 'LAG', 'HOST'],
      [
        ['a', 1, 'here'],
        ['longer', 1000, ''],
        ['b', null, 'x'],
      ],
    ),
    ['NAME     LAG  HOST', 'a          1  here', 'longer  1000  -', 'b          -  x'],
  );
});

test('escapes terminal control characters in cells', () => {
  assert.deepEqual(formatTable(['A'], [['\u001b[2J\n']]), ['A', '\\u001b[2J\\n']);
});

test('an empty table has only a header, and counts are pluralized', () => {
  assert.deepEqual(formatTable(['A', 'B'], []), ['A  B']);
  assert.deepEqual([pluralize(1, 'topic'), pluralize(0, 'topic')], ['1 topic', '0 topics']);
});

test('formats byte sizes in binary units', () => {
  const sizes = [0, 1023, 1024, 1536, 102_348, 102_400, 1_048_063, 1_048_064, 5e9, 2 ** 60];
  assert.deepEqual(sizes.map(formatBytes), [
    '0 B',
    '1023 B',
    '1 KiB',
    '1.5 KiB',
    '99.9 KiB',
    '100 KiB',
    '1023 KiB',
    '1 MiB',
    '4.7 GiB',
    '1024 PiB',
  ]);
});
