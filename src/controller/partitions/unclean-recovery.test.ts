import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { LOG_REPORTS_MARKER } from '../../metadata/features/supported-features.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import type { ReplicaLogReport } from '../../protocol/extensions/replica-logs.ts';
import {
  ControllerHarness,
  createTopics,
  manualAssignments,
  registration,
} from '../testing/controller-harness.ts';

/** One partition on brokers 1 to 3. Brokers in `kafkaIds` do not report their logs. */
function setUp(kafkaIds: readonly number[] = [], replicas = [1, 2, 3], minIsr = 1) {
  const harness = new ControllerHarness();
  let incarnation = 0;
  const start = (...ids: number[]): void => {
    for (const id of ids) {
      const request = registration(id, { incarnation: ++incarnation });
      if (!kafkaIds.includes(id))
        request.features.push({
          name: LOG_REPORTS_MARKER.name,
          minSupportedVersion: 0,
          maxSupportedVersion: 0,
        });
      harness.send(ApiKey.BROKER_REGISTRATION, request);
      harness.heartbeat(id);
    }
  };
  const crash = (...ids: number[]): void => {
    for (const id of ids) harness.heartbeat(id, { wantFence: true });
  };
  const topic = () => harness.controller.image.topics.byName('t') ?? assert.fail();
  const partition = () => topic().partition(0) ?? assert.fail();
  const report = (
    brokerId: number,
    logEndOffset: number,
    overrides: Partial<ReplicaLogReport> = {},
  ): void => {
    const { epoch, logDirs } = harness.controller.image.cluster.broker(brokerId) ?? assert.fail();
    const log = {
      topicId: topic().id,
      partitionIndex: 0,
      leaderEpoch: partition().leaderEpoch,
      directoryId: logDirs[0] as string,
      lastEpoch: 0,
      logEndOffset,
      claimedEpoch: -1,
      expectedEpoch: -1,
      claimedEndOffset: logEndOffset,
      isIncomplete: false,
      wantIneligible: false,
      ...overrides,
    };
    const request = { brokerId, brokerEpoch: epoch, directories: [], replicaLogs: [log, log] };
    assert.ok(harness.send(ApiKey.ASSIGN_REPLICAS_TO_DIRS, request).records.length <= 1);
  };
  const electUnclean = () =>
    harness.send(ApiKey.ELECT_LEADERS, { electionType: 1, topicPartitions: null, timeoutMs: 1000 }).response
      .replicaElectionResults[0]?.partitionResult[0];
  start(1, 2, 3);
  const configs = [{ name: 'min.insync.replicas', value: String(minIsr) }];
  harness.send(
    ApiKey.CREATE_TOPICS,
    createTopics([{ name: 't', assignments: manualAssignments([replicas]), configs }]),
  );
  return { harness, start, crash, report, electUnclean, leader: () => partition().leader };
}

