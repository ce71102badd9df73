// Property test: a follower that crashes while copying a compacted log converges on the leader's records.
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SSD_LATENCY } from '../../sim/virtual/disk.ts';
import { checkErrors, reportLog } from '../../test/harness/error-guard.ts';
import { IS_FULL, SEED } from '../../test/harness/rounds.ts';
import { type LogFields, nullLogger } from '../base/logger.ts';
import { Random } from '../base/random.ts';
import { LogHarness, NONE, readAll } from '../log/testing/log-harness.ts';
import { assignOffsetAndEpoch } from '../records/batch.ts';
import { readRecords } from '../records/reader.ts';
import type { RepairTask } from './follower-repair.ts';
import { Follower } from './follower.ts';

const SEEDS = IS_FULL ? 1000 : 80;
const MAX_FETCHES = 200;
const MAX_STEPS = 1_000_000;
const LOG_PATH = '/data/t-0';

/** A model of the leader's log, with the offset gaps that compaction leaves. */
class Leader {
  batches: { baseOffset: number; endOffset: number; bytes: Buffer }[] = [];
  epochs = [{ epoch: 0, startOffset: 0 }];
  epoch = 0;
  startOffset = 0;
  endOffset = 0;

  get startEpoch(): number {
    return this.epochs.findLast(({ startOffset }) => startOffset <= this.startOffset)?.epoch ?? -1;
  }

  append(count: number, random: Random, harness: LogHarness): void {
    for (let i = 0; i < count; i++) {
      const baseOffset = this.endOffset + (random.chance(0.5) ? random.between(1, 6) : 0);
      this.endOffset = baseOffset + random.between(1, 3);
      const bytes = harness.batch(this.endOffset - baseOffset);
      assignOffsetAndEpoch(bytes, 0, baseOffset, this.epoch);
      this.batches.push({ baseOffset, endOffset: this.endOffset, bytes });
    }
  }

  /** Elects a leader that lacks the last batches, unless that empties the log or shortens an older epoch. */
  tryElect(lostBatches: number): boolean {
    const end = this.batches.at(-1 - lostBatches)?.endOffset ?? 0;
    if (end <= this.startOffset || this.epochs.some(({ startOffset }) => startOffset > end)) return false;
    this.batches.length -= lostBatches;
    this.endOffset = end;
    this.epochs = this.epochs.filter(({ startOffset }) => startOffset < end);
    this.epochs.push({ epoch: ++this.epoch, startOffset: end });
    return true;
  }

  endOffsetFor(requestedEpoch: number) {
    if (requestedEpoch < 0) return { epoch: -1, endOffset: -1 };
    const { epoch } = this.epochs.findLast((entry) => entry.epoch <= requestedEpoch) ?? assert.fail();
    const endOffset = this.epochs.find((entry) => entry.epoch > epoch)?.startOffset ?? this.endOffset;
    return { epoch, endOffset };
  }

  divergingEpoch(fetchOffset: number, lastFetchedEpoch: number) {
    if (lastFetchedEpoch < 0) return null;
    const { epoch, endOffset } = this.endOffsetFor(lastFetchedEpoch);
    return epoch < lastFetchedEpoch || endOffset < fetchOffset ? { epoch, endOffset } : null;
  }
}

class Scenario {
  readonly #leader = new Leader();
  readonly #random: Random;
  readonly #harness: LogHarness;
  #follower!: Follower;
  #repair: RepairTask | null = null;
  #sessionHasOffsets = false;
  #isTruncatingFully = false;
  #mayReportLoss = false;
  #hasLostPower = false;

