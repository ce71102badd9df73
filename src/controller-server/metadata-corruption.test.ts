import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTopics } from '../controller/testing/controller-harness.ts';
import { BatchView } from '../records/batch.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { ControllerMachine, CREATE_TOPICS_VERSION } from './testing/controller-machine.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

const SEGMENT = '00000000000000000000.log';

/** Returns a machine whose controller created five topics and then stopped. */
function stoppedMachine(idleMs = 0): ControllerMachine {
  const machine = new ControllerMachine();
  machine.start();
  machine.joinBroker();
  for (let i = 0; i < 5; i++) {
    machine.call(
      ApiKey.CREATE_TOPICS,
      createTopics([{ name: `t${i}`, numPartitions: 1, replicationFactor: 1 }]),
      CREATE_TOPICS_VERSION,
    );
  }
  machine.clock.runFor(idleMs);
  machine.stop();
  return machine;
}

function write(machine: ControllerMachine, path: string, content: Buffer): void {
  let done = false;
  machine.disk.replaceFile(path, content, () => {
    done = true;
  });
  assert.ok(machine.clock.runUntilTrue(() => done));
}

/** Returns the byte position of each batch. */
function batchPositions(bytes: Buffer): number[] {
  const view = new BatchView();
  const starts: number[] = [];
  for (let position = 0; position < bytes.length; position += view.sizeBytes) {
    starts.push(position);
    view.moveTo(bytes, position);
  }
  return starts;
}

function withFlippedBit(bytes: Buffer, position: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[position] = (copy[position] as number) ^ 0x10;
  return copy;
}

test('a corrupt metadata log after a clean shutdown fails startup, is left untouched, and works once restored', () => {
  const machine = stoppedMachine();
  const path = `${machine.logPath}/${SEGMENT}`;
  const marker = `${machine.config.metadataLogDir}/.kafka_cleanshutdown`;
  const original = machine.disk.readFile(path);
  write(machine, marker, Buffer.from('{"version":0,"brokerEpoch":7}'));
  for (const start of batchPositions(original)) {
    // Byte 70 is in the records, which follow the 61-byte batch header.
    const corrupt = withFlippedBit(original, start + 70);
    write(machine, path, corrupt);
    for (const attempt of [1, 2]) {
      const error = machine.tryStart();
      assert.equal(error?.code, 'METADATA_CORRUPT', `attempt ${attempt}, batch at ${start}`);
      assert.ok(error?.message.includes(path) && error.message.includes('restore the file'));
      assert.deepEqual(machine.disk.readFile(path), corrupt);
      assert.equal(machine.disk.readFile(marker).toString(), '{"version":0,"brokerEpoch":7}');
    }
  }
  write(machine, path, original.subarray(0, original.length - 3));
  assert.equal(machine.tryStart()?.code, 'METADATA_CORRUPT');
  write(machine, path, original);
  assert.equal(machine.start().image.topics.size, 5);
});

test('without a clean shutdown marker, the log is truncated at the first invalid batch', () => {
  const machine = stoppedMachine();
  const path = `${machine.logPath}/${SEGMENT}`;
  const original = machine.disk.readFile(path);
  const last = batchPositions(original).at(-1) as number;
  // Corrupt the records of the last batch, which created the fifth topic.
  write(machine, path, withFlippedBit(original, last + 70));
  assert.equal(machine.start().image.topics.size, 4);
});

test('committed metadata that is corrupt or missing after a crash fails startup until the loss is accepted', () => {
  const machine = stoppedMachine(6000);
  const [path, checkpoint] = [`${machine.logPath}/${SEGMENT}`, `${machine.logPath}/committed-offset`];
  const original = machine.disk.readFile(path);
  const start = batchPositions(original).findLast(
    (position) => position < original.indexOf('\x03t3'),
  ) as number;
  for (const damaged of [withFlippedBit(original, start + 70), original.subarray(0, start)]) {
    write(machine, path, damaged);
    const error = machine.tryStart();
    assert.equal(error?.code, 'METADATA_CORRUPT');
    assert.ok(error?.message.includes(`remove ${checkpoint} to`), error?.message);
    assert.deepEqual(machine.disk.readFile(path), damaged);
  }
  machine.disk.remove(checkpoint);
  assert.equal(machine.start().image.topics.size, 3);
});

