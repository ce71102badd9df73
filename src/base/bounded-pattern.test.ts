import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RE2JS } from 're2js';
import { compileBoundedPattern } from './bounded-pattern.ts';

const BOUNDS = { maxLength: 100, maxProgramSize: 1000 };

test('valid patterns within the limits compile, even with unusual syntax, and an unmatched parenthesis is rejected', () => {
  for (const text of [
    '',
    'a.*b|c+',
    '[0-9]{4}-[0-9]{2}',
    '(x{10}y){30}',
    '[]a{9}]{99}',
    '\\(a{2}\\)',
    'a{1000',
    ')',
  ]) {
    const compiled = compileBoundedPattern(text, BOUNDS);
    if (text === ')') assert.equal(typeof compiled, 'string');
    else assert.ok(compiled instanceof RE2JS, `${text}: ${String(compiled)}`);
  }
});

test('an oversized pattern is rejected, without being compiled if it is far over the limit', (t) => {
  const compile = t.mock.method(RE2JS, 'compile');
  for (const text of ['(a{1000}){1000}', '((a{0,100}b){100}){100}', '(?:[a-z]{999}|b){999,}'])
    assert.equal(compileBoundedPattern(text, BOUNDS), 'the compiled pattern is too large', text);
  assert.equal(compile.mock.callCount(), 0);
  assert.equal(compileBoundedPattern('a{1000}', BOUNDS), 'the compiled pattern is too large');
  assert.equal(compileBoundedPattern('a'.repeat(101), BOUNDS), 'the pattern is longer than 100 characters');
});
