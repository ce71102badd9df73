import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds } from '../../test/harness/rounds.ts';
import { ErrorCode } from '../base/errors.ts';
import { Random } from '../base/random.ts';
import { createTopics } from '../controller/testing/controller-harness.ts';
import { type AnyControllerRequest, RandomRequests } from '../controller/testing/random-requests.ts';
import type { Uuid } from '../base/uuid.ts';
import type { ControllerApis } from '../metadata/channel/controller-apis.ts';
import type { MetadataImage } from '../metadata/metadata-image.ts';
import { MetadataDelta } from '../metadata/metadata-delta.ts';
import { PortableCompute } from '../io/node/portable/compute.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import { BatchView } from '../records/batch.ts';
import { decodeControlRecord } from '../records/control-records.ts';
import { readRecords } from '../records/reader.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { RECLAIM_DELAY_MS } from './quorum-controller.ts';
import { encodeSnapshotBatches } from '../quorum/snapshots/snapshot-format.ts';
import {
  BROKER_HEARTBEAT_VERSION,
  contentOf,
  ControllerMachine,
  CREATE_TOPICS_VERSION,
} from './testing/controller-machine.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

const createTopicRequest = (name: string) => createTopics([{ name, numPartitions: 1, replicationFactor: 1 }]);

/** Describes each batch of the metadata log in one line. */
function describeBatches(machine: ControllerMachine): string[] {
  const bytes = machine.disk.readFile(`${machine.logPath}/00000000000000000000.log`);
  const lines: string[] = [];
  const view = new BatchView();
  for (let position = 0; position < bytes.length; position += view.sizeBytes) {
    view.moveTo(bytes, position);
    const [first] = readRecords(bytes, position);
    const control = view.isControl
      ? ` ${JSON.stringify(decodeControlRecord(first?.key ?? null, first?.value ?? null))}`
      : '';
    lines.push(`${view.baseOffset}+${view.recordCount} e${view.partitionLeaderEpoch}${control}`);
  }
  return lines;
}

test('the first startup writes the same files as Kafka: leader change, bootstrap records, quorum-state and bootstrap.checkpoint', () => {
  const machine = new ControllerMachine();
  const controller = machine.start();
  assert.equal(controller.state, 'leading');
  assert.deepEqual(describeBatches(machine), [
    '0+1 e1 {"type":"LEADER_CHANGE","leaderId":1,"voterIds":[1],"grantingVoterIds":[1],"leaderEpoch":1}',
    '1+9 e1',
  ]);
  assert.equal(controller.committedEndOffset, 10);
  assert.equal(machine.subscriber.image.features.metadataVersion, 33);
  assert.deepEqual(machine.subscriber.image.provenance.offset, 9);
  assert.equal(
    machine.disk.readFile(`${machine.logPath}/quorum-state`).toString(),
    '{"clusterId":"","leaderId":1,"leaderEpoch":1,"votedId":1,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}',
  );
  assert.ok(machine.disk.exists(`${machine.config.metadataLogDir}/bootstrap.checkpoint`));
});

test('every startup begins a new epoch, and a late subscriber receives the full image', () => {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker();
  machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  const before = contentOf(machine.subscriber.image);
  machine.stop();
  const controller = machine.start();
  assert.equal(controller.epoch, 2);
  assert.match(describeBatches(machine).at(-1) as string, /^\d+\+1 e2 .*LEADER_CHANGE/);
  const { records } = before as { records: unknown };
  assert.deepEqual([...machine.subscriber.image.toRecords()], records);
  for (let i = 0; i < 10; i++)
    machine.call(ApiKey.CREATE_TOPICS, createTopicRequest(`b${i}`), CREATE_TOPICS_VERSION);
  let lateImage: unknown = null;
  controller.subscribe({
    onMetadata: (delta, image) => {
      assert.equal(lateImage, null);
      assert.equal(delta.image.topics.size, 0);
      assert.equal(delta.topics?.changedTopics.size, 11);
      lateImage = contentOf(image);
    },
  });
  assert.deepEqual(lateImage, contentOf(machine.subscriber.image));
  machine.stop();
});

test('a response is sent only after its records are flushed and published', () => {
  const machine = new ControllerMachine();
  const controller = machine.start();
  machine.joinBroker();
  const outcome = machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  assert.equal(controller.image.topics.size, 1, 'the next request must see the uncommitted topic');
  while (outcome.errorCode === null) {
    // Offsets 0 to 11 hold the leader change, the bootstrap records, and the broker's registration and
    // unfencing. The topic's records start at 12.
    assert.equal(machine.subscriber.image.topics.size, controller.committedEndOffset > 12 ? 1 : 0);
    assert.ok(machine.clock.step());
  }
  assert.equal(outcome.errorCode, ErrorCode.NONE);
  assert.equal(machine.subscriber.image.topics.size, 1);
});

