import assert from 'node:assert/strict';
import { test } from 'node:test';
import { splitCommandLine } from './split-command-line.ts';

test('splits a line like a shell and allows an unterminated last word', () => {
  for (const [line, words] of [
    ['', ['']],
    ['odradek', ['odradek']],
    ['odradek  topics ', ['odradek', 'topics', '']],
    [`a 'b c' "d e"f g\\ h`, ['a', 'b c', 'd ef', 'g h']],
    [`a 'b c`, ['a', 'b c']],
    [`a "it's" '\\' ''`, ['a', "it's", '\\', '']],
  ] as const)
    assert.deepEqual(splitCommandLine(line), words, line);
});
