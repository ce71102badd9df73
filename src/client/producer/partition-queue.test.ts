import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PartitionQueue, type ProducerBatch } from './partition-queue.ts';

const LIMITS = { batchBytes: 100, lingerMs: 10, maxInFlight: 3 };
const RECORD = { key: null, value: Buffer.from('v'), timestampMs: 0 };

type Batch = ProducerBatch<Error>;

function createQueue(limits = LIMITS): PartitionQueue<Error> {
  return new PartitionQueue<Error>('t', 0, limits);
}

/** Appends `count` records that exactly fill one batch. */
function fill(queue: PartitionQueue<Error>, count: number, nowMs = 0): void {
  for (let i = 0; i < count; i++) queue.append(RECORD, LIMITS.batchBytes / count, nowMs, () => undefined);
}

/** Sends the head batch the way `ProducerSender` does. */
function send(queue: PartitionQueue<Error>, nowMs = 100): Batch {
  const batch = queue.peekSendable(nowMs, false);
  assert.ok(batch !== null);
  queue.prepareHead(batch, true);
  batch.bytes ??= Buffer.alloc(1);
  assert.equal(queue.takeHead(), batch);
  return batch;
}

/** Returns a queue whose first batch, of `count` records, has already been acknowledged. */
function queueAfterFirstBatch(count: number): PartitionQueue<Error> {
  const queue = createQueue();
  fill(queue, count);
  queue.complete(send(queue));
  return queue;
}

test('closes a batch when the next record does not fit, and lingers on an open batch', () => {
  const queue = createQueue();
  assert.equal(
    queue.append(RECORD, 60, 0, () => undefined),
    false,
  );
  assert.equal(queue.peekSendable(9, false), null);
  assert.ok(queue.peekSendable(9, true) !== null, 'flushing skips the linger time');
  assert.ok(queue.peekSendable(10, false) !== null);
  assert.equal(
    queue.append(RECORD, 60, 5, () => undefined),
    true,
  );
  assert.ok(queue.peekSendable(5, false) !== null, 'a closed batch does not linger');
  assert.equal(queue.size, 2);
});

test('assigns consecutive sequences on first send and limits the batches in flight', () => {
  const queue = queueAfterFirstBatch(5);
  for (let i = 0; i < 4; i++) fill(queue, 5);
  const batches = [send(queue), send(queue), send(queue)];
  assert.deepEqual(
    batches.map(({ baseSequence }) => baseSequence),
    [5, 10, 15],
  );
  assert.equal(queue.peekSendable(100, false), null);
  queue.complete(batches[0] as Batch);
  assert.equal(send(queue).baseSequence, 20);
});

test('sends nothing else while the first batch of a producer ID is in flight', () => {
  const queue = createQueue();
  for (let i = 0; i < 3; i++) fill(queue, 5);
  const first = send(queue);
  assert.equal(queue.peekSendable(100, false), null);
  queue.requeue(first, 0, false);
  assert.equal(send(queue), first);
  queue.complete(first);
  assert.deepEqual([send(queue).baseSequence, send(queue).baseSequence], [5, 10]);
});

test('a retried batch keeps its sequence and is not overtaken', () => {
  const queue = queueAfterFirstBatch(2);
  for (let i = 0; i < 4; i++) fill(queue, 2);
  const [a, b, c] = [send(queue), send(queue), send(queue)];
  queue.requeue(a, 0, true);
  assert.equal(queue.peekSendable(100, false), null, 'b and c are still in flight');
  assert.ok(queue.hasGapBefore(b));
  queue.requeue(c, 0, false);
  queue.requeue(b, 0, false);
  const first = send(queue);
  assert.equal(queue.peekSendable(100, false), null, 'a batch with an unknown outcome blocks further sends');
  queue.complete(first);
  const retried = [first, send(queue), send(queue)];
  assert.deepEqual(retried, [a, b, c]);
  assert.deepEqual(
    retried.map(({ baseSequence, attempts }) => [baseSequence, attempts]),
    [
      [2, 2],
      [4, 2],
      [6, 2],
    ],
  );
  assert.ok(!queue.hasGapBefore(a));
});

test('a retried batch waits for its backoff', () => {
  const queue = createQueue();
  fill(queue, 2);
  queue.requeue(send(queue), 500, false);
  assert.equal(queue.peekSendable(499, false), null);
  assert.ok(queue.peekSendable(500, false) !== null);
});

test('renumbers and rebuilds the batches after a permanently rejected one', () => {
  const queue = queueAfterFirstBatch(5);
  for (let i = 0; i < 4; i++) fill(queue, 5);
  const [a, b, c] = [send(queue), send(queue), send(queue)];
  queue.complete(a);
  queue.drop(b);
  assert.equal(queue.peekSendable(100, false), null, 'c is still in flight');
  queue.requeue(c, 0, false);
  assert.equal(c.baseSequence, 10);
  assert.equal(c.bytes, null);
  assert.equal(send(queue).baseSequence, 10);
  assert.equal(send(queue).baseSequence, 15);
});

test('reuses the sequence of a batch that is dropped before it is sent', () => {
  const queue = createQueue();
  fill(queue, 5);
  fill(queue, 5);
  const head = queue.peekSendable(0, false) as Batch;
  queue.prepareHead(head, true);
  queue.drop(head);
  assert.equal(send(queue).baseSequence, 0);
});

test('does not reuse the sequence of a dropped batch with an unknown outcome until sequences are reset', () => {
  const queue = createQueue();
  fill(queue, 5);
  fill(queue, 5);
  const a = send(queue);
  queue.requeue(a, 0, true);
  assert.deepEqual(queue.batchesWithUnknownOutcome(), [a]);
  queue.drop(a);
  const b = send(queue);
  assert.equal(b.baseSequence, 5);
  queue.requeue(b, 0, false);
  queue.resetSequences();
  assert.equal(send(queue).baseSequence, 0);
});
