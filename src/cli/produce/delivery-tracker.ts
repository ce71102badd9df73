import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { printable } from '../../base/printable.ts';
import { ClientError } from '../../client/client-error.ts';
import { UsageError } from '../command-options.ts';
import type { Session } from '../session.ts';
import { pluralize } from '../../base/units.ts';
import { type InputError, locationOf } from './input.ts';
import type { TargetTopic } from './target-topic.ts';

/** Maximum number of failed records that are reported individually. */
const MAX_REPORTED_FAILURES = 5;
const MAX_TOPIC_NAME_LENGTH = 249;

/** Counts delivery results and prints the summary. */
export class DeliveryTracker {
  readonly #session: Session;
  readonly #topic: string;
  readonly #maxMessageBytes: number;
  readonly #createsTopic: boolean;
  /** Number of records acknowledged by the broker. */
  #acknowledged = 0;
  /** Number of records in committed transactions, or null if not transactional. */
  #committed: number | null = null;
  #failed = 0;

  /** @param isTransactional if true, records are counted as written only once they are committed */
  constructor(session: Session, topic: TargetTopic, isTransactional: boolean) {
    if (isTransactional) this.#committed = 0;
    this.#session = session;
    this.#topic = topic.destination.topic;
    this.#maxMessageBytes = topic.destination.maxMessageBytes;
    this.#createsTopic = topic.wasMissing;
  }

  /** Number of acknowledged records or, if transactional, committed records. */
  get written(): number {
    return this.#committed ?? this.#acknowledged;
  }

  /** Marks all records acknowledged so far as committed. */
  onCommitted(): void {
    this.#committed = this.#acknowledged;
  }

  /**
   * Counts the result of a send. Only the first `MAX_REPORTED_FAILURES` failures are printed.
   * @param lineNumber null if the entire input is one record
   */
  onDelivery(error: ClientError | null, lineNumber: number | null): void {
    if (error === null && this.#acknowledged === 0 && this.#createsTopic)
      this.#session.note(`Created topic ${this.#topic} with the broker's default settings.`);
    if (error === null) this.#acknowledged++;
    else if (++this.#failed <= MAX_REPORTED_FAILURES)
      this.#session.fail(this.withLocation(error, lineNumber));
  }

  /** Prints the summary after the entire input has been read. */
  printSummary(): void {
    const session = this.#session;
    if (session.json) this.#printJsonSummary({});
    else if (this.#failed > 0)
      session.note(
        `odradek: failed to write ${this.#failed} of ${pluralize(this.#failed + this.written, 'record')}`,
      );
    else
      session.note(
        `Wrote ${pluralize(this.written, 'record')} to ${printable(this.#topic, MAX_TOPIC_NAME_LENGTH)}.`,
      );
  }

  /**
   * Prints the summary after a signal.
   * @param inFlight number of records sent but not yet acknowledged
   */
  interrupted(inFlight: number): void {
    const session = this.#session;
    if (session.json) this.#printJsonSummary({ interrupted: true });
    const status = this.#committed === null ? 'acknowledged' : 'committed';
    const writtenText = `${pluralize(this.written, 'record')} written to ${printable(this.#topic, MAX_TOPIC_NAME_LENGTH)} and ${status}`;
    const failed = this.#failed === 0 ? '' : `, ${this.#failed} failed`;
    const pending = inFlight === 0 ? '' : `, ${inFlight} still in flight`;
    session.note(`odradek: interrupted; ${writtenText}${failed}${pending}`);
  }

  /**
   * Builds the error for invalid input, including how many records were written before it. Unless the input
   * failed validation up front, also prints the JSON summary.
   */
  toUsageError(inputError: InputError): UsageError {
    if (inputError.beforeWriting) return new UsageError(`${inputError.message}; nothing was written`);
    if (this.#session.json) this.#printJsonSummary({});
    const recordCount = pluralize(this.written, 'record');
    return new UsageError(
      this.#committed === null
        ? `${inputError.message}; ${recordCount} written before the error`
        : `${inputError.message}; the current transaction was aborted (${recordCount} committed before the error)`,
    );
  }

  /**
   * Builds the error for a failed transaction, including how many records were committed before it. Also
   * prints the JSON summary.
   */
  toTransactionError(error: Error): BrokerError {
    if (this.#session.json) this.#printJsonSummary({});
    const code =
      error instanceof ClientError || error instanceof BrokerError ? error.code : 'TRANSACTION_FAILED';
    return new BrokerError(
      code,
      `${error.message}; ${pluralize(this.written, 'record')} committed before the error`,
    );
  }

  #printJsonSummary(extra: Readonly<Record<string, boolean>>): void {
    const counts = { topic: this.#topic, written: this.written, failed: this.#failed };
    this.#session.out(JSON.stringify({ ...counts, ...extra }));
  }

  /**
   * Adds the input location to an error that the broker returned for a record. Other errors, such as
   * timeouts, are returned unchanged.
   */
  withLocation(error: ClientError, lineNumber: number | null): Error {
    if (error.code !== 'BROKER_ANSWER') return error;
    const location = locationOf(lineNumber);
    if (error.errorCode !== ErrorCode.MESSAGE_TOO_LARGE)
      return new BrokerError(error.code, `${location} was not written: ${error.message}`);
    const limit = Number.isFinite(this.#maxMessageBytes) ? ` (${this.#maxMessageBytes} bytes)` : '';
    return new BrokerError(error.code, `${location} exceeds the topic's max.message.bytes${limit}`);
  }
}
