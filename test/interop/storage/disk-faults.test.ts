// Injects disk faults into a running broker and checks the error codes that clients get, that the failure is
// logged, that the fault loses no acknowledged record, and that partitions on other disks stay available.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import { RESERVE_FILE } from '../../../src/log/volume/reserve-file.ts';
import { Cli } from '../../harness/clients/cli.ts';
import { toolOrSkip } from '../../harness/environment.ts';
import { expectErrors } from '../../harness/error-guard.ts';
import { FaultFixture } from '../../harness/faults/fault-fixture.ts';
import { FaultInjection } from '../../harness/faults/fault-injection.ts';
import { type FaultyDisk, mountFaultyDisk, mountSmallDisk } from '../../harness/faults/mounts.ts';
import { eventually } from '../../harness/wait.ts';

expectErrors(/\b(ENOSPC|EIO|EROFS|ENOENT|ETIMEDOUT)\b/, 'replica.unrepairable');

const WRITE_SYSCALLS = 'write,writev,pwrite64,pwritev,pwritev2';
const { KAFKA_STORAGE_ERROR, NONE } = ErrorCode;
/** One minute, in microseconds. Detaching ends the delay. */
const HANG = 'delay_enter=60000000';
const WAIT = { timeoutMs: 15_000 };
const MEGABYTE = 1 << 20;

/** Injects the fault with strace until the test ends. Returns null if strace is not installed. */
function injectFault(
  t: TestContext,
  fixture: FaultFixture,
  fault: { calls: string; action: string; paths?: readonly string[] },
): Promise<FaultInjection> | null {
  const strace = toolOrSkip(t, 'strace');
  if (strace === null) return null;
  const injection = FaultInjection.attach(strace, fixture.broker.pid, fault);
  t.after(async () => (await injection).detach());
  return injection;
}

test('when a disk is full, writes fail and reads succeed until space is freed', async (t) => {
  let unmount: (() => void) | null = null;
  const fixture = await FaultFixture.start(t, (parent) => {
    unmount = mountSmallDisk(t, join(parent, 'a'), 16);
    return () => unmount?.();
  });
  if (unmount === null) return;
  await fixture.createTopic();
  const [full, other] = fixture.directories;
  const fillerFile = join(full, 'ballast');
  writeFileSync(fillerFile, Buffer.alloc(8 * MEGABYTE));
  const partition = fixture.partitionIn(full);
  // The value spans many pages, so the last write succeeds partially before the kernel reports ENOSPC.
  const value = 'x'.repeat(700_000);
  let rejected = 0;
  for (let i = 0; i < 40 && rejected < 3; i++) {
    const { errorCode } = await fixture.produce(partition, value);
    if (errorCode === NONE) continue;
    assert.equal(errorCode, KAFKA_STORAGE_ERROR);
    rejected++;
  }
  assert.equal(rejected, 3);
  await fixture.checkAcknowledged(partition);
  await fixture.mustProduce(fixture.partitionIn(other), 'other disk');
  rmSync(fillerFile);
  await fixture.waitUntilWritable(partition);
  await fixture.mustProduce(partition, value);
  await fixture.checkAcknowledged(partition);
  await fixture.killAndRestart();
  await fixture.checkAcknowledged(partition);
  await fixture.checkAcknowledged(fixture.partitionIn(other));
});

test('a move between directories fails rather than use the headroom of its destination', async (t) => {
  expectErrors('replica.move_failed');
  let unmount: (() => void) | null = null;
  const mount = (parent: string) => {
    unmount = mountSmallDisk(t, join(parent, 'a'), 16);
    return () => unmount?.();
  };
  const fixture = await FaultFixture.start(t, mount, {
    'odradek.disk.headroom.bytes': String(12 * MEGABYTE),
  });
  if (unmount === null) return;
  await fixture.createTopic();
  const [small, large] = fixture.directories;
  const [resident, moving] = [fixture.partitionIn(small), fixture.partitionIn(large)];
  for (let i = 0; i < 6; i++) await fixture.mustProduce(moving, 'x'.repeat(1_000_000));
  assert.equal(await fixture.moveReplica(moving, small), NONE);
  await eventually('the copy is removed', () => fixture.lines('log_dir.space_restored').length > 0, WAIT);
  await fixture.mustProduce(resident, 'x'.repeat(1_000_000));
  assert.equal(fixture.partitionIn(large), moving);
  await fixture.checkAcknowledged(moving);
});