test('requests that arrive in the same event loop iteration are committed in at most two flushes', () => {
  const machine = new ControllerMachine();
  const controller = machine.start();
  machine.joinBroker();
  let flushes = 0;
  const allCompleted = () =>
    machine.clock.runUntilTrue(() => outcomes.every(({ errorCode }) => errorCode !== null));
  const before = machine.subscriber.calls;
  let committed = controller.committedEndOffset;
  const outcomes = Array.from({ length: 20 }, (_, i) =>
    machine.send(ApiKey.CREATE_TOPICS, createTopicRequest(`t${i}`), CREATE_TOPICS_VERSION),
  );
  machine.clock.runUntilTrue(() => {
    if (controller.committedEndOffset !== committed) flushes++;
    committed = controller.committedEndOffset;
    return outcomes.every(({ errorCode }) => errorCode !== null);
  });
  assert.ok(allCompleted());
  assert.ok(flushes <= 2, `${flushes} flushes for 20 requests`);
  assert.equal(machine.subscriber.calls - before, 20);
  assert.equal(machine.subscriber.image.topics.size, 20);
});

test('a request that changes nothing waits until the state it read is committed', () => {
  const machine = new ControllerMachine();
  const controller = machine.start();
  machine.joinBroker();
  const created = machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  const duplicate = machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  const order: string[] = [];
  machine.clock.runUntilTrue(() => {
    if (created.errorCode !== null && !order.includes('created')) order.push('created');
    if (duplicate.errorCode !== null && !order.includes('again')) order.push('again');
    return order.length === 2;
  });
  assert.deepEqual(order, ['created', 'again']);
  assert.equal(duplicate.response?.topics[0]?.errorCode, ErrorCode.TOPIC_ALREADY_EXISTS);
  assert.equal(controller.committedEndOffset, controller.image.provenance.offset + 1);
});

test('an idle controller fences a broker whose session expires', () => {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker();
  machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  assert.equal(machine.subscriber.image.cluster.isUnfenced(1), true);
  // The default session timeout is 9 seconds.
  machine.clock.runFor(8900);
  assert.equal(machine.subscriber.image.cluster.isUnfenced(1), true);
  machine.clock.runFor(200);
  assert.equal(machine.subscriber.image.cluster.isUnfenced(1), false);
  assert.equal(machine.subscriber.image.topics.byName('a')?.partition(0)?.leader, -1);
});

test('a heartbeat queued behind a large request extends the session as soon as it arrives', () => {
  const machine = new ControllerMachine();
  const controller = machine.start();
  const { clock } = machine;
  const brokerEpoch = machine.joinBroker();
  const heartbeat = { brokerId: 1, brokerEpoch, currentMetadataOffset: brokerEpoch, offlineLogDirs: [] };
  // A disconnected broker's session expires after 3 seconds. The queue order at that time is the large
  // request, the session expiry check, and the heartbeat.
  const expiryMs = clock.monotonicMs() + 3000;
  const large = createTopics([{ name: 'large', numPartitions: 5000, replicationFactor: 1 }]);
  clock.schedule(expiryMs, () => machine.send(ApiKey.CREATE_TOPICS, large, CREATE_TOPICS_VERSION));
  controller.onBrokerLost(1, brokerEpoch);
  clock.schedule(expiryMs, () =>
    machine.send(
      ApiKey.BROKER_HEARTBEAT,
      { ...heartbeat, wantFence: false, wantShutDown: false, cordonedLogDirs: null },
      BROKER_HEARTBEAT_VERSION,
    ),
  );
  clock.runFor(4000);
  assert.equal(controller.timedOutHeartbeats, 0);
});

test('a colocated broker can re-register without waiting for its previous session to expire', () => {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker(1);
  machine.crash('process');
  machine.start();
  assert.notEqual(machine.joinBroker(2), -1);
  assert.equal(machine.subscriber.image.cluster.isUnfenced(1), true);
});

