import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, createTopics } from '../testing/controller-harness.ts';

const MIN_ISR = 'min.insync.replicas';

function cluster(machines: number, configs: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness(configs, 1, { replication: {} });
  for (let id = 1; id <= machines; id++) harness.startBroker(id);
  return harness;
}

function send(
  harness: ControllerHarness,
  name: string,
  options: Partial<Parameters<typeof createTopics>[0][0]> = {},
) {
  const request = createTopics([{ name, numPartitions: 1, replicationFactor: -1, ...options }]);
  return harness.send(ApiKey.CREATE_TOPICS, request).response.topics[0];
}

/** Returns the new topic's replication factor and minimum ISR. */
function create(...args: Parameters<typeof send>): unknown[] {
  const topic = send(...args);
  return [topic?.replicationFactor, topic?.configs?.find(({ name }) => name === MIN_ISR)?.value];
}

function storedMinIsr({ controller }: ControllerHarness, type: number, name: string): string | undefined {
  return controller.image.configs.of(type, name).get(MIN_ISR);
}

test('from three machines, topics default to three replicas and inherit a minimum ISR of 2', () => {
  assert.deepEqual(create(cluster(2), 'orders'), [1, '1']);
  const harness = cluster(3);
  assert.deepEqual(create(harness, 'orders'), [3, '2']);
  assert.equal(storedMinIsr(harness, ConfigResourceType.TOPIC, 'orders'), undefined);
});

test('configured values are kept', () => {
  assert.deepEqual(create(cluster(3, { [MIN_ISR]: '1' }), 'orders'), [3, '1']);
  assert.deepEqual(create(cluster(3, { 'default.replication.factor': '1' }), 'orders'), [1, '2']);
});

test('the defaults do not weaken while a broker is down', () => {
  const harness = cluster(3);
  harness.heartbeat(3, { wantFence: true });
  assert.deepEqual(create(harness, 'orders'), [3, '2']);
});

test('workers count as one machine', () => {
  const harness = cluster(0);
  for (const workerIndex of [0, 1, 2])
    harness.startBroker(1 + workerIndex * 10_000, { worker: { machineId: 1, workerIndex, workerCount: 3 } });
  assert.deepEqual(create(harness, 'orders'), [1, '1']);
});

test('in a cluster that had topics before its third machine, only new topics get the higher minimum ISR', () => {
  const harness = cluster(1);
  create(harness, 'old');
  for (const id of [2, 3]) harness.startBroker(id);
  assert.deepEqual(create(harness, 'new'), [3, '2']);
  assert.deepEqual(create(harness, 'pair', { replicationFactor: 2 }), [2, '1']);
  assert.deepEqual(create(harness, 'own', { configs: [{ name: MIN_ISR, value: '1' }] }), [3, '1']);
  assert.equal(storedMinIsr(harness, ConfigResourceType.BROKER, ''), '1');
  assert.equal(storedMinIsr(harness, ConfigResourceType.TOPIC, 'old'), undefined);
});

test('a minimum ISR that was added to the file after bootstrap applies to new topics', () => {
  const harness = cluster(3, { [MIN_ISR]: '2' });
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: '' };
  harness.append([metadataRecord('ConfigRecord', { ...resource, name: MIN_ISR, value: '1' })]);
  assert.deepEqual(create(harness, 'orders'), [3, '2']);
});

test('a combined node waits for voters that have not started, unless they turn out to be dedicated controllers', () => {
  const harness = cluster(1, {
    listeners: 'PLAINTEXT://n1:9092,CONTROLLER://n1:9093',
    'controller.quorum.voters': '1@n1:9093,2@n2:9093,3@n3:9093',
  });
  const register = (controllerId: number): void =>
    harness.append([
      metadataRecord('RegisterControllerRecord', {
        controllerId,
        incarnationId: 'incarnationxxxxxxxxxxA',
        zkMigrationReady: false,
        endPoints: [],
        features: [],
      }),
    ]);
  register(1);
  assert.equal(send(harness, 'orders')?.errorCode, ErrorCode.LEADER_NOT_AVAILABLE);
  for (const id of [2, 3]) register(id);
  assert.deepEqual(create(harness, 'orders'), [1, '1']);
});

test('three dedicated controllers wait for a third broker, until a minute after the last one joined', () => {
  const dedicated = {
    'process.roles': 'controller',
    'node.id': '7',
    listeners: 'CONTROLLER://n7:9093',
    'controller.quorum.voters': '7@n7:9093,8@n8:9093,9@n9:9093',
  };
  const [large, small] = [cluster(1, dedicated), cluster(1, dedicated)];
  for (const harness of [large, small]) {
    harness.nowMs += 50_000;
    harness.startBroker(2);
    harness.nowMs += 50_000;
    const { errorCode, errorMessage } = send(harness, 'orders') ?? assert.fail();
    assert.equal(errorCode, ErrorCode.LEADER_NOT_AVAILABLE);
    assert.match(errorMessage ?? '', /Only 2 of 3 .*set default\.replication\.factor/);
  }
  large.startBroker(3);
  assert.deepEqual(create(large, 'orders'), [3, '2']);
  assert.deepEqual(create(small, 'pair', { replicationFactor: 2 }), [2, '1']);
  small.nowMs += 10_000;
  assert.deepEqual(create(small, 'orders'), [1, '1']);
  assert.deepEqual(create(cluster(1, { ...dedicated, 'default.replication.factor': '1' }), 'orders'), [
    1,
    '1',
  ]);
});
