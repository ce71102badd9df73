import assert from 'node:assert/strict';
import { test } from 'node:test';
import { readableReasons, splitRejection } from './reasons.ts';

test('compatibility messages become sentences, and unknown ones are kept', () => {
  const messages = [
    "{errorType:'TYPE_MISMATCH', description:'Field 'a' changed (path '/0')', additionalInfo:'a'}",
    '{oldSchemaVersion: 3}',
    `{oldSchema: '"int"'}`,
    "{validateFields: 'false', compatibility: 'FULL'}",
    'Incompatible because of different schema type',
  ];
  assert.deepEqual(messages.flatMap(readableReasons), [
    "Field 'a' changed (path '/0') [TYPE_MISMATCH]",
    'Compared with version 3',
    'The compatibility level is FULL',
    'Incompatible because of different schema type',
  ]);
});

test('a rejected registration is split into its messages', () => {
  const messages = [
    "{errorType:'A', description:'a'}",
    `{oldSchema: '[{"a":1}, {"b":2}]'}`,
    "{compatibility: 'FULL'}",
  ];
  assert.deepEqual(splitRejection(`Schema is incompatible, details: [${messages.join(', ')}]`), messages);
  assert.equal(splitRejection('Invalid schema'), null);
});
