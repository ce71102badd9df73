import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { guidOf } from './content.ts';
import { Metadata, RuleSet } from './contract.ts';
import { md5 } from './md5.ts';

test('md5 agrees with OpenSSL on every length around the block boundaries', () => {
  for (let length = 0; length <= 200; length++) {
    const data = Buffer.from(Array.from({ length }, (_, i) => (i * 151 + length) & 0xff));
    assert.deepEqual(md5(data), createHash('md5').update(data).digest());
  }
});

test('a GUID hashes the text, references, metadata and rules in the order that Confluent does', () => {
  const guid = guidOf({
    schemaType: 'AVRO',
    schema: '"é"',
    references: [{ name: 'N', subject: 'S', version: 258 }],
    metadata: Metadata.parse({ tags: { f: ['b', 'a'] }, properties: { 9: 'x', 10: 'y' }, sensitive: ['9'] }),
    ruleSet: RuleSet.parse({ domainRules: [{ name: 'r', type: 'CEL', expr: 'e', disabled: true }] }),
  });
  const input = '"é"NS\x00\x00\x01\x02\x01fab10y9x9\x01rTRANSFORMWRITEREADCELe\x01';
  assert.equal(guid.replaceAll('-', ''), createHash('md5').update(input).digest('hex'));
  assert.match(guid, /^\w{8}-\w{4}-\w{4}-\w{4}-\w{12}$/);
});
