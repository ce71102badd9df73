import { BrokerError } from '../../base/broker-error.ts';
import { isOperatingError } from '../../base/printable.ts';
import { type InputSource, inputSource } from '../../io/node/streams.ts';
import { progress } from '../progress.ts';
import { LineProblem } from './line-problem.ts';
import { type InputFormat, type InputRecord, RecordReader } from './record-reader.ts';
import { leastBatchBytes, type LineShape } from './record-source.ts';

/** Invalid input. The message includes the location and the reason. */
export class InputProblem extends Error {
  override readonly name = 'InputError';
  /** Whether the error was detected before any record was produced. */
  readonly beforeWriting: boolean;

  constructor(message: string, beforeWriting: boolean) {
    super(message);
    this.beforeWriting = beforeWriting;
  }
}

interface InputOptions {
  readonly format: InputFormat;
  readonly shape: LineShape;
  readonly abort: AbortSignal;
}

type Take = (records: Iterable<InputRecord>) => void | Promise<void>;

/** Reads records from a file or standard input. */
export class Input {
  readonly #path: string | null;
  readonly #options: InputOptions;
  readonly #source: InputSource;
  #readBytes = 0;
  #complete = false;

  /**
   * @param path null for standard input
   * @throws BrokerError `FILE_UNREADABLE`
   */
  constructor(path: string | null, options: InputOptions) {
    this.#path = path;
    this.#options = options;
    try {
      this.#source = inputSource(path);
    } catch (cause) {
      throw this.#unreadable(cause);
    }
  }

  /** Whether `read` reached the end of the input without being aborted. */
  get complete(): boolean {
    return this.#complete;
  }

  /** Percentage read so far, such as ` (45 %)`, or an empty string if the input size is unknown. */
  get share(): string {
    const { sizeBytes } = this.#source;
    if (sizeBytes === null) return '';
    return ` (${Math.min(100, Math.floor((100 * this.#readBytes) / sizeBytes))} %)`;
  }

  /**
   * Validates a whole file before any record is produced. Input that can be read only once, such as a pipe,
   * is not validated.
   * @param maxBatchBytes the topic's maximum batch size, or null if unknown
   * @throws InputError
   */
  async check(maxBatchBytes: number | null): Promise<void> {
    const pieces = this.#source.preview?.(this.#options.abort);
    if (pieces === undefined) return;
    let lines = 0;
    let hasReturns = false;
    await this.#walk(pieces, true, (records) => {
      progress(`Validating input${this.share}`);
      for (const { record, isText } of records) {
        if (!isText)
          throw new LineProblem(
            'is not valid UTF-8; specify its encoding (for example --encoding windows-1252), or use ' +
              '--raw to send the bytes unmodified',
          );
        if (maxBatchBytes !== null && leastBatchBytes(record) > maxBatchBytes)
          throw new LineProblem(tooLarge(maxBatchBytes));
        hasReturns = lines++ === 0 && (record.value?.includes('\r') ?? false);
      }
    });
    const { kind, raw } = this.#options.format;
    if (hasReturns && kind === 'lines' && !raw)
      throw new InputProblem(
        "the input uses carriage returns as line endings; convert it with tr '\\r' '\\n', or use --raw " +
          'to send it unmodified',
        true,
      );
  }

  /** Passes the records to `onRecords`, one input chunk at a time. @throws InputError */
  async read(take: Take): Promise<void> {
    this.#complete = await this.#walk(this.#source.read(this.#options.abort), false, take);
  }

  /** @returns false if reading was aborted */
  async #walk(pieces: AsyncIterable<Buffer>, beforeWriting: boolean, take: Take): Promise<boolean> {
    const { abort, format, shape } = this.#options;
    const reader = new RecordReader(format, shape);
    this.#readBytes = 0;
    try {
      for await (const piece of pieces) {
        this.#readBytes += piece.length;
        await take(reader.push(piece));
      }
      await take(reader.end());
      return true;
    } catch (error) {
      if (error instanceof LineProblem)
        throw new InputProblem(`${reader.place} ${error.message}`, beforeWriting);
      if (abort.aborted) return false;
      throw this.#unreadable(error);
    }
  }

  #unreadable(cause: unknown): unknown {
    return this.#path === null || !(cause instanceof Error && isOperatingError(cause))
      ? cause
      : new BrokerError('FILE_UNREADABLE', `Cannot read ${this.#path} (--file)`, { cause });
  }
}

/** Describes an oversized record, as a predicate that follows its location in the input. */
export function tooLarge(maxBatchBytes: number | null): string {
  const limit = maxBatchBytes === null ? '' : ` (${maxBatchBytes} bytes)`;
  return `exceeds the topic's max.message.bytes${limit}`;
}
