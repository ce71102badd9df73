import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../base/random.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../metadata/metadata-record.ts';
import { bootstrapRecords } from './activation.ts';
import { harnessRules } from './testing/controller-harness.ts';
import { Controller } from './controller.ts';

const TOPICS = 400;
const PARTITIONS_PER_TOPIC = 12;

function newController(): Controller {
  return new Controller({
    clusterId: 'odradek-harness-cluster',
    configRules: harnessRules({}),
    random: new Random(1),
    colocatedBrokerId: null,
  });
}

function* records(): IterableIterator<MetadataRecord> {
  yield* bootstrapRecords();
  for (let topic = 0; topic < TOPICS; topic++) {
    const topicId = `topic${topic}`.padEnd(21, 'x') + 'A';
    yield metadataRecord('TopicRecord', { name: `topic.${topic}`, topicId });
    for (let partitionId = 0; partitionId < PARTITIONS_PER_TOPIC; partitionId++) {
      const replicas = [topic % 5, (topic % 5) + 1, partitionId + 7];
      yield metadataRecord(
        'PartitionRecord',
        {
          partitionId,
          topicId,
          replicas,
          isr: partitionId % 3 === 0 ? replicas.slice(1) : replicas,
          removingReplicas: [],
          addingReplicas: [],
          leader: partitionId % 7 === 0 ? -1 : (replicas[1] as number),
          leaderRecoveryState: 0,
          leaderEpoch: 1,
          partitionEpoch: 1,
          directories: replicas.map((replica) => `dir${replica}`.padEnd(21, 'x') + 'A'),
          eligibleLeaderReplicas: partitionId % 3 === 0 ? replicas.slice(0, 1) : null,
          lastKnownElr: null,
        },
        2,
      );
    }
  }
}

function contentOf(image: MetadataImage): unknown {
  return [image.provenance, [...image.toRecords()]];
}

test('an incremental load publishes the same image as a synchronous one, atomically, and can be abandoned', () => {
  const synchronous = newController();
  const incremental = newController();
  let endOffset = 0;
  for (const record of records()) {
    synchronous.replay(record, endOffset);
    incremental.replay(record, endOffset);
    endOffset++;
  }
  const provenance = { offset: endOffset - 1, epoch: 1, timestampMs: 5 };
  const expected = synchronous.completeBatch(provenance);
  const steps = incremental.completeBatchInSteps(provenance);
  let count = 0;
  let stepsBeforePublish = 0;
  let step = steps.next();
  for (; step.done !== true; step = steps.next()) {
    count++;
    if (incremental.image.topics.size === 0) stepsBeforePublish++;
    else assert.equal(incremental.image.topics.size, TOPICS, 'a partial image must not be visible');
  }
  assert.ok(count > (TOPICS * PARTITIONS_PER_TOPIC) / 100, `only ${count} steps`);
  assert.ok(stepsBeforePublish > 0);
  assert.deepEqual(contentOf(step.value.image), contentOf(expected.image));
  incremental.checkInvariants();
  const changed = step.value.delta.topics?.changedTopics;
  assert.equal(changed?.size, TOPICS);
  for (const topic of changed?.values() ?? [])
    assert.equal(topic.changedPartitions.size, PARTITIONS_PER_TOPIC);

  const abandoned = newController();
  let offset = 0;
  for (const record of records()) abandoned.replay(record, offset++);
  const abandonedSteps = abandoned.completeBatchInSteps(provenance);
  for (let i = 0; i < count / 2; i++) abandonedSteps.next();
  // Roll back to the empty state halfway through the load.
  abandoned.rollbackTo(-1);
  assert.equal(abandoned.nextOffset, 0);
  abandoned.checkInvariants();
  offset = 0;
  for (const record of records()) abandoned.replay(record, offset++);
  assert.deepEqual(contentOf(abandoned.completeBatch(provenance).image), contentOf(expected.image));
  abandoned.checkInvariants();
});
