import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finishSteps } from '../base/steps.ts';
import { Random } from '../base/random.ts';
import { MetadataDelta } from '../metadata/metadata-delta.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../metadata/metadata-record.ts';
import { bootstrapRecords } from './activation.ts';
import { ControllerHarness, HARNESS_CLUSTER_ID, harnessRules } from './testing/controller-harness.ts';
import { Controller } from './controller.ts';
import { RandomRequests } from './testing/random-requests.ts';

const rules = harnessRules();

function newController(seed = 1): Controller {
  return new Controller({
    clusterId: HARNESS_CLUSTER_ID,
    configRules: rules,
    random: new Random(seed),
    colocatedBrokerId: null,
  });
}

function append(controller: Controller, log: MetadataRecord[], records: readonly MetadataRecord[]): void {
  if (records.length === 0) return;
  for (const record of records) {
    controller.replay(record, log.length);
    log.push(record);
  }
  controller.completeBatch({ offset: log.length - 1, epoch: 0, timestampMs: 0 });
}

function imageContent(image: MetadataImage): unknown {
  return { provenance: image.provenance, records: [...image.toRecords()] };
}

/** Creates a new controller and replays `log` into it. */
function replayLog(log: readonly MetadataRecord[]): Controller {
  const controller = newController();
  append(controller, [], log);
  return controller;
}

test('after random requests and rollbacks, the state equals a fresh replay of the log', () => {
  for (let seed = 1; seed <= 25; seed++) {
    const random = new Random(seed);
    const requests = new RandomRequests(random);
    const controller = newController(seed);
    const log: MetadataRecord[] = [];
    let nowMs = 0;
    append(controller, log, controller.activate(nowMs, bootstrapRecords()).records);
    let committed = log.length - 1;
    controller.release(committed);
    // The offsets at which a batch ended, from the committed offset onward. Only these can be committed.
    const snapshotOffsets = [committed];
    for (let i = 0; i < 150; i++) {
      nowMs += random.below(1500);
      append(controller, log, controller.tick(nowMs, nowMs).records);
      append(controller, log, controller.handle(requests.next(controller.image), nowMs).records);
      if (
        snapshotOffsets.at(-1) !== log.length - 1 &&
        controller.image.provenance.offset === log.length - 1
      ) {
        snapshotOffsets.push(log.length - 1);
      }
      if (random.chance(0.1)) {
        committed = random.pick(snapshotOffsets);
        snapshotOffsets.splice(0, snapshotOffsets.indexOf(committed));
        controller.release(committed);
      }
      if (random.chance(0.05)) {
        controller.rollbackTo(committed);
        controller.deactivate();
        log.length = committed + 1;
        snapshotOffsets.length = 1;
        controller.checkInvariants();
        assert.deepEqual(
          imageContent(controller.image),
          imageContent(replayLog(log).image),
          `seed ${seed}: rolled back`,
        );
        append(controller, log, controller.activate(nowMs, bootstrapRecords()).records);
        if (snapshotOffsets.at(-1) !== log.length - 1) snapshotOffsets.push(log.length - 1);
      }
    }
    controller.checkInvariants();
    const fresh = replayLog(log);
    fresh.checkInvariants();
    assert.deepEqual(imageContent(controller.image), imageContent(fresh.image), `seed ${seed}`);
  }
});

test('leaders are in the ISR, ISR and ELR are disjoint sets of replicas, and a fenced broker leads only if it is the only broker', () => {
  for (let seed = 1; seed <= 15; seed++) {
    const harness = new ControllerHarness({ 'default.replication.factor': '2' }, seed);
    const random = new Random(seed);
    const requests = new RandomRequests(random);
    for (let i = 0; i < 200; i++) {
      const request = requests.next(harness.controller.image);
      harness.send(request.apiKey, request.body, request.apiVersion);
      harness.advance(random.below(1000));
      for (const topic of harness.controller.image.topics.all()) {
        for (const [id, partition] of topic.inOrder()) {
          const description = `seed ${seed}, step ${i}, ${topic.name}-${id}: ${harness.partition(topic.name, id)}`;
          const { replicas, isr, elr, leader } = partition;
          assert.ok(leader === -1 || isr.includes(leader), description);
          assert.ok(
            [...isr, ...elr].every((member) => replicas.includes(member)),
            description,
          );
          assert.ok(!elr.some((member) => isr.includes(member)), description);
          assert.equal(new Set([...isr, ...elr]).size, isr.length + elr.length, description);
          const { cluster } = harness.controller.image;
          // The only registered broker retains leadership while it is shut down.
          assert.ok(
            leader === -1 || cluster.brokers.size === 1 || cluster.broker(leader)?.fenced === false,
            description,
          );
        }
      }
    }
  }
});

