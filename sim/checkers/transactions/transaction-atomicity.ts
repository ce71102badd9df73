import { recordKey, type SimulationEvent } from '../../core/events.ts';
import type { ConsumedRange, TransactionSummary } from '../../transactions/transaction-events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * At the end of a run, either all records and offset commits of a transaction are visible or none are. If the
 * commit was acknowledged, all must be visible.
 */
export class TransactionAtomicityChecker implements Checker {
  readonly invariant = 'transactions are atomic';
  readonly #transactions = new Map<number, TransactionSummary>();
  readonly #committed = new Set<number>();
  readonly #auditedRecords = new Set<string>();

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'commit-request') this.#transactions.set(event.transaction.id, event.transaction);
    if (event.kind === 'commit-response' && event.isCommitted) this.#committed.add(event.id);
    if (event.kind === 'audit')
      for (const { record } of event.records)
        this.#auditedRecords.add(`${event.partition} ${recordKey(record)}`);
    if (event.kind === 'offsets-audited') this.#checkOffsets(this.#visibleTransactions(), event.groups);
  }

  /**
   * Returns the transactions whose records were all found by the audit. Fails if a transaction is only partly
   * visible, or if a committed one is missing.
   */
  #visibleTransactions(): TransactionSummary[] {
    return [...this.#transactions.values()].filter((transaction) => {
      const { id, records } = transaction;
      const missing = records.filter(
        ({ partition, key }) => !this.#auditedRecords.has(`${partition} ${key}`),
      );
      if (missing.length === 0) return true;
      if (missing.length === records.length && !this.#committed.has(id)) return false;
      const first = missing[0] as (typeof missing)[number];
      const example = `${first.partition} does not contain ${first.key}`;
      throw new Violation(
        this.invariant,
        `transaction ${id} is missing ${missing.length} of ${records.length} records: ${example}`,
      );
    });
  }

  /**
   * The offset ranges consumed by the visible transactions must run from 0 to the group's committed offset,
   * without gaps or overlaps.
   */
  #checkOffsets(visible: readonly TransactionSummary[], groups: ReadonlyMap<string, number>): void {
    for (const [group, end] of groups) {
      const ranges = visible
        .flatMap(({ id, consumed }) => (consumed?.group === group ? [{ id, ...consumed }] : []))
        .sort((a: ConsumedRange, b: ConsumedRange) => a.from - b.from || a.to - b.to);
      let position = 0;
      for (const { id, from, to } of ranges) {
        if (from !== position)
          throw new Violation(
            this.invariant,
            `transaction ${id} consumed from offset ${from} for group ${group}, but the preceding ` +
              `transactions ended at ${position}`,
          );
        position = to;
      }
      if (position !== end)
        throw new Violation(
          this.invariant,
          `group ${group} committed offset ${end}, but its transactions consumed up to ${position}`,
        );
    }
  }
}
