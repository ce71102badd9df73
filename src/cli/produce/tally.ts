import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode } from '../../base/errors.ts';
import { printable } from '../../base/printable.ts';
import { ClientError } from '../../client/client-error.ts';
import { UsageError } from '../command-options.ts';
import type { Session } from '../session.ts';
import { counted } from '../table.ts';
import { type InputProblem, tooLarge } from './input.ts';

/** Maximum number of failed records that are reported individually. */
const MAX_TOLD_FAILURES = 5;

/** Counts delivery results and prints the summary. */
export class Tally {
  readonly #session: Session;
  readonly #topic: string;
  /** The topic's maximum batch size, or null if unknown. */
  readonly #maxBatchBytes: number | null;
  /** Number of records acknowledged by the broker. */
  #written = 0;
  /** Number of records in committed transactions, or null if not transactional. */
  #committed: number | null = null;
  #failed = 0;
  #notText = 0;
  #firstNotText = 0;

  /** @param isTransactional if true, records are counted as written only once they are committed */
  constructor(session: Session, topic: string, maxBatchBytes: number | null, inTransactions: boolean) {
    if (inTransactions) this.#committed = 0;
    this.#session = session;
    this.#topic = topic;
    this.#maxBatchBytes = maxBatchBytes;
  }

  /** Number of acknowledged records or, if transactional, committed records. */
  get written(): number {
    return this.#committed ?? this.#written;
  }

  /** Marks all records acknowledged so far as committed. */
  committed(): void {
    this.#committed = this.#written;
  }

  /** Records the result of a send. @param lineNumber null if the entire input is one record */
  delivered(error: ClientError | null, lineNumber: number | null): void {
    if (error === null) this.#written++;
    else if (++this.#failed <= MAX_TOLD_FAILURES) this.#session.fail(this.refusal(error, lineNumber));
  }

  /** Records that a line was sent although it is not valid UTF-8. */
  tookOddLine(lineNumber: number | null): void {
    if (this.#notText++ === 0) this.#firstNotText = lineNumber ?? 1;
  }

  /** Prints the summary after the entire input has been read. */
  finish(): void {
    const session = this.#session;
    this.#tellOddLines();
    if (session.json) this.#tellCounts({});
    else if (this.#failed > 0)
      session.note(
        `odradek: failed to write ${this.#failed} of ${counted(this.#failed + this.written, 'record')}`,
      );
    else session.note(`Wrote ${counted(this.written, 'record')} to ${printable(this.#topic, 249)}.`);
  }

  /** Prints the summary after a signal. @param inFlight number of records sent but not yet acknowledged */
  interrupted(unanswered: number): void {
    const session = this.#session;
    this.#tellOddLines();
    if (session.json) this.#tellCounts({ interrupted: true });
    const done = this.#committed === null ? 'acknowledged' : 'committed';
    const written = `${counted(this.written, 'record')} written to ${printable(this.#topic, 249)} and ${done}`;
    const failed = this.#failed === 0 ? '' : `, ${this.#failed} failed`;
    const unknown = unanswered === 0 ? '' : `, ${unanswered} still in flight`;
    session.note(`odradek: interrupted; ${written}${failed}${unknown}`);
  }

  /** Builds the error for invalid input, including how many records were written before it. */
  stoppedBy(problem: InputProblem): UsageError {
    if (problem.beforeWriting) return new UsageError(`${problem.message}; nothing was written`);
    this.#tellOddLines();
    if (this.#session.json) this.#tellCounts({});
    const before = counted(this.written, 'record');
    return new UsageError(
      this.#committed === null
        ? `${problem.message}; ${before} written before the error`
        : `${problem.message}; the current transaction was aborted (${before} committed before the error)`,
    );
  }

  /** Builds the error for a failed transaction, including how many records were committed before it. */
  brokenBy(error: Error): BrokerError {
    this.#tellOddLines();
    if (this.#session.json) this.#tellCounts({});
    const code =
      error instanceof ClientError || error instanceof BrokerError ? error.code : 'TRANSACTION_FAILED';
    return new BrokerError(
      code,
      `${error.message}; ${counted(this.written, 'record')} committed before the error`,
    );
  }

  #tellCounts(more: Readonly<Record<string, boolean>>): void {
    const counts = { topic: this.#topic, written: this.written, failed: this.#failed };
    this.#session.out(JSON.stringify({ ...counts, ...more }));
  }

  #tellOddLines(): void {
    if (this.#notText === 0) return;
    this.#session.note(
      `odradek: ${this.#oddLines()} not valid UTF-8 and sent without conversion; specify the encoding ` +
        '(for example --encoding windows-1252), or use --raw to suppress this warning',
    );
  }

  #oddLines(): string {
    const others = this.#notText - 1;
    return others === 0
      ? `line ${this.#firstNotText} of the input was`
      : `line ${this.#firstNotText} of the input and ${counted(others, 'other line')} were`;
  }

  /** Adds the input location to an error that the broker returned for a record. */
  refusal(error: ClientError, lineNumber: number | null): Error {
    if (error.code !== 'BROKER_ANSWER') return error;
    const place = lineNumber === null ? 'the input' : `line ${lineNumber} of the input`;
    if (error.errorCode !== ErrorCode.MESSAGE_TOO_LARGE)
      return new BrokerError(error.code, `${place} was not written: ${error.message}`);
    return new BrokerError(error.code, `${place} ${tooLarge(this.#maxBatchBytes)}`);
  }
}