test('a corrupt quorum-state either fails startup with its path or still yields a higher epoch than the log', () => {
  expectErrors('controller.load_failed', 'controller.offline');
  const machine = stoppedMachine();
  const path = `${machine.logPath}/quorum-state`;
  const original = machine.disk.readFile(path);
  let rejected = 0;
  let epoch = 1;
  for (let position = 0; position < original.length; position++) {
    for (const corrupt of [withFlippedBit(original, position), original.subarray(0, position)]) {
      write(machine, path, corrupt);
      const error = machine.tryStart();
      if (error !== null) {
        assert.ok(['METADATA_CORRUPT', 'METADATA_UNSUPPORTED'].includes(error.code), corrupt.toString());
        assert.ok(error.message.includes(machine.logPath), error.message);
        rejected++;
        continue;
      }
      const newEpoch = machine.controller?.epoch ?? 0;
      assert.ok(newEpoch > epoch, `epoch ${newEpoch} after ${epoch}: ${corrupt.toString()}`);
      epoch = Math.max(epoch, newEpoch < 1_000 ? newEpoch : epoch);
      assert.equal(machine.controller?.image.topics.size, 5);
      machine.stop();
    }
  }
  assert.ok(rejected > original.length, `only ${rejected} files were rejected`);
});

test('a last data batch with a raised leader epoch is treated as corrupt', () => {
  const machine = stoppedMachine();
  const path = `${machine.logPath}/${SEGMENT}`;
  const marker = `${machine.config.metadataLogDir}/.kafka_cleanshutdown`;
  const original = machine.disk.readFile(path);
  write(machine, path, withFlippedBit(original, (batchPositions(original).at(-1) as number) + 15));
  write(machine, marker, Buffer.from('{"version":0,"brokerEpoch":7}'));
  for (const attempt of [1, 2]) assert.equal(machine.tryStart()?.code, 'METADATA_CORRUPT', `${attempt}`);
  machine.disk.remove(marker);
  assert.equal(machine.start().epoch, 2);
});

test('a last LEADER_CHANGE batch with another epoch than its record is treated as corrupt', () => {
  const machine = stoppedMachine();
  machine.start();
  machine.stop();
  const path = `${machine.logPath}/${SEGMENT}`;
  const original = machine.disk.readFile(path);
  const view = new BatchView();
  const start = batchPositions(original).findLast((at) => view.moveTo(original, at).isControl) as number;
  assert.equal(view.partitionLeaderEpoch, 2);
  const bytes = Buffer.from(original.subarray(0, start + view.sizeBytes));
  const marker = `${machine.config.metadataLogDir}/.kafka_cleanshutdown`;
  write(machine, marker, Buffer.from('{"version":0,"brokerEpoch":7}'));
  for (const epoch of [1, 3, 2]) {
    bytes.writeInt32BE(epoch, start + 12);
    write(machine, path, bytes);
    assert.equal(machine.tryStart()?.code, epoch === 2 ? undefined : 'METADATA_CORRUPT');
  }
});

test('a batch of an earlier epoch between two of the current one is never relabeled', () => {
  const machine = stoppedMachine();
  machine.start();
  for (const name of ['a', 'b', 'c']) {
    const request = createTopics([{ name, numPartitions: 1, replicationFactor: 1 }]);
    machine.call(ApiKey.CREATE_TOPICS, request, CREATE_TOPICS_VERSION);
  }
  machine.clock.runFor(6000);
  machine.stop();
  const path = `${machine.logPath}/${SEGMENT}`;
  const bytes = Buffer.from(machine.disk.readFile(path));
  const view = new BatchView();
  const starts = batchPositions(bytes).filter((at) => view.moveTo(bytes, at).partitionLeaderEpoch === 2);
  assert.ok(starts.length >= 4);
  // A batch that is left over from an undone truncation looks the same.
  bytes.writeInt32BE(1, (starts[2] as number) + 12);
  write(machine, path, bytes);
  assert.equal(machine.tryStart()?.code, 'METADATA_CORRUPT');
  machine.disk.remove(`${machine.logPath}/committed-offset`);
  assert.equal(machine.start().image.topics.size, 6);
});
