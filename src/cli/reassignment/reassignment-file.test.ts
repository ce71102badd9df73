import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseReassignmentFile } from './reassignment-file.ts';

const parse = (value: unknown) => parseReassignmentFile(JSON.stringify(value));
const entry = { topic: 't', partition: 0, replicas: [2, 1] };

test('a file lists either replicas with optional log directories, or topics', () => {
  assert.deepEqual(parse({ version: 1, partitions: [{ ...entry, log_dirs: ['any', '/b'] }] }), {
    topicArguments: ['t:0'],
    placements: [entry],
    logDirs: [{ topic: 't', partition: 0, broker: 1, path: '/b' }],
  });
  assert.deepEqual(parse({ topics: [{ topic: 'a' }] }), {
    topicArguments: ['a'],
    placements: null,
    logDirs: [],
  });
});

test('an invalid file is rejected with the reason', () => {
  for (const [value, reason] of [
    [null, /non-empty "partitions" or "topics"/],
    [{ partitions: [] }, /non-empty "partitions" or "topics"/],
    [{ version: 2, partitions: [entry] }, /unsupported version 2/],
    [{ topics: ['a'] }, /topics\[0\] has no "topic"/],
    [{ partitions: [entry, { ...entry, partition: '1' }] }, /partitions\[1\] needs/],
    [{ partitions: [{ ...entry, replicas: [] }] }, /partitions\[0\] needs/],
    [{ partitions: [entry, entry] }, /t:0 is listed more than once/],
    [{ partitions: [{ ...entry, replicas: [1, 1] }] }, /t:0 has duplicate replicas/],
    [{ partitions: [{ ...entry, log_dirs: ['any'] }] }, /one path or "any" for each replica/],
  ] as const)
    assert.throws(() => parse(value), reason);
});
