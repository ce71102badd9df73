import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import { Random } from '../base/random.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { targetReplicas } from './partitions/reassignment.ts';
import {
  alterIsr,
  ControllerHarness,
  createTopics,
  registration,
  workerOf,
} from './testing/controller-harness.ts';
import { RandomRequests } from './testing/random-requests.ts';

const THREE_MACHINES = [1, 2, 3, 101, 102, 103];

function cluster(ids: readonly number[]): ControllerHarness {
  const harness = new ControllerHarness({ 'min.insync.replicas': '2' });
  for (const id of ids) harness.startBroker(id, { worker: workerOf(id, 3) });
  return harness;
}

/** Returns the error message, or null. */
function reassign(harness: ControllerHarness, replicas: number[] | null): string | null {
  const { response } = harness.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, {
    timeoutMs: 1000,
    allowReplicationFactorChange: true,
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }],
  });
  return response.responses[0]?.partitions[0]?.errorMessage ?? null;
}

function replicasOf({ controller }: ControllerHarness, partitionId = 0): readonly number[] | undefined {
  return controller.image.topics.byName('t')?.partition(partitionId)?.replicas;
}

function registeredIds({ controller }: ControllerHarness): number[] {
  return [...controller.image.cluster.brokers.keys()].sort((a, b) => a - b);
}

function restart(harness: ControllerHarness, id: number, workerCount: number): void {
  const previousBrokerEpoch = harness.controller.image.cluster.broker(id)?.epoch ?? -1;
  harness.startBroker(id, { previousBrokerEpoch, worker: workerOf(id, workerCount) });
}

test('a request for two replicas on one machine is rejected with an explanation', () => {
  const harness = cluster([1, 2, 101, 102]);
  const { response } = harness.send(
    ApiKey.CREATE_TOPICS,
    createTopics([{ name: 't', replicationFactor: 3 }]),
  );
  assert.equal(response.topics[0]?.errorCode, ErrorCode.INVALID_REPLICATION_FACTOR);
  assert.match(response.topics[0].errorMessage ?? '', /4 registered brokers are workers on only 2 machine/);
  const shared = /brokers 1 and 101, but both are workers on machine 1/;
  assert.match(harness.createTopic('t', [[1, 101]]).response.topics[0]?.errorMessage ?? '', shared);
  harness.createTopic('t', [[1, 2]]);
  assert.match(reassign(harness, [1, 101]) ?? '', shared);
});

test('a move within a machine completes on its own, and a cancellation keeps it', () => {
  const harness = cluster(THREE_MACHINES);
  harness.createTopic('t', [[1, 2, 3]]);
  reassign(harness, [101, 102, 103]);
  alterIsr(harness, [['t', 0]], [1, 2, 3, 102]);
  assert.equal(harness.partition('t', 0), '1 e1 isr=[1,3,102] elr=[] last=[]');
  assert.equal(reassign(harness, null), null);
  assert.deepEqual(replicasOf(harness), [102, 1, 3]);
});

test('a second copy on the only machine in sync does not clear the ELR', () => {
  const harness = cluster(THREE_MACHINES);
  harness.createTopic('t', [[1, 2]]);
  reassign(harness, [101, 102]);
  alterIsr(harness, [['t', 0]], [1]);
  alterIsr(harness, [['t', 0]], [1, 101], ErrorCode.NEW_LEADER_ELECTED);
  assert.equal(harness.partition('t', 0), '101 e1 isr=[101] elr=[2] last=[]');
});

test('partitions that are added during a move keep the replication factor', () => {
  const harness = cluster(THREE_MACHINES);
  harness.createTopic('t', [[1, 2, 3]]);
  reassign(harness, [101, 2, 3]);
  const topics = [{ name: 't', count: 2, assignments: null }];
  harness.send(ApiKey.CREATE_PARTITIONS, { topics, timeoutMs: 1000, validateOnly: false });
  assert.equal(replicasOf(harness, 1)?.length, 3);
});

