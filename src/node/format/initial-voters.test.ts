import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseInitialVoters, formatVoter } from './initial-voters.ts';

const ID = 'JEXY6aqzQY-32P5TStzaFg';
const OTHER_ID = 'MvDxzVmcRsaTz33bUuRU6A';

test("voters are parsed in Kafka's syntax, including whitespace and IPv6 addresses", () => {
  const text = `1@kafka-1:9093:${ID}, 2@[fd00::2]:65535:${OTHER_ID},`;
  const voters = parseInitialVoters(text);
  assert.deepEqual(voters, [
    { nodeId: 1, host: 'kafka-1', port: 9093, directoryId: ID },
    { nodeId: 2, host: 'fd00::2', port: 65_535, directoryId: OTHER_ID },
  ]);
  assert.ok(typeof voters !== 'string');
  assert.deepEqual(voters.map(formatVoter), [`1@kafka-1:9093:${ID}`, `2@[fd00::2]:65535:${OTHER_ID}`]);
});

test('an invalid voter list yields a specific error message', () => {
  for (const [text, problem] of [
    ['', /^no voters specified; expected id@host:port:directory-id$/],
    [' , ', /^no voter/],
    ['kafka-1:9093', /^"kafka-1:9093" does not match id@host:port:directory-id$/],
    ['1@kafka-1:9093', /does not match id@/],
    [`-1@kafka-1:9093:${ID}`, /does not match id@/],
    [`2147483648@kafka-1:9093:${ID}`, /does not match id@/],
    [`1@:9093:${ID}`, /does not match id@/],
    [`1@fd00::2:9093:${ID}`, /does not match id@/],
    [`1@[fd00::2:9093:${ID}`, /does not match id@/],
    [`1@kafka-1:65536:${ID}`, /does not match id@/],
    [`1@kafka-1:9093:${ID}A`, /invalid directory id "JEXY6aqzQY-32P5TStzaFgA" for node 1; generate one/],
    ['1@kafka-1:9093:', /invalid directory id "" for node 1/],
    // The reserved LOST directory id (KIP-858).
    ['1@kafka-1:9093:AAAAAAAAAAAAAAAAAAAAAg', /invalid directory id "A+g" for node 1/],
    [`1@kafka-1:9093:${ID},1@kafka-2:9093:${OTHER_ID}`, /^duplicate node id 1$/],
    [`1@kafka-1:9093:${ID},2@kafka-2:9093:${ID}`, /^duplicate directory id J.*; each node/],
  ] as const) {
    const voters = parseInitialVoters(text);
    assert.ok(typeof voters === 'string', text);
    assert.match(voters, problem);
  }
});
