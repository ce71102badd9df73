import { BrokerError } from '../../base/broker-error.ts';
import { isOperationalError } from '../../base/printable.ts';
import { type InputSource, inputSource } from '../../io/process/streams.ts';
import type { RecordEncoder } from '../schemas/record-encoder.ts';
import { showProgress } from '../output/progress.ts';
import { InvalidLineError } from '../../topic-data/write/file/invalid-line-error.ts';
import {
  type InputFormat,
  type InputRecord,
  RecordReader,
} from '../../topic-data/write/file/record-reader.ts';
import {
  type FileRecord,
  minBatchBytes,
  PARTS,
  type RecordTemplate,
} from '../../topic-data/write/file/record-template.ts';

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
  readonly abortSignal: AbortSignal;
}

type RecordHandler = (records: Iterable<InputRecord>) => void | Promise<void>;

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
   * @param maxBatchBytes the topic's maximum batch size, or null if unknown
   * @throws InputError
   */
  async validate(maxBatchBytes: number | null): Promise<void> {
    const chunks = this.#source.preview?.(this.#options.abortSignal);
    if (chunks === undefined) return;
    let lineCount = 0;
    let hasCrLineEndings = false;
    await this.#scan(chunks, true, async (records) => {
      showProgress(`Validating input${this.progressSuffix}`);
      for (const { record: parsed, hasValidEncoding } of records) {
        const record = parsed.encodings === undefined ? parsed : await this.encode(parsed);
        if (!hasValidEncoding)
          throw new InvalidLineError(
            'is not valid UTF-8; specify its encoding (for example --encoding windows-1252), or use ' +
              '--raw to send the bytes unmodified',
          );
        if (maxBatchBytes !== null && minBatchBytes(record) > maxBatchBytes)
          throw new InvalidLineError(recordTooLargeMessage(maxBatchBytes));
        // A file with CR line endings is read as one line that contains CRs. A second line rules that out, so
        // it clears the flag.
        hasCrLineEndings = lineCount++ === 0 && (record.value?.includes('\r') ?? false);
      }
    });
    const { kind, raw } = this.#options.format;
    const hasBinaryValues = this.#options.template.encodings?.value !== undefined;
    if (hasCrLineEndings && kind === 'lines' && !raw && !hasBinaryValues)
      throw new InputError(
        "the input uses carriage returns as line endings; convert it with tr '\\r' '\\n', or use --raw " +
          'to send it unmodified',
        true,
      );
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
  encode(record: FileRecord): Promise<FileRecord> {
    const { encoder } = this.#options;
    const part = PARTS.find((each) => record.encodings?.[each] && !encoder?.encodings[each]);
    if (encoder !== null && part === undefined) return encoder.encode(record);
    const option = part === 'key' ? '--key-schema' : '--schema';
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
        await onRecords(reader.push(chunk));
      }
      await onRecords(reader.end());
      return true;
    } catch (error) {
      if (error instanceof InvalidLineError)
        throw new InputError(`${reader.location} ${error.message}`, beforeWriting);
      if (abortSignal.aborted) return false;
      throw this.#wrapReadError(error);
    }
  }

  #wrapReadError(cause: unknown): unknown {
    return this.#path === null || !(cause instanceof Error && isOperationalError(cause))
      ? cause
      : new BrokerError('FILE_UNREADABLE', `Cannot read ${this.#path} (--file)`, { cause });
  }
}

/** Describes an oversized record. The caller prefixes the location, such as `line 3 of the input`. */
export function recordTooLargeMessage(maxBatchBytes: number | null): string {
  const limit = maxBatchBytes === null ? '' : ` (${maxBatchBytes} bytes)`;
  return `exceeds the topic's max.message.bytes${limit}`;
}