test('a full metadata disk without a reserve rejects metadata changes until space is freed', async (t) => {
  let unmount: (() => void) | null = null;
  const fixture = await FaultFixture.start(t, (parent) => {
    unmount = mountSmallDisk(t, join(parent, 'metadata'), 4);
    return () => unmount?.();
  });
  if (unmount === null) return;
  await fixture.createTopic();
  const fillerFile = join(fixture.directories[0], '..', 'metadata', 'ballast');
  rmSync(join(fillerFile, '..', RESERVE_FILE));
  assert.throws(() => writeFileSync(fillerFile, Buffer.alloc(8 * MEGABYTE)), { code: 'ENOSPC' });
  // A topic with 80 partitions needs more metadata records than fit in the last allocated page of the log.
  await assert.rejects(fixture.createNamedTopic('later', 80), { errorCode: ErrorCode.NOT_CONTROLLER });
  // The response may arrive before the log line, which is read from a separate pipe.
  await eventually(
    'the write failure is logged',
    () => fixture.lines('metadata.log_write_failed').length > 0,
    {
      timeoutMs: 5_000,
    },
  );
  await fixture.mustProduce(0, 'during the fault');
  rmSync(fillerFile);
  await eventually(
    'topic creation succeeds again',
    () =>
      fixture.createNamedTopic('later', 80).then(
        () => true,
        () => false,
      ),
    { timeoutMs: 20_000, intervalMs: 200 },
  );
  await fixture.mustProduce(1, 'after the fault');
  await fixture.killAndRestart();
  await fixture.checkAcknowledged(0);
  await fixture.checkAcknowledged(1);
});

test('a file system that becomes read-only rejects writes and keeps all acknowledged records after repair', async (t) => {
  let disk: FaultyDisk | null = null;
  const fixture = await FaultFixture.start(t, (parent) => {
    disk = mountFaultyDisk(t, join(parent, 'a'), 32);
    return () => disk?.unmount();
  });
  // The cast undoes TypeScript's narrowing to null, which ignores the assignment in the callback.
  const faultyDisk = disk as FaultyDisk | null;
  if (faultyDisk === null) return;
  // Flush every record, because this fault discards unflushed data like a power failure.
  await fixture.createTopic({ 'flush.messages': '1' });
  const [bad, good] = fixture.directories;
  const partition = fixture.partitionIn(bad);
  const goodPartition = fixture.partitionIn(good);
  for (let i = 0; i < 5; i++) await fixture.mustProduce(partition, `before ${i}`);
  faultyDisk.makeReadOnly();
  for (let i = 0; i < 3; i++) {
    assert.equal((await fixture.produce(partition, `rejected ${i}`)).errorCode, KAFKA_STORAGE_ERROR);
    await fixture.mustProduce(goodPartition, `good ${i}`);
  }
  await eventually(
    'the failure is logged and the partition has no leader',
    async () => {
      const [line] = fixture.lines('log_dir.failed');
      return line?.includes('EROFS') === true && (await fixture.leaderOf(partition)) === -1;
    },
    { timeoutMs: 15_000 },
  );
  await fixture.broker.kill();
  faultyDisk.repair();
  await fixture.killAndRestart();
  await fixture.waitUntilWritable(partition);
  await fixture.checkAcknowledged(partition);
  await fixture.checkAcknowledged(goodPartition);
});

test('an idle broker exits when both log directories become read-only', async (t) => {
  const disks: FaultyDisk[] = [];
  const fixture = await FaultFixture.start(t, (parent) => {
    for (const name of ['a', 'b']) {
      const disk = mountFaultyDisk(t, join(parent, name), 32);
      if (disk !== null) disks.push(disk);
    }
    return () => disks.forEach((disk) => disk.unmount());
  });
  const [first, second] = disks;
  if (first === undefined || second === undefined) return;
  first.makeReadOnly();
  await eventually('the first directory is offline', () => fixture.lines('log_dir.failed').length > 0, {
    timeoutMs: 15_000,
  });
  assert.equal(fixture.broker.running, true);
  second.makeReadOnly();
  assert.deepEqual(await fixture.broker.waitForExit(15_000), { code: 1, signal: null });
  assert.match(fixture.broker.lines.join('\n'), /All log directories have failed/);
  for (const disk of disks) disk.repair();
});

