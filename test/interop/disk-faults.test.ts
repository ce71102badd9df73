// Injects disk faults into a running broker. Clients must get Kafka's error code, the failure must be logged
// once, no acknowledged record may be lost, and partitions on other disks must stay available.
import assert from 'node:assert/strict';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { toolOrSkip } from '../harness/environment.ts';
import { expectErrors } from '../harness/error-guard.ts';
import { FaultBench } from '../harness/fault-bench.ts';
import { FaultInjection } from '../harness/fault-injection.ts';
import { type FragileDisk, mountFragileDisk, mountSmallDisk } from '../harness/mounts.ts';
import { eventually } from '../harness/wait.ts';

expectErrors(/\b(ENOSPC|EIO|EROFS|ENOENT)\b/, 'replica.unrepairable');

const WRITES = 'write,writev,pwrite64,pwritev,pwritev2';
const { KAFKA_STORAGE_ERROR, NONE } = ErrorCode;
const MEGABYTE = 1 << 20;

function injected(
  t: TestContext,
  bench: FaultBench,
  fault: { calls: string; what: string; paths?: readonly string[] },
): Promise<FaultInjection> | null {
  const strace = toolOrSkip(t, 'strace');
  if (strace === null) return null;
  const injection = FaultInjection.attach(strace, bench.broker.pid, fault);
  t.after(async () => (await injection).lift());
  return injection;
}

test('a full disk rejects writes, stays readable and accepts writes again once space is freed', async (t) => {
  let unmount: (() => void) | null = null;
  const bench = await FaultBench.start(t, (parent) => {
    unmount = mountSmallDisk(t, join(parent, 'a'), 16);
    return () => unmount?.();
  });
  if (unmount === null) return;
  await bench.createTopic();
  const [full, other] = bench.directories;
  const ballast = join(full, 'ballast');
  writeFileSync(ballast, Buffer.alloc(8 * MEGABYTE));
  const partition = bench.partitionIn(full);
  // The value spans many pages, so the last write succeeds partially before the kernel reports ENOSPC.
  const value = 'x'.repeat(700_000);
  let refused = 0;
  for (let i = 0; i < 40 && refused < 3; i++) {
    const { errorCode } = await bench.produce(partition, value);
    if (errorCode === NONE) continue;
    assert.equal(errorCode, KAFKA_STORAGE_ERROR);
    refused++;
  }
  assert.equal(refused, 3);
  await bench.checkAcknowledged(partition);
  await bench.mustProduce(bench.partitionIn(other), 'other disk');
  rmSync(ballast);
  await bench.untilWritable(partition);
  await bench.mustProduce(partition, value);
  await bench.checkAcknowledged(partition);
  await bench.restart();
  await bench.checkAcknowledged(partition);
  await bench.checkAcknowledged(bench.partitionIn(other));
});

test('a full metadata disk rejects metadata changes until space is freed', async (t) => {
  let unmount: (() => void) | null = null;
  const bench = await FaultBench.start(t, (parent) => {
    unmount = mountSmallDisk(t, join(parent, 'metadata'), 4);
    return () => unmount?.();
  });
  if (unmount === null) return;
  await bench.createTopic();
  const ballast = join(bench.directories[0], '..', 'metadata', 'ballast');
  assert.throws(() => writeFileSync(ballast, Buffer.alloc(8 * MEGABYTE)), { code: 'ENOSPC' });
  // Needs more metadata records than fit in the last allocated page of the log.
  await assert.rejects(bench.makeTopic('later', 80), { errorCode: ErrorCode.NOT_CONTROLLER });
  // The response may arrive before the log line, which is read from a separate pipe.
  await eventually('the write failure is logged', () => bench.lines('metadata.log_write_failed').length > 0, {
    timeoutMs: 5_000,
  });
  await bench.mustProduce(0, 'during the fault');
  rmSync(ballast);
  await eventually(
    'topic creation succeeds again',
    () =>
      bench.makeTopic('later', 80).then(
        () => true,
        () => false,
      ),
    { timeoutMs: 20_000, intervalMs: 200 },
  );
  await bench.mustProduce(1, 'after the fault');
  await bench.restart();
  await bench.checkAcknowledged(0);
  await bench.checkAcknowledged(1);
});

