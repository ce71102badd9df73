import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../../sim/virtual/clock.ts';
import { partitionKeyOf } from '../../../base/partition-key.ts';
import type { NextRecord } from './next-record.ts';
import { type FindNextRecords, MAX_TRACKED_PARTITIONS, StallTracker } from './stall-tracker.ts';

const PARTITION = { topic: 't', partition: 0 };

/** One partition whose records are an hour old. */
class Timeline {
  readonly clock = new VirtualClock();
  readonly tracker = new StallTracker(this.clock);
  searches = 0;

  /** Returns the status and the wait, such as `stalled ≥60`. */
  async after(
    seconds: number,
    offset: number,
    endOffset: number,
    kind: NextRecord['kind'] = 'record',
  ): Promise<string> {
    this.clock.runFor(seconds * 1_000);
    const next = { kind, offset, timestampMs: this.clock.wallMs() - 3_600_000, leaderEpoch: 0, error: null };
    const find: FindNextRecords = (wanted) => {
      this.searches += wanted.length;
      return Promise.resolve(new Map(wanted.map((backlog) => [partitionKeyOf(backlog), next])));
    };
    const backlogs = offset < endOffset ? [{ ...PARTITION, committedOffset: offset, offset, endOffset }] : [];
    const [seen] = await this.tracker.observe({ backlogs, unavailable: [] }, find, true);
    return seen === undefined
      ? 'no lag'
      : `${seen.status} ${seen.isLowerBound ? '≥' : ''}${seen.waitingMs / 1_000}`;
  }
}

const findNothing: FindNextRecords = () => Promise.resolve(new Map());

test('an old record suggests a stall, a minute confirms it, and a commit ends it', async () => {
  const timeline = new Timeline();
  assert.equal(await timeline.after(0, 5, 9), 'possibly-stalled ≥0');
  assert.equal(await timeline.after(59, 5, 20), 'possibly-stalled ≥59');
  assert.equal(timeline.searches, 1);
  assert.equal(await timeline.after(1, 5, 20), 'stalled ≥60');
  assert.equal(await timeline.after(10, 6, 20), 'behind 0');
  assert.equal(await timeline.after(60, 6, 20), 'stalled 60');
});

test('idle time, a trailing marker and an ended transaction do not count toward a stall', async () => {
  for (const [endOffset, kind, status] of [
    [5, 'none', /no lag/],
    [6, 'none', /caught-up/],
    [6, 'transaction', /^stalled/],
  ] as const) {
    const timeline = new Timeline();
    await timeline.after(0, 5, endOffset, kind);
    assert.match(await timeline.after(600, 5, endOffset, kind), status);
    assert.equal(await timeline.after(10, 5, 7), 'behind 0');
  }
});

test('an unreadable partition is never certainly stalled', async () => {
  const timeline = new Timeline();
  assert.equal(await timeline.after(0, 5, 6, 'unknown'), 'behind ≥0');
  assert.equal(await timeline.after(60, 5, 6, 'unknown'), 'possibly-stalled ≥60');
});

test('a stall survives an offline leader, and a wait that began unobserved is a lower bound', async () => {
  const timeline = new Timeline();
  await timeline.after(0, 5, 9);
  await timeline.tracker.observe({ backlogs: [], unavailable: [PARTITION] }, findNothing, true);
  assert.equal(await timeline.after(70, 5, 9), 'stalled ≥70');
  assert.equal(await timeline.after(300, 6, 9), 'possibly-stalled ≥0');
});

test('a share partition whose lag is not reported can stall after it has moved', async () => {
  const { clock, tracker } = new Timeline();
  const waits: (number | undefined)[] = [];
  for (const offset of [5, 6, 6]) {
    const backlogs = [{ ...PARTITION, committedOffset: offset, offset, endOffset: 9 }];
    const [seen] = await tracker.observe({ backlogs, unavailable: [PARTITION] }, findNothing, true);
    waits.push(seen?.waitingMs);
    clock.runFor(60_000);
  }
  assert.deepEqual(waits, [0, 0, 60_000]);
});

test('a partition that grew is not caught up if it could not be searched', async () => {
  const timeline = new Timeline();
  await timeline.after(0, 5, 6, 'none');
  const backlogs = [{ ...PARTITION, committedOffset: 5, offset: 5, endOffset: 9 }];
  const [seen] = await timeline.tracker.observe({ backlogs, unavailable: [] }, findNothing, true);
  assert.equal(seen?.status, 'behind');
});

test('only the largest backlogs are tracked', async () => {
  const { tracker } = new Timeline();
  const backlogs = Array.from({ length: MAX_TRACKED_PARTITIONS + 1 }, (_, partition) => ({
    topic: 't',
    partition,
    committedOffset: 0,
    offset: 0,
    endOffset: partition + 1,
  }));
  const [first] = await tracker.observe({ backlogs, unavailable: [] }, findNothing, true);
  assert.deepEqual([first?.partition, tracker.partitionCount], [1, MAX_TRACKED_PARTITIONS]);
});
