import type { SimulationEvent } from '../../core/events.ts';
import type { LoggedRecord, ShareEvent } from '../../share/share-events.ts';
import type { ShareGroupPlan } from '../../share/share-scenario.ts';
import { type Checker, Violation } from '../checker.ts';

/** How long a lost fetch may still be executed after the member has reached that broker again. */
const LATE_FETCH_MS = 1_000;

interface History {
  deliveryCount: number;
  /** When the fetch was sent that returned `deliveryCount`. */
  fetchedMs: number;
  /** The numbers of acknowledgements that were sent and not refused. */
  accept: number;
  reject: number;
}

interface LostFetch {
  readonly partition: string;
  readonly link: string;
  readonly sentMs: number;
  untilMs: number;
}

const NO_HISTORY: Readonly<History> = { deliveryCount: 0, fetchedMs: 0, accept: 0, reject: 0 };

/**
 * Once the lag is 0, each record has been accepted, rejected or delivered as often as the limit allows. In
 * the last two cases, and only then, it is in the dead-letter topic if there is one. A lost fetch counts as a
 * delivery of the records that were unfinished at the time.
 */
export class RecordCompletionChecker implements Checker {
  readonly invariant = 'every record is accepted, archived or dead-lettered';
  readonly #group: ShareGroupPlan;
  readonly #histories = new Map<string, History>();
  readonly #lostFetches: LostFetch[] = [];
  readonly #startOffsets: (ShareEvent & { kind: 'share-start-offset' })[] = [];

  constructor(group: ShareGroupPlan) {
    this.#group = group;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'share-acquired')
      for (const [offset, deliveryCount] of event.offsets) {
        const history = this.#historyOf(event.partition, offset);
        if (deliveryCount > history.deliveryCount)
          Object.assign(history, { deliveryCount, fetchedMs: event.call.sentMs });
      }
    if (event.kind === 'share-acknowledgement' && (event.outcome === 'sent' || event.outcome === 'refused'))
      for (const [offset, verdict] of event.verdicts)
        if (verdict === 'accept' || verdict === 'reject')
          this.#historyOf(event.partition, offset)[verdict] += event.outcome === 'sent' ? 1 : -1;
    if (event.kind === 'share-fetch-lost')
      this.#lostFetches.push({ ...event.call, partition: event.partition, untilMs: Infinity });
    if (event.kind === 'share-session-alive')
      for (const lost of this.#lostFetches)
        if (lost.link === event.call.link) lost.untilMs = Math.min(lost.untilMs, event.atMs + LATE_FETCH_MS);
    if (event.kind === 'share-start-offset') this.#startOffsets.push(event);
    if (event.kind === 'share-audit') this.#audit(event);
  }

  #historyOf(partition: string, offset: number): History {
    const history = this.#histories.get(`${partition}@${offset}`) ?? { ...NO_HISTORY };
    this.#histories.set(`${partition}@${offset}`, history);
    return history;
  }

  #audit({ partition, records, deadLetters }: ShareEvent & { kind: 'share-audit' }): void {
    const { isReadCommitted, deadLetters: mode } = this.#group;
    const fail = (offset: number, problem: string): never => {
      const { deliveryCount } = this.#historyOf(partition, offset);
      throw new Violation(
        this.invariant,
        `${partition}@${offset} ${problem} (delivery count ${deliveryCount})`,
      );
    };
    const visible = new Map(
      records
        .filter(({ isAborted }) => !(isAborted && isReadCommitted))
        .map((record) => [record.offset, record]),
    );
    for (const { offset, key } of deadLetters) {
      const record = visible.get(offset);
      if (record === undefined || !this.#mayBeDiscarded(partition, record))
        fail(offset, 'was dead-lettered without cause');
      // An original that is unreadable or too large is not copied.
      if (key !== null && (mode !== 'copies' || key !== record?.key))
        fail(offset, `was dead-lettered with key ${key}`);
    }
    const lettered = new Set(deadLetters.map(({ offset }) => offset));
    for (const [offset, record] of visible) {
      if (this.#historyOf(partition, offset).accept > 0 || lettered.has(offset)) continue;
      if (!this.#mayBeDiscarded(partition, record)) fail(offset, 'was skipped');
      if (mode !== null) fail(offset, 'is missing from the dead-letter topic');
    }
  }

  #mayBeDiscarded(partition: string, { offset, timeMs }: LoggedRecord): boolean {
    const { reject, deliveryCount, fetchedMs } = this.#historyOf(partition, offset);
    if (reject > 0) return true;
    const finishedMs =
      this.#startOffsets.find((start) => start.partition === partition && start.offset > offset)?.atMs ??
      Infinity;
    const unseen = this.#lostFetches.filter(
      (lost) =>
        lost.partition === partition &&
        lost.sentMs < finishedMs &&
        lost.untilMs > Math.max(timeMs, fetchedMs),
    );
    return deliveryCount + unseen.length >= this.#group.deliveryLimit;
  }
}
