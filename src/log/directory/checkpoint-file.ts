/**
 * Kafka's text checkpoint format (formats.md §9): the version `0`, the entry count, and then the
 * entries, each on a newline-terminated line. An empty file has no entries.
 */

/** Thrown when a checkpoint or another small metadata file is malformed. */
export class CheckpointFormatError extends Error {
  override readonly name = 'CheckpointFormatError';
}

const VERSION = '0';

/** An entry in one of the offset checkpoints of a log directory. */
export interface OffsetEntry {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** An entry of `leader-epoch-checkpoint`. */
export interface EpochEntry {
  readonly epoch: number;
  readonly startOffset: number;
}

/** Returns the two lines that precede the entries. */
export function formatHeader(entryCount: number): string {
  return `${VERSION}\n${entryCount}\n`;
}

/** Returns one line of an offset checkpoint. */
export function formatOffsetEntry({ topic, partition, offset }: OffsetEntry): string {
  return `${topic} ${partition} ${offset}\n`;
}

/** @throws CheckpointFormatError */
export function parseOffsetCheckpoint(text: string): OffsetEntry[] {
  return [...offsetEntries(text)];
}

/**
 * Parses one entry at a time, for a caller that must yield to the event loop.
 * @throws CheckpointFormatError, possibly after some entries
 */
export function* offsetEntries(text: string): Generator<OffsetEntry> {
  for (const line of entryLines(text)) {
    const [topic = '', partition = '', offset = ''] = splitLine(line, 3);
    yield { topic, partition: parseInteger(partition), offset: parseInteger(offset) };
  }
}

export function formatEpochCheckpoint(entries: readonly EpochEntry[]): string {
  return format(entries.map(({ epoch, startOffset }) => `${epoch} ${startOffset}`));
}

/** @throws CheckpointFormatError if the text is malformed, or epochs or offsets do not increase */
export function parseEpochCheckpoint(text: string): EpochEntry[] {
  const entries = parse(text, 2).map(([epoch = '', startOffset = '']) => ({
    epoch: parseInteger(epoch),
    startOffset: parseInteger(startOffset),
  }));
  entries.reduce(
    (previous, entry) => {
      if (entry.epoch <= previous.epoch || entry.startOffset <= previous.startOffset) {
        throw new CheckpointFormatError(`epoch ${entry.epoch} at ${entry.startOffset} is out of order`);
      }
      return entry;
    },
    { epoch: -1, startOffset: -1 },
  );
  return entries;
}

/** Formats a checkpoint whose entries are lists of integers. */
export function formatNumbers(entries: readonly (readonly number[])[]): string {
  return format(entries.map((numbers) => numbers.join(' ')));
}

/** @throws CheckpointFormatError */
export function parseNumbers(text: string, fields: number): number[][] {
  return parse(text, fields).map((parts) => parts.map(parseInteger));
}

function format(lines: readonly string[]): string {
  let text = formatHeader(lines.length);
  for (const line of lines) text += `${line}\n`;
  return text;
}

function parse(text: string, fields: number): string[][] {
  return entryLines(text).map((line) => splitLine(line, fields));
}

function entryLines(text: string): string[] {
  if (text === '') return [];
  const lines = text.split('\n');
  if (lines.at(-1) === '') lines.pop();
  const [version = '', count = '', ...entries] = lines;
  if (version !== VERSION) throw new CheckpointFormatError(`unknown version ${JSON.stringify(version)}`);
  if (parseInteger(count) !== entries.length) {
    throw new CheckpointFormatError(`expected ${count} entries, found ${entries.length}`);
  }
  return entries;
}

function splitLine(line: string, fields: number): string[] {
  const parts = line.split(/[ \t]+/);
  if (parts.length !== fields) throw new CheckpointFormatError(`malformed line ${JSON.stringify(line)}`);
  return parts;
}

function parseInteger(text: string): number {
  const value = Number(text);
  if (!/^-?\d+$/.test(text) || !Number.isSafeInteger(value)) {
    throw new CheckpointFormatError(`not a number: ${JSON.stringify(text)}`);
  }
  return value;
}
