import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { MetadataDelta } from '../../../src/metadata/metadata-delta.ts';
import { MetadataImage } from '../../../src/metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../../src/metadata/metadata-record.ts';
import type { MetadataChange } from '../../cluster/cluster-events.ts';
import type { SimulationEvent } from '../../core/events.ts';
import { SpuriousElectionChecker } from '../availability/spurious-election.ts';
import { type Checker, Violation } from '../checker.ts';
import { MetadataVisibilityChecker } from './metadata-visibility.ts';
import { FencedLeaderChecker } from './fenced-leader.ts';
import { ImageConsistencyChecker } from './image-consistency.ts';
import { MetadataFreshnessChecker } from './metadata-freshness.ts';
import { MetadataDurabilityChecker } from './metadata-durability.ts';
import { ReplicaPlacementChecker } from './replica-placement.ts';
import { SingleControllerChecker } from './single-controller.ts';

const TOPIC_ID = 'JEXY6aqzQY-32P5TStzaFg';
const TOPIC = metadataRecord('TopicRecord', { name: 'a', topicId: TOPIC_ID });
const CREATED: MetadataChange = { type: 'create', topicId: TOPIC_ID, name: 'a', partitions: 0 };
const DELETED: MetadataChange = { type: 'delete', topicId: TOPIC_ID };

function imageOf(offset: number, ...records: MetadataRecord[]): MetadataImage {
  const delta = new MetadataDelta(MetadataImage.EMPTY);
  for (const record of records) delta.replay(record);
  return delta.apply({ offset, epoch: 1, timestampMs: 0 });
}

const brokerRecord = (brokerId: number, fenced: boolean): MetadataRecord =>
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
    cordonedLogDirs: null,
    logDirs: [],
  });