test('a file system that becomes read-only rejects writes and keeps all acknowledged records after repair', async (t) => {
  let disk: FragileDisk | null = null;
  const bench = await FaultBench.start(t, (parent) => {
    disk = mountFragileDisk(t, join(parent, 'a'), 32);
    return () => disk?.unmount();
  });
  const fragile = disk as FragileDisk | null;
  if (fragile === null) return;
  // Flush every record, because this fault discards unflushed data like a power failure.
  await bench.createTopic({ 'flush.messages': '1' });
  const [bad, good] = bench.directories;
  const partition = bench.partitionIn(bad);
  const goodPartition = bench.partitionIn(good);
  for (let i = 0; i < 5; i++) await bench.mustProduce(partition, `before ${i}`);
  fragile.turnReadOnly();
  for (let i = 0; i < 3; i++) {
    assert.equal((await bench.produce(partition, `rejected ${i}`)).errorCode, KAFKA_STORAGE_ERROR);
    await bench.mustProduce(goodPartition, `good ${i}`);
  }
  await eventually(
    'the failure is logged and the partition has no leader',
    async () => {
      const [line] = bench.lines('log_dir.failed');
      return line?.includes('EROFS') === true && (await bench.leaderOf(partition)) === -1;
    },
    { timeoutMs: 15_000 },
  );
  await bench.broker.kill();
  fragile.repair();
  await bench.restart();
  await bench.untilWritable(partition);
  await bench.checkAcknowledged(partition);
  await bench.checkAcknowledged(goodPartition);
});

test('an idle broker exits when both log directories become read-only', async (t) => {
  const disks: FragileDisk[] = [];
  const bench = await FaultBench.start(t, (parent) => {
    for (const name of ['a', 'b']) {
      const disk = mountFragileDisk(t, join(parent, name), 32);
      if (disk !== null) disks.push(disk);
    }
    return () => disks.forEach((disk) => disk.unmount());
  });
  const [first, second] = disks;
  if (first === undefined || second === undefined) return;
  first.turnReadOnly();
  await eventually('the first directory is offline', () => bench.lines('log_dir.failed').length > 0, {
    timeoutMs: 15_000,
  });
  assert.equal(bench.broker.running, true);
  second.turnReadOnly();
  assert.deepEqual(await bench.broker.waitEnd(15_000), { code: 1, signal: null });
  assert.match(bench.broker.lines.join('\n'), /All log directories have failed/);
  for (const disk of disks) disk.repair();
});

test('a failed write returns KAFKA_STORAGE_ERROR, loses no data and does not affect other directories', async (t) => {
  const bench = await FaultBench.start(t);
  await bench.createTopic();
  const [bad, good] = bench.directories;
  const partition = bench.partitionIn(bad);
  for (let i = 0; i < 5; i++) await bench.mustProduce(partition, `before ${i}`);
  for (const code of ['EIO', 'EROFS']) {
    const injection = await injected(t, bench, {
      calls: WRITES,
      what: `error=${code}`,
      paths: [bench.logFile(bad)],
    });
    if (injection === null) return;
    for (let i = 0; i < 3; i++) {
      assert.equal((await bench.produce(partition, `rejected ${i}`)).errorCode, KAFKA_STORAGE_ERROR);
      await bench.mustProduce(bench.partitionIn(good), `good ${code} ${i}`);
    }
    await injection.lift();
    await bench.restart();
    await bench.checkAcknowledged(partition);
    await bench.untilWritable(partition);
  }
  await bench.checkAcknowledged(bench.partitionIn(good));
});

