import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ConfigOperationType } from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, HARNESS_CLUSTER_ID, registration } from '../testing/controller-harness.ts';

/** Three brokers that all host a two-partition topic. */
function cluster(configs: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness(configs);
  for (const id of [1, 2, 3]) harness.startBroker(id);
  harness.createTopic('a', [
    [1, 2, 3],
    [2, 3, 1],
  ]);
  harness.advance(0);
  return harness;
}

const recordTypes = (records: readonly string[]) => records.map((record) => record.split(' ')[0]);

test('a new cluster writes its bootstrap records in a transaction', () => {
  const harness = new ControllerHarness({ 'min.insync.replicas': '2' });
  assert.deepEqual(
    harness.log.map((record) => harness.describe(record)),
    [
      'BeginTransactionRecord v0 name="Bootstrap records"',
      'FeatureLevelRecord v0 name="metadata.version" featureLevel=33',
      'FeatureLevelRecord v0 name="eligible.leader.replicas.version" featureLevel=1',
      'FeatureLevelRecord v0 name="group.version" featureLevel=1',
      'FeatureLevelRecord v0 name="share.version" featureLevel=2',
      'FeatureLevelRecord v0 name="streams.version" featureLevel=1',
      'FeatureLevelRecord v0 name="transaction.version" featureLevel=2',
      'ConfigRecord v0 resourceType=4 name="min.insync.replicas" value="2"',
      'EndTransactionRecord v0',
    ],
  );
});

test('a broker registers as fenced with its record offset as the epoch, and is unfenced once it has caught up', () => {
  const harness = new ControllerHarness();
  const { records, response } = harness.send(ApiKey.BROKER_REGISTRATION, {
    ...registration(1),
    features: [...registration(1).features],
  });
  // The bootstrap records occupy offsets 0 to 8.
  assert.equal(response.brokerEpoch, 9);
  assert.equal(records.length, 1);
  assert.match(records[0] as string, /^RegisterBrokerRecord v4 brokerId=1 .*brokerEpoch=9 .*logDirs=/);
  assert.ok(!(records[0] as string).includes('fenced'), 'fenced is the default');
  const lagging = harness.heartbeat(1, { currentMetadataOffset: 8 });
  assert.deepEqual(lagging.records, []);
  assert.equal(lagging.response.isCaughtUp, false);
  assert.equal(lagging.response.isFenced, true);
  assert.equal(harness.heartbeat(1, { wantFence: true }).response.isFenced, true);
  const caughtUp = harness.heartbeat(1, { currentMetadataOffset: 9 });
  assert.deepEqual(caughtUp.records, [
    'BrokerRegistrationChangeRecord v0 brokerId=1 brokerEpoch=9 fenced=-1',
  ]);
  assert.equal(caughtUp.response.isFenced, false);
  assert.equal(caughtUp.response.isCaughtUp, true);
});

test('registration is rejected for a wrong cluster id, invalid directories, unsupported features or a live previous incarnation', () => {
  const harness = new ControllerHarness();
  harness.startBroker(1);
  const code = (change: object) =>
    harness.send(ApiKey.BROKER_REGISTRATION, { ...registration(2), ...change }).response.errorCode;
  assert.equal(code({ clusterId: `${HARNESS_CLUSTER_ID}x` }), ErrorCode.INCONSISTENT_CLUSTER_ID);
  assert.equal(code({ logDirs: [] }), ErrorCode.INVALID_REGISTRATION);
  assert.equal(code({ logDirs: ['AAAAAAAAAAAAAAAAAAAAAQ'] }), ErrorCode.INVALID_REGISTRATION);
  assert.equal(code({ logDirs: registration(1).logDirs }), ErrorCode.INVALID_REGISTRATION);
  const [metadataVersion, ...rest] = registration(2).features;
  assert.equal(code({ features: rest }), ErrorCode.INVALID_REGISTRATION, 'without metadata.version');
  assert.equal(code({ features: [metadataVersion] }), ErrorCode.UNSUPPORTED_VERSION);
  const successor = registration(1, { incarnation: 7 });
  assert.equal(
    harness.send(ApiKey.BROKER_REGISTRATION, successor).response.errorCode,
    ErrorCode.DUPLICATE_BROKER_REGISTRATION,
  );
  assert.equal(code({}), ErrorCode.NONE);
  // Let the session of the previous incarnation expire.
  harness.advance(9000);
  assert.equal(harness.send(ApiKey.BROKER_REGISTRATION, successor).response.errorCode, ErrorCode.NONE);
});

