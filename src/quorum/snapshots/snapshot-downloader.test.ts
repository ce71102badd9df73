import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { SSD_LATENCY, VirtualDisk } from '../../../sim/virtual/disk.ts';
import { nullLogger } from '../../base/logger.ts';
import { Random } from '../../base/random.ts';
import { PortableCompute } from '../../io/node/portable/compute.ts';
import { MetadataSnapshotStore } from './snapshot-store.ts';
import type { FrozenSnapshot } from '../../raft/raft-api.ts';
import { encodeSnapshotBatches } from './snapshot-format.ts';
import { SnapshotDownloader } from './snapshot-downloader.ts';

const compute = new PortableCompute();
const ID = { endOffset: 40, epoch: 3 };
const PREAMBLE = { lastContainedLogTimestampMs: 5, kraftVersion: 0, voters: null };
const BYTES = Buffer.concat([...encodeSnapshotBatches(PREAMBLE, [], { epoch: 3, nowMs: 5 }, compute)]);

test('a snapshot that is discarded while freezing can be downloaded again', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const clock = new VirtualClock();
    const random = new Random(seed);
    const disk = new VirtualDisk({ clock, random: random.fork(), latency: SSD_LATENCY });
    disk.makeDirectory('/log');
    const store = MetadataSnapshotStore.open(disk, '/log', random.fork());
    const results: (FrozenSnapshot | null)[] = [];
    const environment = { clock, disk, compute, logger: nullLogger, random: random.fork() };
    const downloader = new SnapshotDownloader(
      environment,
      store,
      (frozen) => results.push(frozen),
      assert.ifError,
    );
    const download = (): void => {
      downloader.begin(ID);
      downloader.write(BYTES.subarray(0, 50));
      downloader.write(BYTES.subarray(50));
      downloader.freeze();
    };
    download();
    clock.runFor(random.below(8));
    const isDiscarded = results.length === 0;
    if (isDiscarded) downloader.discard(ID);
    download();
    clock.runUntilIdle();
    assert.equal(results.length, isDiscarded ? 1 : 2, `seed ${seed}`);
    assert.deepEqual(results.at(-1)?.snapshot, { id: ID, sizeBytes: BYTES.length }, `seed ${seed}`);
    assert.ok(store.has(ID), `seed ${seed}: the snapshot must be in the store`);
    assert.equal(store.sizeOf(ID), BYTES.length);
    assert.equal([...disk.list('/log')].length, 1, `seed ${seed}: no other files may remain`);
  }
});

test('a snapshot that cannot be deleted is reported and is no longer in the store', () => {
  const clock = new VirtualClock();
  const random = new Random(1);
  const disk = new VirtualDisk({ clock, random: random.fork(), latency: SSD_LATENCY });
  disk.makeDirectory('/log');
  const store = MetadataSnapshotStore.open(disk, '/log', random.fork());
  const codes: string[] = [];
  const environment = { clock, disk, compute, logger: nullLogger, random };
  const downloader = new SnapshotDownloader(environment, store, assert.ok, ({ code }) => codes.push(code));
  downloader.begin(ID);
  downloader.write(BYTES);
  downloader.freeze();
  clock.runUntilIdle();
  assert.ok(store.has(ID));
  disk.faults.add({ operation: ['rename', 'remove'] });
  downloader.discard(ID);
  assert.deepEqual([codes, store.has(ID)], [['EIO'], false]);
});
