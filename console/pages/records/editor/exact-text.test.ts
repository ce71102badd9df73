import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applyEdit, fromBase64, shownText, toBase64 } from './exact-text.ts';

/** Both the input and the result have one character for each byte. */
function edit(bytes: string, change: (shown: string) => string, lineBreak: '\n' | '↵' = '\n'): string {
  const exact = fromBase64(btoa(bytes));
  return atob(toBase64(applyEdit(exact, change(shownText(exact, lineBreak)), lineBreak)));
}

test('any bytes survive as text, and valid UTF-8 is shown as it is', () => {
  for (let lead = 0; lead < 256; lead++)
    for (const next of [0x41, 0x80, 0x8f, 0x90, 0x9f, 0xa0, 0xbf]) {
      const base64 = btoa(String.fromCharCode(lead, next, 0x80, 0x80, lead));
      assert.equal(toBase64(fromBase64(base64)), base64);
    }
  assert.equal(fromBase64('77u/w6nwn5KA/w=='), '\ufeffé💀\udcff');
});

test('an edit keeps the invalid bytes and the line breaks that it does not touch', () => {
  assert.equal(
    edit('a\r\nb\xff\rc\n', (text) => text.replace('b', 'xy')),
    'a\r\nxy\xff\rc\n',
  );
  assert.equal(
    edit('a\r\n\xfe\n\xffb', (text) => text.toUpperCase()),
    'A\r\n\xfe\n\xffB',
  );
  assert.equal(
    edit('a\xff\xfeb', (text) => text.replace('\ufffdb', '')),
    'a\xff',
  );
  assert.equal(
    edit('at a\r\nat b', (text) => text.replace('b', 'c'), '↵'),
    'at a\r\nat c',
  );
});

test('a new line gets the line break that the text uses', () => {
  assert.equal(
    edit('a\r\nb', (text) => `${text}\nc`),
    'a\r\nb\r\nc',
  );
  assert.equal(
    edit('\xff', (text) => `${text}\nc`),
    '\xff\nc',
  );
});