test('re-registering the same incarnation keeps its epoch and leaves it unfenced', () => {
  const harness = new ControllerHarness();
  const epoch = harness.startBroker(1);
  const reregistration = harness.send(ApiKey.BROKER_REGISTRATION, registration(1));
  assert.equal(reregistration.response.brokerEpoch, epoch);
  assert.match(reregistration.records[0] as string, /fenced=false/);
  assert.equal(harness.heartbeat(1).response.isFenced, false);
});

test('heartbeats from an unknown broker or with a stale epoch are rejected', () => {
  const harness = new ControllerHarness();
  assert.equal(harness.heartbeat(1, { brokerEpoch: 3 }).response.errorCode, ErrorCode.STALE_BROKER_EPOCH);
  const epoch = harness.startBroker(1);
  assert.equal(
    harness.heartbeat(1, { brokerEpoch: epoch - 1 }).response.errorCode,
    ErrorCode.STALE_BROKER_EPOCH,
  );
});

test('a broker whose session expires is fenced, loses leadership and leaves the ISR', () => {
  const harness = cluster();
  harness.advance(5000);
  harness.heartbeat(2);
  harness.heartbeat(3);
  // The session timeout is 9000 ms.
  assert.deepEqual(harness.advance(3999), []);
  assert.deepEqual(harness.advance(1).sort(), [
    'BrokerRegistrationChangeRecord v0 brokerId=1 brokerEpoch=9 fenced=1',
    'PartitionChangeRecord v2 partitionId=0 topicId=a isr=[2,3] leader=2',
    'PartitionChangeRecord v2 partitionId=1 topicId=a isr=[2,3]',
  ]);
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2,3] elr=[] last=[]');
  assert.equal(harness.partition('a', 1), '2 e0 isr=[2,3] elr=[] last=[]');
  harness.heartbeat(1);
  assert.equal(harness.controller.image.cluster.isUnfenced(1), true);
  assert.equal(
    harness.partition('a', 0),
    '2 e1 isr=[2,3] elr=[] last=[]',
    'unfencing does not restore leadership',
  );
});

test('a disconnected broker is fenced after 1.5 heartbeat intervals unless it sends another heartbeat', () => {
  const harness = cluster();
  const disconnect = (id: number): void => {
    const epoch = harness.controller.image.cluster.broker(id)?.epoch ?? -1;
    harness.controller.onBrokerDisconnect(id, epoch, harness.nowMs);
  };
  disconnect(1);
  disconnect(2);
  harness.advance(2000);
  harness.heartbeat(2);
  // The heartbeat interval is 2000 ms, so broker 1 is fenced 3000 ms after it disconnects.
  assert.deepEqual(harness.advance(999), []);
  assert.equal(harness.advance(1).length, 3);
  assert.equal(harness.controller.image.cluster.isUnfenced(1), false);
  assert.equal(harness.controller.image.cluster.isUnfenced(2), true);
});

test('broker sessions restart after a controller stall', () => {
  const harness = cluster();
  harness.nowMs += 30_000;
  assert.deepEqual(harness.controller.tick(harness.nowMs, harness.nowMs).records, []);
  assert.equal(harness.controller.nextDeadlineMs(), harness.nowMs + 9000);
});

test('a replica whose removal takes the ISR below min.insync.replicas joins the ELR and is elected when it returns', () => {
  const harness = cluster();
  for (const id of [1, 2, 3]) harness.heartbeat(id, { wantFence: true });
  assert.equal(harness.partition('a', 0), '-1 e3 isr=[] elr=[3] last=[3]');
  harness.heartbeat(1);
  assert.equal(
    harness.partition('a', 0),
    '-1 e3 isr=[] elr=[3] last=[3]',
    'broker 1 may be missing records that broker 3 accepted',
  );
  harness.heartbeat(3);
  assert.equal(harness.partition('a', 0), '3 e4 isr=[3] elr=[] last=[]');
  assert.equal(harness.controller.image.topics.byName('a')?.partition(0)?.leaderRecoveryState, 0);
});

