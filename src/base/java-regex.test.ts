import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RE2JS } from 're2js';
import { translateJavaRegex, fullMatchRegExp } from './java-regex.ts';

/** Each case is a pattern, a string that matches it in Java, and a string that does not. */
const CASES = [
  [String.raw`\p{Alpha}+`, 'anna', 'p{Alpha}'],
  [String.raw`\p{Lower}\P{Digit}`, 'a-', 'é-'],
  [String.raw`\p{IsLatin}\pL`, 'éж', 'жé'],
  [String.raw`[a-z&&[^n]]+`, 'abc', 'anna'],
  [String.raw`[[:alpha:]]+`, 'a:l', 'b'],
  [String.raw`[]\w-]+`, ']a-', '['],
  [String.raw`[^\W_]`, 'a', '_'],
  [String.raw`\h\v\s`, '\t\r\v', 'hv '],
  [String.raw`\Qa.b\E\,`, 'a.b,', 'axb,'],
  [String.raw`(?i)cn=é`, 'CN=é', 'CN=É'],
  [String.raw`(?i:a)b`, 'Ab', 'AB'],
  [String.raw`a.(?s).`, 'ab\r', 'a\rb'],
  [String.raw`a*+b|c*+c`, 'aab', 'cc'],
  [String.raw`(?>a|ab)c`, 'ac', 'abc'],
  [String.raw`(?<x>.)\k<x>\1`, 'aaa', 'aab'],
  [String.raw`\A\x41\u0042\0103\z`, 'ABC', 'AABCz'],
] as const;

test('translated patterns match as in Java, in JavaScript and, where translatable, in RE2', () => {
  for (const [pattern, matching, nonMatching] of CASES) {
    const { re2 } = translateJavaRegex(pattern);
    const regex = fullMatchRegExp(pattern);
    assert.deepEqual([regex.test(matching), regex.test(nonMatching)], [true, false], pattern);
    if (re2 !== null)
      assert.deepEqual(
        [RE2JS.matches(re2, matching), RE2JS.matches(re2, nonMatching)],
        [true, false],
        pattern,
      );
  }
});

test('typical principal mapping rules translate to RE2, which runs in linear time', () => {
  assert.notEqual(translateJavaRegex(String.raw`(?i)^CN=(?<n>[^,]+?),OU=\p{Alnum}*.*$`).re2, null);
});

test('invalid and untranslatable patterns are rejected', () => {
  for (const pattern of [
    '(',
    ')',
    '[a',
    '*a',
    'a\\',
    '[b-a]',
    '(?x)a b',
    '(?U)\\w',
    '\\p{InGreek}',
    '\\X',
    '\\k<n>',
  ])
    assert.throws(() => translateJavaRegex(pattern), Error, pattern);
});
