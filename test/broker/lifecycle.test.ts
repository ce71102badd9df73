import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { BrokerError } from '../../src/base/broker-error.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { nullLogger } from '../../src/base/logger.ts';
import { TimerWheel } from '../../src/base/timer-wheel.ts';
import type { ControllerChannel } from '../../src/metadata/channel/controller-channel.ts';
import { BrokerLifecycle } from '../../src/broker/cluster/broker-lifecycle.ts';
import { ProducerIdManager } from '../../src/broker/cluster/producer-id-manager.ts';
import { ControllerHarness } from '../../src/controller/testing/controller-harness.ts';
import { MetadataDelta } from '../../src/metadata/metadata-delta.ts';
import { ManualClock } from './helpers/manual-clock.ts';

type HeartbeatRequest = Parameters<ControllerChannel['heartbeat']>[0];
type HeartbeatCallback = Parameters<ControllerChannel['heartbeat']>[1];
type RegisterCallback = Parameters<ControllerChannel['register']>[1];

/** A controller whose responses are supplied by the test. */
class FakeController {
  readonly registrations: RegisterCallback[] = [];
  readonly heartbeats: { request: HeartbeatRequest; done: HeartbeatCallback }[] = [];

  register(_request: unknown, done: RegisterCallback): void {
    this.registrations.push(done);
  }

  heartbeat(request: HeartbeatRequest, done: HeartbeatCallback): void {
    this.heartbeats.push({ request, done });
  }

  respondToRegistration(errorCode: number, brokerEpoch = 7): void {
    this.registrations.shift()?.(ErrorCode.NONE, { throttleTimeMs: 0, errorCode, brokerEpoch });
  }

  respondToHeartbeat(
    fields: { isFenced?: boolean; shouldShutDown?: boolean; errorCode?: number } = {},
  ): void {
    this.heartbeats.shift()?.done(ErrorCode.NONE, {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      isFenced: false,
      shouldShutDown: false,
      ...fields,
    });
  }
}

function createFixture() {
  const clock = new ManualClock();
  const timerWheel = new TimerWheel(clock);
  const controller = new FakeController();
  let results: (BrokerError | null)[] = [];
  const lifecycle = new BrokerLifecycle({
    brokerId: 1,
    clusterId: 'c',
    incarnationId: 'AAAAAAAAAAAAAAAAAAAAAg',
    worker: { machineId: 1, workerIndex: 0, workerCount: 1 },
    rack: null,
    endpoints: [],
    directoryIds: [],
    previousBrokerEpoch: -1,
    heartbeatIntervalMs: 2000,
    sessionTimeoutMs: 9000,
    isQuorumDown: () => false,
    registrationTimeoutMs: 60_000,
    channel: controller,
    timerWheel,
    monotonicMs: () => clock.monotonicMs(),
    metadataOffset: () => 42,
    offlineDirectoryIds: () => [],
    measureDisks: () => undefined,
    cordonedDirectoryIds: () => [],
    logger: nullLogger,
  });
  lifecycle.start((error) => {
    results = [...results, error];
  });
  return { clock, controller, lifecycle, results: () => results };
}

test('a broker becomes active once it is registered and unfenced', () => {
  const { clock, controller, lifecycle, results } = createFixture();
  assert.equal(lifecycle.state, 'starting');
  controller.respondToRegistration(ErrorCode.NONE);
  assert.equal(lifecycle.state, 'registered');
  assert.equal(lifecycle.brokerEpoch, 7);
  assert.equal(controller.heartbeats[0]?.request.currentMetadataOffset, 42);
  controller.respondToHeartbeat({ isFenced: true });
  assert.deepEqual(results(), []);
  clock.advance(200);
  controller.respondToHeartbeat();
  assert.deepEqual(results(), [null]);
  assert.equal(lifecycle.state, 'active');
  clock.advance(1899);
  assert.equal(
    controller.heartbeats.length,
    0,
    'the next heartbeat is due 2000 ms after the previous one was sent, which was at 100 ms',
  );
  clock.advance(2);
  assert.equal(controller.heartbeats.length, 1);
});

test("the registration deadline moves only while the controller changes this broker's partitions", () => {
  for (const [demotedId, state] of [
    [1, 'starting'],
    [2, 'stopped'],
  ] as const) {
    const cluster = new ControllerHarness();
    for (const id of [1, 2]) cluster.startBroker(id);
    cluster.createTopic('t', [[1], [2]]);
    const { image, nextOffset } = cluster.controller;
    cluster.heartbeat(demotedId, { wantFence: true });
    const delta = new MetadataDelta(image);
    for (const record of cluster.log.slice(nextOffset)) delta.replay(record);

    const { clock, controller, lifecycle } = createFixture();
    controller.respondToRegistration(ErrorCode.REQUEST_TIMED_OUT);
    clock.advance(50_000);
    lifecycle.onMetadata(delta, cluster.controller.image);
    clock.advance(50_000);
    controller.respondToRegistration(ErrorCode.REQUEST_TIMED_OUT);
    assert.equal(lifecycle.state, state);
  }
});

test('the session counts as current for 1.5 heartbeat intervals after an acknowledged heartbeat was sent', () => {
  const { clock, controller, lifecycle } = createFixture();
  controller.respondToRegistration(ErrorCode.NONE);
  assert.equal(lifecycle.isSessionCurrent, false);
  clock.advance(500);
  controller.respondToHeartbeat();
  clock.advance(2499);
  assert.equal(lifecycle.isSessionCurrent, true, '2999 ms have passed since the heartbeat was sent');
  clock.advance(1);
  assert.equal(lifecycle.isSessionCurrent, false);
  controller.respondToHeartbeat({ errorCode: ErrorCode.NOT_CONTROLLER });
  assert.equal(lifecycle.isSessionCurrent, false);
  clock.advance(101);
  controller.respondToHeartbeat();
  assert.equal(
    lifecycle.isSessionCurrent,
    false,
    'the broker may have been fenced without seeing it in its metadata yet',
  );
  clock.advance(2000);
  assert.equal(lifecycle.isSessionCurrent, true);
});