test('after an unclean shutdown a broker leaves the ELR and is elected only as the last known leader, in the recovering state', () => {
  const harness = cluster();
  for (const id of [1, 2, 3]) harness.heartbeat(id, { wantFence: true });
  const { records } = harness.send(ApiKey.BROKER_REGISTRATION, registration(3, { incarnation: 2 }));
  assert.deepEqual(recordTypes(records), [
    'PartitionChangeRecord',
    'PartitionChangeRecord',
    'RegisterBrokerRecord',
  ]);
  assert.equal(harness.partition('a', 0), '-1 e3 isr=[] elr=[] last=[3]');
  harness.heartbeat(3);
  assert.equal(harness.partition('a', 0), '3 e4 isr=[3] elr=[] last=[] recovering');
});

test('a leaderless partition gets a leader within one interval of enabling unclean election', () => {
  const harness = cluster({ 'unclean.leader.election.interval.ms': '4000' });
  for (const id of [1, 2, 3]) harness.heartbeat(id, { wantFence: true });
  harness.heartbeat(1);
  assert.equal(harness.partition('a', 0), '-1 e3 isr=[] elr=[3] last=[3]');
  assert.deepEqual(harness.advance(4000), [], 'unclean election is disabled for the topic');
  harness.heartbeat(1);
  const configs = [
    { name: 'unclean.leader.election.enable', configOperation: ConfigOperationType.SET, value: 'true' },
  ];
  harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
    resources: [{ resourceType: ConfigResourceType.TOPIC, resourceName: 'a', configs }],
    validateOnly: false,
  });
  assert.deepEqual(harness.advance(3999), []);
  assert.equal(recordTypes(harness.advance(1)).length, 2);
  assert.equal(harness.partition('a', 0), '1 e4 isr=[1] elr=[] last=[] recovering');
  harness.heartbeat(1);
  assert.deepEqual(harness.advance(8000), [], 'no leaderless partitions remain');
});

test('a broker that reports a clean shutdown stays in the ELR', () => {
  const harness = cluster();
  const epoch = harness.controller.image.cluster.broker(3)?.epoch as number;
  for (const id of [1, 2, 3]) harness.heartbeat(id, { wantFence: true });
  harness.send(ApiKey.BROKER_REGISTRATION, registration(3, { previousBrokerEpoch: epoch }));
  assert.equal(harness.partition('a', 0), '-1 e3 isr=[] elr=[3] last=[3]');
  harness.heartbeat(3);
  assert.equal(harness.partition('a', 0), '3 e4 isr=[3] elr=[] last=[]');
});

test('controlled shutdown moves leadership first and completes once the other brokers have applied the changes', () => {
  const harness = cluster();
  const first = harness.heartbeat(1, { wantShutDown: true });
  assert.deepEqual(recordTypes(first.records), [
    'BrokerRegistrationChangeRecord',
    'PartitionChangeRecord',
    'PartitionChangeRecord',
  ]);
  assert.equal(
    first.records[0],
    'BrokerRegistrationChangeRecord v1 brokerId=1 brokerEpoch=9 inControlledShutdown=1',
  );
  assert.equal(first.response.shouldShutDown, false);
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2,3] elr=[] last=[]');
  const shutdownOffset = harness.controller.nextOffset - 1;
  assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, false);
  harness.heartbeat(2, { currentMetadataOffset: shutdownOffset });
  harness.heartbeat(3, { currentMetadataOffset: shutdownOffset - 1 });
  assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, false);
  harness.heartbeat(3, { currentMetadataOffset: shutdownOffset });
  const last = harness.heartbeat(1, { wantShutDown: true });
  assert.deepEqual(last.records, ['BrokerRegistrationChangeRecord v0 brokerId=1 brokerEpoch=9 fenced=1']);
  assert.equal(last.response.shouldShutDown, true);
});