test('on a full disk the controller rolls back, returns NOT_CONTROLLER, and leads a new epoch once space is available', () => {
  expectErrors('log.append_failed');
  const machine = new ControllerMachine();
  const controller = machine.start();
  machine.joinBroker();
  machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  const committed = contentOf(controller.image);
  machine.disk.capacityBytes = 0;
  const [first, second] = [
    machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('b'), CREATE_TOPICS_VERSION),
    machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('c'), CREATE_TOPICS_VERSION),
  ];
  machine.clock.runUntilTrue(() => first.errorCode !== null && second.errorCode !== null);
  assert.deepEqual([first.errorCode, second.errorCode], [ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_CONTROLLER]);
  assert.equal(controller.state, 'resigned');
  assert.deepEqual(contentOf(controller.image), committed);
  controller.checkInvariants();
  assert.equal(
    machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('d'), CREATE_TOPICS_VERSION).errorCode,
    ErrorCode.NOT_CONTROLLER,
  );
  machine.clock.runFor(5 * RECLAIM_DELAY_MS);
  assert.notEqual(controller.state, 'leading');
  machine.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  assert.ok(machine.clock.runUntilTrue(() => controller.state === 'leading', 3 * RECLAIM_DELAY_MS));
  assert.ok(controller.epoch > 1);
  assert.equal(
    machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('b'), CREATE_TOPICS_VERSION).errorCode,
    ErrorCode.NONE,
  );
  assert.deepEqual([...machine.subscriber.image.topics.all()].map(({ name }) => name).sort(), ['a', 'b']);
  assert.deepEqual(contentOf(machine.subscriber.image), contentOf(controller.image));
});

test('a failed flush takes the controller offline permanently', () => {
  expectErrors('controller.offline');
  const machine = new ControllerMachine();
  const controller = machine.start();
  machine.joinBroker();
  const removeFault = machine.disk.faults.add({ operation: 'flush', pathPrefix: machine.logPath });
  assert.equal(
    machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION).errorCode,
    ErrorCode.KAFKA_STORAGE_ERROR,
  );
  removeFault();
  assert.equal(controller.state, 'offline');
  assert.equal(controller.image.topics.size, 0);
  machine.clock.runFor(60_000);
  assert.equal(controller.state, 'offline');
  assert.equal(
    machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('b'), CREATE_TOPICS_VERSION).errorCode,
    ErrorCode.KAFKA_STORAGE_ERROR,
  );
  machine.stop();
});

test('startup on a full disk fails with DISK_FAILED and can be retried', () => {
  expectErrors('metadata.log_close_failed');
  const machine = new ControllerMachine();
  machine.start();
  machine.stop();
  const removeFault = machine.disk.faults.add({ operation: 'append', code: 'ENOSPC' });
  assert.equal(machine.tryStart()?.code, 'DISK_FAILED');
  removeFault();
  assert.equal(machine.tryStart(), null);
});

test('startup rejects a quorum-state that is corrupt or lists other voters', () => {
  expectErrors('controller.load_failed', 'controller.offline');
  const machine = new ControllerMachine();
  machine.start();
  machine.stop();
  const path = `${machine.logPath}/quorum-state`;
  const write = (content: string) => {
    let done = false;
    machine.disk.replaceFile(path, Buffer.from(content), () => {
      done = true;
    });
    machine.clock.runUntilTrue(() => done);
  };
  write(
    '{"clusterId":"","leaderId":-1,"leaderEpoch":5,"votedId":2,"appliedOffset":0,"currentVoters":[{"voterId":1},{"voterId":2}],"data_version":0}',
  );
  assert.match(machine.tryStart()?.message ?? '', /other voters \(2\)/);
  write('{}');
  assert.equal(machine.tryStart()?.code, 'METADATA_CORRUPT');
  write(
    '{"clusterId":"","leaderId":-1,"leaderEpoch":5,"votedId":2,"appliedOffset":0,"currentVoters":[{"voterId":1}],"data_version":0}',
  );
  assert.equal(machine.start().epoch, 6, 'the new epoch must exceed the persisted epoch');
});

test('a node formatted as the sole dynamic voter becomes the leader only if its directory id matches', () => {
  expectErrors('controller.load_failed', 'controller.offline');
  const machine = new ControllerMachine();
  machine.start();
  const { directoryId } = machine.directory as LogDirectory;
  machine.stop();
  const write = (name: string, content: Buffer) => {
    let done = false;
    machine.disk.replaceFile(`${machine.logPath}/${name}`, content, () => {
      done = true;
    });
    machine.clock.runUntilTrue(() => done);
  };
  const format = (voterDirectoryId: Uuid) => {
    const voter = {
      voterId: 1,
      voterDirectoryId,
      endpoints: [],
      minSupportedVersion: 0,
      maxSupportedVersion: 1,
    };
    const preamble = { lastContainedLogTimestampMs: 0, kraftVersion: 1, voters: [voter] };
    const batches = encodeSnapshotBatches(preamble, [], { epoch: 0, nowMs: 0 }, new PortableCompute());
    write('00000000000000000000-0000000000.checkpoint', Buffer.concat([...batches]));
  };
  format('AQIDBAUGBwgJCgsMDQ4PEA');
  assert.match(machine.tryStart()?.message ?? '', /directory ID other than/);
  format(directoryId);
  const controller = machine.start();
  const state = machine.disk.readFile(`${machine.logPath}/quorum-state`).toString();
  assert.equal(
    state,
    `{"leaderId":1,"leaderEpoch":${controller.epoch},"votedId":1,"votedDirectoryId":"${directoryId}","data_version":1}`,
  );
  machine.joinBroker();
  assert.equal(
    machine.call(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION).errorCode,
    ErrorCode.NONE,
  );
  const { epoch } = controller;
  machine.stop();
  assert.equal(machine.start().epoch, epoch + 1);
  assert.equal(machine.subscriber.image.topics.size, 1);
});

