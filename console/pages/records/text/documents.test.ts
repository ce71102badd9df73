import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { finishLayout, type TextDocument } from './document.ts';
import { layOutHex } from './hex-document.ts';
import { revealHidden } from './hidden-characters.ts';
import { formatJson, layOutJson, MAX_INDENT_LEVELS } from './json-document.ts';
import { tokenizeJson } from './json-tokens.ts';
import { layOutText } from './plain-document.ts';

const PROPERTY = { seed: 1, numRuns: 300 };

function textOf(document: TextDocument, index: number): string {
  return document
    .row(index)
    .tokens.map(({ text }) => text)
    .join('');
}

function rowsOf(document: TextDocument): string[] {
  return Array.from({ length: document.rowCount }, (_, index) => textOf(document, index));
}

function json(source: string, columns: number): TextDocument {
  return finishLayout(layOutJson(source, columns)) ?? assert.fail(`not JSON: ${source}`);
}

test('numbers, escapes, key order and duplicate keys are shown as written', () => {
  assert.equal(
    formatJson('{"2":9007199254740993,"1":[1.10,-0,1E400],"1":"\\u0041\\/"}'),
    '{\n  "2": 9007199254740993,\n  "1": [\n    1.10,\n    -0,\n    1E400\n  ],\n  "1": "\\u0041\\/"\n}',
  );
});

test('JSON is indented like JSON.stringify, whatever whitespace it has', async () => {
  const property = fc.property(
    fc.jsonValue({ maxDepth: 5 }),
    fc.constantFrom('', '\t', ' \r\n'),
    (value, gap) =>
      assert.equal(formatJson(JSON.stringify(value, null, gap)), JSON.stringify(value, null, 2)),
  );
  await fc.assert(property, PROPERTY);
});

test('text is accepted exactly if JSON.parse accepts it', async () => {
  const pieces = fc.constantFrom(...'{ } [ ] , : " "a" \\ \\n \\u12 0 1 - . e true nul \n'.split(' '), ' ');
  const property = fc.property(fc.array(pieces, { maxLength: 6 }), (parts) => {
    const source = parts.join('');
    if (formatJson(source) === null) assert.throws(() => JSON.parse(source));
    else JSON.parse(source);
  });
  await fc.assert(property, { ...PROPERTY, numRuns: 5_000 });
  for (const source of ['', '[1,]', '{"a":1,}', '{"a" 1}', '[1}', '01', '1 2', '1,2', '"\t"', '{1:2}'])
    assert.equal(formatJson(source), null, source);
});

test('wrapping JSON loses nothing and keeps each token highlighted', async () => {
  const long = fc.string({ unit: 'binary', maxLength: 80, size: 'max' });
  const digits = fc.bigInt({ min: 0n, max: 10n ** 70n });
  const property = fc.property(
    long,
    long,
    digits,
    fc.integer({ min: 1, max: 60 }),
    (key, text, n, columns) => {
      const [keyJson, textJson] = [JSON.stringify(key), JSON.stringify(text)];
      const document = json(`[{${keyJson}:${textJson},${keyJson}:${n}}]`, columns);
      const tokens = rowsOf(document).flatMap((_, index) => document.row(index).tokens);
      const joined = (kind: string): string =>
        tokens.flatMap((token) => (token.kind === kind ? [token.text] : [])).join('');
      assert.deepEqual(
        [joined('key'), joined('string'), joined('number')],
        [keyJson + keyJson, textJson, `${n}`],
      );
      assert.ok(
        rowsOf(document).every((row) => row.isWellFormed() && row.length < Math.max(columns, 22) + 12),
      );
    },
  );
  await fc.assert(property, PROPERTY);
});

test('a large document is laid out in many steps, and its last row is addressable', () => {
  const source = `[${'1,'.repeat(300_000)}"end"]`;
  assert.ok([...layOutJson(source, 80)].length > 5);
  const document = json(source, 80);
  assert.equal(textOf(document, document.rowAt(source.indexOf('end'))), '  "end"');
  assert.equal(document.row(document.rowCount - 1).label, '300003');
});

test('deep nesting neither overflows the stack nor indents without limit', () => {
  const document = json(`${'['.repeat(50_000)}1${']'.repeat(50_000)}`, 80);
  assert.equal(textOf(document, 50_000), `${'  '.repeat(MAX_INDENT_LEVELS)}1`);
});

test('a truncated fragment of JSON is highlighted', () => {
  assert.deepEqual(
    tokenizeJson('{"id" : 18446744073709551615,\n"ok":true,"s":"a\\"').map(
      ({ kind, text }) => `${kind} ${text}`,
    ),
    [
      'punctuation {',
      'key "id"',
      'punctuation : ',
      'number 18446744073709551615',
      'punctuation ,',
      'key "ok"',
      'punctuation : ',
      'literal true',
      'punctuation ,',
      'key "s"',
      'punctuation : ',
      'string "a\\"',
    ],
  );
});

test('text wraps between characters, and only the first row of a line is numbered', () => {
  const document = finishLayout(layOutText('abc😀de\n\nwxyz\n', 4));
  assert.deepEqual(rowsOf(document), ['abc😀', 'de', '', 'wxyz', '']);
  assert.deepEqual(
    rowsOf(document).map((_, index) => document.row(index).label),
    ['1', '', '2', '3', '4'],
  );
});

test('a hex dump shows offsets, bytes and printable characters', () => {
  const bytes = Buffer.from('0123456789abcdef\x00\x7f~', 'latin1');
  const document = layOutHex(bytes, 80);
  assert.deepEqual(rowsOf(document), [
    '30 31 32 33 34 35 36 37  38 39 61 62 63 64 65 66  0123456789abcdef',
    `${'00 7f 7e'.padEnd(50)}..~`,
  ]);
  assert.equal(document.row(1).label, '00000010');
  assert.equal(layOutHex(bytes, 40).rowCount, 3);
});

test('control, bidirectional and zero-width characters are named', () => {
  const shown = revealHidden('a\u202eb\0\u200b\u2066é😀\x1b\r\ud800').map(({ text, isHidden }) =>
    isHidden ? `<${text}>` : text,
  );
  assert.equal(shown.join(''), 'a<U+202E>b<\\0><U+200B><U+2066>é😀<U+001B><\\r><U+D800>');
});
