import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../base/errors.ts';
import { Rejection } from '../../modern/rejection.ts';
import { metadataOf } from '../../testing/metadata-fixtures.ts';
import { StatusCode } from '../status.ts';
import {
  countingTopology,
  internalTopic,
  type TopologyFields,
  topologyOf,
} from '../testing/streams-fixtures.ts';
import { type ConfiguredTopology, configureTopology } from './configure-topology.ts';
import { Topology } from './topology.ts';

function configure(topology: TopologyFields, topics: Record<string, number>): ConfiguredTopology {
  const configured = configureTopology(new Topology(topology), metadataOf(topics));
  assert.ok(!(configured instanceof Rejection));
  return configured;
}

function topicsToCreate(topology: TopologyFields, topics: Record<string, number>): Record<string, number> {
  const { missingInternalTopics } = configure(topology, topics);
  return Object.fromEntries(missingInternalTopics.map(({ name, partitions }) => [name, partitions]));
}

/** Joins the source topic `b` with a repartitioned `a`. */
function join(partitions: number): TopologyFields {
  return topologyOf(
    { sourceTopics: ['a'], repartitionSinkTopics: ['r'] },
    {
      sourceTopics: ['b'],
      repartitionSourceTopics: [internalTopic('r', { partitions })],
      stateChangelogTopics: [internalTopic('c')],
      copartitionGroups: [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }],
    },
  );
}

test('internal topics get the partition count of the largest input, wherever it is declared', () => {
  const topology = topologyOf(
    { repartitionSourceTopics: [internalTopic('r2')], stateChangelogTopics: [internalTopic('c')] },
    { repartitionSourceTopics: [internalTopic('r1')], repartitionSinkTopics: ['r2'] },
    { sourceTopics: ['a', 'b'], repartitionSinkTopics: ['r1'] },
  );
  assert.deepEqual(topicsToCreate(topology, { a: 2, b: 5 }), { r1: 5, r2: 5, c: 5 });
  const { status, subtopologies } = configure(topology, { a: 2, b: 5, r1: 5, r2: 5, c: 5 });
  assert.equal(status, null);
  assert.deepEqual(
    [...subtopologies.values()].map(({ taskCount }) => taskCount),
    [5, 5, 5],
  );
});

test('a copartitioned repartition topic follows the source topic unless its partition count is fixed', () => {
  assert.deepEqual(topicsToCreate(join(0), { a: 7, b: 3 }), { r: 3, c: 3 });
  assert.deepEqual(topicsToCreate(join(3), { a: 7, b: 3 }), { r: 3, c: 3 });
  assert.equal(
    configure(join(4), { a: 7, b: 3 }).status?.statusCode,
    StatusCode.INCORRECTLY_PARTITIONED_TOPICS,
  );
});

test('a topology is not ready while its topics are missing or have the wrong partition counts', () => {
  const copartitionGroups = [{ sourceTopics: [0, 1], sourceTopicRegex: [], repartitionSourceTopics: [] }];
  const details = [
    configure(topologyOf({ sourceTopics: ['e', 'd', 'c', 'b', 'a'] }), { c: 1 }),
    configure(topologyOf({ sourceTopics: ['a', 'b'], copartitionGroups }), { a: 1, b: 2 }),
    configure(countingTopology(), { input: 4, repartition: 2 }),
    configure(countingTopology(), { input: 4, repartition: 4 }),
  ].map(({ status }) => status?.statusDetail);
  assert.deepEqual(details, [
    'Source topics a, b, d and 1 additional topics are missing.',
    'Following topics do not have the same number of partitions: [{a=1, b=2}]',
    'Existing topic repartition has different number of partitions: expected 4, found 2',
    'Internal topics are missing: changelog',
  ]);
});

test('loops, unwritten repartition topics, missing inputs and too many tasks make a topology invalid', () => {
  for (const topology of [
    topologyOf({ repartitionSourceTopics: [internalTopic('r')], repartitionSinkTopics: ['r'] }),
    topologyOf({ sourceTopics: ['a'], repartitionSourceTopics: [internalTopic('r')] }),
    topologyOf({}),
    topologyOf({ repartitionSourceTopics: [internalTopic('r', { partitions: 2 ** 31 - 1 })] }),
  ]) {
    const result = configureTopology(new Topology(topology), metadataOf({ a: 1 }));
    assert.equal(result instanceof Rejection && result.errorCode, ErrorCode.STREAMS_INVALID_TOPOLOGY);
  }
});

test('the cached result follows changes to the required topics only', () => {
  const topology = new Topology(topologyOf({ sourceTopics: ['a'] }));
  const first = configureTopology(topology, metadataOf({ a: 1 }));
  assert.equal(configureTopology(topology, metadataOf({ a: 1, other: 1 })), first);
  assert.notEqual(configureTopology(topology, metadataOf({ a: 2 })), first);
});

test('topic lookups grow linearly with the number of copartition groups', (t) => {
  const count = 200;
  const repartitionSourceTopics = Array.from({ length: count }, (_, i) =>
    internalTopic(`r${i}`, { partitions: 2 }),
  );
  const copartitionGroups = repartitionSourceTopics.map((_, i) => ({
    sourceTopics: [],
    sourceTopicRegex: [],
    repartitionSourceTopics: [i],
  }));
  const image = metadataOf({});
  const lookups = t.mock.method(image.topics, 'byName');
  const configured = configureTopology(
    new Topology(topologyOf({ repartitionSourceTopics, copartitionGroups })),
    image,
  );
  assert.ok(!(configured instanceof Rejection));
  assert.equal(configured.missingInternalTopics.length, count);
  assert.ok(lookups.mock.callCount() < 20 * count, `${lookups.mock.callCount()} lookups`);
});
