import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { escapeControls } from './printable.ts';
import { shellQuote } from './shell-quote.ts';

test('a shell reads a printed word as the original', () => {
  const words = ['', 'my data/a.pem', "it's", '$HOME', 'a*', '~', 'a\\b', 'é"!', 'a\nb', "é'\x1b[2J\u202e"];
  const command = escapeControls(`printf '%s\\0' ${words.map(shellQuote).join(' ')}`);
  assert.deepEqual(execFileSync('bash', ['-c', command], { encoding: 'utf8' }).split('\0'), [...words, '']);
});

test('an ordinary word is not quoted', () => {
  for (const word of ['orders:0,1', '/var/lib/a_b-c.d', 'a=b']) assert.equal(shellQuote(word), word);
});