const partitionLedBy = (leader: number, followers: readonly number[] = [], partitionId = 0): MetadataRecord =>
  metadataRecord('PartitionRecord', {
    partitionId,
    topicId: TOPIC_ID,
    replicas: [leader, ...followers],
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

const published = (node: string, image: MetadataImage, atMs = 0): SimulationEvent => ({
  kind: 'image',
  node,
  image,
  atMs,
});
const nodeStarted = (node: string, atMs = 0): SimulationEvent => ({ kind: 'node-starting', node, atMs });
const requested = (change: MetadataChange): SimulationEvent => ({
  kind: 'change-request',
  change,
  broker: 'n1',
});
const acknowledged = (change: MetadataChange): SimulationEvent => ({
  kind: 'change-acknowledged',
  change,
  broker: 'n1',
});
const activated = (node: string, epoch: number): SimulationEvent => ({
  kind: 'controller-activated',
  node,
  epoch,
});

function assertHolds(checker: Checker, ...events: SimulationEvent[]): void {
  for (const event of events) checker.onEvent(event);
}

/** Asserts that the last event, and no earlier one, causes a violation. */
function assertViolated(checker: Checker, ...events: SimulationEvent[]): void {
  const last = events.pop();
  assertHolds(checker, ...events);
  assert.throws(
    () => last !== undefined && checker.onEvent(last),
    (error: Error) => error instanceof Violation && error.invariant === checker.invariant,
  );
}

suite('cluster checkers', () => {
  test('detect an acknowledged topic that is missing, and a deleted topic that reappears', () => {
    const created = [published('n1', imageOf(1, TOPIC)), acknowledged(CREATED)];
    assertHolds(
      new MetadataDurabilityChecker(),
      ...created,
      published('n2', imageOf(0)),
      published('n2', imageOf(2, TOPIC)),
    );
    assertViolated(new MetadataDurabilityChecker(), published('n1', imageOf(1)), acknowledged(CREATED));
    assertViolated(new MetadataDurabilityChecker(), ...created, published('n2', imageOf(2)));
    const deleted = [...created, requested(DELETED), published('n2', imageOf(2)), acknowledged(DELETED)];
    assertHolds(new MetadataDurabilityChecker(), ...deleted, published('n2', imageOf(3)));
    assertViolated(new MetadataDurabilityChecker(), ...deleted, published('n2', imageOf(3, TOPIC)));
  });

  test('detect a broker that acknowledges a change before applying it, once the cluster has healed', () => {
    const events = [published('n2', imageOf(1, TOPIC)), published('n1', imageOf(0))];
    assertHolds(new MetadataVisibilityChecker(), ...events, acknowledged(CREATED));
    assertViolated(new MetadataVisibilityChecker(), ...events, { kind: 'healed' }, acknowledged(CREATED));
    assertHolds(
      new MetadataVisibilityChecker(),
      ...events,
      { kind: 'healed' },
      published('n1', imageOf(1, TOPIC)),
      acknowledged(CREATED),
    );
  });

  test('detect a fenced partition leader, unless it is the only broker', () => {
    const partitionRecords = [TOPIC, partitionLedBy(1)];
    assertHolds(
      new FencedLeaderChecker(),
      published('n1', imageOf(1, brokerRecord(1, false), brokerRecord(2, true), ...partitionRecords)),
    );
    assertViolated(
      new FencedLeaderChecker(),
      published('n1', imageOf(1, brokerRecord(1, true), brokerRecord(2, false), ...partitionRecords)),
    );
    assertHolds(
      new FencedLeaderChecker(),
      published('n1', imageOf(1, brokerRecord(1, true), ...partitionRecords)),
    );
  });

  test('detect different images at the same offset', () => {
    assertHolds(
      new ImageConsistencyChecker(),
      published('n1', imageOf(1, TOPIC)),
      published('n2', imageOf(1, TOPIC)),
    );
    assertViolated(
      new ImageConsistencyChecker(),
      published('n1', imageOf(1, TOPIC)),
      published('n2', imageOf(1)),
    );
  });

  test('detect a second active controller in an epoch', () => {
    assertHolds(new SingleControllerChecker(), activated('n1', 1), activated('n2', 2));
    assertViolated(new SingleControllerChecker(), activated('n1', 1), activated('n2', 1));
  });

  test('detect a node that reverts to older metadata or starts with stale metadata', () => {
    const history = [nodeStarted('n1'), published('n1', imageOf(5), 100), nodeStarted('n2', 5_000)];
    assertHolds(new MetadataFreshnessChecker(1_000), ...history, published('n2', imageOf(5)));
    assertViolated(new MetadataFreshnessChecker(1_000), ...history, published('n2', imageOf(4)));
    assertHolds(new MetadataFreshnessChecker(10_000), ...history, published('n2', imageOf(4)));
    assertViolated(new MetadataFreshnessChecker(10_000), ...history, published('n1', imageOf(4)));
  });
});

test('only a fault on the active controller permits an election, and only one', () => {
  const fault = (id: number): SimulationEvent => ({
    kind: 'fault-injected',
    fault: 'power',
    unhealthy: [id],
    recoveryMs: 1,
  });
  assertViolated(new SpuriousElectionChecker(), activated('n1', 1), activated('n1', 2));
  assertViolated(new SpuriousElectionChecker(), activated('n1', 1), fault(2), activated('n3', 2));
  assertViolated(
    new SpuriousElectionChecker(),
    activated('n1', 1),
    fault(1),
    activated('n2', 2),
    activated('n1', 3),
  );
});

suite('replica placement', () => {
  // Brokers 1 and 2 share a rack, as do 3 and 4, and 5 and 6.
  const nodes = [1, 2, 3, 4, 5, 6].map((id) => ({
    id,
    isBroker: true,
    isController: false,
    rack: `rack${Math.ceil(id / 2)}`,
  }));
  /** @param assignment one word per partition and one digit per replica */
  const check = (assignment: string): void => {
    const partitions = assignment.split(' ').map((word, index) => {
      const [leader = -1, ...followers] = word.split('').map(Number);
      return partitionLedBy(leader, followers, index);
    });
    assertHolds(new ReplicaPlacementChecker(nodes), published('n1', imageOf(1, TOPIC, ...partitions)));
  };

  test('may be uneven by a remainder', () => check('13 45 62 24 36'));

  for (const [title, assignment, message] of [
    ['two replicas in one rack', '13 56', /replicas 5,6, two of which share a rack/],
    ['leaders concentrated in one rack', '13 25', /2 preferred leaders on broker 1,2 but 0 on broker 3,4/],
    ['leaders concentrated on one broker', '13 45 62 14 36 52', /2 preferred leaders on broker 1 but 0/],
    ['replicas concentrated on one broker', '13 35 51 23 46 62', /3 replicas on broker 3 but 1 on broker 4/],
  ] as const)
    test(`must not have ${title}`, () => assert.throws(() => check(assignment), message));
});
