import assert from 'node:assert/strict';
import test from 'node:test';
import { formatTable, markdownTable, withSection } from './report.ts';

const rows = [
  { label: 'a', measured: '1', reference: '2', ratio: '0.5×' },
  { label: 'b', measured: '10', reference: '', ratio: '', stall: '3 ms' },
];

test('a table has a stall column only if at least one row reports a stall', () => {
  assert.equal(markdownTable(rows.slice(0, 1)).split('\n')[2], '| a | 1 | 2 | 0.5× |');
  assert.equal(markdownTable(rows).split('\n')[3], '| b | 10 |  |  | 3 ms |');
  assert.match(formatTable(rows), /Longest stall/);
});

test('withSection replaces the section of the same name and leaves the rest of the page unchanged', () => {
  const first = withSection(withSection('# Page\n\ntext\n', 'one', 'first'), 'two', 'second');
  assert.equal(
    first,
    '# Page\n\ntext\n\n<!-- bench one -->\nfirst\n<!-- /bench one -->\n\n<!-- bench two -->\nsecond\n<!-- /bench two -->\n',
  );
  const updated = withSection(first, 'one', 'newer');
  assert.equal(updated, first.replace('first', 'newer'));
});
