import assert from 'node:assert/strict';
import test from 'node:test';
import * as fc from 'fast-check';
import { Random } from '../../src/base/random.ts';
import { VirtualClock } from './clock.ts';
import { SSD_LATENCY, VirtualDisk, type VirtualDiskOptions } from './disk.ts';

function createDiskWithLatency(
  seed: number,
  options: VirtualDiskOptions = {},
): { clock: VirtualClock; disk: VirtualDisk } {
  const clock = new VirtualClock();
  return {
    clock,
    disk: new VirtualDisk({ clock, random: new Random(seed), latency: SSD_LATENCY, ...options }),
  };
}

test('flushed data survives every crash, and unflushed data is lost, kept or torn at a sector boundary', () => {
  const outcomes = new Set<string>();
  for (let seed = 0; seed < 300; seed++) {
    const disk = new VirtualDisk({ random: new Random(seed), entryLossProbability: 0 });
    const file = disk.open('/f', 'create');
    const durable = new Random(seed).bytes(1000);
    file.append([durable], () => {});
    file.flush((error) => assert.equal(error, null));
    const unflushed = new Random(seed + 1).bytes(20_000);
    file.append([unflushed.subarray(0, 5000)], () => {});
    file.append([unflushed.subarray(5000)], () => {});
    disk.crash();
    const survived = disk.readFile('/f');
    assert.deepEqual(survived.subarray(0, 1000), durable);
    const tail = survived.subarray(1000);
    assert.ok(tail.length <= unflushed.length);
    if (tail.equals(unflushed)) outcomes.add('all');
    else if (tail.length === 0) outcomes.add('nothing');
    else if (tail.equals(unflushed.subarray(0, tail.length))) outcomes.add('prefix');
    else outcomes.add('holes');
    for (let position = 1024; position < survived.length; position += 512) {
      const sector = survived.subarray(position, position + 512);
      const kept = unflushed.subarray(position - 1000, position - 1000 + sector.length);
      // One sector spans the append boundary at byte 6000, and its two parts are separate changes.
      const torn = position < 6000 && position + 512 > 6000;
      assert.ok(
        torn || sector.equals(kept) || sector.every((byte) => byte === 0),
        `seed ${seed}, sector at ${position}`,
      );
    }
  }
  assert.deepEqual([...outcomes].sort(), ['all', 'holes', 'nothing', 'prefix']);
});

test('a crash right after a flush loses nothing, and no crash invents data', async () => {
  const step = fc.oneof(
    fc.record({ kind: fc.constant('append' as const), lengthBytes: fc.integer({ min: 1, max: 3000 }) }),
    fc.record({ kind: fc.constant('truncate' as const), lengthBytes: fc.nat(4000) }),
    fc.record({ kind: fc.constant('write' as const), lengthBytes: fc.nat(500) }),
    fc.record({ kind: fc.constant('flush' as const), lengthBytes: fc.constant(0) }),
  );
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 12 }), fc.nat(), (steps, seed) => {
      const disk = new VirtualDisk({ random: new Random(seed), entryLossProbability: 0 });
      const file = disk.open('/f', 'create');
      let durable: Buffer = Buffer.alloc(0);
      let isFlushed = true;
      let fill = 1;
      for (const { kind, lengthBytes } of steps) {
        isFlushed = kind === 'flush';
        if (kind === 'append') file.append([Buffer.alloc(lengthBytes, fill++)], () => {});
        else if (kind === 'truncate') file.truncate(lengthBytes);
        else if (kind === 'write') file.write(0, Buffer.alloc(Math.min(lengthBytes, file.sizeBytes), fill++));
        else file.flush(() => (durable = disk.readFile('/f')));
      }
      const before = disk.readFile('/f');
      disk.crash();
      const after = disk.readFile('/f');
      if (isFlushed || steps.length === 0) assert.deepEqual(after, durable);
      const allowedBytes = new Set([0, ...before, ...durable]);
      for (let i = 1; i < fill; i++) allowedBytes.add(i);
      assert.ok(after.every((byte) => allowedBytes.has(byte)));
      disk.crash();
      assert.deepEqual(disk.readFile('/f'), after, 'data that survived a crash must be durable');
    }),
  );
});