test('a failed write returns KAFKA_STORAGE_ERROR, loses no data and does not affect other directories', async (t) => {
  const fixture = await FaultFixture.start(t);
  await fixture.createTopic();
  const [bad, good] = fixture.directories;
  const partition = fixture.partitionIn(bad);
  for (let i = 0; i < 5; i++) await fixture.mustProduce(partition, `before ${i}`);
  for (const code of ['EIO', 'EROFS']) {
    const injection = await injectFault(t, fixture, {
      calls: WRITE_SYSCALLS,
      action: `error=${code}`,
      paths: [fixture.logFile(bad)],
    });
    if (injection === null) return;
    for (let i = 0; i < 3; i++) {
      assert.equal((await fixture.produce(partition, `rejected ${i}`)).errorCode, KAFKA_STORAGE_ERROR);
      await fixture.mustProduce(fixture.partitionIn(good), `good ${code} ${i}`);
    }
    await injection.detach();
    await fixture.killAndRestart();
    await fixture.checkAcknowledged(partition);
    await fixture.waitUntilWritable(partition);
  }
  await fixture.checkAcknowledged(fixture.partitionIn(good));
});

test('a failed flush takes only the affected directory offline until the broker restarts', async (t) => {
  const fixture = await FaultFixture.start(t);
  await fixture.createTopic({ 'flush.messages': '1' });
  const [bad, good] = fixture.directories;
  const partition = fixture.partitionIn(bad);
  await fixture.mustProduce(partition, 'before');
  const injection = await injectFault(t, fixture, {
    calls: 'fdatasync,fsync',
    action: 'error=EIO:when=1',
    paths: [fixture.logFile(bad)],
  });
  if (injection === null) return;
  assert.equal((await fixture.produce(partition, 'not durable')).errorCode, KAFKA_STORAGE_ERROR);
  await injection.detach();
  // A failed flush is never retried, because the state of the data on the device is unknown.
  await eventually(
    'the partition has no leader',
    async () => (await fixture.leaderOf(partition)) === -1 && fixture.lines('log_dir.failed').length > 0,
    { timeoutMs: 15_000 },
  );
  assert.equal((await fixture.produce(partition, 'still offline')).errorCode, KAFKA_STORAGE_ERROR);
  await fixture.checkAcknowledged(fixture.partitionIn(good));
  await fixture.mustProduce(fixture.partitionIn(good), 'good');
  assert.equal(fixture.lines('log_dir.failed').length, 1);
  await fixture.killAndRestart();
  await fixture.waitUntilWritable(partition);
  await fixture.checkAcknowledged(partition);
  await fixture.checkAcknowledged(fixture.partitionIn(good));
});

test('a failed read closes the connection, and a client that reconnects reads every record', async (t) => {
  const fixture = await FaultFixture.start(t);
  await fixture.createTopic();
  for (let i = 0; i < 20; i++) await fixture.mustProduce(0, `${i} ${'y'.repeat(100_000)}`);
  // Fail the second sendfile call and every 25th call after it. Sending 1 MiB takes 16 calls while other
  // connections are active, so a full response fits between two failures.
  const injection = await injectFault(t, fixture, { calls: 'sendfile', action: 'error=EIO:when=2+25' });
  if (injection === null) return;
  await fixture.checkAcknowledged(0);
  await injection.detach();
  await fixture.checkAcknowledged(0);
  await fixture.mustProduce(0, 'after');
});

test('a segment that the device can no longer read is reported, although it is sent unread', async (t) => {
  expectErrors('replica.corrupt');
  const fixture = await FaultFixture.start(t);
  await fixture.createTopic({ 'flush.messages': '1' });
  const [bad] = fixture.directories;
  const [partition, file] = [fixture.partitionIn(bad), fixture.logFile(bad)];
  for (let i = 0; i < 5; i++) await fixture.mustProduce(partition, `${i} ${'y'.repeat(100_000)}`);
  await fixture.checkAcknowledged(partition);
  execFileSync('dd', [`if=${file}`, 'iflag=nocache', 'count=0', 'status=none']);
  const calls = 'sendfile,pread64,preadv2,readahead,?fadvise64';
  const injection = await injectFault(t, fixture, { calls, action: 'error=EIO', paths: [file] });
  if (injection === null) return;
  const reading = fixture.checkAcknowledged(partition);
  await eventually(
    'the error is logged',
    () => fixture.broker.lines.some((line) => line.includes('EIO')),
    WAIT,
  );
  await injection.detach();
  await reading;
});