test('logs are ranked by last epoch, end offset, known corruption and assignment order', () => {
  const claim = { claimedEpoch: 1, logEndOffset: 5, claimedEndOffset: 7, isIncomplete: true };
  const first = { ...claim, lastEpoch: -1, logEndOffset: 1 };
  const cases: [Partial<ReplicaLogReport>[], number][] = [
    [[{}, {}, {}], 1],
    [[{ isIncomplete: true }, {}, {}], 2],
    [[{}, { logEndOffset: 11, isIncomplete: true }, {}], 2],
    [[{ logEndOffset: 50 }, { lastEpoch: 1 }, {}], 2],
    [[{ lastEpoch: -1, logEndOffset: 20 }, { logEndOffset: 30 }, { lastEpoch: 1 }], 1],
    [[{ logEndOffset: 20 }, { lastEpoch: -1, logEndOffset: 20 }, { lastEpoch: 1 }], 2],
    [[{ lastEpoch: 16_384, logEndOffset: 5 }, {}, {}], 2],
    [[{}, { logEndOffset: -1 }, {}], NO_LEADER],
    [[{}, { leaderEpoch: 0 }, {}], NO_LEADER],
    [[{}, claim, {}], NO_LEADER],
    [[{}, claim, claim], 2],
    [[{}, claim, { ...claim, logEndOffset: 6 }], NO_LEADER],
    [[{}, claim, { ...claim, claimedEpoch: 2 }], NO_LEADER],
    [[{}, claim, { lastEpoch: 1, logEndOffset: 7 }], 3],
    [[{}, { ...claim, claimedEpoch: 64 }, {}], 1],
    [[{}, { ...claim, claimedEndOffset: 10 }, {}], 2],
    [[{ lastEpoch: -1 }, claim, { lastEpoch: -1 }], 1],
    [[{ logEndOffset: 11 }, { expectedEpoch: 1 }, { expectedEpoch: 1 }], NO_LEADER],
    [[{}, first, first], 2],
    [[first, { ...first, claimedEpoch: 2 }, { lastEpoch: -1, logEndOffset: 0 }], NO_LEADER],
  ];
  for (const [logs, expected] of cases) {
    const { start, crash, report, leader } = setUp();
    crash(1, 2, 3);
    start(1, 2, 3);
    for (const [i, log] of logs.entries()) report(i + 1, 10, log);
    assert.equal(leader(), expected, JSON.stringify(logs));
  }
});

test('a report expires when its broker restarts', () => {
  const { start, crash, report, leader } = setUp();
  crash(1, 2, 3);
  start(1, 2, 3);
  report(1, 30);
  crash(1);
  start(1);
  report(2, 20);
  report(3, 10);
  assert.equal(leader(), NO_LEADER);
  report(1, 0);
  assert.equal(leader(), 2);
});

test('a broker that failed long before the outage is awaited only if the best log is incomplete', () => {
  for (const isIncomplete of [false, true]) {
    const { harness, start, crash, report, leader } = setUp();
    crash(1);
    harness.nowMs += 61_000;
    crash(2, 3);
    start(2, 3);
    report(2, 20, { isIncomplete });
    report(3, 10);
    assert.equal(leader(), isIncomplete ? NO_LEADER : 2);
  }
});

test('unregistering the missing broker ends the wait', () => {
  const { harness, start, crash, report, leader } = setUp();
  crash(1, 2, 3);
  start(2, 3);
  report(2, 20);
  report(3, 10);
  harness.advance(1);
  assert.equal(leader(), NO_LEADER);
  harness.send(ApiKey.UNREGISTER_BROKER, { brokerId: 1 });
  harness.advance(1);
  assert.equal(leader(), 2);
});

test('an unclean election needs the reports of all active brokers', () => {
  const { start, crash, report, electUnclean, leader } = setUp();
  crash(1, 2, 3);
  start(1, 2);
  report(1, 10);
  assert.match(electUnclean()?.errorMessage ?? '', /^Broker 2 has not reported/);
  report(2, 20);
  assert.equal(electUnclean()?.errorCode, ErrorCode.NONE);
  assert.equal(leader(), 2);
});

test('the last known leader needs no report if it is the only replica or logs cannot be compared', () => {
  for (const { start, crash, leader } of [setUp([], [3]), setUp([1])]) {
    crash(1, 2, 3);
    start(3);
    assert.equal(leader(), 3);
  }
});

test('a last leader that lost records is not preferred to a replica on Apache Kafka', () => {
  const { start, crash, report, electUnclean, leader } = setUp([2], [1, 2]);
  crash(2);
  start(2);
  report(1, 5, { isIncomplete: true, wantIneligible: true });
  report(1, 5, { isIncomplete: true });
  assert.equal(leader(), NO_LEADER);
  electUnclean();
  assert.equal(leader(), 2);
});

test('if logs cannot be compared, the last leader is elected although another replica lost records', () => {
  const { harness, start, crash, report, leader } = setUp([1], [1, 2, 3], 2);
  crash(1, 2, 3);
  report(2, 5, { isIncomplete: true, wantIneligible: true });
  start(1, 2, 3);
  harness.advance(1);
  assert.equal(leader(), 3);
});