test('retriable registration errors are retried, while other errors and timeouts fail startup', () => {
  for (const retriable of [ErrorCode.DUPLICATE_BROKER_REGISTRATION, ErrorCode.NOT_CONTROLLER]) {
    const { clock, controller, results } = createFixture();
    controller.respondToRegistration(retriable);
    clock.advance(200);
    assert.equal(controller.registrations.length, 1);
    assert.deepEqual(results(), []);
  }
  const rejected = createFixture();
  rejected.controller.respondToRegistration(ErrorCode.INCONSISTENT_CLUSTER_ID);
  assert.equal(rejected.results()[0]?.code, 'REGISTRATION_FAILED');
  const timedOut = createFixture();
  for (let i = 0; i < 1000 && timedOut.results().length === 0; i++) {
    timedOut.controller.respondToRegistration(ErrorCode.DUPLICATE_BROKER_REGISTRATION);
    timedOut.clock.advance(150);
  }
  assert.equal(timedOut.results()[0]?.code, 'REGISTRATION_FAILED');
});

test('a fenced broker keeps sending heartbeats until it is unfenced', () => {
  const { clock, controller, lifecycle } = createFixture();
  controller.respondToRegistration(ErrorCode.NONE);
  controller.respondToHeartbeat();
  clock.advance(2001);
  controller.respondToHeartbeat({ isFenced: true });
  assert.equal(lifecycle.state, 'registered');
  clock.advance(101);
  controller.respondToHeartbeat({ errorCode: ErrorCode.NOT_CONTROLLER });
  clock.advance(101);
  controller.respondToHeartbeat();
  assert.equal(lifecycle.state, 'active');
});

test('at most one heartbeat is in flight', () => {
  const { clock, controller } = createFixture();
  controller.respondToRegistration(ErrorCode.NONE);
  clock.advance(10_000);
  assert.equal(controller.heartbeats.length, 1);
});

test('controlled shutdown completes when the controller allows it', () => {
  const { clock, controller, lifecycle } = createFixture();
  controller.respondToRegistration(ErrorCode.NONE);
  controller.respondToHeartbeat();
  let completed = false;
  lifecycle.beginControlledShutdown(() => {
    completed = true;
  });
  assert.equal(controller.heartbeats[0]?.request.wantShutDown, true);
  controller.respondToHeartbeat({ isFenced: true });
  assert.equal(completed, false);
  clock.advance(101);
  controller.respondToHeartbeat({ isFenced: true, shouldShutDown: true });
  assert.equal(completed, true);
  assert.equal(lifecycle.state, 'stopped');
  clock.advance(60_000);
  assert.equal(controller.heartbeats.length, 0);
});

test('controlled shutdown times out if the controller does not respond', () => {
  const { clock, controller, lifecycle } = createFixture();
  controller.respondToRegistration(ErrorCode.NONE);
  controller.respondToHeartbeat();
  let completed = 0;
  lifecycle.beginControlledShutdown(() => completed++);
  clock.advance(8900);
  assert.equal(completed, 0);
  clock.advance(400);
  assert.equal(completed, 1);
  controller.respondToHeartbeat({ shouldShutDown: true });
  assert.equal(completed, 1);
});

test('producer IDs are allocated in blocks, and the next block is prefetched', () => {
  const pendingRequests: Parameters<ControllerChannel['allocateProducerIds']>[1][] = [];
  const channel: Pick<ControllerChannel, 'allocateProducerIds'> = {
    allocateProducerIds: (_request, done) => {
      pendingRequests.push(done);
    },
  };
  const ids = new ProducerIdManager(1, () => 7, channel);
  const allocated: number[] = [];
  const errors: number[] = [];
  const allocate = () =>
    ids.allocate((errorCode, id) =>
      errorCode === ErrorCode.NONE ? allocated.push(id) : errors.push(errorCode),
    );
  const grantBlock = (producerIdStart: number) =>
    pendingRequests.shift()?.(ErrorCode.NONE, {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      producerIdStart,
      producerIdLen: 10,
    });
  allocate();
  allocate();
  assert.equal(pendingRequests.length, 1);
  grantBlock(100);
  assert.deepEqual(allocated, [100, 101]);
  // The next block is requested once 9 of the 10 IDs are allocated.
  for (let i = 0; i < 6; i++) allocate();
  assert.equal(pendingRequests.length, 0);
  allocate();
  assert.equal(pendingRequests.length, 1);
  grantBlock(500);
  for (let i = 0; i < 3; i++) allocate();
  assert.deepEqual(allocated, [100, 101, 102, 103, 104, 105, 106, 107, 108, 109, 500, 501]);
  // Use up the second block, then fail the request for the third.
  for (let i = 0; i < 8; i++) allocate();
  allocate();
  pendingRequests.shift()?.(ErrorCode.NOT_CONTROLLER, null);
  assert.deepEqual(errors, [ErrorCode.COORDINATOR_LOAD_IN_PROGRESS]);
  allocate();
  grantBlock(900);
  assert.equal(allocated.at(-1), 900);
  assert.equal(new Set(allocated).size, allocated.length);
});
