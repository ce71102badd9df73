import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { MetadataDelta } from '../../src/metadata/metadata-delta.ts';
import { MetadataImage } from '../../src/metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../src/metadata/metadata-record.ts';
import type { MetadataChange } from '../cluster/cluster-events.ts';
import type { SimulationEvent } from '../events.ts';
import { type Checker, Violation } from './checker.ts';
import { AnswersAreKnown } from './answers-are-known.ts';
import { FencedBrokersLeadNothing } from './fenced-brokers-lead-nothing.ts';
import { ImagesAreEqual } from './images-are-equal.ts';
import { MetadataGoesOn } from './metadata-goes-on.ts';
import { MetadataIsKept } from './metadata-is-kept.ts';
import { OneController } from './one-controller.ts';

const TOPIC_ID = 'JEXY6aqzQY-32P5TStzaFg';
const TOPIC = metadataRecord('TopicRecord', { name: 'a', topicId: TOPIC_ID });
const CREATED: MetadataChange = { type: 'create', topicId: TOPIC_ID, name: 'a', partitions: 0 };
const DELETED: MetadataChange = { type: 'delete', topicId: TOPIC_ID };

function imageOf(offset: number, ...records: MetadataRecord[]): MetadataImage {
  const delta = new MetadataDelta(MetadataImage.EMPTY);
  for (const record of records) delta.replay(record);
  return delta.apply({ offset, epoch: 1, timestampMs: 0 });
}

const brokerOf = (brokerId: number, fenced: boolean): MetadataRecord =>
  metadataRecord('RegisterBrokerRecord', {
    brokerId,
    isMigratingZkBroker: false,
    incarnationId: TOPIC_ID,
    brokerEpoch: 0,
    endPoints: [],
    features: [],
    rack: null,
    fenced,
    inControlledShutdown: false,
    logDirs: [],
  });
const partitionLedBy = (leader: number): MetadataRecord =>
  metadataRecord('PartitionRecord', {
    partitionId: 0,
    topicId: TOPIC_ID,
    replicas: [leader],
    isr: [leader],
    removingReplicas: [],
    addingReplicas: [],
    leader,
    leaderRecoveryState: 0,
    leaderEpoch: 0,
    partitionEpoch: 0,
    directories: [],
    eligibleLeaderReplicas: null,
    lastKnownElr: null,
  });

const shows = (node: string, image: MetadataImage, atMs = 0): SimulationEvent => ({
  kind: 'image',
  node,
  image,
  atMs,
});
const starts = (node: string, atMs = 0): SimulationEvent => ({ kind: 'node-starts', node, atMs });
const asked = (change: MetadataChange): SimulationEvent => ({ kind: 'change-asked', change, broker: 'n1' });
const done = (change: MetadataChange): SimulationEvent => ({
  kind: 'change-acknowledged',
  change,
  broker: 'n1',
});
const leads = (node: string, epoch: number): SimulationEvent => ({ kind: 'controller-leads', node, epoch });

function holds(checker: Checker, ...events: SimulationEvent[]): void {
  for (const event of events) checker.on(event);
}

function breaks(checker: Checker, ...events: SimulationEvent[]): void {
  const last = events.pop();
  holds(checker, ...events);
  assert.throws(
    () => last !== undefined && checker.on(last),
    (error: Error) => error instanceof Violation && error.invariant === checker.invariant,
  );
}

suite('cluster checkers', () => {
  test('detect an acknowledged topic that is missing, and a deleted topic that reappears', () => {
    const created = [shows('n1', imageOf(1, TOPIC)), done(CREATED)];
    holds(new MetadataIsKept(), ...created, shows('n2', imageOf(0)), shows('n2', imageOf(2, TOPIC)));
    breaks(new MetadataIsKept(), shows('n1', imageOf(1)), done(CREATED));
    breaks(new MetadataIsKept(), ...created, shows('n2', imageOf(2)));
    const deleted = [...created, asked(DELETED), shows('n2', imageOf(2)), done(DELETED)];
    holds(new MetadataIsKept(), ...deleted, shows('n2', imageOf(3)));
    breaks(new MetadataIsKept(), ...deleted, shows('n2', imageOf(3, TOPIC)));
  });

  test('detect a broker that acknowledges a change before applying it, once the cluster has healed', () => {
    const events = [shows('n2', imageOf(1, TOPIC)), shows('n1', imageOf(0))];
    holds(new AnswersAreKnown(), ...events, done(CREATED));
    breaks(new AnswersAreKnown(), ...events, { kind: 'healed' }, done(CREATED));
    holds(
      new AnswersAreKnown(),
      ...events,
      { kind: 'healed' },
      shows('n1', imageOf(1, TOPIC)),
      done(CREATED),
    );
  });

  test('detect a fenced partition leader, unless it is the only broker', () => {
    const led = [TOPIC, partitionLedBy(1)];
    holds(
      new FencedBrokersLeadNothing(),
      shows('n1', imageOf(1, brokerOf(1, false), brokerOf(2, true), ...led)),
    );
    breaks(
      new FencedBrokersLeadNothing(),
      shows('n1', imageOf(1, brokerOf(1, true), brokerOf(2, false), ...led)),
    );
    holds(new FencedBrokersLeadNothing(), shows('n1', imageOf(1, brokerOf(1, true), ...led)));
  });

  test('detect different images at the same offset', () => {
    holds(new ImagesAreEqual(), shows('n1', imageOf(1, TOPIC)), shows('n2', imageOf(1, TOPIC)));
    breaks(new ImagesAreEqual(), shows('n1', imageOf(1, TOPIC)), shows('n2', imageOf(1)));
  });

  test('detect a second active controller in an epoch', () => {
    holds(new OneController(), leads('n1', 1), leads('n2', 2));
    breaks(new OneController(), leads('n1', 1), leads('n2', 1));
  });

  test('detect a node that reverts to older metadata or starts with stale metadata', () => {
    const reached = [starts('n1'), shows('n1', imageOf(5), 100), starts('n2', 5_000)];
    holds(new MetadataGoesOn(1_000), ...reached, shows('n2', imageOf(5)));
    breaks(new MetadataGoesOn(1_000), ...reached, shows('n2', imageOf(4)));
    holds(new MetadataGoesOn(10_000), ...reached, shows('n2', imageOf(4)));
    breaks(new MetadataGoesOn(10_000), ...reached, shows('n1', imageOf(4)));
  });
});
