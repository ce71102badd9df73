import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../base/errors.ts';
import { metadataOf } from '../../testing/metadata-fixtures.ts';
import { GROUP_LIMITS } from '../../group-config.ts';
import { GroupHarness } from '../../testing/group-harness.ts';
import { ConsumerGroup } from '../consumer-group.ts';

/** Joins with a regex subscription and returns the error code. */
function join(harness: GroupHarness, regex: string): ErrorCode {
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
  const clientInfo = {
    clientId: 'c',
    clientHost: 'h',
    filterAuthorizedTopics: (topics: readonly string[]) => topics,
  };
  harness.write(
    (shard) => shard.consumerHeartbeat(clientInfo, request),
    (errorCode) => {
      outcome = errorCode;
    },
  );
  return outcome;
}

function resolvedTopics(harness: GroupHarness, regex: string): readonly string[] | undefined {
  const group = harness.shard.coordinator.state.groups.get('g');
  assert.ok(group instanceof ConsumerGroup);
  return group.data.resolvedRegexes.get(regex)?.topics;
}

test('an invalid or overly expensive regex is rejected without creating the group', () => {
  const harness = new GroupHarness();
  const invalidRegexes = [
    'a'.repeat(GROUP_LIMITS.regexLength + 1),
    '((a{1000}){1000}){1000}',
    '(?:a{1000}){5}',
    '('.repeat(2_000),
    '(?=a)b',
    '(a)\\1',
    '[z-a]',
  ];
  for (const regex of invalidRegexes) {
    assert.equal(join(harness, regex), ErrorCode.INVALID_REGULAR_EXPRESSION, regex.slice(0, 30));
  }
  assert.equal(harness.shard.coordinator.state.groups.size, 0);
});

test('a regex that causes catastrophic backtracking in other engines is matched in linear time', () => {
  const harness = new GroupHarness();
  harness.metadata = metadataOf({ ['a'.repeat(249)]: 1, b: 1 });
  assert.equal(join(harness, '(a+)+b|b'), ErrorCode.NONE);
  harness.advance(1_000);
  assert.deepEqual(resolvedTopics(harness, '(a+)+b|b'), ['b']);
});

test('a regex is resolved against many topics in several steps', () => {
  const harness = new GroupHarness();
  const topics = Object.fromEntries(Array.from({ length: 5_000 }, (_, i) => [`orders-${i}`, 1]));
  harness.metadata = metadataOf(topics);
  assert.equal(join(harness, 'orders-.*7'), ErrorCode.NONE);
  harness.advance(1);
  assert.equal(resolvedTopics(harness, 'orders-.*7'), undefined, 'resolution must take more than one step');
  harness.advance(1_000);
  assert.equal(resolvedTopics(harness, 'orders-.*7')?.length, 500);
});

test('a regex must match the whole topic name', () => {
  const harness = new GroupHarness();
  harness.metadata = metadataOf({ ab: 1, abc: 1, xab: 1 });
  assert.equal(join(harness, 'ab'), ErrorCode.NONE);
  harness.advance(10);
  assert.deepEqual(resolvedTopics(harness, 'ab'), ['ab']);
});
