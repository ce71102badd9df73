import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import type { Follower } from './follower.ts';
import { FollowerSession, MAX_ADDED_PARTITIONS } from './follower-session.ts';

const COUNT = 2 * MAX_ADDED_PARTITIONS + 5;
const SESSION_ID = 7;

function follower(partition: number, leaderEpoch = 0): Follower {
  const position = { fetchOffset: 0, lastFetchedEpoch: -1, logStartOffset: 0 };
  return { topic: 't', topicId: 'id', partition, leaderEpoch, isReady: true, position } as Follower;
}

function createSession(count = COUNT) {
  const session = new FollowerSession(1000);
  const followers = Array.from({ length: count }, (_, partition) => follower(partition));
  for (const added of followers) session.include(added);
  /** Completes one request, and returns the partitions that it lists and forgets. */
  const fetch = (sessionId = SESSION_ID) => {
    const { topics, forgottenTopicsData } = session.nextRequest();
    session.onResponse(ErrorCode.NONE, sessionId);
    return {
      listed: topics.flatMap(({ partitions }) => partitions.map(({ partition }) => partition)),
      forgotten: forgottenTopicsData?.flatMap(({ partitions }) => partitions),
    };
  };
  return { session, followers, fetch };
}

test('many partitions are added over several requests, also after a reset', () => {
  const { session, fetch } = createSession();
  for (let round = 0; round < 2; round++) {
    const requests = Array.from({ length: 3 }, () => ({ ...fetch(), hasBacklog: session.hasBacklog }));
    assert.deepEqual(
      requests.map(({ listed, hasBacklog }) => [listed.length, hasBacklog]),
      [
        [MAX_ADDED_PARTITIONS, true],
        [MAX_ADDED_PARTITIONS, true],
        [5, false],
      ],
    );
    assert.equal(new Set(requests.flatMap(({ listed }) => listed)).size, COUNT);
    session.reset();
  }
});

test('a partition that is already in the session does not wait for the backlog', () => {
  const { session, followers, fetch } = createSession();
  const [first] = followers as [Follower];
  fetch();
  Object.assign(first, { position: { ...first.position, fetchOffset: 1 } });
  session.include(first);
  assert.equal(fetch().listed.at(-1), 0);
});

test('a partition whose new leader epoch is still in the backlog is forgotten', () => {
  const { session, followers, fetch } = createSession();
  fetch();
  session.exclude(followers[0] as Follower);
  session.include(follower(0, 1));
  assert.deepEqual(fetch().forgotten, [0]);
  assert.equal(fetch().listed.at(-1), 0);
});

test('every request lists all partitions if the leader creates no session', () => {
  const { fetch } = createSession();
  fetch(0);
  assert.deepEqual([fetch(0).listed.length, fetch(0).listed.length], [COUNT, COUNT]);
});

test('every partition is listed even if the session is reset after each request', () => {
  const { session, fetch } = createSession();
  const listed = new Set<number>();
  for (let i = 0; i < 3; i++) {
    for (const partition of fetch().listed) listed.add(partition);
    session.reset();
  }
  assert.equal(listed.size, COUNT);
});

for (const isBusy of [false, true])
  test(`all ${isBusy ? 'busy' : 'idle'} partitions are fetched even if every incremental fetch fails`, () => {
    const { session, followers, fetch } = createSession(2 * MAX_ADDED_PARTITIONS + (isBusy ? 5 : 0));
    const fetched = new Set<number>();
    for (let i = 1; i <= 3; i++) {
      for (const partition of fetch().listed) {
        fetched.add(partition);
        if (!isBusy) continue;
        const busy = followers[partition] as Follower;
        session.include(Object.assign(busy, { position: { ...busy.position, fetchOffset: i } }));
      }
      session.nextRequest();
      session.reset();
    }
    assert.equal(fetched.size, followers.length);
  });
