import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { metadataOf } from '../consumer-metadata.test.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import { GroupBench } from '../group-harness.test.ts';
import { ConsumerGroup } from './consumer-group.ts';

/** Joins with a regex subscription and returns the error code. */
function join(bench: GroupBench, regex: string): ErrorCode {
  let outcome: ErrorCode = ErrorCode.UNKNOWN_SERVER_ERROR;
  const request = {
    groupId: 'g',
    memberId: 'a',
    memberEpoch: 0,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: 60_000,
    subscribedTopicNames: null,
    subscribedTopicRegex: regex,
    serverAssignor: null,
    topicPartitions: [],
  };
  const caller = { clientId: 'c', clientHost: 'h', mayDescribe: (topics: readonly string[]) => topics };
  bench.write(
    (shard) => shard.consumerHeartbeat(caller, request),
    (errorCode) => {
      outcome = errorCode;
    },
  );
  return outcome;
}

function resolved(bench: GroupBench, regex: string): readonly string[] | undefined {
  const group = bench.shard.coordinator.state.groups.get('g');
  assert.ok(group instanceof ConsumerGroup);
  return group.data.resolvedRegexes.get(regex)?.topics;
}

test('an invalid or overly expensive regex is rejected without creating the group', () => {
  const bench = new GroupBench();
  const hostile = [
    'a'.repeat(GROUP_LIMITS.regexLength + 1),
    '((a{1000}){1000}){1000}',
    '(?:a{1000}){5}',
    '('.repeat(2_000),
    '(?=a)b',
    '(a)\\1',
    '[z-a]',
  ];
  for (const regex of hostile) {
    assert.equal(join(bench, regex), ErrorCode.INVALID_REGULAR_EXPRESSION, regex.slice(0, 30));
  }
  assert.equal(bench.shard.coordinator.state.groups.size, 0);
});

test('a regex that causes catastrophic backtracking in other engines is matched in linear time', () => {
  const bench = new GroupBench();
  bench.metadata = metadataOf({ ['a'.repeat(249)]: 1, b: 1 });
  assert.equal(join(bench, '(a+)+b|b'), ErrorCode.NONE);
  bench.advance(1_000);
  assert.deepEqual(resolved(bench, '(a+)+b|b'), ['b']);
});

test('a regex is resolved against many topics in several steps', () => {
  const bench = new GroupBench();
  const topics = Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`orders-${i}`, 1]));
  bench.metadata = metadataOf(topics);
  assert.equal(join(bench, 'orders-.*7'), ErrorCode.NONE);
  bench.advance(1);
  assert.equal(resolved(bench, 'orders-.*7'), undefined, 'resolution must take more than one step');
  bench.advance(1_000);
  assert.equal(resolved(bench, 'orders-.*7')?.length, 500);
});

test('a regex must match the whole topic name', () => {
  const bench = new GroupBench();
  bench.metadata = metadataOf({ ab: 1, abc: 1, xab: 1 });
  assert.equal(join(bench, 'ab'), ErrorCode.NONE);
  bench.advance(10);
  assert.deepEqual(resolved(bench, 'ab'), ['ab']);
});