test('a crash loses a suffix of the unflushed directory changes', () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 100; seed++) {
    const disk = new VirtualDisk({ random: new Random(seed) });
    disk.makeDirectory('/d');
    disk.flushDirectory('/', () => {});
    disk.open('/d/a', 'create').close();
    disk.flushDirectory('/d', () => {});
    disk.open('/d/b', 'create').close();
    disk.rename('/d/a', '/d/c');
    disk.crash();
    seen.add(
      disk
        .list('/d')
        .map((entry) => entry.name)
        .join(),
    );
  }
  assert.deepEqual([...seen].sort(), ['a', 'a,b', 'b,c']);
});

test('a rename between two directories is atomic', () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 100; seed++) {
    const disk = new VirtualDisk({ random: new Random(seed) });
    for (const path of ['/x', '/y']) disk.makeDirectory(path);
    disk.flushDirectory('/', () => {});
    disk.open('/x/f', 'create').close();
    disk.flushDirectory('/x', () => {});
    disk.open('/y/other', 'create').close();
    disk.rename('/x/f', '/y/f');
    disk.flushDirectory(seed % 2 === 0 ? '/x' : '/y', () => {});
    disk.crash();
    seen.add(`${disk.exists('/x/f')},${disk.exists('/y/f')},${disk.exists('/y/other')}`);
  }
  assert.deepEqual([...seen], ['false,true,true'], 'flushing either directory must make the rename durable');
});

test('a replaced file has either the old or the new content after a crash', () => {
  const seen = new Set<string>();
  for (let seed = 0; seed < 200; seed++) {
    const { clock, disk } = createDiskWithLatency(seed);
    const confirmations: string[] = [];
    const replace = (content: string): void =>
      disk.replaceFile('/f', Buffer.from(content), () => confirmations.push(content));
    replace('old');
    clock.runUntilIdle();
    assert.deepEqual(confirmations, ['old']);
    replace('the new content');
    clock.runFor(new Random(seed).between(0, 12));
    const acknowledged = confirmations.length > 1;
    disk.crash();
    clock.runUntilIdle();
    assert.equal(confirmations.length, acknowledged ? 2 : 1, 'no callback may run after a crash');
    const content = disk.readFile('/f').toString();
    assert.ok(content === 'the new content' || (content === 'old' && !acknowledged), content);
    seen.add(content);
  }
  assert.equal(seen.size, 2);
});

test('a process crash loses no written data and releases locks', () => {
  const disk = new VirtualDisk();
  disk.lock('/.lock');
  assert.throws(() => disk.lock('/.lock'), { code: 'ELOCKED' });
  const file = disk.open('/f', 'create');
  file.append([Buffer.from('written')], () => {});
  disk.crash('process');
  assert.equal(disk.readFile('/f').toString(), 'written');
  assert.throws(() => file.flush(() => {}), /before the crash/);
  disk.lock('/.lock').release();
});

test('the same seed produces the same completion times and the same data loss', () => {
  const run = (seed: number): unknown[] => {
    const { clock, disk } = createDiskWithLatency(seed, { shortWrites: 0.3 });
    const log: unknown[] = [];
    const files = ['/a', '/b'].map((path) => disk.open(path, 'create'));
    const random = new Random(seed);
    for (let i = 0; i < 50; i++) {
      const file = random.pick(files);
      if (random.chance(0.2)) file.flush(() => log.push(['flush', i, clock.monotonicMs()]));
      else
        file.append([random.bytes(random.between(1, 3000))], () =>
          log.push(['append', i, clock.monotonicMs()]),
        );
      clock.runFor(random.between(0, 1));
    }
    disk.crash();
    return [...log, disk.exists('/a') && disk.readFile('/a'), disk.exists('/b') && disk.readFile('/b')];
  };
  for (let seed = 0; seed < 20; seed++) assert.deepEqual(run(seed), run(seed));
  assert.notDeepEqual(run(1), run(2));
});

test('a failed flush leaves the data unsynced and is not retried', () => {
  const disk = new VirtualDisk();
  const file = disk.open('/f', 'create');
  file.append([Buffer.alloc(100)], () => {});
  disk.faults.add({ operation: 'flush', times: 1 });
  const codes: (string | undefined)[] = [];
  file.flush((error) => codes.push(error?.code));
  file.flush((error) => codes.push(error?.code));
  assert.deepEqual(codes, ['EIO', 'EIO']);
  assert.ok(file.node.content.unsynced);
});
