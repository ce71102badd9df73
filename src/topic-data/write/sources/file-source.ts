/** Imports JSON Lines or CSV. */
import { ClientError } from '../../../client/client-error.ts';
import { frameOf } from '../../codec/framing.ts';
import type { TopicCodec } from '../../codec/topic-codec.ts';
import { Pacer } from '../../pacer.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { type Destination, WriteRefusal } from '../destination.ts';
import { encodeRecord } from '../file/encode-record.ts';
import { InvalidLineError } from '../file/invalid-line-error.ts';
import { type InputRecord, RecordReader } from '../file/record-reader.ts';
import { type ApostropheMode, type FileRecord, type PartEncodings, PARTS } from '../file/record-template.ts';
import { decodeReplayCursor } from '../replay/cursor.ts';
import { Fingerprint } from '../replay/fingerprint.ts';
import { schemaMismatch } from '../replay/options.ts';
import { unwrittenRanges } from '../replay/ownership.ts';
import { rangeMatcher } from '../replay/ranges.ts';
import type { ReplaySource, SourceItem, SourceRange } from '../replay/source.ts';
import type { SourceContext } from './context.ts';

export interface FileImport {
  readonly kind: 'file';
  readonly to: string;
  /** Without its directory, or empty. */
  readonly name: string;
  /** Called once for each pass over the file. The same contents must yield the same chunks. */
  readonly read: () => AsyncIterable<Buffer> | Iterable<Buffer>;
  /** Assumed if there is no byte order mark. Null means UTF-8. */
  readonly textEncoding: string | null;
  readonly encodings: PartEncodings;
  readonly apostrophes?: ApostropheMode | undefined;
}

/**
 * Validates the entire file.
 * @throws TopicDataError `INVALID_FILE` with the line and column
 */
export async function openFile(file: FileImport, context: SourceContext): Promise<ReplaySource> {
  const codec = context.codecOf(file.to);
  const destination = await context.destinations.require(file.to);
  const newPass = (): FilePass => new FilePass(file, context, destination, codec);
  const validation = newPass();
  let lastLine = 0;
  const route = ['file', file.to, destination.topicId];
  const fingerprint = new Fingerprint(context.ports.compute, await context.positions.findSamples(route));
  for await (const item of validation.items(null, null)) {
    lastLine = item?.offset ?? lastLine;
    if (item !== null && 'record' in item) fingerprint.add(item.record);
  }
  if (lastLine === 0) throw new TopicDataError('invalid', 'INVALID_FILE', 'The file contains no records');
  const id = `file-${validation.checksums.at(-1)?.toString(16)}`;
  const cursor = decodeReplayCursor(id, context.options.cursor);
  const identity = {
    route,
    selection: [id, validation.sizeBytes, lastLine],
    fingerprint,
    name: `a file with records of ${file.name || 'this one'}`,
    followsSource: false,
  };
  const position = await context.positions.find(identity, cursor);
  const wanted = cursor?.ranges ?? [{ partition: 0, startOffset: 1, endOffset: lastLine + 1 }];
  const ranges = unwrittenRanges(position, wanted);
  return {
    id,
    ranges,
    position,
    read() {
      const pass = newPass();
      return {
        items: pass.items(ranges, validation.checksums),
        fractionRead: () => Math.min(1, pass.line / lastLine),
        omitted: () => [],
      };
    },
  };
}

class FilePass {
  /** Of the bytes up to the end of each chunk. */
  readonly checksums: number[] = [];
  sizeBytes = 0;
  line = 0;
  readonly #file: FileImport;
  readonly #context: SourceContext;
  readonly #destination: Destination;
  readonly #codec: TopicCodec;
  readonly #reader: RecordReader;

  constructor(file: FileImport, context: SourceContext, destination: Destination, codec: TopicCodec) {
    this.#file = file;
    this.#context = context;
    this.#destination = destination;
    this.#codec = codec;
    this.#reader = new RecordReader(
      { kind: 'json-or-csv', raw: false, splitsAtCarriageReturns: false, encoding: file.textEncoding },
      {
        topic: file.to,
        key: null,
        keySeparator: null,
        headers: [],
        emptyIsNull: false,
        encodings: file.encodings,
        apostrophes: file.apostrophes,
        policy: context.options,
      },
    );
  }

  /**
   * @param ranges null for every line
   * @param validated the checksums of an earlier pass. No record of a chunk that differs is returned.
   */
  async *items(
    ranges: readonly SourceRange[] | null,
    validated: readonly number[] | null,
  ): AsyncGenerator<SourceItem | null, void, void> {
    const { ports, signal } = this.#context;
    const isSelected = ranges && rangeMatcher(ranges);
    const pacer = new Pacer(ports.clock);
    try {
      for await (const records of this.#parseChunks(validated)) {
        for (const { record, lineNumber } of records) {
          this.line = lineNumber as number;
          if (pacer.isDue) await pacer.pause();
          if (signal.aborted) throw new ClientError('CLOSED', 'The import was canceled');
          if (isSelected?.({ partition: 0, offset: this.line }) === false) yield null;
          else yield await this.#toItem(record);
        }
      }
    } catch (error) {
      if (error instanceof WriteRefusal)
        throw new TopicDataError(error.kind, error.code, `Line ${this.line}: ${error.message}`);
      if (!(error instanceof InvalidLineError)) throw error;
      const { line, column } = this.#reader.positionOf(error);
      throw new TopicDataError(
        'invalid',
        'INVALID_FILE',
        `Line ${line}, column ${column}: the line ${error.message}`,
      );
    }
  }

  async *#parseChunks(
    validated: readonly number[] | null,
  ): AsyncGenerator<Iterable<InputRecord>, void, void> {
    const { checksums } = this;
    const modified = (): Error =>
      new TopicDataError('conflict', 'SOURCE_CHANGED', 'The file was modified during the import');
    for await (const chunk of this.#file.read()) {
      const checksum = this.#context.ports.compute.crc32c(chunk, 0, chunk.length, checksums.at(-1) ?? 0);
      if (validated !== null && checksum !== validated[checksums.length]) throw modified();
      checksums.push(checksum);
      this.sizeBytes += chunk.length;
      yield this.#reader.push(chunk);
    }
    if (validated !== null && checksums.length < validated.length) throw modified();
    yield this.#reader.end();
  }

  async #toItem(input: FileRecord): Promise<SourceItem> {
    const encoded = input.encodings ? await encodeRecord(input, this.#codec) : input;
    const record = this.#context.place(encoded, this.#destination, {});
    const rejection = await this.#context.destinations.rejectionOf(record);
    if (rejection !== null) throw new InvalidLineError(`cannot be written. ${rejection}`);
    const lookup = this.#context.requireSchema(record);
    if (lookup !== undefined) await lookup;
    const { options } = this.#context;
    for (const part of options.force === true ? [] : PARTS)
      if (
        this.#file.encodings[part]?.encoding === 'schema' &&
        !input.encodings?.[part] &&
        frameOf(record, part)
      )
        throw schemaMismatch(
          `The ${part} is given as bytes, so it would keep a schema ID that may belong to another registry`,
          options,
        );
    return { partition: 0, offset: this.line, record };
  }
}