test('the last in-sync replica can shut down without a successor and regains leadership on restart', () => {
  const harness = cluster();
  for (const id of [2, 3]) harness.heartbeat(id, { wantFence: true });
  const epoch = harness.controller.image.cluster.broker(1)?.epoch as number;
  assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, false);
  assert.equal(harness.partition('a', 0), '-1 e1 isr=[] elr=[1] last=[1]');
  assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, true);
  for (const id of [2, 3]) harness.heartbeat(id);
  assert.equal(harness.partition('a', 0), '-1 e1 isr=[] elr=[1] last=[1]');
  harness.startBroker(1, { previousBrokerEpoch: epoch });
  assert.equal(harness.partition('a', 0), '1 e2 isr=[1] elr=[] last=[]');
});

suite('a broker with more partitions than fit in one batch', () => {
  const COUNT = 600;

  /** Broker 1 leads every partition and is the only replica of half of them. */
  function largeCluster(): ControllerHarness {
    const harness = new ControllerHarness();
    for (const id of [1, 2]) harness.startBroker(id);
    harness.createTopic(
      'alone',
      Array.from({ length: COUNT }, () => [1]),
    );
    harness.createTopic(
      'shared',
      Array.from({ length: COUNT }, () => [1, 2]),
    );
    return harness;
  }

  function leaderCount(harness: ControllerHarness): number {
    let count = 0;
    for (const topic of ['alone', 'shared'])
      for (let i = 0; i < COUNT; i++) if (harness.partition(topic, i).startsWith('1 ')) count++;
    return count;
  }

  test('hands over leadership in several batches before shutdown, interleaved with other requests', () => {
    const harness = largeCluster();
    const first = harness.heartbeat(1, { wantShutDown: true });
    assert.ok(first.records.length > 1 && first.records.length < 2 * COUNT, `${first.records.length}`);
    assert.ok(leaderCount(harness) > 0);
    assert.equal(harness.controller.nextDeadlineMs(), 0, 'the next batch is due');
    assert.equal(harness.heartbeat(2).response.errorCode, ErrorCode.NONE);
    harness.advance(0);
    assert.equal(leaderCount(harness), 0);
    harness.heartbeat(2);
    assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, true);
  });

  test('completes controlled shutdown after a controller failover', () => {
    const harness = largeCluster();
    harness.heartbeat(1, { wantShutDown: true });
    harness.controller.deactivate();
    harness.controller.activate(harness.nowMs, []);
    for (let i = 0; i < 3; i++) harness.heartbeat(1, { wantShutDown: true });
    assert.equal(leaderCount(harness), 0);
  });

  test('is fenced completely even if heartbeats resume midway, and then regains its single-replica partitions', () => {
    const harness = largeCluster();
    harness.advance(5000);
    harness.heartbeat(2);
    const deadlineMs = harness.controller.nextDeadlineMs() ?? assert.fail('expected a session deadline');
    harness.nowMs = Math.max(harness.nowMs, deadlineMs);
    harness.tick();
    assert.ok(leaderCount(harness) > 0 && leaderCount(harness) < 2 * COUNT);
    harness.heartbeat(1);
    harness.advance(0);
    assert.equal(leaderCount(harness), 0);
    assert.equal(harness.controller.image.cluster.broker(1)?.fenced, true);
    harness.heartbeat(1);
    assert.equal(leaderCount(harness), COUNT, 'broker 1 leads only its single-replica partitions');
  });
});