test('the next controller aborts a transaction left open by its predecessor', () => {
  const controller = newController();
  const log: MetadataRecord[] = [];
  append(controller, log, controller.activate(0, bootstrapRecords()).records);
  controller.deactivate();
  append(controller, log, [
    metadataRecord('BeginTransactionRecord', { name: 'x' }),
    metadataRecord('FeatureLevelRecord', { name: 'share.version', featureLevel: 0 }),
  ]);
  const { records } = controller.activate(0, bootstrapRecords());
  assert.deepEqual(records, [metadataRecord('AbortTransactionRecord', { reason: 'Controller failover' })]);
  append(controller, log, records);
  assert.equal(controller.image.features.level('share.version'), 2);
  assert.deepEqual(imageContent(controller.image), imageContent(replayLog(log).image));
});

test('an interrupted bootstrap is aborted and repeated', () => {
  const controller = newController();
  const log: MetadataRecord[] = [];
  append(controller, log, [
    metadataRecord('BeginTransactionRecord', { name: 'Bootstrap records' }),
    metadataRecord('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 29 }),
  ]);
  const { records } = controller.activate(0, bootstrapRecords());
  assert.equal(records[0]?.type, 'AbortTransactionRecord');
  assert.equal(records[1]?.type, 'BeginTransactionRecord');
  append(controller, log, records);
  assert.equal(controller.image.features.metadataVersion, 33);
  assert.equal(controller.image.features.level('group.version'), 1);
});

test('the next controller completes the elections that its predecessor did not write', () => {
  const harness = new ControllerHarness();
  const epoch = harness.startBroker(1);
  harness.createTopic('a', [[1], [1]]);
  harness.heartbeat(1, { wantFence: true });
  const log = [...harness.log];
  // The unfence record was written, but the resulting elections were not.
  log.push(
    metadataRecord('BrokerRegistrationChangeRecord', {
      brokerId: 1,
      brokerEpoch: epoch,
      fenced: -1,
      inControlledShutdown: 0,
      cordonedLogDirs: null,
      logDirs: [],
    }),
  );
  const controller = replayLog(log);
  const { records } = controller.activate(0, bootstrapRecords());
  assert.deepEqual(
    records.map((record) => harness.describe(record)),
    [
      'PartitionChangeRecord v2 partitionId=0 topicId=a isr=[1] leader=1 eligibleLeaderReplicas=[] lastKnownElr=[]',
      'PartitionChangeRecord v2 partitionId=1 topicId=a isr=[1] leader=1 eligibleLeaderReplicas=[] lastKnownElr=[]',
    ],
  );
});

test('loading a newer snapshot discards uncommitted state and updates the indexes', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const random = new Random(seed);
    const requests = new RandomRequests(random);
    const leader = newController(seed);
    const follower = newController(seed);
    const log: MetadataRecord[] = [];
    append(leader, log, leader.activate(0, bootstrapRecords()).records);
    append(follower, [], log);
    follower.release(log.length - 1);
    for (let i = 0; i < 60; i++) {
      append(leader, log, leader.handle(requests.next(leader.image), i).records);
      // The follower has a prefix of the leader's log, followed by records that were never committed.
      if (i === 20 && log.length > follower.nextOffset) {
        append(follower, log.slice(0, follower.nextOffset), log.slice(follower.nextOffset));
        follower.release(follower.nextOffset - 1);
        append(follower, log.slice(), [metadataRecord('NoOpRecord', {}), topicRecord('never-committed')]);
      }
    }
    const image = MetadataDelta.fromEmpty(leader.image).apply({
      ...leader.image.provenance,
      offset: log.length + 10,
    });
    const { delta, image: published } = finishSteps(follower.loadSnapshot(image));
    assert.deepEqual(imageContent(published), imageContent(image), `seed ${seed}`);
    // The delta needs at most the image's records plus a few removals.
    assert.ok(delta.recordCount <= [...image.toRecords()].length + 10);
    follower.checkInvariants();
    follower.release(log.length + 10);
    follower.activate(100, []);
    follower.checkInvariants();
  }
});

function topicRecord(name: string): MetadataRecord {
  return metadataRecord('TopicRecord', { name, topicId: 'AAAAAAAAAAAAAAAAAAAAZQ' });
}
