import assert from 'node:assert/strict';
import { test } from 'node:test';
import { policyConfigName } from '../../config/policy/policy-configs.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { alterIsr, ControllerHarness } from '../testing/controller-harness.ts';

const { BROKER, TOPIC } = ConfigResourceType;
const MIN_ISR = 'min.insync.replicas';

/** Four brokers, and a topic of two partitions from when there was only the first. */
function grownCluster(configs: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness(configs, 1, { replication: {} });
  harness.startBroker(1);
  harness.createTopic('t', [[1], [1]]);
  for (const id of [2, 3, 4]) harness.startBroker(id);
  return harness;
}

function reassign(harness: ControllerHarness, replicas: number[]): void {
  harness.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, {
    timeoutMs: 1000,
    allowReplicationFactorChange: true,
    topics: [{ name: 't', partitions: [0, 1].map((partitionIndex) => ({ partitionIndex, replicas })) }],
  });
}

function setIsr(harness: ControllerHarness, isr: number[], partitions = [0, 1]): void {
  alterIsr(
    harness,
    partitions.map((partition) => ['t', partition]),
    isr,
  );
}

function move(harness: ControllerHarness, replicas: number[]): void {
  reassign(harness, replicas);
  setIsr(harness, replicas);
}

function store(
  harness: ControllerHarness,
  resourceType: number,
  configs: Record<string, string | null>,
): void {
  const resourceName = resourceType === TOPIC ? 't' : '';
  for (const [name, value] of Object.entries(configs))
    harness.append([metadataRecord('ConfigRecord', { resourceType, resourceName, name, value })]);
}

function ownMinIsr({ controller }: ControllerHarness): string | undefined {
  return controller.image.configs.of(TOPIC, 't').get(MIN_ISR);
}

test('a topic gets the default minimum ISR when its last partition reaches three replicas', () => {
  const harness = grownCluster();
  move(harness, [1, 2]);
  reassign(harness, [1, 2, 3]);
  setIsr(harness, [1, 2, 3], [0]);
  assert.equal(ownMinIsr(harness), undefined);
  setIsr(harness, [1, 2, 3], [1]);
  assert.equal(ownMinIsr(harness), '2');
});

test('the partitions may complete in one request, or through a new target that is already in sync', () => {
  const [together, retargeted] = [grownCluster(), grownCluster()];
  move(together, [1, 2, 3]);
  reassign(retargeted, [1, 2, 3, 4]);
  setIsr(retargeted, [1, 2, 3]);
  assert.equal(ownMinIsr(retargeted), undefined);
  reassign(retargeted, [1, 2, 3]);
  assert.deepEqual([together, retargeted].map(ownMinIsr), ['2', '2']);
});

test('the minimum ISR is not raised if a partition would then reject writes', () => {
  const harness = grownCluster();
  reassign(harness, [1, 2, 3]);
  setIsr(harness, [1, 2, 3], [0]);
  setIsr(harness, [1], [0]);
  setIsr(harness, [1, 2, 3], [1]);
  assert.equal(ownMinIsr(harness), undefined);
});

test("the operator's minimum ISR and topic policies prevail", () => {
  const [own, inherited, limited] = [grownCluster(), grownCluster(), grownCluster()];
  store(own, TOPIC, { [MIN_ISR]: '1' });
  store(inherited, BROKER, { [MIN_ISR]: '2' });
  store(limited, BROKER, {
    [policyConfigName('p', 'topics')]: '*',
    [policyConfigName('p', `${MIN_ISR}.max`)]: '1',
  });
  const clusters = [own, inherited, limited, grownCluster({ [MIN_ISR]: '1' })];
  for (const harness of clusters) move(harness, [1, 2, 3]);
  assert.deepEqual(clusters.map(ownMinIsr), ['1', undefined, undefined, undefined]);
});

test('a topic that already has three replicas keeps its minimum ISR', () => {
  const harness = grownCluster();
  move(harness, [1, 2, 3]);
  store(harness, TOPIC, { [MIN_ISR]: null });
  setIsr(harness, [1]);
  setIsr(harness, [1, 2, 3]);
  move(harness, [1, 2, 4]);
  move(harness, [1, 2, 3, 4]);
  assert.equal(ownMinIsr(harness), undefined);
});