suite('the only registered broker', () => {
  function stoppedBroker(): { readonly harness: ControllerHarness; readonly epoch: number } {
    const harness = new ControllerHarness();
    const epoch = harness.startBroker(1);
    harness.createTopic('a', [[1]]);
    assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, false);
    assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, true);
    assert.equal(harness.controller.image.cluster.broker(1)?.fenced, true);
    return { harness, epoch };
  }

  test('bumps each leader epoch once across several batches, even if a topic is deleted in between', () => {
    const harness = new ControllerHarness();
    harness.startBroker(1);
    const names = ['a', 'b', 'c', 'd'];
    const replicas = Array.from({ length: 300 }, () => [1]);
    for (const name of names) harness.createTopic(name, replicas);
    harness.heartbeat(1, { wantShutDown: true });
    const isBumped = (name: string): boolean => harness.partition(name, 0).startsWith('1 e1 ');
    const deletedTopic =
      names.find(isBumped) ?? assert.fail('the first batch should bump the epochs of at least one topic');
    harness.send(ApiKey.DELETE_TOPICS, {
      topics: [{ name: deletedTopic, topicId: ZERO_UUID }],
      topicNames: [],
      timeoutMs: 1000,
    });
    harness.advance(0);
    for (const name of names.filter((candidate) => candidate !== deletedTopic)) {
      const epochs = replicas.map((_, i) => harness.partition(name, i).split(' ')[1]);
      assert.deepEqual(new Set(epochs), new Set(['e1']), name);
    }
    assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, true);
  });

  test('retains leadership in a new epoch while shut down, so that its restart writes no partition records', () => {
    const { harness, epoch } = stoppedBroker();
    assert.equal(harness.partition('a', 0), '1 e1 isr=[1] elr=[] last=[]');
    const { records } = harness.send(
      ApiKey.BROKER_REGISTRATION,
      registration(1, { previousBrokerEpoch: epoch }),
    );
    assert.deepEqual(recordTypes(records), ['RegisterBrokerRecord']);
    assert.deepEqual(recordTypes(harness.heartbeat(1).records), ['BrokerRegistrationChangeRecord']);
    assert.equal(harness.partition('a', 0), '1 e1 isr=[1] elr=[] last=[]');
  });

  test('loses leadership if another broker registers while it is shut down', () => {
    const { harness, epoch } = stoppedBroker();
    harness.startBroker(2);
    assert.equal(harness.partition('a', 0), '-1 e2 isr=[] elr=[1] last=[1]');
    harness.startBroker(1, { previousBrokerEpoch: epoch });
    assert.equal(harness.partition('a', 0), '1 e3 isr=[1] elr=[] last=[]');
  });

  test('does not lead a partition whose directory is missing after a restart until the replica is assigned to an online directory', () => {
    const { harness, epoch } = stoppedBroker();
    const id = 'dirNxxxxxxxxxxxxxxxxxA';
    harness.send(ApiKey.BROKER_REGISTRATION, registration(1, { previousBrokerEpoch: epoch, logDirs: [id] }));
    harness.heartbeat(1);
    assert.match(harness.partition('a', 0), /^-1 /);
    const { image } = harness.controller;
    const topicId = image.topics.byName('a')?.id ?? '';
    const brokerEpoch = image.cluster.broker(1)?.epoch ?? -1;
    const topics = [{ topicId, partitions: [{ partitionIndex: 0 }] }];
    harness.send(ApiKey.ASSIGN_REPLICAS_TO_DIRS, { brokerId: 1, brokerEpoch, directories: [{ id, topics }] });
    assert.match(harness.partition('a', 0), /^1 .* isr=.1. /);
  });

  test('bumps leader epochs in several batches and starts over after a controller failover', () => {
    const count = 1500;
    const harness = new ControllerHarness();
    harness.startBroker(1);
    harness.createTopic(
      'wide',
      Array.from({ length: count }, () => [1]),
    );
    const first = harness.heartbeat(1, { wantShutDown: true }).records.length;
    assert.ok(first > 1 && first < count);
    assert.equal(harness.controller.nextDeadlineMs(), 0, 'the next batch is due');
    harness.controller.deactivate();
    harness.controller.activate(harness.nowMs, []);
    let heartbeatCount = 1;
    while (!harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown)
      assert.ok(++heartbeatCount < 10);
    for (let i = 0; i < count; i++) assert.match(harness.partition('wide', i), /^1 e[12] /);
  });
});

