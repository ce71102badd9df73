import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import { Random } from '../../base/random.ts';
import { EntryTable } from './entry-table.ts';
import { OffsetIndex } from './offset-index.ts';
import { TimeIndex } from './time-index.ts';

const increments = fc.array(fc.tuple(fc.integer({ min: 1, max: 50 }), fc.integer({ min: 1, max: 9000 })), {
  maxLength: 1500,
});

/** Persists the index and returns both the in-memory instance and one reopened from the file. */
function inMemoryAndReopened(disk: VirtualDisk, index: OffsetIndex): OffsetIndex[] {
  index.table.persist((error) => assert.equal(error, null));
  const reopened = OffsetIndex.open(
    disk,
    index.table.path,
    index.baseOffset,
    disk.readFile(index.table.path).length,
  );
  assert.ok(reopened !== null);
  return [index, reopened];
}

test('offset index lookups match a linear scan', async () => {
  await fc.assert(
    fc.property(increments, fc.array(fc.nat(80_000), { maxLength: 20 }), (steps, targets) => {
      const disk = new VirtualDisk();
      const built = OffsetIndex.create(disk, '/i', 100);
      let offset = 100;
      let position = 0;
      const entries = steps.map(([records, bytes]) => {
        offset += records;
        position += bytes;
        built.append(offset, position);
        return { offset, position };
      });
      for (const index of inMemoryAndReopened(disk, built)) {
        for (const target of targets) {
          const floor = entries.findLastIndex((entry) => entry.offset <= target);
          assert.equal(index.floorOfOffset(target), floor);
          if (floor >= 0)
            assert.equal(index.positionAt(index.floorOfOffset(target)), entries[floor]?.position);
          const below = entries.findLast((entry) => entry.position <= target * 100);
          assert.equal(index.floorOfPosition(target * 100), below?.position ?? 0);
        }
        const truncationOffset = targets[0] ?? 0;
        index.truncateTo(truncationOffset);
        assert.equal(index.count, entries.filter((entry) => entry.offset < truncationOffset).length);
      }
    }),
    { numRuns: 60 },
  );
});

test('time index lookups match a linear scan', async () => {
  await fc.assert(
    fc.property(increments, fc.array(fc.nat(14_000_000), { maxLength: 20 }), (steps, targets) => {
      const index = TimeIndex.create(new VirtualDisk(), '/t', 0);
      let timestamp = 0;
      let offset = 0;
      const entries = steps.map(([records, ms]) => {
        offset += records;
        timestamp += ms;
        index.maybeAppend(0, timestamp, offset);
        // Ignored, because the timestamp has not increased.
        index.maybeAppend(0, timestamp, offset + 1);
        return { timestamp, offset };
      });
      assert.equal(index.count, entries.length);
      for (const target of targets) {
        assert.equal(
          index.lastBelow(target),
          entries.findLastIndex((entry) => entry.timestamp < target),
        );
      }
      const truncationOffset = targets[0] ?? 0;
      index.truncateTo(truncationOffset);
      assert.equal(index.count, entries.filter((entry) => entry.offset < truncationOffset).length);
    }),
    { numRuns: 60 },
  );
});

test('the time index distinguishes timestamps above 2^53', () => {
  const index = TimeIndex.create(new VirtualDisk(), '/t', 0);
  // Timestamps are passed as their high and low 32-bit halves.
  index.maybeAppend(0x7fffffff, 0xfffffff0, 5);
  index.maybeAppend(0x7fffffff, 0xfffffff0, 6);
  index.maybeAppend(0x7fffffff, 0xfffffff1, 7);
  assert.equal(index.count, 2);
  assert.equal(index.timestampLowAt(1), 0xfffffff1);
});

test('records without a timestamp add no time index entry', () => {
  const index = TimeIndex.create(new VirtualDisk(), '/t', 0);
  index.maybeAppend(-1, 0xffffffff, 5);
  assert.equal(index.count, 0);
});

test('an index file is rejected if its size is invalid or an entry is below the base offset', () => {
  const disk = new VirtualDisk();
  disk.replaceFile('/i', Buffer.alloc(12), () => {});
  assert.equal(OffsetIndex.open(disk, '/i', 5, 12), null);
  disk.replaceFile('/t', Buffer.alloc(13), () => {});
  assert.equal(TimeIndex.open(disk, '/t', 5, 13), null);
  const negative = Buffer.alloc(8);
  negative.writeInt32BE(-3);
  disk.replaceFile('/n', negative, () => {});
  assert.equal(OffsetIndex.open(disk, '/n', 5, 8), null);
});