  constructor(seed: number) {
    this.#random = new Random(seed);
    const config = { cleanupPolicy: ['compact'], segmentBytes: this.#random.pick([600, 1_000_000]) } as const;
    this.#harness = new LogHarness({ seed, disk: { latency: SSD_LATENCY }, config }).open();
  }

  run(movesOffset: boolean): void {
    for (let crashesLeft = this.#random.between(1, 3); crashesLeft > 0; crashesLeft--) {
      this.#copyPartially();
      this.#crashAndRecover(movesOffset && crashesLeft === 1);
      this.#changeLeader();
    }
    this.#catchUp();
    if (this.#unreadableOffsets().length > 0) {
      this.#startRepair();
      this.#catchUp();
      assert.deepEqual(this.#unreadableOffsets(), [], 'offsets are unreadable after a repair');
    }
    const log = this.#harness.log();
    const { batches, startOffset } = this.#leader;
    assert.equal(log.refetchOffset, null, 'the follower stalled while refetching');
    const expected = batches.flatMap(({ bytes }) => readRecords(bytes, 0));
    assert.deepEqual(
      readAll(log, Math.max(startOffset, log.logStartOffset)).map(({ offset, value }) => [offset, value]),
      expected.filter((r) => r.offset >= startOffset).map((r) => [r.offset, r.value?.toString('hex')]),
    );
  }

  readonly onErrorLog = (message: string, fields: LogFields = {}): void => {
    const event = String(fields['event']);
    // A power loss may drop unflushed records below the checkpointed high watermark.
    if (this.#hasLostPower && event === 'log.records_missing_at_end') return;
    if (!this.#mayReportLoss || !event.startsWith('log.records_missing')) reportLog('error', message, fields);
  };

  /** Stops at a random disk step of a fetch, or of the flush that follows a second later. */
  #copyPartially(): void {
    const random = this.#random;
    const { clock } = this.#harness;
    this.#leader.append(random.between(2, 7), random, this.#harness);
    this.#follow();
    for (let fetchesLeft = random.below(6); fetchesLeft > 0; fetchesLeft--) {
      this.#fetch();
      if (random.chance(0.25)) clock.runFor(random.chance(0.2) ? 61_000 : random.pick([1000, 1100]));
      if (random.chance(0.2)) this.#changeLeader();
    }
    this.#fetch(random.below(25));
    if (random.chance(0.2)) clock.runFor(999 + 0.3 * random.below(10));
  }

  #crashAndRecover(movesOffset: boolean): void {
    const kind = this.#random.chance(0.5) ? 'power' : 'process';
    this.#harness.crash(kind);
    this.#hasLostPower ||= kind === 'power';
    // Recovery cannot distinguish the segments that a full truncation removed from lost ones.
    if (kind === 'power' && this.#isTruncatingFully) this.#mayReportLoss = true;
    this.#isTruncatingFully = false;
    if (movesOffset) this.#moveBaseOffset();
    if (this.#random.chance(0.2)) {
      this.#harness.tryOpen(this.#random.below(40));
      this.#harness.crash(kind);
    }
    if (this.#harness.open().log().corruption.takeMissingOffset() !== null) this.#startRepair();
  }

  /** Corrupts the base offset of a batch on disk, which no CRC covers. */
  #moveBaseOffset(): void {
    const { disk } = this.#harness;
    const { batches } = this.#leader;
    const stored = (disk.exists(LOG_PATH) ? disk.list(LOG_PATH) : [])
      .map(({ name }) => `${LOG_PATH}/${name}`)
      .filter((path) => path.endsWith('.log'))
      .flatMap((path) => batches.map((b) => ({ ...b, path, position: disk.readFile(path).indexOf(b.bytes) })))
      .filter(({ position }) => position >= 0);
    if (stored.length === 0) return;
    const { path, position, baseOffset } = this.#random.pick(stored);
    const movedOffset = Math.max(0, baseOffset + this.#random.between(-6, 6));
    const file = disk.open(path, 'read-write');
    file.write(position, Buffer.from(movedOffset.toString(16).padStart(16, '0'), 'hex'));
    this.#wait((done) => file.flush(done));
    file.close();
    this.#mayReportLoss ||= movedOffset !== baseOffset;
  }

  /** May hold an unclean election, and may advance the leader's log start offset. */
  #changeLeader(): void {
    const [random, leader] = [this.#random, this.#leader];
    if (random.chance(0.25) && leader.tryElect(random.below(6)))
      leader.append(random.below(3), random, this.#harness);
    if (random.chance(0.15))
      leader.startOffset += random.below(Math.max(1, (leader.endOffset - leader.startOffset) >> 1));
    this.#follow();
  }

  #follow(): void {
    const leaderEpoch = this.#leader.epoch;
    this.#follower = new Follower(this.#harness.log(), { leaderId: 1, leaderEpoch, beganInSync: false });
    this.#follower.setRepairTask(this.#repair);
    this.#sessionHasOffsets = false;
  }

  #startRepair(): void {
    assert.ok(this.#mayReportLoss, 'a healthy log reported a loss');
    const progress = { verifiedOffset: 0, replacedBatches: 0, unrecoverableRanges: new Map() };
    this.#repair = { ...progress, isComplete: false, mayLackRecords: false, onComplete: () => undefined };
    this.#follow();
  }

  /** Returns false if the fetch session has nothing to send. */
  #fetch(maxSteps = MAX_STEPS): boolean {
    const follower = this.#follower;
    if (!follower.isReady) return this.#wait((done) => follower.prepare(done), maxSteps);
    if (follower.epochToConfirm !== null) {
      follower.processEpochEnd(this.#leader.endOffsetFor(follower.epochToConfirm));
      return true;
    }
    const { batches, startOffset, endOffset } = this.#leader;
    const { fetchOffset, lastFetchedEpoch } = follower.position;
    const divergingEpoch = this.#leader.divergingEpoch(fetchOffset, lastFetchedEpoch);
    if (fetchOffset < startOffset || (divergingEpoch === null && fetchOffset > endOffset)) {
      this.#sessionHasOffsets = false;
      this.#isTruncatingFully = startOffset > this.#harness.log().logEndOffset;
      return this.#wait((done) => follower.handleOffsetOutOfRange(this.#leader, done), maxSteps);
    }
    const rest = divergingEpoch === null ? batches.filter((batch) => batch.endOffset > fetchOffset) : [];
    const maxBytes = Math.max(rest[0]?.bytes.length ?? 0, this.#random.below(500));
    const records = Buffer.concat(rest.map(({ bytes }) => bytes)).subarray(0, maxBytes);
    if (divergingEpoch === null && records.length === 0 && this.#sessionHasOffsets) return false;
    this.#sessionHasOffsets = true;
    const response = { records, highWatermark: endOffset, logStartOffset: startOffset, divergingEpoch };
    this.#wait((done) => follower.processResponse(response, this.#harness.clock.wallMs(), done), maxSteps);
    if (maxSteps === MAX_STEPS && follower.isRefetching && follower.fetchOffset >= endOffset)
      this.#wait((done) => follower.processLeaderEndOffset(endOffset, done));
    return true;
  }

  /** Ignores error codes, because a fetcher retries. A lower `maxSteps` may leave the operation in flight. */
  #wait(operation: (done: () => void) => void, maxSteps = MAX_STEPS): true {
    let isDone = false;
    let steps = 0;
    operation(() => {
      isDone = true;
      this.#isTruncatingFully = false;
    });
    this.#harness.clock.runUntilTrue(() => isDone || steps++ >= maxSteps);
    assert.ok(isDone || maxSteps < MAX_STEPS, 'an operation never completed');
    return true;
  }

  #catchUp(): void {
    for (let i = 0; this.#fetch(); i++) assert.ok(i < MAX_FETCHES, 'the follower never caught up');
    this.#harness.clock.runFor(50);
    this.#harness.disk.evict();
  }

  #unreadableOffsets(): number[] {
    const log = this.#harness.log();
    const limits = { maxBytes: 1, upperBoundOffset: log.logEndOffset, minOneBatch: true };
    return Array.from({ length: log.logEndOffset }, (_, offset) => offset).filter((offset) => {
      if (offset < Math.max(this.#leader.startOffset, log.logStartOffset)) return false;
      const { errorCode, range } = log.read(offset, { ...limits, checkOffsets: 'untrusted' });
      range?.release();
      return errorCode !== NONE;
    });
  }
}

function runSeeds(t: TestContext, { first = SEED, count = SEEDS, movesOffset = false } = {}): void {
  const { mock } = t.mock.method(nullLogger, 'error');
  for (let seed = first; seed < first + count; seed++)
    try {
      const scenario = new Scenario(seed);
      mock.mockImplementation(scenario.onErrorLog);
      scenario.run(movesOffset);
      checkErrors();
    } catch (cause) {
      throw new Error(`failed with ODRADEK_SEED=${seed}`, { cause });
    }
}

test('a crashed follower converges without a repair', (t) => runSeeds(t));

test('a crashed follower converges despite a corrupt base offset', (t) => runSeeds(t, { movesOffset: true }));

test('a follower survives an interrupted full truncation', (t) => runSeeds(t, { first: 132669, count: 1 }));

test('a follower regains the records that it truncated with a corrupt batch', (t) =>
  runSeeds(t, { first: 79420169, count: 1, movesOffset: true }));