test('a slow disk delays only the partitions stored on it', async (t) => {
  // Mount a separate device, because I/O threads are allocated per device.
  let unmount: (() => void) | null = null;
  const fixture = await FaultFixture.start(t, (parent) => {
    unmount = mountSmallDisk(t, join(parent, 'a'), 64);
    return () => unmount?.();
  });
  if (unmount === null) return;
  await fixture.createTopic({ 'flush.messages': '1' });
  const [slow, fast] = fixture.directories;
  const slowPartition = fixture.partitionIn(slow);
  const fastPartition = fixture.partitionIn(fast);
  await fixture.mustProduce(slowPartition, 'before');
  const injection = await injectFault(t, fixture, {
    calls: 'fdatasync',
    // Ten seconds, in microseconds.
    action: 'delay_exit=10000000',
    paths: [fixture.logFile(slow)],
  });
  if (injection === null) return;
  const order: string[] = [];
  // Use a separate connection, because responses on one connection are sent in request order.
  const other = fixture.produceOnNewConnection(slowPartition, 'slow').then(() => order.push('slow'));
  for (let i = 0; i < 10; i++) {
    await fixture.mustProduce(fastPartition, `fast ${i}`);
    order.push('fast');
  }
  await other;
  assert.deepEqual(order, [...Array.from({ length: 10 }, () => 'fast'), 'slow']);
  await injection.detach();
  await fixture.killAndRestart();
  await fixture.checkAcknowledged(slowPartition);
  await fixture.checkAcknowledged(fastPartition);
});

test('a hung fsync takes only the affected directory offline', async (t) => {
  const fixture = await FaultFixture.start(t, undefined, { 'odradek.disk.timeout.ms': '5000' });
  await fixture.createTopic({ 'flush.messages': '1' });
  const [bad, good] = fixture.directories;
  const partition = fixture.partitionIn(bad);
  await fixture.mustProduce(partition, 'before');
  const injection = await injectFault(t, fixture, {
    calls: 'fdatasync',
    action: HANG,
    paths: [fixture.logFile(bad)],
  });
  if (injection === null) return;
  assert.equal((await fixture.produce(partition, 'not durable')).errorCode, KAFKA_STORAGE_ERROR);
  await eventually(
    'the partition has no leader',
    async () => (await fixture.leaderOf(partition)) === -1,
    WAIT,
  );
  await fixture.mustProduce(fixture.partitionIn(good), 'good');
  await injection.detach();
  await fixture.killAndRestart();
  await fixture.checkAcknowledged(partition);
});

test('the broker keeps serving while the unlinks of a deleted topic are blocked', async (t) => {
  const fixture = await FaultFixture.start(t, undefined, { 'log.segment.delete.delay.ms': '0' });
  await fixture.createTopic();
  await fixture.createNamedTopic('deleted', 1);
  const remains = () =>
    fixture.directories.flatMap((path) => readdirSync(path)).filter((name) => name.startsWith('deleted'));
  await eventually('the partition exists', () => remains().length === 1, WAIT);
  const injection = await injectFault(t, fixture, { calls: '?unlink,unlinkat', action: HANG });
  if (injection === null) return;
  await new Cli(fixture.broker.bootstrap).text(['topics', 'delete', 'deleted', '--yes']);
  await eventually('the deletion has begun', () => remains()[0]?.endsWith('-delete'), WAIT);
  for (let i = 0; i < 10; i++) await fixture.mustProduce(0, `during ${i}`);
  assert.equal(remains().length, 1);
  await injection.detach();
  await eventually('the partition is gone', () => remains().length === 0, WAIT);
});

test('the broker detects a deleted log directory and stops acknowledging writes to it', async (t) => {
  const fixture = await FaultFixture.start(t);
  await fixture.createTopic();
  const [deleted, good] = fixture.directories;
  const partition = fixture.partitionIn(deleted);
  const goodPartition = fixture.partitionIn(good);
  await fixture.mustProduce(partition, 'before deletion');
  rmSync(deleted, { recursive: true });
  await eventually('the directory failure is logged', () => fixture.lines('log_dir.failed').length === 1, {
    timeoutMs: 15_000,
  });
  assert.notEqual((await fixture.produce(partition, 'nowhere')).errorCode, NONE);
  await fixture.mustProduce(goodPartition, 'good');
  await fixture.killAndRestart();
  await fixture.checkAcknowledged(goodPartition);
});
