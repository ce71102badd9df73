import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { NO_LEADER } from '../../metadata/topics/partition-registration.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { MAX_CHANGES_PER_BATCH, MAX_STARTUP_CHANGES } from '../partitions/change-batches.ts';
import { ControllerHarness, registration } from '../testing/controller-harness.ts';

const SESSION_TIMEOUT_MS = 9000;

function clusterWith(partitionCount: number, replicas: number[]): ControllerHarness {
  const harness = new ControllerHarness({ 'broker.session.timeout.ms': String(SESSION_TIMEOUT_MS) });
  for (const id of replicas) harness.startBroker(id);
  harness.createTopic(
    't',
    Array.from({ length: partitionCount }, () => replicas),
  );
  return harness;
}

function leaders({ controller }: ControllerHarness): Set<number> {
  const partitions = [...controller.image.topics.all()].flatMap((topic) => [...topic.partitions]);
  return new Set(partitions.map(([, { leader }]) => leader));
}

test('fencing without ELR also covers a topic that is created between two batches', () => {
  const harness = clusterWith(MAX_CHANGES_PER_BATCH + 1, [1]);
  harness.append([
    metadataRecord('FeatureLevelRecord', { name: 'eligible.leader.replicas.version', featureLevel: 0 }),
  ]);
  harness.nowMs += SESSION_TIMEOUT_MS;
  assert.equal(harness.tick().length, MAX_CHANGES_PER_BATCH);
  assert.equal(harness.createTopic('late', [[1]]).records.length, 2);
  harness.advance(0);
  assert.equal(harness.controller.image.cluster.broker(1)?.fenced, true);
  assert.deepEqual(leaders(harness), new Set([NO_LEADER]));
});

test('a broker that only follows leaves its ISRs in batches before it may shut down', () => {
  const harness = clusterWith(MAX_CHANGES_PER_BATCH + 3, [1, 2]);
  assert.equal(harness.heartbeat(2, { wantShutDown: true }).response.shouldShutDown, false);
  assert.equal(harness.advance(0).length, 3);
  harness.heartbeat(1);
  const { response, records } = harness.heartbeat(2, { wantShutDown: true });
  assert.deepEqual([response.shouldShutDown, records.length], [true, 1]);
});

test('a broker regains its partitions after an abandoned registration of its ID and a failover', () => {
  const harness = clusterWith(MAX_STARTUP_CHANGES + 1, [1]);
  harness.nowMs += SESSION_TIMEOUT_MS;
  const { response } = harness.send(ApiKey.BROKER_REGISTRATION, registration(1, { incarnation: 2 }));
  assert.equal(response.errorCode, ErrorCode.REQUEST_TIMED_OUT);
  harness.heartbeat(1);
  harness.advance(0);
  harness.heartbeat(1);
  assert.deepEqual(leaders(harness), new Set([1, NO_LEADER]));
  harness.controller.deactivate();
  harness.append(harness.controller.activate(harness.nowMs, []).records);
  assert.deepEqual(leaders(harness), new Set([1]));
});

test('a crashed broker leaves every ISR and ELR if fencing and a failover interrupt its registration', () => {
  const harness = clusterWith(MAX_STARTUP_CHANGES + MAX_CHANGES_PER_BATCH + 1, [1]);
  const register = (): number => {
    harness.nowMs += SESSION_TIMEOUT_MS;
    return harness.send(ApiKey.BROKER_REGISTRATION, registration(1, { incarnation: 2 })).response.errorCode;
  };
  assert.equal(register(), ErrorCode.REQUEST_TIMED_OUT);
  assert.equal(harness.tick().length, MAX_CHANGES_PER_BATCH);
  harness.controller.deactivate();
  harness.append(harness.controller.activate(harness.nowMs, []).records);
  while (register() === ErrorCode.REQUEST_TIMED_OUT) harness.tick();
  const partitions = harness.controller.image.topics.byName('t')?.partitions ?? [];
  const eligibleCounts = [...partitions].map(([, { isr, elr }]) => isr.length + elr.length);
  assert.deepEqual(new Set(eligibleCounts), new Set([0]));
});
