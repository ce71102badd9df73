import {
  type PartitionName,
  type RecordIdentity,
  recordKey,
  type SimulationEvent,
} from '../../core/events.ts';
import { type Checker, Violation } from '../checker.ts';

/**
 * A `read_committed` consumer only receives records of transactions whose commit was requested and not
 * rejected.
 */
export class ReadCommittedChecker implements Checker {
  readonly invariant = 'read_committed consumers see only committed records';
  /** Maps each record to its transaction once the commit has been requested. */
  readonly #transactionByRecord = new Map<string, number>();
  readonly #rejected = new Set<number>();
  readonly #isTransactional: (producer: number) => boolean;

  constructor(isTransactional: (producer: number) => boolean = () => true) {
    this.#isTransactional = isTransactional;
  }

  onEvent(event: SimulationEvent): void {
    if (event.kind === 'commit-request')
      for (const { partition, key } of event.transaction.records)
        this.#transactionByRecord.set(`${partition} ${key}`, event.transaction.id);
    if (event.kind === 'commit-response' && !event.isCommitted) this.#rejected.add(event.id);
    if (event.kind === 'observed') this.#checkRecord(event.partition, event.offset, event.record);
    if (event.kind === 'audit')
      for (const { offset, record } of event.records) this.#checkRecord(event.partition, offset, record);
  }

  #checkRecord(partition: PartitionName, offset: number, record: RecordIdentity): void {
    if (!this.#isTransactional(record.producer)) return;
    const id = this.#transactionByRecord.get(`${partition} ${recordKey(record)}`);
    if (id !== undefined && !this.#rejected.has(id)) return;
    const reason =
      id === undefined ? 'was never committed' : `belongs to transaction ${id}, whose commit was rejected`;
    throw new Violation(
      this.invariant,
      `${partition}@${offset} contains ${recordKey(record)}, which ${reason}`,
    );
  }
}
