import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { FrameBatch } from './frame-batch.ts';
import { FramePool } from './frame-pool.ts';
import { FrameReceiver } from './frame-receiver.ts';

function framed(frame: Buffer): Buffer {
  const prefix = Buffer.alloc(4);
  prefix.writeInt32BE(frame.length);
  return Buffer.concat([prefix, frame]);
}

test('reassembles frames in order for any chunking and credits, with memory proportional to the bytes received', async () => {
  const frame = fc.oneof(
    { weight: 5, arbitrary: fc.uint8Array({ maxLength: 30 }) },
    { weight: 1, arbitrary: fc.integer({ min: 0, max: 200_000 }).map((n) => new Uint8Array(n).fill(n)) },
  );
  const chunkings = fc.array(
    fc.record({ lengthBytes: fc.integer({ min: 1, max: 90_000 }), credits: fc.nat(3) }),
    {
      minLength: 1,
      maxLength: 40,
    },
  );
  await fc.assert(
    fc.property(fc.array(frame, { maxLength: 12 }), chunkings, (arrays, chunks) => {
      const frames = arrays.map((array) => Buffer.from(array));
      const stream = Buffer.concat(frames.map(framed));
      const receiver = new FrameReceiver(7, 200_000);
      const batch = new FrameBatch();
      batch.poisonAfterUse();
      const received: Buffer[] = [];
      const drain = (): void => {
        receiver.drainTo(batch);
        for (let i = 0; i < batch.count; i++) {
          assert.equal(batch.connection(i), 7);
          received.push(Buffer.from(batch.buffer(i).subarray(batch.start(i), batch.end(i))));
        }
        batch.clear();
      };
      let consumedBytes = 0;
      for (let position = 0, i = 0; position < stream.length; i++) {
        const { lengthBytes, credits } = chunks[i % chunks.length] as (typeof chunks)[0];
        receiver.push(Buffer.from(stream.subarray(position, position + lengthBytes)));
        position = Math.min(stream.length, position + lengthBytes);
        receiver.credits = credits;
        drain();
        consumedBytes = received.reduce((sum, bytes) => sum + bytes.length + 4, 0);
        const waitingBytes = position - consumedBytes;
        assert.ok(
          receiver.heldBytes <= 2 * waitingBytes + 64 * 1024,
          `holding ${receiver.heldBytes} bytes for ${waitingBytes} pending bytes`,
        );
      }
      receiver.credits = 100;
      drain();
      assert.deepEqual(received, frames);
      assert.equal(receiver.heldBytes, 0);
      assert.equal(receiver.incomplete, false);
    }),
  );
});

test('a frame can be retained only once and is inaccessible after the batch is cleared', () => {
  const batch = new FrameBatch();
  const shared = Buffer.from('abcdef');
  batch.add(1, shared, 0, 3, false);
  const retained = batch.retain(0);
  assert.throws(() => batch.retain(0), /already retained/);
  batch.clear();
  shared.fill(0);
  assert.equal(retained.toString(), 'abc');
  assert.throws(() => batch.buffer(0), /outside onFrames/);
});

test('frees the chunks that were copied entirely, and none that another frame may refer to', () => {
  const frames = [Buffer.alloc(10, 1), Buffer.alloc(200_000, 2), Buffer.alloc(10, 3)];
  const stream = Buffer.concat(frames.map(framed));
  const receiver = new FrameReceiver(7, 200_000, new FramePool(new VirtualClock()));
  const chunks = [0, 1, 2, 3].map(
    (i) => new Uint8Array(stream.subarray(i * 65_536, (i + 1) * 65_536)).buffer,
  );
  for (const chunk of chunks) receiver.push(Buffer.from(chunk));
  const batch = new FrameBatch();
  receiver.credits = frames.length;
  receiver.drainTo(batch);
  assert.deepEqual(
    frames.map((_, i) => batch.buffer(i).subarray(batch.start(i), batch.end(i))),
    frames,
  );
  assert.deepEqual(
    chunks.map(({ detached }) => detached),
    [false, true, true, false],
  );
});
