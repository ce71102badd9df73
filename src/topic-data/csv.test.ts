import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { CsvReader, formatCsvRow, parseCsv } from './csv.ts';

test('reads rows as spreadsheets save them', () => {
  for (const file of [
    'a,0,1\nb,1,2',
    'a;0;1\r\n;;\r\nb;1;2\r\n',
    'a\t0\t1\rb\t1\t2\r',
    'sep=;\na;0;1\n\nb;1;2\n',
    'sep=:\na:0:1\nb:1:2\n',
    'a,0,1,\n"","",""\nb,1,2,,\n',
    '"a", "0", 1 \n"b", "1", 2\n',
  ])
    assert.deepEqual(
      parseCsv(file).map(({ cells }) => cells.join(' ')),
      ['a 0 1', 'b 1 2'],
      file,
    );
});

test('returns rows of any length, with the line on which each starts', () => {
  assert.deepEqual(parseCsv('a,"b\r\nc"\r\n\r\n,d,e\rf\n'), [
    { line: 1, cells: ['a', 'b\r\nc'] },
    { line: 4, cells: ['', 'd', 'e'] },
    { line: 5, cells: ['f'] },
  ]);
  assert.throws(() => parseCsv('a,b\nc,"d\ne,f\n'), { line: 2, column: 2, message: /never closed/ });
  assert.throws(() => parseCsv('a,b\n\nc,5" disk\n'), { line: 3, column: 2, message: /misplaced/ });
});

test('reads back what it writes, in pieces of any size', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'aé",;|\t\r\n \0\'='.split('')) });
  const rows = fc.array(fc.tuple(fc.constant('row'), fc.option(text), fc.option(text)));
  await fc.assert(
    fc.property(rows, fc.integer({ min: 1, max: 9 }), (written, size) => {
      const file = written.map((cells) => formatCsvRow(cells)).join('');
      const reader = new CsvReader();
      const read = [];
      for (let i = 0; i < file.length; i += size) read.push(...reader.push(file.slice(i, i + size)));
      assert.deepEqual(
        [...read, ...reader.end()].map(({ cells }) => cells),
        written,
      );
      assert.equal(reader.line, file.split(/\r\n?|\n/).length);
    }),
  );
});