test('replicas in an offline directory are removed from the ISR', () => {
  const harness = cluster();
  const logDirs = ['dirAxxxxxxxxxxxxxxxxxA', 'dirBxxxxxxxxxxxxxxxxxA'];
  harness.send(ApiKey.BROKER_REGISTRATION, registration(4, { logDirs }));
  harness.heartbeat(4);
  const { records } = harness.heartbeat(1, { offlineLogDirs: registration(1).logDirs });
  assert.deepEqual(
    recordTypes(records),
    ['PartitionChangeRecord', 'PartitionChangeRecord', 'BrokerRegistrationChangeRecord'],
    'the registration change comes last, so the directory is reported again after a failover between ' +
      'batches',
  );
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2,3] elr=[] last=[]');
  const offline = harness.heartbeat(4, { offlineLogDirs: [logDirs[0] as string] });
  assert.deepEqual(offline.records, [
    `BrokerRegistrationChangeRecord v2 brokerId=4 brokerEpoch=${harness.controller.image.cluster.broker(4)?.epoch} logDirs=["${logDirs[1]}"]`,
  ]);
});

test('unregistering removes a broker from every ISR and fails for an unknown broker', () => {
  const harness = cluster();
  const { records, response } = harness.send(ApiKey.UNREGISTER_BROKER, { brokerId: 1 });
  assert.equal(response.errorCode, ErrorCode.NONE);
  assert.deepEqual(recordTypes(records), [
    'PartitionChangeRecord',
    'PartitionChangeRecord',
    'UnregisterBrokerRecord',
  ]);
  assert.equal(harness.controller.image.cluster.broker(1), undefined);
  assert.equal(harness.partition('a', 0), '2 e1 isr=[2,3] elr=[] last=[]');
  assert.equal(
    harness.send(ApiKey.UNREGISTER_BROKER, { brokerId: 1 }).response.errorCode,
    ErrorCode.BROKER_ID_NOT_REGISTERED,
  );
});

test('producer id blocks are consecutive and require a current broker epoch', () => {
  const harness = new ControllerHarness();
  assert.equal(
    harness.send(ApiKey.ALLOCATE_PRODUCER_IDS, { brokerId: 1, brokerEpoch: 0 }).response.errorCode,
    ErrorCode.STALE_BROKER_EPOCH,
  );
  const brokerEpoch = harness.startBroker(1);
  const first = harness.send(ApiKey.ALLOCATE_PRODUCER_IDS, { brokerId: 1, brokerEpoch });
  const { producerIdStart } = first.response;
  assert.ok(producerIdStart >= 1e12 && producerIdStart < 1e15, 'above the ids in imported logs');
  assert.deepEqual(first.records, [
    `ProducerIdsRecord v0 brokerId=1 brokerEpoch=${brokerEpoch} nextProducerId=${producerIdStart + 1000}`,
  ]);
  assert.deepEqual(first.response, {
    throttleTimeMs: 0,
    errorCode: ErrorCode.NONE,
    producerIdStart,
    producerIdLen: 1000,
  });
  assert.equal(
    harness.send(ApiKey.ALLOCATE_PRODUCER_IDS, { brokerId: 1, brokerEpoch }).response.producerIdStart,
    producerIdStart + 1000,
  );
});