test('new partitions keep the replication factor of a topic whose replicas share a machine', () => {
  const harness = cluster([1, 2]);
  harness.startBroker(101);
  harness.createTopic('t', [[1, 101]]);
  harness.send(ApiKey.UNREGISTER_BROKER, { brokerId: 101 });
  restart(harness, 101, 3);
  const topics = [{ name: 't', count: 2, assignments: null }];
  harness.send(ApiKey.CREATE_PARTITIONS, { topics, timeoutMs: 1000, validateOnly: false });
  assert.equal(replicasOf(harness, 1)?.length, 2);
});

test('the registration of a fenced broker cannot move to another machine', () => {
  const harness = cluster([1, 101]);
  harness.startBroker(201);
  harness.advance(60_000);
  for (const request of [registration(101), registration(201, { worker: workerOf(201, 3) })])
    assert.equal(
      harness.send(ApiKey.BROKER_REGISTRATION, request).response.errorCode,
      ErrorCode.INVALID_REGISTRATION,
    );
});

test('a removed worker gets no replicas, is unregistered once it is empty, and can return', () => {
  const harness = cluster([1, 2, 101, 201]);
  harness.createTopic('t', [[2, 101]]);
  for (const id of [1, 101, 201]) harness.heartbeat(id, { wantShutDown: true });
  restart(harness, 1, 1);
  harness.heartbeat(1, { wantFence: true });
  harness.advance(1);
  assert.deepEqual(registeredIds(harness), [1, 2, 101]);
  harness.send(ApiKey.CREATE_TOPICS, createTopics([{ name: 'u', numPartitions: 4, replicationFactor: 2 }]));
  assert.match(reassign(harness, [101]) ?? '', /node 1 no longer runs that worker/);
  reassign(harness, [2]);
  harness.advance(1);
  assert.deepEqual(registeredIds(harness), [1, 2]);
  // Worker 0 has not reported the higher count yet.
  harness.send(ApiKey.BROKER_REGISTRATION, registration(101, { worker: workerOf(101, 2) }));
  harness.advance(1);
  assert.deepEqual(registeredIds(harness), [1, 2, 101]);
});

test('the workers of the only machine retain leadership while stopped, until another machine registers', () => {
  const harness = cluster([1, 101]);
  harness.createTopic('t', [[1], [101]]);
  for (const id of [1, 101, 1, 101]) harness.heartbeat(id, { wantShutDown: true });
  for (const id of [1, 201]) restart(harness, id, 3);
  assert.equal(harness.partition('t', 0), '1 e1 isr=[1] elr=[] last=[]');
  assert.equal(harness.partition('t', 1), '101 e1 isr=[101] elr=[] last=[]');
  harness.startBroker(2);
  assert.match(harness.partition('t', 1), /^-1 /);
});

test('after random requests, no ISR, target or original assignment has two replicas on a machine', () => {
  const ids = [...THREE_MACHINES, 201];
  const sharesMachine = (brokers: readonly number[]): boolean =>
    new Set(brokers.map((id) => workerOf(id, 3).machineId)).size < brokers.length;
  let localMoves = 0;
  for (let seed = 1; seed <= 6; seed++) {
    const harness = cluster(ids);
    const random = new Random(seed);
    const requests = new RandomRequests(random, ids);
    for (let i = 0; i < 200; i++) {
      const { image } = harness.controller;
      const request = random.chance(0.7) ? requests.nextMove(image) : requests.next(image);
      harness.send(request.apiKey, request.body, request.apiVersion);
      for (const topic of harness.controller.image.topics.all())
        for (const [id, partition] of topic.partitions) {
          const { replicas, addingReplicas, isr, elr } = partition;
          const original = replicas.filter((replica) => !addingReplicas.includes(replica));
          const step = `seed ${seed}, step ${i}, ${topic.name}-${id}`;
          assert.ok(![isr, original, targetReplicas(partition)].some(sharesMachine), step);
          assert.ok(
            original.length > 0 && [...isr, ...elr].every((member) => replicas.includes(member)),
            step,
          );
          if (sharesMachine(replicas)) localMoves++;
        }
    }
  }
  assert.ok(localMoves > 0);
});
