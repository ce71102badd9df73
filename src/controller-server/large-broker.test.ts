import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import { createTopics, registration } from '../controller/testing/controller-harness.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import {
  BROKER_REGISTRATION_VERSION,
  ControllerMachine,
  CREATE_TOPICS_VERSION,
} from './testing/controller-machine.ts';

/** More than two batches of changes. */
const PARTITIONS = 4200;

test('a broker with many partitions rejoins in batches, and its newest incarnation wins', () => {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker();
  const topics = createTopics([{ name: 't', numPartitions: PARTITIONS, replicationFactor: 1 }]);
  machine.call(ApiKey.CREATE_TOPICS, topics, CREATE_TOPICS_VERSION);
  machine.crash('process');
  machine.start();
  const leaderEpochs = (): Set<number> => {
    const partitions = machine.subscriber.image.topics.byName('t')?.partitions ?? [];
    return new Set([...partitions].map(([, { leaderEpoch }]) => leaderEpoch));
  };
  const older = machine.send(
    ApiKey.BROKER_REGISTRATION,
    registration(1, { incarnation: 2 }),
    BROKER_REGISTRATION_VERSION,
  );
  const brokerEpoch = machine.joinBroker(3);
  assert.equal(older.response?.errorCode, ErrorCode.REQUEST_TIMED_OUT);
  assert.equal(machine.subscriber.image.cluster.broker(1)?.epoch, brokerEpoch);
  const endMs = machine.clock.wallMs() + 1000;
  machine.clock.runUntilTrue(() => machine.clock.wallMs() >= endMs);
  // Every partition went offline in epoch 1, and got its leader back in epoch 2.
  assert.deepEqual(leaderEpochs(), new Set([2]));
  const offsets = machine.subscriber.images.map(({ provenance }) => provenance.offset);
  assert.ok(offsets.every((offset, i) => offset - (offsets[i - 1] ?? offset) < PARTITIONS / 2));
});
