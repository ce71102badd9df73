import { BrokerError } from '../../base/broker-error.ts';
import { isOperationalError } from '../../base/printable.ts';
import { type InputSource, inputSource } from '../../io/process/streams.ts';
import type { RecordEncoder } from '../schemas/record-encoder.ts';
import type { Clock } from '../../io/clock.ts';
import { rejectionOf, WriteRefusal } from '../../topic-data/write/destination.ts';
import type { SchemaCheck } from '../../topic-data/write/schema-check.ts';
import type { TargetTopic } from './target-topic.ts';
import { showProgress } from '../output/progress.ts';
import { InvalidLineError } from '../../topic-data/write/file/invalid-line-error.ts';
import {
  type InputFormat,
  type InputRecord,
  RecordReader,
} from '../../topic-data/write/file/record-reader.ts';
import { type FileRecord, PARTS, type RecordTemplate } from '../../topic-data/write/file/record-template.ts';

const SCHEMA_OPTIONS = { key: '--key-schema', value: '--schema' } as const;

/** Invalid input. The message includes the location and the reason. */
export class InputError extends Error {
  override readonly name = 'InputError';
  /** Whether `validate` detected the error, before any record was produced. */
  readonly beforeWriting: boolean;

  constructor(message: string, beforeWriting: boolean) {
    super(message);
    this.beforeWriting = beforeWriting;
  }
}

interface InputOptions {
  readonly format: InputFormat;
  readonly template: RecordTemplate;
  /** Null unless an option selects a schema or a format. */
  readonly encoder: RecordEncoder | null;
  /** Null with `--force`. */
  readonly schemaCheck: SchemaCheck | null;
  readonly target: TargetTopic;
  readonly clock: Clock;
  readonly abortSignal: AbortSignal;
}

type RecordHandler = (records: readonly InputRecord[]) => void | Promise<void>;