test('an index is full when another entry would exceed the maximum file size', () => {
  const disk = new VirtualDisk();
  const offsets = OffsetIndex.create(disk, '/i', 0);
  const times = TimeIndex.create(disk, '/t', 0);
  offsets.append(1, 10);
  times.maybeAppend(0, 7, 1);
  // Offset entries take 8 bytes. Time entries take 12, and one slot is reserved for the final entry.
  assert.ok(!offsets.isFull(16) && offsets.isFull(15));
  assert.ok(!times.isFull(36) && times.isFull(35));
});

test('the file matches the table after any sequence of appends, truncations and writes', () => {
  for (let seed = 0; seed < 300; seed++) {
    const random = new Random(seed);
    const clock = new VirtualClock();
    const disk = new VirtualDisk({
      clock,
      random: random.fork(),
      latency: { ...SSD_LATENCY, inlineAppends: 0.3 },
    });
    const table = EntryTable.create(disk, '/x', 4);
    let model: number[] = [];
    for (let i = 0; i < 40; i++) {
      const roll = random.below(10);
      if (roll < 6) {
        const position = table.grow();
        table.bytes().writeInt32BE(i, position);
        model.push(i);
      } else if (roll < 7) {
        const count = random.below(model.length + 1);
        table.truncate(count);
        model = model.slice(0, count);
      } else if (roll < 9) {
        table.persist((error) => assert.equal(error, null));
      } else {
        clock.runFor(1);
      }
    }
    let written = false;
    table.persist((error) => {
      assert.equal(error, null);
      written = true;
    });
    assert.ok(clock.runUntilTrue(() => written));
    const bytes = disk.readFile('/x');
    assert.deepEqual(
      Array.from({ length: bytes.length / 4 }, (_, i) => bytes.readInt32BE(i * 4)),
      model,
      `seed ${seed}`,
    );
  }
});

/** Opens an on-disk index of 100,000 entries with offsets from `offsetOf`, and counts the file reads. */
function largeIndex(offsetOf: (i: number) => number): { index: OffsetIndex; reads: () => number } {
  const disk = new VirtualDisk();
  const built = OffsetIndex.create(disk, '/large', 0);
  for (let i = 0; i < 100_000; i++) built.append(offsetOf(i), i * 4096);
  built.table.persist((error) => assert.equal(error, null));
  let reads = 0;
  const open = disk.open.bind(disk);
  disk.open = (path, mode) => {
    const file = open(path, mode);
    const read = file.read.bind(file);
    file.read = (...rest) => {
      reads++;
      return read(...rest);
    };
    return file;
  };
  const index = OffsetIndex.open(disk, '/large', 0, disk.readFile('/large').length);
  assert.ok(index !== null);
  return { index, reads: () => reads };
}

test('a lookup in a 200-page index reads one page, or a few if the offsets are unevenly distributed', () => {
  const random = new Random(1, 2, 3);
  const lookups = 200;
  const shapes: { offsetOf: (i: number) => number; maxReads: number }[] = [
    { offsetOf: (i) => 15 * i + 14, maxReads: 1 },
    { offsetOf: (i) => 15 * i + ((i * 7919) % 15), maxReads: 1.3 },
    { offsetOf: (i) => Math.floor(i ** 1.8) + i, maxReads: 9 },
  ];
  for (const { offsetOf, maxReads } of shapes) {
    const { index, reads } = largeIndex(offsetOf);
    const before = reads();
    for (let i = 0; i < lookups; i++) {
      const entry = random.below(100_000);
      assert.equal(index.floorOfOffset(offsetOf(entry)), entry);
    }
    const perLookup = (reads() - before) / lookups;
    assert.ok(perLookup > 0 && perLookup <= maxReads, `${perLookup} reads per lookup`);
  }
});

test('interleaved readers at different positions of a large index do not reread pages', () => {
  const { index, reads } = largeIndex((i) => 15 * i + 14);
  const entryIndexes = Array.from({ length: 12 }, (_, i) => 8000 * i + 7);
  for (const entry of entryIndexes) assert.equal(index.floorOfOffset(15 * entry + 14), entry);
  const before = reads();
  for (let round = 1; round <= 3; round++)
    for (const entry of entryIndexes)
      assert.equal(index.floorOfOffset(15 * (entry + round) + 14), entry + round);
  assert.equal(reads(), before);
});
