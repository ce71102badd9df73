import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ClientFetchSession, type FetchTarget } from './fetch-session.ts';

function target(partition: number, fetchOffset: number): FetchTarget {
  return {
    topic: 't',
    topicId: 'x',
    partition,
    fetchOffset,
    leaderEpoch: 1,
    lastFetchedEpoch: 0,
    maxBytes: 1,
  };
}

test('sends a full request first, then only changed and removed partitions', () => {
  const session = new ClientFetchSession();
  const first = session.nextRequest([target(0, 0), target(1, 0)]);
  assert.deepEqual([first.sessionId, first.sessionEpoch, first.targets.length], [0, 0, 2]);
  session.onResponse(0, 77);
  const second = session.nextRequest([target(0, 5), target(1, 0)]);
  assert.deepEqual([second.sessionId, second.sessionEpoch], [77, 1]);
  assert.deepEqual(second.targets, [target(0, 5)]);
  session.onResponse(0, 77);
  const third = session.nextRequest([target(1, 0)]);
  assert.deepEqual([third.sessionEpoch, third.targets], [2, []]);
  assert.deepEqual(third.forgotten, [target(0, 5)]);
});

test('restarts the session after an error, reusing the old ID unless the broker does not know it', () => {
  const session = new ClientFetchSession();
  session.nextRequest([target(0, 0)]);
  session.onResponse(0, 77);
  session.nextRequest([target(0, 0)]);
  session.onResponse(ErrorCode.INVALID_FETCH_SESSION_EPOCH, 0);
  const restarted = session.nextRequest([target(0, 0)]);
  assert.deepEqual([restarted.sessionId, restarted.sessionEpoch, restarted.targets.length], [77, 0, 1]);
  session.onResponse(0, 78);
  session.nextRequest([target(0, 0)]);
  session.onResponse(ErrorCode.FETCH_SESSION_ID_NOT_FOUND, 0);
  assert.equal(session.nextRequest([]).sessionId, 0);
});

test('sends full requests if the broker creates no session or does not respond', () => {
  const session = new ClientFetchSession();
  for (let i = 0; i < 3; i++) {
    const request = session.nextRequest([target(0, 0)]);
    assert.deepEqual([request.sessionEpoch, request.targets.length], [0, 1]);
    session.onResponse(0, 0);
  }
  session.onResponse(0, 9);
  session.reset();
  const request = session.nextRequest([target(0, 0)]);
  assert.deepEqual([request.sessionId, request.sessionEpoch, request.targets.length], [9, 0, 1]);
});
