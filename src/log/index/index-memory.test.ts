import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import { ErrorCode } from '../../base/errors.ts';
import { Random } from '../../base/random.ts';
import type { DiskError } from '../../io/disk.ts';
import { EntryTable, type IndexOwner } from './entry-table.ts';
import { IndexMemory } from './index-memory.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { rounds } from '../../../test/harness/rounds.ts';

const ENTRY_BYTES = 8;
/** A table always keeps space for 16 entries, even under memory pressure. */
const MIN_TAIL_BYTES = 16 * ENTRY_BYTES;

class CountingOwner implements IndexOwner {
  spillsInFlight = 0;
  failures = 0;

  onSpillStarted(): void {
    this.spillsInFlight++;
  }

  onSpillFinished(error: DiskError | null): void {
    this.spillsInFlight--;
    assert.ok(this.spillsInFlight >= 0);
    if (error !== null) this.failures++;
  }
}

/** An entry table paired with an array of its expected contents. */
class ModelTable {
  readonly table: EntryTable;
  readonly owner = new CountingOwner();
  model: number[] = [];

  constructor(disk: VirtualDisk, path: string, memory: IndexMemory) {
    this.table = EntryTable.create(disk, path, ENTRY_BYTES);
    this.table.attach(memory, this.owner);
  }

  grow(value: number): void {
    const position = this.table.grow();
    this.table.bytes().writeInt32BE(value, position);
    this.table.bytes().writeInt32BE(~value, position + 4);
    this.model.push(value);
  }

  truncate(count: number): void {
    this.table.truncate(count);
    this.model.length = Math.min(count, this.model.length);
  }

  check(i: number): void {
    const position = this.table.locate(i);
    assert.equal(this.table.bytes().readInt32BE(position), this.model[i]);
    assert.equal(this.table.bytes().readInt32BE(position + 4), ~(this.model[i] as number));
  }

  checkAll(): void {
    assert.equal(this.table.count, this.model.length);
    for (let i = 0; i < this.model.length; i++) this.check(i);
  }
}

/**
 * Applies random operations to several tables under a small memory limit, on a slow disk with write faults.
 */
class RandomRun {
  readonly random: Random;
  readonly clock = new VirtualClock();
  readonly memory: IndexMemory;
  readonly disk: VirtualDisk;
  readonly tables: ModelTable[];

  constructor(seed: number) {
    this.random = new Random(seed);
    this.memory = new IndexMemory(this.random.pick([0, 4000, 20_000]));
    const latency = { ...SSD_LATENCY, inlineAppends: 0.5 };
    this.disk = new VirtualDisk({ clock: this.clock, random: this.random.fork(), latency });
    this.tables = [0, 1, 2, 3].map((i) => new ModelTable(this.disk, `/x${i}`, this.memory));
  }

  step(): void {
    const { random } = this;
    const subject = random.pick(this.tables);
    const roll = random.below(20);
    if (roll < 10) for (let n = random.pick([1, 20, 700]); n > 0; n--) subject.grow(random.below(1e9));
    else if (roll < 12) subject.truncate(random.below(subject.model.length + 1));
    else if (roll < 13) subject.table.persist(() => {});
    else if (roll < 14) subject.table.release();
    else if (roll < 15) subject.table.loadLastEntry();
    else if (roll < 16) this.disk.faults.add({ operation: ['append', 'rollback'], code: 'ENOSPC', times: 1 });
    else if (roll < 17) this.clock.runFor(1);
    else if (subject.model.length > 0) subject.check(random.below(subject.model.length));
  }

  persistAll(): void {
    this.disk.faults.clear();
    this.clock.runFor(100);
    for (const { table } of this.tables) {
      let written = false;
      table.persist((error) => {
        assert.equal(error, null);
        written = true;
      });
      assert.ok(this.clock.runUntilTrue(() => written));
    }
  }
}

test('tables keep their contents across spills, truncations and failed writes', () => {
  let failures = 0;
  for (let seed = 0; seed < rounds(200); seed++) {
    const run = new RandomRun(seed);
    for (let i = 0; i < 120; i++) run.step();
    for (const subject of run.tables) subject.checkAll();
    run.persistAll();
    for (const [i, subject] of run.tables.entries()) {
      subject.checkAll();
      assert.equal(subject.owner.spillsInFlight, 0, 'every spill has finished');
      failures += subject.owner.failures;
      const bytes = run.disk.readFile(`/x${i}`);
      const found = Array.from({ length: bytes.length / ENTRY_BYTES }, (_, n) =>
        bytes.readInt32BE(n * ENTRY_BYTES),
      );
      assert.deepEqual(found, subject.model, `seed ${seed}`);
      subject.table.close();
    }
    assert.equal(run.memory.usedBytes, 0, 'memory accounting returns to zero');
    assert.equal(run.memory.spillingBytes, 0);
  }
  assert.ok(failures > 100, 'the run exercised failed writes');
});

