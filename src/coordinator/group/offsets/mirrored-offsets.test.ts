import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../../base/errors.ts';
import { ConfigResourceType } from '../../../metadata/configs/configurations-image.ts';
import { MetadataDelta } from '../../../metadata/metadata-delta.ts';
import { metadataRecord } from '../../../metadata/metadata-record.ts';
import { MIRROR_RESOURCE_TYPE } from '../../../metadata/mirrors/mirror-records.ts';
import { codecOf } from '../../../protocol/codec.ts';
import {
  INITIAL_PARTITION_STATE,
  isWritablePhase,
  type MirrorPhase,
} from '../../../protocol/mirrors/mirror-state.ts';
import type { OffsetCopy } from '../../../protocol/mirrors/offset-copy.ts';
import { OffsetCommitValue } from '../../../protocol/records/offset-commit.ts';
import { StreamsHarness, thread, TOPICS } from '../streams/testing/streams-harness.ts';
import { metadataOf, topicIdOf } from '../testing/metadata-fixtures.ts';
import { MirroredOffsets } from './mirrored-offsets.ts';

const DAY_MS = 86_400_000;
const MIRRORED = ['input', 'other'];

/** Mirrors partition 0 of two topics for the group `g`, whose stream threads consume only `input`. */
class MirrorHarness extends StreamsHarness {
  generation = -1;

  constructor() {
    super();
    this.metadata = metadataOf({ ...TOPICS, other: 1 });
    this.#set(MIRROR_RESOURCE_TYPE, '', 'm', { salt: 7, isPaused: false });
    this.enter('mirroring');
  }

  enter(phase: MirrorPhase, { endOffset = 100, adoptedOffset = null as number | null } = {}): void {
    const generation = ++this.generation;
    for (const topic of MIRRORED) {
      const state = { topicId: topicIdOf(topic), phase, generation, attachedMs: this.now.wallMs };
      const partition = { ...INITIAL_PARTITION_STATE, adoptedOffset, seal: { generation, endOffset } };
      this.#set(MIRROR_RESOURCE_TYPE, 'm', topic, state);
      this.#set(MIRROR_RESOURCE_TYPE, `m/${topic}`, '0', partition);
      this.#set(ConfigResourceType.TOPIC, topic, 'odradek.mirror', isWritablePhase(phase) ? null : {});
    }
  }

  /** Returns the error, or the conflicts. */
  copy(offset: number, endOffset = 100, changes: Partial<OffsetCopy> = {}, groupId = 'g'): string {
    const offsets = MIRRORED.map((topic) => ({ topic, partition: 0, offset, metadata: 'note', endOffset }));
    let outcome = 'pending';
    this.write(
      (shard) => shard.copyOffsets(this.#request(changes), { groupId, offsets }),
      (errorCode, conflicts) => {
        outcome = conflicts?.map((c) => `${c.topic} ${c.cause} ${c.position}`).join() ?? errorName(errorCode);
      },
    );
    return outcome;
  }

  clamp(): void {
    this.write(
      ({ state }) => this.#request({}).clamp(state),
      (_, isComplete) => assert.ok(isComplete),
    );
  }

  offsets(groupId = 'g'): (number | undefined)[] {
    const { offsets } = this.shard.coordinator.state;
    return MIRRORED.map((topic) => offsets.get({ groupId, topic, partition: 0 })?.committedOffset);
  }

  passDays(days: number): void {
    this.wallOffsetMs += days * DAY_MS;
    this.advance(this.config.offsetsRetentionCheckIntervalMs + 1000);
  }

  #request(changes: Partial<OffsetCopy>): MirroredOffsets {
    const topics = MIRRORED.map((topic) => ({
      topic,
      topicId: topicIdOf(topic),
      generation: this.generation,
    }));
    return new MirroredOffsets({
      mirror: 'm',
      salt: 7,
      topics,
      isPreview: false,
      groups: [],
      clampedShards: [],
      ...changes,
    });
  }

  #set(resourceType: number, resourceName: string, name: string, value: object | null): void {
    const delta = new MetadataDelta(this.metadata);
    delta.replay(
      metadataRecord('ConfigRecord', {
        resourceType,
        resourceName,
        name,
        value: value && JSON.stringify(value),
      }),
    );
    this.metadata = delta.apply(this.metadata.provenance);
  }
}

test('a mirrored offset follows the source both ways, but a stale high watermark does not lower it', () => {
  const harness = new MirrorHarness();
  for (const [offset, endOffset, expected] of [
    [50, 20, 20],
    [50, 60, 50],
    [55, 10, 50],
    [30, 10, 30],
  ] as const) {
    assert.equal(harness.copy(offset, endOffset), '');
    assert.deepEqual(harness.offsets(), [expected, expected]);
    harness.restart();
  }
  assert.equal(harness.records.length, 6, 'an unchanged offset is not written');
});

