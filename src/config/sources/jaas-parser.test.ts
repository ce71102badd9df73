import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JaasError, parseJaasEntry } from './jaas-parser.ts';

const PLAIN = 'org.apache.kafka.common.security.plain.PlainLoginModule';

test('a multi-line entry is parsed with its options', () => {
  const { module, options } = parseJaasEntry(`${PLAIN} required
    username="admin" // who this node is
    password="a;b=\\"c\\" \\\\ \\u"
    user_anna='it is "x"' user_b_2=plain-word.1;`);
  assert.equal(module, PLAIN);
  assert.deepEqual(
    [...options],
    [
      ['username', 'admin'],
      ['password', 'a;b="c" \\ u'],
      ['user_anna', 'it is "x"'],
      ['user_b_2', 'plain-word.1'],
    ],
  );
});

test('the control flag is case-insensitive and comments are skipped', () => {
  assert.equal(parseJaasEntry('/* a */ M REQUIRED; // b').module, 'M');
});

test('syntax errors do not reveal option values', () => {
  const cases: readonly (readonly [string, RegExp])[] = [
    ['', /missing login module name/],
    [`${PLAIN} username="u";`, /not followed by one of required/],
    [`${PLAIN} required username="u"`, /missing semicolon/],
    [`${PLAIN} required username="u" password=hun#ter2;`, /unexpected punctuation/],
    [`${PLAIN} required username="u" password "hunter2";`, /expected name="value" after option username/],
    [`${PLAIN} required username "hunter2";`, /first option/],
    [`${PLAIN} required password="hunter2;`, /quote is not closed/],
    [`${PLAIN} required a=b; ${PLAIN} required c=d;`, /exactly one login module/],
  ];
  for (const [text, message] of cases)
    assert.throws(
      () => parseJaasEntry(text),
      (error) => error instanceof JaasError && message.test(error.message) && !/hun/.test(error.message),
      text,
    );
});

test('a comment ends at its first terminator', () => {
  for (const before of ['/* first */', '// keytabs/*\n', `${'/'.repeat(100)}\n`])
    assert.equal(parseJaasEntry(`${before} M required; /* last */`).module, 'M', before);
});

test('as in Java, # does not start a comment', () => {
  assert.throws(() => parseJaasEntry('M required\n # a=b\n c=d;'), /line 2: # does not start a comment/);
  assert.equal(parseJaasEntry('M required a="b #c"; // #').options.get('a'), 'b #c');
});
