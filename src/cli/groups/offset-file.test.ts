import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseOffsetFile } from './offset-file.ts';

const OFFSETS = [
  { topic: 'a', partition: 0, offset: 5 },
  { topic: 'b', partition: 1, offset: 6 },
];
const parse = (content: string, options = {}) => parseOffsetFile('f', content, { groupId: 'g', ...options });

test('reads the files that Kafka and spreadsheets write', () => {
  for (const content of [
    'a,0,5\r\n\n"b",1,6\n',
    'a;0;5\r;;\rb;1;6',
    'a\t0\t5\nb\t1\t6',
    'sep=;\nTopic;Partition;Offset\na;0;5\nb;1;6',
    'a, 0, 5,\nb, 1, 6,\n',
    'g,a,0,5\ng,b,1,6',
    'offset,partition,topic\n5,0,a\n6,1,b',
    'topic,group,offset,partition\na,g,5,0\nb,g,6,1',
  ])
    assert.deepEqual(parse(content), OFFSETS, content);
});

test('names the line of an invalid row instead of dropping it', () => {
  for (const row of [
    'b,0',
    'b,x,1',
    'b,0,-1',
    'b,0,1,200',
    'b,0,"1,200"',
    'b,0,1e3',
    'b,0,9007199254740993',
    '"b',
  ])
    assert.throws(() => parse(`a,0,1\n${row}`), /^UsageError: f:2: /, row);
  assert.throws(() => parse('orders,0,1,200'), /f:1: .* is for group "orders" instead of "g"/);
  assert.throws(() => parseOffsetFile('f', 'orders,0,1,200', {}), /expected topic,partition,offset/);
  assert.throws(() => parse('a,0,1\na,0,2'), /a-0 more than once/);
  assert.throws(() => parse('\n'), /no offsets/);
});

test('skips the rows of other groups only on request', () => {
  const content = 'g,a,0,5\nh,a,0,9\ng,b,1,6';
  assert.throws(() => parse(content), /f:2: .*--skip-other-groups/);
  const skipped: string[] = [];
  const onSkippedGroups = (groupIds: readonly string[]): unknown => skipped.push(...groupIds);
  assert.deepEqual(parse(`${content}\nh,b,1,9\ni,a,0,1`, { onSkippedGroups }), OFFSETS);
  assert.throws(() => parse('h,a,0,9', { onSkippedGroups }), /no offsets for group g, only for h$/);
  assert.deepEqual(skipped, ['h', 'i']);
});
