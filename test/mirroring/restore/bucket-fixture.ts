/** Reads a simulated bucket as a mirror does. */
import assert from 'node:assert/strict';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import { VirtualDisk } from '../../../sim/virtual/disk.ts';
import { VirtualObjectStore } from '../../../sim/virtual/object-store.ts';
import type { BackupChoice } from '../../../src/mirroring/bucket/backup-selection.ts';
import { BucketCatalog } from '../../../src/mirroring/bucket/bucket-catalog.ts';
import { BucketSource } from '../../../src/mirroring/bucket/bucket-source.ts';
import type { RecordSink, SourceOffsets } from '../../../src/mirroring/record-source.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../src/records/batch.ts';
import { BatchCursor } from '../../../src/records/batch-cursor.ts';

/** Takes as little as the contract allows: one batch per write, after which it overwrites the buffer. */
export class CollectingSink implements RecordSink {
  readonly topic = 't';
  readonly partition = 0;
  readonly sourceTopicId: string;
  readonly lastCopied: RecordSink['lastCopied'];
  readonly records: { offset: number; key: string; value: string | null }[] = [];
  fetchOffset = 0;
  offsets: SourceOffsets | null = null;
  outcome = '';
  /** If set, receives the callbacks of the writes. */
  stalled: (() => void)[] | null = null;

  constructor(topicId: string, lastCopied: RecordSink['lastCopied'] = null) {
    this.sourceTopicId = topicId;
    this.lastCopied = lastCopied;
  }

  get isEnded() {
    return this.outcome !== '';
  }

  get values() {
    return this.records.map(({ value }) => value).join('');
  }

  begin(offsets: SourceOffsets, done: () => void) {
    this.offsets = offsets;
    this.fetchOffset = this.lastCopied?.endOffset ?? offsets.logStartOffset;
    done();
  }

  write(records: Buffer, offsets: SourceOffsets, done: () => void) {
    this.offsets = offsets;
    if (records.length > 0) {
      const batch = new BatchView().moveTo(records, 0);
      assert.ok(batch.endOffset > this.fetchOffset);
      const cursor = new BatchCursor(batch, records, BATCH_HEADER_BYTES, batch.sizeBytes);
      while (!batch.isControl && cursor.next())
        this.records.push({
          offset: cursor.effectiveOffset,
          key: String(cursor.key()),
          value: cursor.value()?.toString().trim() ?? null,
        });
      this.fetchOffset = batch.endOffset;
      records.fill(0);
    }
    if (this.stalled === null) done();
    else this.stalled.push(done);
  }

  reportMissing(endOffset: number) {
    this.outcome = `missing ${this.fetchOffset}-${endOffset}`;
  }

  interrupt(reason: string) {
    this.outcome = reason;
  }

  stop(cause: string) {
    this.outcome = cause;
  }
}

export class BucketFixture {
  readonly clock: VirtualClock;
  readonly compute: VirtualCompute;
  readonly store: VirtualObjectStore;
  keyPrefix = 'prefix/';
  backupId: string | undefined;
  throttle = { maxReadBytes: Infinity, delayMs: () => 0, record: (_bytes: number): void => undefined };

  constructor(clock = new VirtualClock(), store = new VirtualObjectStore({ clock })) {
    this.clock = clock;
    this.compute = new VirtualCompute(clock);
    this.store = store;
  }

  /** A copy of the objects, as if the cluster were lost now. */
  static snapshotOf({ objects }: VirtualObjectStore, backupId?: string) {
    const fixture = new BucketFixture();
    fixture.backupId = backupId;
    for (const [key, bytes] of objects) fixture.store.objects.set(key, bytes);
    return fixture;
  }

  options() {
    const { clock, keyPrefix, backupId } = this;
    return {
      ports: this,
      keyPrefix,
      backupId,
      store: this.store.client({ clock, disk: new VirtualDisk({ clock }) }),
    };
  }

  catalog(choice: BackupChoice = {}) {
    return new BucketCatalog({ ...this.options(), ...choice });
  }

  async describe(choice: BackupChoice = {}) {
    const found = await this.clock.drive(this.catalog(choice).topics(() => true));
    return { ...found, report: found.problems.map(({ code, message }) => `${code}: ${message}`).join('\n') };
  }

  source() {
    return new BucketSource({ ...this.options(), throttle: this.throttle, pollMs: 1000 });
  }

  read(topicId: string, lastCopied: RecordSink['lastCopied'] = null) {
    const sink = new CollectingSink(topicId, lastCopied);
    const source = this.source();
    source.add(sink);
    assert.ok(
      this.clock.runUntilTrue(() => sink.isEnded || sink.fetchOffset === sink.offsets?.highWatermark),
    );
    source.close();
    return sink;
  }
}