test('a failed flush takes only the affected directory offline until the broker restarts', async (t) => {
  const bench = await FaultBench.start(t);
  await bench.createTopic({ 'flush.messages': '1' });
  const [bad, good] = bench.directories;
  const partition = bench.partitionIn(bad);
  await bench.mustProduce(partition, 'before');
  const injection = await injected(t, bench, {
    calls: 'fdatasync,fsync',
    what: 'error=EIO:when=1',
    paths: [bench.logFile(bad)],
  });
  if (injection === null) return;
  assert.equal((await bench.produce(partition, 'not durable')).errorCode, KAFKA_STORAGE_ERROR);
  await injection.lift();
  // A failed flush is never retried, because the state of the data on the device is unknown.
  await eventually(
    'the partition has no leader',
    async () => (await bench.leaderOf(partition)) === -1 && bench.lines('log_dir.failed').length > 0,
    { timeoutMs: 15_000 },
  );
  assert.equal((await bench.produce(partition, 'still offline')).errorCode, KAFKA_STORAGE_ERROR);
  await bench.checkAcknowledged(bench.partitionIn(good));
  await bench.mustProduce(bench.partitionIn(good), 'good');
  assert.equal(bench.lines('log_dir.failed').length, 1);
  await bench.restart();
  await bench.untilWritable(partition);
  await bench.checkAcknowledged(partition);
  await bench.checkAcknowledged(bench.partitionIn(good));
});

test('a failed read closes the connection, and a client that reconnects reads every record', async (t) => {
  const bench = await FaultBench.start(t);
  await bench.createTopic();
  for (let i = 0; i < 20; i++) await bench.mustProduce(0, `${i} ${'y'.repeat(100_000)}`);
  // With other connections active, sending 1 MiB takes 16 calls. The failure interval must let a full
  // response through.
  const injection = await injected(t, bench, { calls: 'sendfile', what: 'error=EIO:when=2+25' });
  if (injection === null) return;
  await bench.checkAcknowledged(0);
  await injection.lift();
  await bench.checkAcknowledged(0);
  await bench.mustProduce(0, 'after');
});

test('a slow disk delays only the partitions stored on it', async (t) => {
  // Mount a separate device, because I/O threads are allocated per device.
  let unmount: (() => void) | null = null;
  const bench = await FaultBench.start(t, (parent) => {
    unmount = mountSmallDisk(t, join(parent, 'a'), 64);
    return () => unmount?.();
  });
  if (unmount === null) return;
  await bench.createTopic({ 'flush.messages': '1' });
  const [slow, fast] = bench.directories;
  const slowPartition = bench.partitionIn(slow);
  const fastPartition = bench.partitionIn(fast);
  await bench.mustProduce(slowPartition, 'before');
  const injection = await injected(t, bench, {
    calls: 'fdatasync',
    what: 'delay_exit=10000000',
    paths: [bench.logFile(slow)],
  });
  if (injection === null) return;
  const order: string[] = [];
  // Use a separate connection, because responses on one connection are sent in request order.
  const other = bench.produceApart(slowPartition, 'slow').then(() => order.push('slow'));
  for (let i = 0; i < 10; i++) {
    await bench.mustProduce(fastPartition, `fast ${i}`);
    order.push('fast');
  }
  await other;
  assert.deepEqual(order, [...Array.from({ length: 10 }, () => 'fast'), 'slow']);
  await injection.lift();
  await bench.restart();
  await bench.checkAcknowledged(slowPartition);
  await bench.checkAcknowledged(fastPartition);
});

test('the broker detects a deleted log directory and stops acknowledging writes to it', async (t) => {
  const bench = await FaultBench.start(t);
  await bench.createTopic();
  const [gone, good] = bench.directories;
  const partition = bench.partitionIn(gone);
  const goodPartition = bench.partitionIn(good);
  await bench.mustProduce(partition, 'before deletion');
  rmSync(gone, { recursive: true });
  await eventually('the directory failure is logged', () => bench.lines('log_dir.failed').length === 1, {
    timeoutMs: 15_000,
  });
  assert.notEqual((await bench.produce(partition, 'nowhere')).errorCode, NONE);
  await bench.mustProduce(goodPartition, 'good');
  await bench.restart();
  await bench.checkAcknowledged(goodPartition);
});
