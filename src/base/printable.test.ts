import assert from 'node:assert/strict';
import { test } from 'node:test';
import { escapeControls } from './printable.ts';

test('escapes terminal controls, and keeps the layout and emoji', () => {
  assert.equal(escapeControls('a\x1b[2J\rb\x9b\u202e'), String.raw`a\u001b[2J\rb\u009b\u202e`);
  const harmless = 'a\tb\r\nc\n👩\u200d💻';
  assert.equal(escapeControls(harmless), harmless);
});

test('escaped JSON keeps its value', () => {
  const value = { 'a\x7f': ['\\\x9b', '\x1b\r\n\u2028\u{e0001}\ud800'] };
  const escaped = escapeControls(JSON.stringify(value, null, 2));
  assert.match(escaped, /^[\n -~]+$/);
  assert.deepEqual(JSON.parse(escaped), value);
});