test("Kafka's schema reads a mirrored offset", () => {
  const harness = new MirrorHarness();
  harness.copy(5);
  const value = codecOf(OffsetCommitValue, 4).decode(harness.log[0]?.records[0]?.value as Buffer, 2);
  assert.deepEqual([value.offset, value.leaderEpoch, value.metadata], [5, -1, 'note']);
});

test('previews and copies for another mirror, topic or phase write nothing', () => {
  const harness = new MirrorHarness();
  harness.enter('promoting');
  const fence = { topic: 'input', topicId: topicIdOf('input'), generation: 1 };
  assert.equal(harness.copy(5, 9, { isPreview: true }), '');
  assert.equal(harness.copy(5, 9, { salt: 8 }), 'FENCED_STATE_EPOCH');
  for (const change of [{ generation: 0 }, { generation: 2 }, { topicId: topicIdOf('other') }])
    assert.equal(harness.copy(5, 9, { topics: [{ ...fence, ...change }] }), 'FENCED_STATE_EPOCH');
  assert.equal(harness.copy(5, 9, { topics: [fence] }), 'UNKNOWN_TOPIC_OR_PARTITION');
  harness.enter('promoted');
  assert.equal(harness.copy(5), 'FENCED_STATE_EPOCH');
  assert.equal(harness.records.length, 0);
});

test("a client's commit is overwritten only if it precedes the topic's adoption", () => {
  const harness = new MirrorHarness();
  harness.wallOffsetMs -= 5000;
  harness.commitOffset('', -1, 'input', 0);
  harness.restart();
  assert.equal(harness.copy(0), 'input committed ahead');
  assert.equal(harness.copy(5), 'input committed behind');
  assert.deepEqual(harness.offsets(), [1, 5]);
  harness.advance(1);
  harness.enter('mirroring', { adoptedOffset: 3 });
  harness.commitOffset('', -1, 'other', 0);
  assert.equal(harness.copy(6), 'other committed behind');
  assert.deepEqual(harness.offsets(), [6, 1]);
});

test('a streams group starts from mirrored offsets, and then gets only those of other topics', () => {
  const harness = new MirrorHarness();
  harness.copy(5);
  harness.stabilize(thread('a'));
  assert.equal(harness.copy(6), 'input active behind');
  harness.restart();
  assert.deepEqual(harness.offsets(), [5, 6]);
});

test('a mirrored offset does not supersede a pending transactional commit', () => {
  const harness = new MirrorHarness();
  const partitions = [
    { partitionIndex: 0, committedOffset: 9, committedLeaderEpoch: -1, committedMetadata: '' },
  ];
  const member = { generationIdOrMemberEpoch: -1, memberId: '', groupInstanceId: null, retentionTimeMs: -1 };
  const request = {
    groupId: 'g',
    ...member,
    topics: [{ name: 'input', topicId: topicIdOf('input'), partitions }],
  };
  harness.write(
    (shard) => shard.commitOffsets(request, 8, { producerId: 1, producerEpoch: 0 }),
    () => {},
  );
  assert.equal(harness.copy(5), 'input active behind');
  assert.deepEqual(harness.offsets(), [undefined, 5]);
});

test("a failover lowers mirrored offsets to the seal, and leaves a client's", () => {
  const harness = new MirrorHarness();
  harness.copy(50);
  harness.commitOffset('', -1, 'other', 0);
  harness.enter('failing-over', { endOffset: 0 });
  harness.clamp();
  assert.deepEqual(harness.offsets(), [0, 1]);
});

test('mirrored offsets outlast an outage, and their retention restarts with the cutover', () => {
  const harness = new MirrorHarness();
  harness.copy(5);
  harness.passDays(30);
  harness.enter('failing-over');
  harness.clamp();
  harness.enter('failed-over');
  harness.passDays(6);
  assert.deepEqual(harness.offsets(), [5, 5]);
  harness.passDays(1);
  assert.deepEqual(harness.offsets(), [undefined, undefined]);
});

test('the offsets of a group that the source no longer reports expire', () => {
  const harness = new MirrorHarness();
  harness.copy(5, 9, {}, 'deleted');
  harness.copy(5);
  for (const expected of [5, undefined]) {
    harness.passDays(4);
    harness.copy(5);
    harness.clamp();
    assert.deepEqual([harness.offsets()[0], harness.offsets('deleted')[0]], [5, expected]);
  }
});
