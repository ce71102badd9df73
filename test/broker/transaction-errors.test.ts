// Transaction requests that race with markers, are inconsistent, or hit a failing log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import { expectErrors } from '../harness/error-guard.ts';
import {
  ConsumerGroupHeartbeat,
  FindCoordinator,
  IncrementalAlterConfigs,
  OffsetCommit,
} from './helpers/apis.ts';
import { BrokerHarness } from './helpers/broker-harness.ts';
import { KeyType } from './helpers/protocol-constants.ts';
import type { TestClient } from './helpers/test-client.ts';
import {
  writeAbortMarker,
  addPartitions,
  commitOffsets,
  endTxn,
  initProducer,
  countOpenTransactions,
  type Producer,
  produce,
  stateOf,
} from './helpers/transaction-requests.ts';
import { type VirtualTestEnv, createVirtualEnv } from './helpers/test-env.ts';

const OFFSETS = '__consumer_offsets';
const JOIN = {
  groupId: 'g',
  memberId: 'm',
  memberEpoch: 0,
  rebalanceTimeoutMs: 60_000,
  subscribedTopicNames: ['a'],
  topicPartitions: [],
};
const SLOW_DISK = { appendMs: [5, 5], flushMs: [1, 1], flushDirectoryMs: [1, 1], inlineAppends: 0 } as const;

interface Setup {
  readonly env: VirtualTestEnv;
  readonly harness: BrokerHarness;
  readonly client: TestClient;
  /** A second connection. */
  readonly other: TestClient;
  readonly producer: Producer;
}

/** Runs a test on a broker with topics `a` and `b`, where every append takes 5 ms. */
function brokerTest(
  title: string,
  run: (setup: Setup) => Promise<void>,
  settings: Record<string, string> = {},
): void {
  test(title, async () => {
    const env = createVirtualEnv(1, SLOW_DISK);
    try {
      const partitions = { 'offsets.topic.num.partitions': '1', 'transaction.state.log.num.partitions': '1' };
      const harness = await BrokerHarness.open(env, { ...partitions, ...settings });
      const { client } = harness;
      for (const topic of ['a', 'b']) await harness.createTopic(topic);
      for (const keyType of [KeyType.GROUP, KeyType.TRANSACTION])
        await env.wait(client.call(FindCoordinator, 4, { keyType, coordinatorKeys: ['g'] }));
      await env.advance(100);
      const producer = await env.wait(initProducer(client, 'app'));
      assert.equal(producer.error, 'NONE');
      const other = await env.connect(harness.broker);
      env.internet.latencyMs = [0.1, 0.1];
      await run({ env, harness, client, other, producer });
    } finally {
      await env.end();
    }
  });
}

brokerTest(
  'a batch that arrives while the marker is being written is rejected',
  async ({ env, client, other, producer }) => {
    await env.wait(addPartitions(client, producer, [['a', 0]]));
    assert.equal(await env.wait(produce(client, 9, producer, [{ topic: 'a', sequence: 0 }])), 'NONE');
    assert.equal(await env.wait(endTxn(client, 3, producer, false)), 'NONE');
    await env.advance(2);
    assert.equal(
      await env.wait(produce(other, 9, producer, [{ topic: 'a', sequence: 1 }])),
      'INVALID_TXN_STATE',
    );
    await env.advance(50);
    assert.equal(await env.wait(countOpenTransactions(client, 'a')), 0);
  },
);

brokerTest(
  'a marker that overtakes a verification invalidates it',
  async ({ env, harness, client, other, producer }) => {
    const admins = { a: await env.connect(harness.broker), b: await env.connect(harness.broker) };
    await env.wait(
      addPartitions(client, producer, [
        ['a', 0],
        ['b', 0],
      ]),
    );
    await env.wait(produce(client, 9, producer, [{ topic: 'a', sequence: 0 }]));
    // Keep the transaction log busy with a write for another transactional ID. The verification of `b` queues
    // behind that write.
    const busy = initProducer(client, 'busy');
    await env.advance(1);
    const writing = produce(other, 9, producer, [
      { topic: 'a', sequence: 1 },
      { topic: 'b', sequence: 0 },
    ]);
    await env.advance(1);
    await env.wait(
      Promise.all([
        busy,
        writeAbortMarker(admins.a, producer, 'a'),
        writeAbortMarker(admins.b, producer, 'b'),
      ]),
    );
    assert.equal(await env.wait(writing), 'INVALID_TXN_STATE INVALID_TXN_STATE');
  },
);

