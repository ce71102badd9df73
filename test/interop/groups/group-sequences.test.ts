// Sends seeded sequences of group requests to Apache Kafka and Odradek, and compares every response and the
// group's description after each step.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { Random } from '../../../src/base/random.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { BrokerProcess } from '../../harness/brokers/broker-process.ts';
import { prepareKafka } from '../../harness/brokers/kafka-broker.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { prepareOdradek } from '../../harness/brokers/odradek-broker.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { rounds, SEED } from '../../harness/rounds.ts';
import { waitForGroupCoordinator } from '../../harness/tables/table-member.ts';
import { temporaryDirectory } from '../../harness/temporary.ts';
import { ConsumerSequence } from './sequences/consumer-sequence.ts';
import { type Endpoint, GroupPair } from './sequences/group-pair.ts';
import { type Sequence, TIMEOUT_MS, TOPICS } from './sequences/sequence.ts';
import { ShareSequence } from './sequences/share-sequence.ts';
import { StreamsSequence } from './sequences/streams-sequence.ts';

const STEPS = 60;

/** No response may depend on timing. */
const SETTINGS: Record<string, string> = {
  'offsets.topic.num.partitions': '1',
  'group.coordinator.append.linger.ms': '0',
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.assignors': 'range,uniform',
  'group.consumer.max.size': '4',
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.streams.num.standby.replicas': '1',
  // Otherwise Kafka 4.4.0 revokes a static member's tasks after rejecting a join with its instance ID.
  'group.streams.num.warmup.replicas': '0',
};
for (const type of ['consumer', 'share', 'streams']) {
  SETTINGS[`group.${type}.session.timeout.ms`] = String(TIMEOUT_MS);
  SETTINGS[`group.${type}.max.session.timeout.ms`] = String(TIMEOUT_MS);
  SETTINGS[`group.${type}.assignment.interval.ms`] = '0';
  SETTINGS[`group.${type}.assignor.offload.enable`] = 'false';
}

interface Scenario {
  readonly sequences: number;
  create(pair: GroupPair, random: Random): Sequence;
  /** Group states and errors that the sequences must reach. */
  readonly reaches: readonly string[];
}

const SCENARIOS: Readonly<Record<string, Scenario>> = {
  'classic groups': {
    sequences: rounds(30),
    create: (pair, random) => new ConsumerSequence(pair, random, { classicShare: 1 }),
    reaches: ['PreparingRebalance', 'CompletingRebalance', 'Stable', 'ILLEGAL_GENERATION'],
  },
  'consumer groups': {
    sequences: rounds(45),
    create: (pair, random) => new ConsumerSequence(pair, random, { classicShare: 0 }),
    reaches: ['Assigning', 'Reconciling', 'Stable', 'FENCED_MEMBER_EPOCH', 'UNRELEASED_INSTANCE_ID'],
  },
  'consumer groups that change their assignor': {
    sequences: rounds(24),
    create: (pair, random) => new ConsumerSequence(pair, random, { classicShare: 0, choosesAssignor: true }),
    reaches: ['Reconciling', 'Stable'],
  },
  'groups that migrate between the protocols': {
    sequences: rounds(75),
    create: (pair, random) => new ConsumerSequence(pair, random, { classicShare: 0.55 }),
    reaches: ['PreparingRebalance', 'Reconciling', 'Stable', 'REBALANCE_IN_PROGRESS'],
  },
  'streams groups': {
    sequences: rounds(30),
    create: (pair, random) => new StreamsSequence(pair, random),
    reaches: ['Assigning', 'Reconciling', 'Stable', 'FENCED_MEMBER_EPOCH'],
  },
  'share groups': {
    sequences: rounds(24),
    create: (pair, random) => new ShareSequence(pair, random),
    reaches: ['Empty', 'Stable', 'FENCED_MEMBER_EPOCH'],
  },
};

test('generated request sequences get the same responses as on Apache Kafka 4.4.0', async (t) => {
  const tools = await KafkaTools.orSkip(t, 'pom.xml', '4.4.0');
  if (tools === null) return;
  const directory = temporaryDirectory('group-sequences');
  const kafka = (await prepareKafka(tools, directory.path, SETTINGS)).process;
  const odradek = (await prepareOdradek(join(directory.path, 'odradek'), SETTINGS)).process;
  t.after(async () => {
    await Promise.all([kafka.dispose(), odradek.dispose()]);
    directory.remove();
  });
  const endpoints = await Promise.all([start(kafka), start(odradek)]);
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    await t.test(name, async () => {
      const pairs = Array.from(
        { length: scenario.sequences },
        (_, i) => new GroupPair(`${name} ${i}`, ...endpoints),
      );
      await Promise.all(pairs.map((pair, i) => run(pair, scenario.create(pair, new Random(SEED, i)))));
      const missed = scenario.reaches.filter(
        (outcome) => !pairs.some(({ outcomes }) => outcomes.has(outcome)),
      );
      assert.deepEqual(missed, []);
    });
  }
});

async function run(pair: GroupPair, sequence: Sequence): Promise<void> {
  try {
    for (let step = 0; step < STEPS; step++) {
      await sequence.step();
      await sequence.describe();
    }
  } catch (cause) {
    throw new Error(`"${pair.groupId}" failed with ODRADEK_SEED=${SEED} after:\n${pair.history.join('\n')}`, {
      cause,
    });
  } finally {
    pair.close();
  }
}

async function start(broker: BrokerProcess): Promise<Endpoint> {
  await broker.start();
  const { ports, close } = realPorts();
  const admin = new Admin(ports, { bootstrap: [broker.bootstrap] });
  try {
    const topics = Object.entries(TOPICS).map(([name, numPartitions]) => ({
      name,
      numPartitions,
      replicationFactor: 1,
    }));
    for (const { error } of await admin.createTopics(topics)) assert.equal(error, null);
    await waitForGroupCoordinator(broker.port);
    const described = await admin.describeTopics(Object.keys(TOPICS));
    return { port: broker.port, topicIds: new Map(described.map(({ name, topicId }) => [name, topicId])) };
  } finally {
    admin.close();
    await close();
  }
}