/** Reads records from a file or standard input, and encodes and places them. */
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
      throw this.#wrapReadError(cause);
    }
  }

  /** Whether `read` reached the end of the input without being aborted. */
  get complete(): boolean {
    return this.#complete;
  }

  /** Percentage read so far, such as ` (45 %)`, or an empty string if the input size is unknown. */
  get progressSuffix(): string {
    const { sizeBytes } = this.#source;
    if (sizeBytes === null) return '';
    return ` (${Math.min(100, Math.floor((100 * this.#readBytes) / sizeBytes))} %)`;
  }

  /**
   * Validates a whole file before any record is produced. Input that can be read only once, such as a pipe,
   * is not validated.
   * @throws InputError
   */
  async validate(isCompressed: boolean): Promise<void> {
    const { abortSignal, target, clock } = this.#options;
    const chunks = this.#source.preview?.(abortSignal);
    if (chunks === undefined) return;
    await this.#scan(chunks, true, (records) => {
      showProgress(`Validating input${this.progressSuffix}`);
      const { destination } = target;
      if (destination.partitionCount === 0) return;
      const nowMs = clock.wallMs();
      for (const { record, lineNumber } of records) {
        const rejection = rejectionOf(record, destination, isCompressed, nowMs);
        if (rejection !== null) throw unwritable(lineNumber, rejection, true);
      }
    });
  }

  /**
   * Passes the records to `onRecords`, one input chunk at a time.
   * @throws InputError
   */
  async read(onRecords: RecordHandler): Promise<void> {
    this.#complete = await this.#scan(this.#source.read(this.#options.abortSignal), false, onRecords);
  }

  /**
   * Encodes a record that has `encodings`. The schema IDs of a line are never used, because they may come
   * from another registry.
   * @throws InvalidLineError
   */
  #encode(record: FileRecord): Promise<FileRecord> {
    const { encoder } = this.#options;
    const part = PARTS.find((each) => record.encodings?.[each] && !encoder?.encodings[each]);
    if (encoder !== null && part === undefined) return encoder.encode(record);
    const option = SCHEMA_OPTIONS[part ?? 'value'];
    throw new InvalidLineError(
      `has a decoded ${part}; encode it with ${option}, or use "odradek replay import"`,
    );
  }

  /** @returns false if reading was aborted */
  async #scan(
    chunks: AsyncIterable<Buffer>,
    beforeWriting: boolean,
    onRecords: RecordHandler,
  ): Promise<boolean> {
    const { abortSignal, format, template } = this.#options;
    const reader = new RecordReader(format, template);
    this.#readBytes = 0;
    try {
      for await (const chunk of chunks) {
        this.#readBytes += chunk.length;
        await this.#handle(reader.push(chunk), beforeWriting, onRecords);
      }
      await this.#handle(reader.end(), beforeWriting, onRecords);
      return true;
    } catch (error) {
      if (error instanceof InvalidLineError)
        throw new InputError(`${reader.location} ${error.message}`, beforeWriting);
      if (error instanceof InputError) throw error;
      if (abortSignal.aborted) return false;
      throw this.#wrapReadError(error);
    }
  }

  /**
   * The records before an invalid line are passed on. A refusal stops the entire chunk instead, because the
   * user will repeat the command with an option.
   */
  async #handle(
    parsed: Iterable<InputRecord>,
    beforeWriting: boolean,
    onRecords: RecordHandler,
  ): Promise<void> {
    const { target, format, encoder } = this.#options;
    const records: InputRecord[] = [];
    let invalidLine: InvalidLineError | null = null;
    try {
      for (const input of parsed)
        records.push(
          input.record.encodings === undefined && encoder === null
            ? input
            : { ...input, record: await this.#encode(input.record) },
        );
    } catch (error) {
      if (!(error instanceof InvalidLineError)) throw error;
      invalidLine = error;
    }
    await this.#checkSchema(records, beforeWriting);
    let placed = this.#place(records, beforeWriting);
    // Only JSON records have a partition or a timestamp to check.
    if (!beforeWriting && target.isPredicted && format.kind === 'json' && records.length > 0) {
      await target.create();
      placed = this.#place(records, beforeWriting);
    }
    await onRecords(placed);
    if (invalidLine !== null) throw invalidLine;
  }

  async #checkSchema(records: readonly InputRecord[], beforeWriting: boolean): Promise<void> {
    const mismatch = await this.#options.schemaCheck?.findMismatch(records.map(({ record }) => record));
    if (!mismatch) return;
    const { part, encoding } = mismatch;
    const context = encoding?.schemaContext ? ` --schema-context ${encoding.schemaContext}` : '';
    const remedy = encoding
      ? `${SCHEMA_OPTIONS[part]}${context} to encode it with the topic's schema, or `
      : '';
    const reason = `${mismatch.reason}; use ${remedy}--force to write it anyway`;
    throw unwritable(records[mismatch.index]?.lineNumber ?? null, reason, beforeWriting);
  }

  #place(records: readonly InputRecord[], beforeWriting: boolean): InputRecord[] {
    const { target, clock } = this.#options;
    const nowMs = clock.wallMs();
    return records.map((input) => {
      const { lineNumber } = input;
      try {
        const record = target.place(input.record, nowMs);
        return record === input.record ? input : { record, lineNumber };
      } catch (error) {
        throw error instanceof WriteRefusal ? unwritable(lineNumber, error.message, beforeWriting) : error;
      }
    });
  }

  #wrapReadError(cause: unknown): unknown {
    return this.#path === null || !(cause instanceof Error && isOperationalError(cause))
      ? cause
      : new BrokerError('FILE_UNREADABLE', `Cannot read ${this.#path} (--file)`, { cause });
  }
}

/** @param lineNumber null if the entire input is one record */
export function locationOf(lineNumber: number | null): string {
  return lineNumber === null ? 'the input' : `line ${lineNumber} of the input`;
}

function unwritable(lineNumber: number | null, reason: string, beforeWriting: boolean): InputError {
  return new InputError(`${locationOf(lineNumber)} cannot be written. ${reason}`, beforeWriting);
}
