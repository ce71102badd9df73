import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
  encodeSubscription,
} from '../consumer-protocol.ts';
import { assignRange } from './range-assignor.ts';

const member = (memberId: string, topics: string[], instanceId: string | null = null) => ({
  memberId,
  topics,
  instanceId,
});

test('assigns contiguous ranges in member order, with static members first', () => {
  const assigned = assignRange(
    [member('b', ['t', 'u']), member('a', ['t']), member('z', ['t', 'u'], 'i')],
    new Map([
      ['t', 4],
      ['u', 3],
    ]),
  );
  const formatAssignment = (id: string) =>
    assigned
      .get(id)
      ?.map(({ topic, partition }) => `${topic}${partition}`)
      .join(' ');
  assert.equal(formatAssignment('z'), 't0 t1 u0 u1');
  assert.equal(formatAssignment('a'), 't2');
  assert.equal(formatAssignment('b'), 't3 u2');
});

test('assigns every subscribed partition to exactly one of its subscribers', async () => {
  const members = fc.array(
    fc.record({
      memberId: fc.string({ minLength: 1, maxLength: 3 }),
      instanceId: fc.option(fc.string({ minLength: 1, maxLength: 2 })),
      topics: fc.uniqueArray(fc.constantFrom('t', 'u', 'v')),
    }),
    { minLength: 1, maxLength: 6 },
  );
  await fc.assert(
    fc.property(members, fc.nat(9), fc.nat(9), (all, t, u) => {
      const unique = [...new Map(all.map((entry) => [entry.memberId, entry])).values()];
      const counts = new Map([
        ['t', t],
        ['u', u],
      ]);
      const owners = new Map<string, string>();
      for (const [memberId, partitions] of assignRange(unique, counts)) {
        for (const { topic, partition } of partitions) {
          assert.ok(
            unique.some(
              (entry) => entry.memberId === memberId && entry.topics.some((name) => name === topic),
            ),
          );
          assert.ok(!owners.has(`${topic}${partition}`));
          owners.set(`${topic}${partition}`, memberId);
        }
      }
      for (const [topic, count] of counts) {
        const isSubscribed = unique.some(({ topics }) => topics.some((name) => name === topic));
        const owned = [...owners.keys()].filter((key) => key.startsWith(topic)).length;
        assert.equal(owned, isSubscribed ? count : 0);
      }
    }),
  );
});

test('subscriptions and assignments round-trip, and an empty buffer decodes as no partitions', () => {
  assert.deepEqual(decodeSubscription(encodeSubscription(['a', 'b'])), ['a', 'b']);
  const partitions = [
    { topic: 'a', partition: 1 },
    { topic: 'a', partition: 0 },
    { topic: 'b', partition: 7 },
  ];
  assert.deepEqual(decodeAssignment(encodeAssignment(partitions)), partitions);
  assert.deepEqual(decodeAssignment(Buffer.alloc(0)), []);
});