brokerTest('a new transaction V2 producer must start at sequence 0', async ({ env, client, producer }) => {
  const write = (sequence: number) => env.wait(produce(client, 12, producer, [{ topic: 'a', sequence }]));
  assert.equal(await write(1), 'OUT_OF_ORDER_SEQUENCE_NUMBER');
  assert.deepEqual([await write(0), await write(1)], ['NONE', 'NONE']);
});

brokerTest(
  'a batch that fails verification does not block the earlier batches of its producer',
  async ({ env, client, producer }) => {
    const write = (sequence: number) => env.wait(produce(client, 9, producer, [{ topic: 'a', sequence }]));
    // Simulates a leader change: sequence 0 went to the previous leader, so the new leader sees sequence 1
    // first.
    assert.equal(await write(1), 'INVALID_TXN_STATE');
    await env.wait(addPartitions(client, producer, [['a', 0]]));
    assert.deepEqual([await write(0), await write(1)], ['NONE', 'NONE']);
  },
);

brokerTest(
  'a transactional batch without a producer ID is appended but opens no transaction',
  async ({ env, client, producer }) => {
    const anonymous = { ...producer, producerId: -1 };
    assert.equal(await env.wait(produce(client, 12, anonymous, [{ topic: 'a', sequence: 0 }])), 'NONE');
    assert.equal(await env.wait(countOpenTransactions(client, 'a')), 0);
  },
);

brokerTest('a Produce request with two producer IDs is rejected', async ({ env, client, producer }) => {
  const second = await env.wait(initProducer(client, 'second'));
  const writes = [
    { topic: 'a', sequence: 0, producer: second },
    { topic: 'b', sequence: 0 },
  ];
  assert.equal(
    await env.wait(produce(client, 12, producer, writes)),
    'INVALID_PRODUCER_ID_MAPPING INVALID_PRODUCER_ID_MAPPING',
  );
  assert.equal(await env.wait(countOpenTransactions(client, 'a')), 0);
});

brokerTest(
  'a topic listed twice in AddPartitionsToTxn keeps all its partitions',
  async ({ env, harness, client, producer }) => {
    await harness.createTopic('c', 2);
    assert.equal(
      await env.wait(
        addPartitions(client, producer, [
          ['c', 0],
          ['c', 1],
        ]),
      ),
      'NONE',
    );
    assert.equal(await env.wait(stateOf(client, producer)), 'Ongoing c-0 c-1');
  },
);

brokerTest(
  'an offset commit from a fenced producer fails without affecting other clients',
  async ({ env, harness, client, other, producer }) => {
    assert.equal(await env.wait(commitOffsets(client, 5, producer, ['a'])), 'NONE');
    await env.wait(writeAbortMarker(client, { ...producer, producerEpoch: 1 }, OFFSETS));
    const third = await env.connect(harness.broker);
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }];
    const commit = async (connection: TestClient): Promise<string> => {
      const response = await connection.call(OffsetCommit, 8, {
        groupId: 'plain',
        memberId: '',
        topics: [{ name: 'a', partitions }],
      });
      return errorName(response.topics[0]?.partitions[0]?.errorCode ?? -1);
    };
    // The fenced commit and the third client's commit queue up while the first commit is being appended.
    const first = commit(other);
    await env.advance(0.5);
    const fenced = commitOffsets(client, 5, producer, ['a']);
    await env.advance(2);
    assert.deepEqual(await env.wait(Promise.all([first, fenced, commit(third)])), [
      'NONE',
      'INVALID_PRODUCER_EPOCH',
      'NONE',
    ]);
  },
);