test('a request that is pending when the controller closes gets NOT_CONTROLLER', () => {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker();
  const outcome = machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('a'), CREATE_TOPICS_VERSION);
  machine.stop();
  assert.equal(outcome.errorCode, ErrorCode.NOT_CONTROLLER);
});

/** Returns the ids of the topics that a request may delete. */
function topicsDeletedBy(request: AnyControllerRequest, image: MetadataImage): Uuid[] {
  if (request.apiKey !== ApiKey.DELETE_TOPICS) return [];
  return request.body.topics.map(({ name, topicId }) =>
    name === null ? topicId : (image.topics.byName(name)?.id ?? topicId),
  );
}

/** Returns the ids of the topics that a response reports as created. */
function topicsCreatedBy({ request, outcome }: SentRequest): Uuid[] {
  if (
    request.apiKey !== ApiKey.CREATE_TOPICS ||
    request.body.validateOnly ||
    outcome.errorCode !== ErrorCode.NONE
  )
    return [];
  const { topics } = outcome.response as ControllerApis[typeof ApiKey.CREATE_TOPICS]['response'];
  return topics.filter(({ errorCode }) => errorCode === ErrorCode.NONE).map(({ topicId }) => topicId as Uuid);
}

interface SentRequest {
  readonly request: AnyControllerRequest;
  readonly outcome: { readonly errorCode: number | null; readonly response: unknown };
}

test('acknowledged changes survive every crash, and a restart recovers a state that the log contained', () => {
  let restarts = 0;
  for (let seed = 1; seed <= rounds(25); seed++) {
    const random = new Random(seed);
    const machine = new ControllerMachine({
      seed,
      configs: { 'internal.metadata.log.segment.bytes': '4000' },
    });
    const requests = new RandomRequests(random.fork());
    const maybeDeleted = new Set<Uuid>();
    const states = new Map<number, unknown>();
    for (let incarnation = 0; incarnation < 4; incarnation++) {
      const controller = machine.start();
      const sent: SentRequest[] = [];
      for (let i = 0; i < 40; i++) {
        states.set(controller.image.provenance.offset, [...controller.image.toRecords()]);
        const request = requests.next(controller.image);
        for (const id of topicsDeletedBy(request, controller.image)) maybeDeleted.add(id);
        sent.push({
          request,
          outcome: machine.send(request.apiKey, request.body, request.apiVersion),
        });
        states.set(controller.image.provenance.offset, [...controller.image.toRecords()]);
        machine.clock.runFor(random.below(8));
        controller.checkInvariants();
      }
      const committedOffset = machine.subscriber.image.provenance.offset;
      machine.crash(random.chance(0.5) ? 'power' : 'process');

      machine.start();
      const { first, image } = machine.subscriber;
      assert.ok(
        first !== null && first.provenance.offset >= committedOffset,
        `seed ${seed}: committed records were lost`,
      );
      const expected = states.get(first.provenance.offset);
      assert.ok(expected !== undefined, `seed ${seed}: a batch was partially replayed`);
      assert.deepEqual([...first.toRecords()], expected, `seed ${seed}: offset ${first.provenance.offset}`);
      for (const id of sent.flatMap(topicsCreatedBy)) {
        assert.ok(
          image.topics.byId(id) !== undefined || maybeDeleted.has(id),
          `seed ${seed}: topic ${id} was lost`,
        );
      }
      const rebuilt = MetadataDelta.fromEmpty(image).apply(image.provenance);
      assert.deepEqual(
        contentOf(rebuilt),
        contentOf(image),
        `seed ${seed}: the image rebuilt from scratch differs`,
      );
      machine.controller?.checkInvariants();
      machine.stop();
      restarts++;
    }
  }
  assert.equal(restarts, 4 * rounds(25));
});