test('fencing, re-registration and leadership release handle 150,000 partitions, more than a call can take as spread arguments', () => {
  const harness = new ControllerHarness();
  const brokerEpoch = harness.startBroker(1);
  const { controller, nowMs } = harness;
  const topicId = 'AAAAAAAAAAAAAAAAAAAAZw';
  let offset = controller.nextOffset;
  controller.replay(metadataRecord('TopicRecord', { name: 'wide', topicId }), offset);
  const partition = {
    topicId,
    replicas: [1],
    isr: [1],
    removingReplicas: [],
    addingReplicas: [],
    leader: 1,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: controller.image.cluster.broker(1)?.logDirs.slice(0, 1) ?? [],
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  };
  for (let partitionId = 0; partitionId < 150_000; partitionId++) {
    controller.replay(metadataRecord('PartitionRecord', { ...partition, partitionId }), ++offset);
  }
  controller.completeBatch({ offset, epoch: 1, timestampMs: 0 });
  const currentMetadataOffset = offset;
  const heartbeat = { brokerId: 1, brokerEpoch, currentMetadataOffset, offlineLogDirs: [] };
  const fenced = controller.handle(
    {
      apiKey: ApiKey.BROKER_HEARTBEAT,
      apiVersion: 1,
      body: { ...heartbeat, wantFence: true, wantShutDown: false, cordonedLogDirs: null },
    },
    nowMs,
  );
  assert.ok(fenced.records.length > 150_000);
  // Use an unclean shutdown, since the broker would retain leadership after a clean one.
  const body = registration(1, { previousBrokerEpoch: -1 });
  const reregistration = controller.handle(
    { apiKey: ApiKey.BROKER_REGISTRATION, apiVersion: 4, body },
    nowMs + 60_000,
  );
  assert.deepEqual([reregistration.records.length, reregistration.isPartial], [2048, true]);
  // Simulate a clean shutdown, after which the broker is fenced but remains leader until another broker
  // registers.
  const change = {
    brokerId: 1,
    brokerEpoch,
    fenced: 1,
    inControlledShutdown: 0,
    cordonedLogDirs: null,
    logDirs: [],
  };
  controller.replay(metadataRecord('BrokerRegistrationChangeRecord', change), ++offset);
  controller.completeBatch({ offset, epoch: 1, timestampMs: 0 });
  const secondBroker = controller.handle(
    { apiKey: ApiKey.BROKER_REGISTRATION, apiVersion: 4, body: registration(2) },
    nowMs,
  );
  assert.ok(secondBroker.records.length > 150_000);
});

test('cleanup after an unclean broker shutdown completes when the controller fails partway through', () => {
  const harness = new ControllerHarness({ 'min.insync.replicas': '2' });
  for (const id of [1, 2]) harness.startBroker(id);
  harness.createTopic(
    'a',
    Array.from({ length: 1_200 }, () => [1, 2]),
  );
  const { controller, log } = harness;
  harness.heartbeat(1, { wantFence: true });
  const body = registration(1, { incarnation: 2 });
  const { records } = controller.handle(
    { apiKey: ApiKey.BROKER_REGISTRATION, apiVersion: 4, body },
    harness.nowMs,
  );
  assert.ok(records.length > 1_000);
  for (const record of records.slice(0, 1_000)) {
    log.push(record);
    controller.replay(record, log.length - 1);
  }
  controller.completeBatch({ offset: log.length - 1, epoch: 1, timestampMs: 0 });
  assert.equal(harness.send(ApiKey.BROKER_REGISTRATION, body).response.errorCode, ErrorCode.NONE);
  const partitions = Array.from({ length: 1_200 }, (_, i) => harness.partition('a', i));
  assert.deepEqual(
    new Set(partitions.map((text) => text.replace(/^.*isr/, 'isr'))),
    new Set(['isr=[2] elr=[] last=[]']),
  );
});

suite('the constant-time deadline check', () => {
  test('is not affected by heartbeats or by records that change no registration', () => {
    const harness = cluster();
    const deadlineMs = harness.controller.nextDeadlineMs() ?? assert.fail();
    harness.advance(1000);
    harness.heartbeat(1);
    harness.createTopic('b', [[1, 2, 3]]);
    assert.equal(harness.controller.mayBeDueBefore(deadlineMs), false);
    assert.equal(harness.controller.mayBeDueBefore(deadlineMs + 1), true);
  });

  test('notices a session that a lost connection has shortened', () => {
    const harness = cluster();
    const deadlineMs = harness.controller.nextDeadlineMs() ?? assert.fail();
    const { epoch } = harness.controller.image.cluster.broker(1) ?? assert.fail();
    harness.controller.onBrokerDisconnect(1, epoch, harness.nowMs);
    assert.equal(harness.controller.mayBeDueBefore(deadlineMs), true);
  });

  test('notices the session of a newly unfenced broker', () => {
    const harness = new ControllerHarness();
    const deadlineMs = harness.controller.nextDeadlineMs() ?? assert.fail();
    harness.startBroker(1);
    assert.equal(harness.controller.mayBeDueBefore(deadlineMs), true);
  });
});
