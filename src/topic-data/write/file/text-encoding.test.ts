import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { InvalidLineError } from './invalid-line-error.ts';
import { Utf8Converter } from './text-encoding.ts';

const LINES = 'größe;€ 5\r\n\n“日本”;😀 followed by some plain ASCII text\n';

/** Feeds the content to a converter in chunks of `chunkBytes` and returns the result as a string. */
function convert(content: Buffer, chunkBytes: number, encoding: string | null = null): string {
  const converter = new Utf8Converter(encoding);
  const chunks: Buffer[] = [];
  for (let i = 0; i < content.length; i += chunkBytes)
    chunks.push(converter.push(content.subarray(i, i + chunkBytes)));
  return Buffer.concat([...chunks, converter.end()]).toString();
}

const bigEndian = (text: string) => Buffer.from(text, 'utf16le').swap16();

test('a BOM selects the encoding and is stripped, for any chunk size', () => {
  for (const size of [1, 2, 3, 5, 1000]) {
    assert.equal(convert(Buffer.from(LINES), size), LINES);
    assert.equal(convert(Buffer.from(`\uFEFF${LINES}`), size), LINES);
    assert.equal(convert(Buffer.from(`\uFEFF${LINES}`, 'utf16le'), size), LINES);
    assert.equal(convert(bigEndian(`\uFEFF${LINES}`), size), LINES);
    assert.equal(convert(Buffer.from(`\uFEFF${LINES}`, 'utf16le'), size, 'windows-1252'), LINES);
  }
  assert.equal(convert(Buffer.from(`a\uFEFF\uFEFF`), 2), 'a\uFEFF\uFEFF');
  assert.equal(convert(Buffer.from(`\uFEFF\uFEFF`), 6), '\uFEFF');
  assert.equal(convert(Buffer.alloc(0), 1), '');
});

test('passes both valid and invalid UTF-8 through unchanged', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 30 }), fc.integer({ min: 1, max: 30 }), (array, size) => {
      const content = Buffer.concat([Buffer.from('x'), array, Buffer.from('no text')]);
      const converter = new Utf8Converter(null);
      const start = converter.push(content.subarray(0, size));
      assert.deepEqual(
        Buffer.concat([start, converter.push(content.subarray(size)), converter.end()]),
        content,
      );
    }),
  );
});

test('converts from an explicitly named code page', () => {
  const windows = Buffer.from([0x80, 0x20, 0x93, 0xe9, 0x94, 0x9f, 0x0a]);
  assert.equal(convert(windows, 1, 'windows-1252'), '€ “é”Ÿ\n');
  assert.equal(convert(Buffer.from([0xe4]), 1, 'windows-1251'), 'д');
});

test('rejects bytes that are invalid in the encoding', () => {
  const loneSurrogate = Buffer.from('\uFEFFa\ud800b', 'utf16le');
  assert.throws(() => convert(loneSurrogate, 2), InvalidLineError);
  assert.throws(() => convert(Buffer.from('\uFEFFab', 'utf16le').subarray(0, -1), 2), InvalidLineError);
});
