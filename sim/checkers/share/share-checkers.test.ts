import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode } from '../../../src/base/errors.ts';
import type { ShareEvent, Verdict } from '../../share/share-events.ts';
import type { ShareGroupPlan } from '../../share/share-scenario.ts';
import { shareCheckers } from './share-checkers.ts';

type Of<K> = ShareEvent & { kind: K };

const partition = 'queue-0';
const batches = [{ offset: 0, endOffset: 1, crc: 7 }];
const record = { offset: 0, key: 'k', timeMs: 0, isAborted: false };
const callOf = (link: string, sentMs: number, session = 1) => ({ link, session, sentMs });

/** Offset 0 is delivered. Each request takes 10 ms. */
function acquired(
  link: string,
  sentMs: number,
  count = 1,
  fields: Partial<Of<'share-acquired'>> = {},
): ShareEvent {
  const [call, offsets] = [callOf(link, sentMs), new Map([[0, count]])];
  return {
    kind: 'share-acquired',
    call,
    partition,
    atMs: sentMs + 10,
    leaderEpoch: 0,
    offsets,
    batches,
    ...fields,
  };
}

function acknowledged(
  link: string,
  sentMs: number,
  verdict: Verdict,
  outcome: Of<'share-acknowledgement'>['outcome'] = 'confirmed',
): ShareEvent[] {
  const common = {
    kind: 'share-acknowledgement',
    call: callOf(link, sentMs),
    partition,
    verdicts: new Map([[0, verdict]]),
  } as const;
  return [
    { ...common, atMs: sentMs, outcome: 'sent' },
    { ...common, atMs: sentMs + 10, outcome },
  ];
}

function alive(link: string, sentMs: number, session = 1): ShareEvent {
  return { kind: 'share-session-alive', call: callOf(link, sentMs, session), atMs: sentMs + 10 };
}

function audit(fields: Partial<Of<'share-audit'>> = {}): ShareEvent {
  return { kind: 'share-audit', partition, batches, records: [record], deadLetters: [], ...fields };
}

function check(events: (ShareEvent | ShareEvent[])[], group: Partial<ShareGroupPlan> = {}): void {
  const checkers = shareCheckers({
    isReadCommitted: false,
    lockMs: 1000,
    deliveryLimit: 2,
    deadLetters: null,
    ...group,
  });
  for (const event of events.flat()) for (const checker of checkers) checker.onEvent(event);
}

function fails(pattern: RegExp, ...args: Parameters<typeof check>): void {
  assert.throws(() => check(...args), pattern);
}

suite('share group checkers', () => {
  const first = acquired('a', 0);
  const accepted = [first, ...acknowledged('a', 20, 'accept')];

  test('a locked record must not be acquired again', () => {
    const twice = /locked by two members/;
    fails(twice, [first, acquired('b', 100, 2), alive('a', 200)]);
    fails(twice, [acquired('b', 5, 2), acquired('a', 0, 1, { atMs: 50 }), alive('a', 200)]);
    fails(twice, [first, acknowledged('a', 800, 'renew'), acquired('b', 1500, 2), alive('a', 1600)]);
  });

  test('a lock ends on release, on expiry, with its session and with the leader epoch', () => {
    check([first, acknowledged('a', 50, 'release', 'unknown'), acquired('b', 100, 2), alive('a', 200)]);
    check([first, acquired('b', 995, 2), alive('a', 1100)]);
    check([first, acquired('b', 100, 2), alive('a', 105), alive('a', 200, 2)]);
    check([first, acquired('b', 100, 1, { leaderEpoch: 1 }), alive('a', 200)]);
  });

  test('only a fetch that precedes the confirmation may return an accepted record', () => {
    fails(/is not redelivered/, [accepted, acquired('b', 31, 1, { leaderEpoch: 1 })]);
    check([accepted, acquired('b', 29, 1, { leaderEpoch: 1 })]);
    check([first, acknowledged('a', 20, 'accept', 'unknown'), acquired('b', 40, 2)]);
  });

  test('a record must be accepted, rejected or reach the delivery limit', () => {
    fails(/was skipped/, [audit()]);
    fails(/was skipped/, [first, acknowledged('a', 20, 'accept', 'refused'), audit()]);
    check([first, acknowledged('a', 20, 'accept', 'unknown'), audit()]);
    check([first, acknowledged('a', 20, 'reject'), audit()]);
    check([acquired('a', 0, 2), audit()]);
  });

  test('a lost fetch counts as a delivery only while the record was unfinished', () => {
    const lost: ShareEvent = { kind: 'share-fetch-lost', call: callOf('b', 2000), partition };
    check([first, lost, audit()]);
    fails(/was skipped/, [
      first,
      { kind: 'share-start-offset', partition, offset: 1, atMs: 1500 },
      lost,
      audit(),
    ]);
    fails(/was skipped/, [lost, alive('b', 2100), acquired('a', 4000), audit()]);
  });

  test('exactly the discarded records must reach the dead-letter topic', () => {
    const rejected = [first, ...acknowledged('a', 20, 'reject')];
    const lettered = (key: string): ShareEvent => audit({ deadLetters: [{ offset: 0, key }] });
    const group = { deadLetters: 'copies' } as const;
    check([rejected, lettered('k')], group);
    fails(/missing from the dead-letter topic/, [rejected, audit()], group);
    fails(/without cause/, [accepted, lettered('k')], group);
    fails(/with key other/, [rejected, lettered('other')], group);
    fails(/with key k/, [rejected, lettered('k')], { deadLetters: 'headers' });
  });

  test('aborted records are delivered only under read_uncommitted', () => {
    const aborted = audit({ records: [{ ...record, isAborted: true }] });
    fails(/not delivered aborted records/, [accepted, aborted], { isReadCommitted: true });
    check([aborted], { isReadCommitted: true });
    check([accepted, aborted]);
  });

  test('delivered batches must match the log and contain the acquired offsets', () => {
    fails(/not in the log/, [accepted, audit({ batches: [{ offset: 0, endOffset: 1, crc: 8 }] })]);
    fails(/no valid batch/, [acquired('a', 0, 1, { batches: [] }), audit()]);
  });

  test('an error is tolerated only where the consumer expects it', () => {
    const error = {
      kind: 'share-error',
      member: 'a',
      errorCode: ErrorCode.COORDINATOR_NOT_AVAILABLE,
    } as const;
    check([{ ...error, source: 'acknowledgement' }]);
    fails(/errors that it can recover from/, [{ ...error, source: 'fetch' }]);
  });
});
