import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { skipOrFail } from '../../../../test/harness/environment.ts';
import type { DiskError } from '../../disk.ts';
import { AddonFileOperations } from '../addon/file-operations.ts';
import { addonOrSkip, hasStrace } from '../../testing/network-fixture.ts';
import { NodeClock } from '../clock.ts';
import { type FileOperations, PRIORITY_QUEUE_ID } from './file-operations.ts';
import { NodeDisk } from './node-disk.ts';
import { PortableFileOperations } from '../portable/file-operations.ts';

const { binding, skip } = addonOrSkip();
const SEGMENTS = 40;

function isSegment(descriptor: number): boolean {
  return fs.readlinkSync(`/proc/self/fd/${descriptor}`).endsWith('.segment');
}

/**
 * Starts flushing many data files, then checks that a log flush and a file replacement in the metadata
 * directory still complete.
 */
async function flushMetadataDuringSegmentFlushes(t: TestContext, operations: FileOperations): Promise<void> {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-sync-'));
  t.after(() => {
    operations.shutdown();
    fs.rmSync(root, { recursive: true });
  });
  const disk = new NodeDisk({ clock: new NodeClock(), operations, maxDescriptors: SEGMENTS });
  const directory = `${root}/metadata`;
  disk.makeDirectory(directory);
  disk.prioritize(directory);
  const flush = (path: string): Promise<DiskError | null> =>
    new Promise((done) => {
      const file = disk.open(path, 'create');
      file.append([Buffer.from('x')], () => file.flush(done));
    });
  for (let i = 0; i < SEGMENTS; i++) void flush(`${root}/${i}.segment`);
  assert.equal(await flush(`${directory}/0.log`), null);
  const state = Buffer.from('{}');
  assert.equal(await new Promise((done) => disk.replaceFile(`${directory}/quorum-state`, state, done)), null);
}

/** Returns addon operations on a device where a segment's fsync blocks its queue forever. */
function stuckAddon(): FileOperations {
  assert.ok(binding);
  const blockedQueues = new Set<number>();
  return new AddonFileOperations({
    ...binding,
    fileSyncLater: (handle, queueId, descriptor, id) => {
      if (isSegment(descriptor)) blockedQueues.add(queueId);
      else assert.ok(!blockedQueues.has(queueId), 'queued behind a segment');
      return isSegment(descriptor) ? 0 : binding.fileSyncLater(handle, queueId, descriptor, id);
    },
  });
}

test('the addon flushes a prioritized directory while all other flushes hang', { skip }, (t) =>
  flushMetadataDuringSegmentFlushes(t, stuckAddon()),
);

test('the addon queues no flush or scan behind a slow one while a thread is free', { skip }, async (t) => {
  if (!hasStrace(t)) return;
  const script = join(import.meta.dirname, '../../testing/sync-pool.strace.ts');
  const calls = 'fdatasync,pread64';
  const hang = ['-P', '/dev/zero', '-e', `trace=${calls}`, '-e', `inject=${calls}:delay_enter=20s`];
  const strace = spawn('strace', ['-f', '-o', '/dev/null', ...hang, process.execPath, script], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  // This releases the hung syncs, and the script then exits.
  t.after(() => strace.kill('SIGKILL'));
  await once(strace.stdout, 'readable');
  assert.equal(String(strace.stdout.read()), '9 hung');
});

test('portable flushes and reads together leave one libuv pool thread free', (t) => {
  const started: string[] = [];
  t.mock.method(fs, 'fdatasync', () => void started.push('sync'));
  t.mock.method(fs, 'read', () => void started.push('read'));
  const operations = new PortableFileOperations();
  for (let i = 0; i < SEGMENTS; i++) operations.sync(-1, PRIORITY_QUEUE_ID + 1, () => {});
  for (let i = 0; i < SEGMENTS; i++)
    operations.readAsync(-1, Buffer.alloc(1), 0, PRIORITY_QUEUE_ID + 1, () => {});
  // Of the four pool threads, syncs may use two, and syncs and reads together three.
  assert.deepEqual(started, ['sync', 'sync', 'read']);
});

test('portable flushes reserve one libuv pool thread for a prioritized directory', { skip }, (t) => {
  const { fdatasync } = fs;
  let blockedThreads = 0;
  t.mock.method(fs, 'fdatasync', (descriptor: number, done: fs.NoParamCallback) => {
    if (isSegment(descriptor)) {
      blockedThreads++;
      return;
    }
    assert.ok(blockedThreads < 4, 'queued behind segments');
    return fdatasync(descriptor, done);
  });
  return flushMetadataDuringSegmentFlushes(t, new PortableFileOperations());
});

for (const name of ['addon', 'portable'])
  test(`${name}: a hung device leaves descriptors and threads for another`, {
    skip,
    timeout: 10_000,
  }, async (t) => {
    const [hung, healthy] = [fs.mkdtempSync('/dev/shm/odradek-'), fs.mkdtempSync(join(tmpdir(), 'odradek-'))];
    const operations = name === 'addon' ? stuckAddon() : new PortableFileOperations();
    t.after(() => {
      operations.shutdown();
      for (const path of [hung, healthy]) fs.rmSync(path, { recursive: true });
    });
    if (fs.statSync(hung).dev === fs.statSync(healthy).dev) return skipOrFail(t, 'needs two devices');
    const disk = new NodeDisk({ clock: new NodeClock(), operations, maxDescriptors: SEGMENTS });
    const flushAll = (directory: string, suffix: string) =>
      Promise.all(
        Array.from({ length: SEGMENTS }, (_, i) => {
          const file = disk.open(`${directory}/${i}.${suffix}`, 'create');
          return new Promise((done) => file.append([Buffer.from('x')], () => file.flush(done)));
        }),
      );
    await new Promise((done) => disk.flushDirectory(healthy, done));
    const { fdatasync } = fs;
    let blockedThreads = 0;
    t.mock.method(fs, 'fdatasync', (descriptor: number, done: fs.NoParamCallback) =>
      isSegment(descriptor) ? blockedThreads++ : fdatasync(descriptor, done),
    );
    t.mock.method(fs, 'mkdir', () => blockedThreads++);
    void flushAll(hung, 'segment');
    for (let i = 0; i < SEGMENTS; i++) disk.makeDirectoryAsync(`${hung}/${i}`, () => {});
    assert.deepEqual(await flushAll(healthy, 'log'), Array(SEGMENTS).fill(null));
    assert.equal(await new Promise((done) => disk.removeAsync(`${healthy}/0.log`, done)), null);
    assert.ok(blockedThreads < 4);
  });

test('a probe reads from the device although its file is cached', { skip }, async (t) => {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-probe-'));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const TMPFS_MAGIC = 0x01021994;
  if (fs.statfsSync(root).type === TMPFS_MAGIC) return skipOrFail(t, 'needs a block device');
  const disk = new NodeDisk({
    clock: new NodeClock(),
    operations: new AddonFileOperations(binding ?? assert.fail()),
  });
  t.after(() => new Promise<void>((done) => disk.close(done)));
  fs.writeFileSync(`${root}/file`, 'x', { flush: true });
  const before = process.resourceUsage().fsRead;
  for (const name of ['file', 'missing'])
    await new Promise<void>((done) => disk.probe(`${root}/${name}`, done));
  assert.ok(process.resourceUsage().fsRead > before);
});