brokerTest(
  'an offset commit with a stale member epoch gets an abortable error',
  async ({ env, client, producer }) => {
    const { memberEpoch } = await env.wait(client.call(ConsumerGroupHeartbeat, 1, JOIN));
    const commit = (generationId: number) =>
      env.wait(
        commitOffsets(client, 5, { ...producer, memberId: 'm', generationIdOrMemberEpoch: generationId }, [
          'a',
        ]),
      );
    assert.equal(await commit(memberEpoch - 1), 'ILLEGAL_GENERATION');
    assert.equal(await commit(memberEpoch), 'NONE');
  },
);

brokerTest(
  'offset commits and markers without a valid producer ID are rejected',
  async ({ env, client, producer }) => {
    const invalidProducer = { ...producer, producerId: -1, producerEpoch: -1 };
    assert.equal(
      await env.wait(commitOffsets(client, 3, invalidProducer, ['a'])),
      'INVALID_PRODUCER_ID_MAPPING',
    );
    for (const topic of [OFFSETS, 'a'])
      assert.equal(await env.wait(writeAbortMarker(client, invalidProducer, topic)), 'INVALID_REQUEST');
  },
  { 'transaction.partition.verification.enable': 'false' },
);

brokerTest(
  'transaction log failures are returned as coordinator errors, and the commit completes later',
  async ({ env, client, producer }) => {
    await env.wait(addPartitions(client, producer, [['a', 0]]));
    expectErrors(/ENOSPC/);
    const clearFault = env.disk.faults.add({
      pathPrefix: '/data/__transaction_state',
      operation: 'append',
      code: 'ENOSPC',
    });
    assert.equal((await env.wait(initProducer(client, 'second'))).error, 'NOT_COORDINATOR');
    assert.equal(await env.wait(addPartitions(client, producer, [['b', 0]])), 'NOT_COORDINATOR');
    assert.equal(await env.wait(endTxn(client, 3, producer, true)), 'NOT_COORDINATOR');
    assert.equal(
      await env.wait(produce(client, 12, producer, [{ topic: 'b', sequence: 0 }])),
      'NOT_ENOUGH_REPLICAS',
    );
    clearFault();
    assert.equal(await env.wait(endTxn(client, 3, producer, true)), 'NONE');
    const clearSecondFault = env.disk.faults.add({
      pathPrefix: '/data/__transaction_state',
      operation: 'append',
      code: 'ENOSPC',
    });
    await env.advance(500);
    assert.equal(await env.wait(stateOf(client, producer)), 'PrepareCommit a-0');
    clearSecondFault();
    await env.advance(5_000);
    assert.equal(await env.wait(stateOf(client, producer)), 'CompleteCommit');
  },
);

brokerTest(
  'offsets for a topic that is created while the request waits are not acknowledged',
  async ({ env, harness, other, producer }) => {
    const committing = commitOffsets(other, 5, producer, ['a', 'late']);
    await env.advance(0.5);
    await harness.createTopic('late');
    assert.equal(await env.wait(committing), 'NONE UNKNOWN_TOPIC_OR_PARTITION');
  },
  { 'group.coordinator.append.linger.ms': '1000' },
);

test('DeleteGroups with 150,000 names gets a result for each', async () => {
  const env = createVirtualEnv();
  try {
    const { client } = await BrokerHarness.open(env);
    const groupsNames = Array.from({ length: 150_000 }, (_, i) => String(i));
    const api = { request: DeleteGroupsRequest, response: DeleteGroupsResponse };
    const { results } = await env.wait(client.call(api, 2, { groupsNames }));
    assert.equal(results.length, groupsNames.length);
    assert.equal(errorName(results[0]?.errorCode ?? -1), 'NOT_COORDINATOR');
  } finally {
    await env.end();
  }
});

brokerTest('partition verification can be toggled dynamically', async ({ env, client, producer }) => {
  const writeWith = async (value: string, topic: string) => {
    const configs = [
      { name: 'transaction.partition.verification.enable', configOperation: ConfigOperationType.SET, value },
    ];
    const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '', configs }];
    await env.wait(client.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false }));
    return await env.wait(produce(client, 9, producer, [{ topic, sequence: 0 }]));
  };
  assert.equal(await writeWith('false', 'a'), 'NONE');
  assert.equal(await writeWith('true', 'b'), 'INVALID_TXN_STATE');
});