test('the memory of many growing tables stays within the limit', () => {
  const memory = new IndexMemory(100_000);
  const disk = new VirtualDisk();
  const random = new Random(5);
  const tables = Array.from({ length: 200 }, (_, i) => new ModelTable(disk, `/x${i}`, memory));
  let peakBytes = 0;
  for (let i = 0; i < 200_000; i++) {
    // Skew the choice so that some tables grow faster than others.
    const subject = tables[Math.min(random.below(200), random.below(200))] as ModelTable;
    subject.grow(i);
    if (i % 5 === 0) subject.check(random.below(subject.model.length));
    peakBytes = Math.max(peakBytes, memory.usedBytes);
  }
  assert.ok(peakBytes > 90_000, 'most of the available memory is used');
  assert.ok(peakBytes <= 100_000, `${peakBytes} bytes`);
  for (const subject of tables) subject.checkAll();
});

test('a single table spills when it exceeds the per-table limit', () => {
  const memory = new IndexMemory(64 << 20);
  const subject = new ModelTable(new VirtualDisk(), '/x', memory);
  let peakBytes = 0;
  for (let i = 0; i < 100_000; i++) {
    subject.grow(i);
    peakBytes = Math.max(peakBytes, memory.usedBytes);
  }
  // A table spills once its tail holds 1024 entries.
  assert.ok(peakBytes <= 1024 * ENTRY_BYTES, `${peakBytes} bytes`);
  assert.ok(memory.usedBytes >= MIN_TAIL_BYTES);
  subject.checkAll();
});

test('entries can still be appended after disk reads start to fail', () => {
  const disk = new VirtualDisk();
  const subject = new ModelTable(disk, '/x', new IndexMemory(0));
  // One more than the 16 entries that always fit in memory.
  for (let i = 0; i < 17; i++) subject.grow(i);
  disk.faults.add({ operation: ['read', 'open'] });
  subject.check(16);
  subject.grow(17);
  subject.check(16);
  subject.check(17);
});

test('the indexes of many large logs share one memory limit and still find every record', () => {
  const harness = new LogHarness({ config: { indexIntervalBytes: 0, segmentBytes: 40_000 } });
  const maxIndexBytes = 100_000;
  harness.managerOptions = { maxIndexBytes };
  harness.open();
  const logs = Array.from({ length: 150 }, (_, i) => harness.log('t', i));
  const memory = harness.manager?.indexMemory;
  assert.ok(memory !== undefined);
  let peakBytes = 0;
  let entries = 0;
  for (let round = 0; round < 120; round++) {
    for (const log of logs) {
      harness.clock.runFor(1);
      log.append(harness.request(harness.batch(1)), (outcome) =>
        assert.equal(outcome.errorCode, ErrorCode.NONE),
      );
      peakBytes = Math.max(peakBytes, memory.usedBytes - memory.spillingBytes);
    }
  }
  for (const log of logs) {
    harness.waitUntilIdle(log);
    for (const segment of log.segments) entries += segment.offsetIndex.count + segment.timeIndex.count;
    assert.equal(readAll(log).length, 120);
  }
  // An offset index entry takes 8 bytes and a time index entry 12, so about 10 on average.
  assert.ok(entries * 10 > 3 * maxIndexBytes, 'the entries would not all fit in memory');
  assert.ok(peakBytes <= maxIndexBytes, `${peakBytes} bytes`);
  harness.close();
  harness.open();
  for (let i = 0; i < 150; i++) assert.equal(readAll(harness.log('t', i)).length, 120);
});

test('a promoted future log writes its indexes to its new directory', () => {
  const harness = new LogHarness({ paths: ['/a', '/b'], config: { indexIntervalBytes: 0 } }).open();
  const { manager, directories } = harness;
  assert.ok(manager !== null);
  const log = harness.log();
  const other = directories.find((directory) => directory !== log.directory);
  assert.ok(other !== undefined);
  const future = manager.futures.create(log, other, 0);
  for (const subject of [log, future]) {
    harness.waitUntilIdle(subject);
    harness.flush(subject);
  }
  let moved = false;
  manager.futures.replaceCurrent(log, future, (error) => {
    assert.equal(error, null);
    moved = true;
  });
  assert.ok(harness.clock.runUntilTrue(() => moved));
  for (let i = 0; i < 5; i++) harness.produce(future, harness.batch(1));
  harness.close();
  // Five batches give four entries, because the first batch of a segment has no index entry.
  assert.equal(harness.disk.readFile(`${other.path}/t-0/${'0'.repeat(20)}.index`).length, 4 * ENTRY_BYTES);
});
