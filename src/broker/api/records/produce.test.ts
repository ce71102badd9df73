import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { ErrorCode } from '../../../base/errors.ts';
import type { AppendResult } from '../../../log/append/append-request.ts';
import type { ProduceRequest } from '../../../protocol/messages/produce.ts';
import type { AcknowledgementWaiter } from '../../../replication/acknowledgement.ts';
import type { LeaderAppend } from '../../../replication/leader-append.ts';
import { TopicTraffic } from '../../../replication/topic-traffic.ts';
import type { RequestContext } from '../../../server/request-context.ts';
import type { Services } from '../services.ts';
import type { ProduceVerification } from './produce-verification.ts';
import { produceApi } from './produce.ts';

const APPENDED: AppendResult = {
  errorCode: ErrorCode.NONE,
  errorMessage: null,
  recordErrors: [],
  baseOffset: 0,
  endOffset: 1,
  logAppendTimeMs: -1,
  logStartOffset: 0,
  duplicate: false,
};

/** Starts an acks=all Produce to one stub partition whose append and high watermark the test controls. */
function startProduce() {
  const state = {
    appended: null as ((outcome: AppendResult) => void) | null,
    waiters: new Set<AcknowledgementWaiter>(),
    timers: new Set<object>(),
    frameReleased: false,
    cancelled: false,
    onCancelled: null as (() => void) | null,
  };
  const partition = {
    topic: 't',
    leaderEpoch: 0,
    topicTraffic: new TopicTraffic(),
    append(_append: LeaderAppend, done: (outcome: AppendResult) => void) {
      state.appended = done;
      return ErrorCode.NONE;
    },
    awaitAcknowledgement(waiter: AcknowledgementWaiter) {
      waiter.queued = true;
      state.waiters.add(waiter);
      return null;
    },
    cancelAcknowledgement: (waiter: AcknowledgementWaiter) => state.waiters.delete(waiter),
  };
  // A partial stub: the handler under test uses only these services.
  const services = {
    clock: { wallMs: () => 0, monotonicMs: () => 0 },
    timerWheel: {
      schedule: (timer: object) => state.timers.add(timer),
      cancel: (timer: object) => state.timers.delete(timer),
    },
    counters: { recordsAppended: 0, recordBytesAppended: 0, acknowledgementsDelayed: 0 },
    authorizer: { authorize: () => true },
    partitions: { find: () => partition },
  } as unknown as Services;
  // RequestContext has private fields, which a stub cannot declare.
  const context = Object.assign(state, {
    apiVersion: 9,
    clientId: '',
    guard: (work: () => void) => work(),
    releaseFrame() {
      state.frameReleased = true;
    },
  }) as unknown as RequestContext;
  let records: Buffer | null = Buffer.alloc(1000);
  const recordsRef = new WeakRef(records);
  produceApi(services, {} as ProduceVerification).handle(context, produceRequest(records));
  records = null;
  return { state, recordsRef };
}

function produceRequest(records: Buffer): ProduceRequest {
  return {
    transactionalId: null,
    acks: -1,
    timeoutMs: 0x7fffffff,
    topicData: [{ name: 't', topicId: '', partitionData: [{ index: 0, records }] }],
  };
}

test('a request waiting for acknowledgment does not retain its records', async () => {
  setFlagsFromString('--expose-gc');
  const collectGarbage = runInNewContext('gc') as () => void;
  const { state, recordsRef } = startProduce();
  state.appended?.(APPENDED);
  state.appended = null;
  await nextIteration();
  collectGarbage();
  assert.equal(state.waiters.size, 1, 'the request is still waiting');
  assert.equal(state.frameReleased, true);
  assert.equal(recordsRef.deref(), undefined, 'the frame was garbage collected');
});

test('a request whose connection closes during the append does not wait for acknowledgment', () => {
  const { state } = startProduce();
  state.cancelled = true;
  state.onCancelled?.();
  state.appended?.(APPENDED);
  assert.equal(state.frameReleased, true);
  assert.equal(state.waiters.size, 0);
  assert.equal(state.timers.size, 0);
});
