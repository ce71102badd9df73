import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OffsetHistory } from './offset-history.ts';

const START_MS = 1_800_000_000_000;
const SCRAPE_MS = 15_000;

/**
 * Extends the history to `offset` from a log that starts at `logStartOffset`. Returns the number of lookups.
 */
function extend(history: OffsetHistory, timestamps: number[], offset: number, logStartOffset = 0): number {
  for (let lookups = 0; ; lookups++) {
    const lookupMs = history.nextLookupMs(offset);
    if (lookupMs === null) return lookups;
    assert.ok(lookups < 40, 'the lookups end');
    const found = timestamps.findIndex((timeMs, i) => i >= logStartOffset && timeMs >= lookupMs);
    history.extend(lookupMs, found < 0 ? null : { offset: found, timestampMs: timestamps[found] as number });
  }
}

test('a record after an idle period is dated to the scrape interval in which it arrived', () => {
  const history = new OffsetHistory(START_MS, 5);
  for (let i = 1; i <= 1000; i++) history.record(START_MS + i * SCRAPE_MS, i <= 990 ? 5 : 6, 5);
  assert.equal(history.ageMs(5), 10 * SCRAPE_MS);
  assert.equal(history.ageMs(6), 0);
});

test('a day of bursts is dated to within a quarter of each age', () => {
  const history = new OffsetHistory(START_MS, 0);
  const scrapes = 5760;
  const endOffsets = [0];
  for (let i = 1; i <= scrapes; i++) {
    endOffsets.push((endOffsets.at(-1) as number) + (i % 97 === 0 ? 100_000 : i % 3));
    history.record(START_MS + i * SCRAPE_MS, endOffsets[i] as number, 0);
  }
  for (let i = 0; i < scrapes; i++) {
    if (endOffsets[i] === endOffsets[i + 1]) continue;
    const ageMs = (scrapes - i) * SCRAPE_MS;
    const errorMs = Math.abs(history.ageMs(endOffsets[i] as number) - ageMs);
    assert.ok(errorMs <= Math.max(SCRAPE_MS, ageMs / 4), `${errorMs} ms off at an age of ${ageMs} ms`);
  }
});

test('timestamp lookups date the records from before the first scrape to within a factor of two', () => {
  const ages = [6 * 3_600_000, 5 * 3_600_000, 600_000, 590_000, 20_000, 9000];
  for (const [offset, ageMs] of ages.entries()) {
    const history = new OffsetHistory(START_MS, ages.length);
    extend(
      history,
      ages.map((age) => START_MS - age),
      offset,
    );
    const ratio = history.ageMs(offset) / ageMs;
    assert.ok(ratio >= 0.5 && ratio <= 2, `offset ${offset}: ${ratio}`);
  }
});

test('an offset below the log start gets the age of the oldest remaining record', () => {
  const history = new OffsetHistory(START_MS, 3);
  extend(history, [START_MS - 90_000, START_MS - 60_000, START_MS - 1000], 0, 1);
  assert.equal(history.ageMs(0), 60_000);
  history.record(START_MS + SCRAPE_MS, 3, 0);
  assert.equal(extend(history, [], 0), 0);
});

test('without usable timestamps, the age counts from the first scrape', () => {
  for (const timestamps of [[], [START_MS + 3_600_000]]) {
    const history = new OffsetHistory(START_MS, 1);
    extend(history, timestamps, 0);
    assert.equal(history.ageMs(0), 0);
    for (const i of [1, 2]) history.record(START_MS + i * SCRAPE_MS, 1, 0);
    assert.equal(history.ageMs(0), 2 * SCRAPE_MS);
  }
});

test('the history restarts after a truncation, a clock step or a long pause with writes', () => {
  for (const [timeMs, endOffset] of [
    [START_MS + SCRAPE_MS, 7],
    [START_MS - 1, 20],
    [START_MS + 3_600_000, 20],
  ] as const) {
    const history = new OffsetHistory(START_MS, 10);
    history.record(timeMs, endOffset, 0);
    assert.equal(history.nextLookupMs(endOffset - 1), timeMs - 2000);
  }
});
