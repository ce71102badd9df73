import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeText, findEncoding } from './text.ts';

test('the byte order mark selects the encoding, whatever the option says', () => {
  const littleEndian = Buffer.from('\uFEFFa=é😀', 'utf16le');
  for (const bytes of [Buffer.from('\uFEFFa=é😀'), littleEndian, Buffer.from(littleEndian).swap16()])
    assert.equal(decodeText(bytes, 'f', 'windows-1252'), 'a=é😀');
  assert.equal(decodeText(Buffer.from('a=é😀'), 'f'), 'a=é😀');
  assert.equal(decodeText(Buffer.alloc(0), 'f'), '');
});

test('another encoding must be named', () => {
  const windows = Buffer.of(0x61, 0x0d, 0x0a, 0x80, 0x93, 0xe9);
  assert.throws(() => decodeText(windows, 'f'), {
    message: /^f, line 2: not valid UTF-8 text; .* as UTF-8$/,
  });
  assert.throws(() => decodeText(windows, 'f', null), /--encoding/);
  assert.equal(decodeText(windows, 'f', findEncoding('cp1252')), 'a\r\n€“é');
  assert.throws(() => decodeText(Buffer.from('a=b', 'utf16le'), 'f'), /line 1: not valid UTF-8/);
  assert.equal(decodeText(Buffer.from('a=b', 'utf16le'), 'f', 'utf-16le'), 'a=b');
  assert.equal(findEncoding('klingon'), null);
});
