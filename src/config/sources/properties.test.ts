import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { codePoint } from '../../../test/harness/data/code-points.ts';
import { BrokerError } from '../../base/broker-error.ts';
import { formatProperties, parseProperties } from './properties.ts';

/** The result of java.util.Properties for each input; `entries` is null if it throws. */
interface Golden {
  readonly text: string;
  readonly entries: Record<string, string> | null;
}

const golden = JSON.parse(
  readFileSync(new URL('../../../testdata/config/properties.json', import.meta.url), 'utf8'),
) as Golden[];

/** With Java's tolerance for a backslash before any character. */
function asObject(text: string): Record<string, string> {
  return Object.fromEntries(parseProperties(text, 'test', /(?!)/).map(({ key, value }) => [key, value]));
}

test('parsing matches java.util.Properties', () => {
  assert.ok(golden.length > 30);
  for (const { text, entries } of golden) {
    if (entries === null) assert.throws(() => asObject(text), BrokerError, text);
    else assert.deepEqual(asObject(text), entries, JSON.stringify(text));
  }
});

test('entries record their starting line, and repeated keys are all returned', () => {
  assert.deepEqual(parseProperties('# c\na=1\n\nb=2,\\\n  3\na=4', 'f'), [
    { key: 'a', value: '1', line: 2 },
    { key: 'b', value: '2,3', line: 4 },
    { key: 'a', value: '4', line: 6 },
  ]);
});

test('the error for a malformed escape names the file and the line', () => {
  assert.throws(() => parseProperties('a=b\nc=\\u12', 'server.properties'), {
    code: 'CONFIG_INVALID',
    message: 'server.properties, line 2: \\u must be followed by four hexadecimal digits',
  });
});

test('a backslash that Java would drop from a path or a pattern is an error', () => {
  for (const text of ['a=b\nc=pii-\\d+', 'a=b\nc=C:\\keys'])
    assert.throws(() => parseProperties(text, 'f'), { message: /^f, line 2: a single backslash/ });
  assert.equal(parseProperties('c=pii-\\\\d+\\:', 'f')[0]?.value, 'pii-\\d+:');
});

test('a lone backslash at the end of the input is ignored', () => {
  assert.deepEqual(asObject('a=b\n\\'), { a: 'b' });
  assert.deepEqual(asObject('\\\n'), {});
});

test('arbitrary keys and values survive a round trip', async () => {
  const text = fc.string({ unit: codePoint, maxLength: 20 });
  const blanks = fc.stringMatching(/^[ \t\f\n\r=:#!\\a]{0,8}$/);
  const entry = fc.tuple(fc.oneof(text, blanks), fc.oneof(text, blanks));
  await fc.assert(
    fc.property(fc.array(entry, { maxLength: 8 }), (entries) => {
      const parsed = parseProperties(formatProperties(entries), 'test');
      assert.deepEqual(
        parsed.map(({ key, value }) => [key, value]),
        entries,
      );
    }),
  );
});
