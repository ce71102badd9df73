import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createTopics } from '../controller/controller-harness.test.ts';
import { BatchView } from '../records/batch.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { Machine } from './controller-machine.test.ts';
import { expectErrors } from '../../test/harness/error-guard.ts';

const SEGMENT = '00000000000000000000.log';

/** Returns a machine whose controller created five topics and then stopped. */
function stopped(): Machine {
  const machine = new Machine();
  machine.start();
  machine.joinBroker();
  for (let i = 0; i < 5; i++) {
    machine.call(
      ApiKey.CREATE_TOPICS,
      createTopics([{ name: `t${i}`, numPartitions: 1, replicationFactor: 1 }]),
      7,
    );
  }
  machine.stop();
  return machine;
}

function write(machine: Machine, path: string, content: Buffer): void {
  let done = false;
  machine.disk.replaceFile(path, content, () => {
    done = true;
  });
  assert.ok(machine.clock.runUntilTrue(() => done));
}

/** Returns the byte position of each batch. */
function batchStarts(bytes: Buffer): number[] {
  const view = new BatchView();
  const starts: number[] = [];
  for (let at = 0; at < bytes.length; at += view.sizeBytes) {
    starts.push(at);
    view.at(bytes, at);
  }
  return starts;
}

function damaged(bytes: Buffer, position: number): Buffer {
  const copy = Buffer.from(bytes);
  copy[position] = (copy[position] as number) ^ 0x10;
  return copy;
}

test('a corrupt metadata log after a clean shutdown fails startup, is left untouched, and works once restored', () => {
  const machine = stopped();
  const path = `${machine.logPath}/${SEGMENT}`;
  const marker = `${machine.config.metadataLogDir}/.kafka_cleanshutdown`;
  const whole = machine.disk.readFile(path);
  write(machine, marker, Buffer.from('{"version":0,"brokerEpoch":7}'));
  for (const start of batchStarts(whole)) {
    const bad = damaged(whole, start + 70);
    write(machine, path, bad);
    for (const attempt of [1, 2]) {
      const problem = machine.tryStart();
      assert.equal(problem?.code, 'METADATA_CORRUPT', `attempt ${attempt}, batch at ${start}`);
      assert.ok(problem?.message.includes(path) && problem.message.includes('restore the file'));
      assert.deepEqual(machine.disk.readFile(path), bad);
      assert.equal(machine.disk.readFile(marker).toString(), '{"version":0,"brokerEpoch":7}');
    }
  }
  write(machine, path, whole.subarray(0, whole.length - 3));
  assert.equal(machine.tryStart()?.code, 'METADATA_CORRUPT');
  write(machine, path, whole);
  assert.equal(machine.start().image.topics.size, 5);
});

test('without a clean shutdown marker, the log is truncated at the first invalid batch', () => {
  const machine = stopped();
  const path = `${machine.logPath}/${SEGMENT}`;
  const whole = machine.disk.readFile(path);
  const last = batchStarts(whole).at(-1) as number;
  write(machine, path, damaged(whole, last + 70));
  assert.equal(machine.start().image.topics.size, 4);
});

test('a corrupt quorum-state either fails startup with its path or still yields a higher epoch than the log', () => {
  expectErrors('controller.activation_failed', 'controller.offline');
  const machine = stopped();
  const path = `${machine.logPath}/quorum-state`;
  const whole = machine.disk.readFile(path);
  let refused = 0;
  let epoch = 1;
  for (let position = 0; position < whole.length; position++) {
    for (const bad of [damaged(whole, position), whole.subarray(0, position)]) {
      write(machine, path, bad);
      const problem = machine.tryStart();
      if (problem !== null) {
        assert.ok(['METADATA_CORRUPT', 'METADATA_UNSUPPORTED'].includes(problem.code), bad.toString());
        assert.ok(problem.message.includes(machine.logPath), problem.message);
        refused++;
        continue;
      }
      const started = machine.driver?.epoch ?? 0;
      assert.ok(started > epoch, `epoch ${started} after ${epoch}: ${bad.toString()}`);
      epoch = Math.max(epoch, started < 1_000 ? started : epoch);
      assert.equal(machine.driver?.image.topics.size, 5);
      machine.stop();
    }
  }
  assert.ok(refused > whole.length, `only ${refused} files were rejected`);
});