test('acknowledged changes survive write failures, and the state, the published image and the log converge', () => {
  expectErrors('log.append_failed');
  let resignations = 0;
  for (let seed = 1; seed <= rounds(20); seed++) {
    const random = new Random(seed);
    const machine = new ControllerMachine({ seed });
    const requests = new RandomRequests(random.fork());
    const controller = machine.start();
    const maybeDeleted = new Set<Uuid>();
    const sent: SentRequest[] = [];
    for (let i = 0; i < 80; i++) {
      if (random.chance(0.05)) machine.disk.faults.add({ operation: 'append', code: 'ENOSPC', times: 1 });
      const request = requests.next(controller.image);
      for (const id of topicsDeletedBy(request, controller.image)) maybeDeleted.add(id);
      sent.push({ request, outcome: machine.send(request.apiKey, request.body, request.apiVersion) });
      machine.clock.runFor(random.below(8));
      if (controller.state === 'resigned' && random.chance(0.5)) machine.clock.runFor(RECLAIM_DELAY_MS);
      controller.checkInvariants();
    }
    machine.disk.faults.clear();
    machine.clock.runFor(2 * RECLAIM_DELAY_MS);
    assert.equal(controller.state, 'leading');
    resignations += controller.epoch - 1;
    assert.deepEqual(contentOf(machine.subscriber.image), contentOf(controller.image), `seed ${seed}`);
    for (const { outcome } of sent)
      assert.ok(
        outcome.errorCode === ErrorCode.NONE || outcome.errorCode === ErrorCode.NOT_CONTROLLER,
        `seed ${seed}`,
      );
    for (const id of sent.flatMap(topicsCreatedBy)) {
      assert.ok(
        controller.image.topics.byId(id) !== undefined || maybeDeleted.has(id),
        `seed ${seed}: topic ${id} was lost`,
      );
    }
    const before = [...controller.image.toRecords()];
    machine.stop();
    machine.start();
    assert.deepEqual([...(machine.subscriber.first?.toRecords() ?? [])], before, `seed ${seed}`);
  }
  assert.ok(resignations > rounds(20), 'too few writes failed');
});

test('replaying the log from disk yields the same state as replaying at append time', () => {
  for (let seed = 1; seed <= rounds(15); seed++) {
    const machine = new ControllerMachine({ seed, disk: { latency: 'inline' } });
    const requests = new RandomRequests(new Random(seed));
    const controller = machine.start();
    for (let i = 0; i < 120; i++) {
      const request = requests.next(controller.image);
      machine.call(request.apiKey, request.body, request.apiVersion);
    }
    const before = [...machine.subscriber.image.toRecords()];
    assert.deepEqual([...controller.image.toRecords()], before);
    machine.stop();
    machine.start();
    assert.deepEqual([...(machine.subscriber.first?.toRecords() ?? [])], before, `seed ${seed}`);
  }
});

test('a large topic is created in steps: queued requests see the result, and all fail if leadership is lost', () => {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker();
  const createLargeTopicRequest = (name: string) =>
    createTopics([{ name, numPartitions: 5_000, replicationFactor: 1 }]);
  const created = machine.send(ApiKey.CREATE_TOPICS, createLargeTopicRequest('many'), CREATE_TOPICS_VERSION);
  const duplicate = machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('many'), CREATE_TOPICS_VERSION);
  assert.equal(machine.controller?.image.topics.size, 0, 'the creation must not complete synchronously');
  assert.ok(machine.clock.runUntilTrue(() => duplicate.errorCode !== null));
  assert.equal(created.response?.topics[0]?.errorCode, ErrorCode.NONE);
  assert.equal(duplicate.response?.topics[0]?.errorCode, ErrorCode.TOPIC_ALREADY_EXISTS);
  assert.equal(machine.subscriber.image.topics.byName('many')?.partitionCount, 5_000);
  assert.match(
    describeBatches(machine).at(-1) as string,
    /^\d+\+5001 e1$/,
    'the topic must be created in a single atomic batch',
  );
  const lost = machine.send(ApiKey.CREATE_TOPICS, createLargeTopicRequest('lost'), CREATE_TOPICS_VERSION);
  const waiting = machine.send(ApiKey.CREATE_TOPICS, createTopicRequest('waiting'), CREATE_TOPICS_VERSION);
  machine.stop();
  assert.ok(machine.clock.runUntilTrue(() => waiting.errorCode !== null));
  assert.deepEqual([lost.errorCode, waiting.errorCode], [ErrorCode.NOT_CONTROLLER, ErrorCode.NOT_CONTROLLER]);
});
