import type { Steps } from '../../base/steps.ts';
import type { CheckpointedOffsets } from '../log-offsets.ts';
import type { LazyLog } from '../manager/lazy-logs.ts';
import type { PartitionLog } from '../partition-log.ts';
import { formatHeader, formatOffsetEntry } from './checkpoint-file.ts';

/** Logs per chunk. A change formats this many lines again, and a write joins one string per chunk. */
export const CHUNK_LOGS = 64;
/** Chunks formatted between yields. */
const CHUNKS_PER_STEP = 8;

/** Identifies one of the four checkpoint files. */
export type CheckpointField = keyof CheckpointedOffsets;

type Member = PartitionLog | LazyLog;

/** A chunk's part of one file. */
interface Lines {
  readonly text: string;
  readonly count: number;
}

interface Chunk extends Record<CheckpointField, Lines> {
  /** Replaced on every change, so that a refresh in progress keeps the members that it started with. */
  members: readonly Member[];
}

/** The result of `refresh`. Exactly one of the callbacks must be called. */
export interface Refresh {
  /** Whether the file's contents differ from those of the previous refresh. */
  readonly hasChanged: boolean;
  /** Reports that the file on disk has the refreshed contents. */
  readonly onSaved: () => void;
  readonly onFailed: () => void;
}

const NO_LINES: Lines = { text: '', count: 0 };

/**
 * The contents of the checkpoint files of one log directory. Kafka's format requires rewriting a whole file,
 * so its lines are cached in chunks, and only the chunks with a changed log are formatted again.
 */
export class CheckpointEntries {
  readonly #chunks: Chunk[] = [];
  readonly #chunksWithRoom = new Set<Chunk>();
  /** By partition directory name. */
  readonly #chunkOf = new Map<string, Chunk>();
  readonly #stale: Readonly<Record<CheckpointField, Set<Chunk>>> = {
    recoveryPoint: new Set(),
    logStartOffset: new Set(),
    highWatermark: new Set(),
    cleaned: new Set(),
  };

  /** Adds a log, replacing any other with its partition directory name. */
  set(name: string, log: Member): void {
    let chunk = this.#chunkOf.get(name);
    if (chunk === undefined) {
      chunk = this.#chunksWithRoom.values().next().value ?? this.#addChunk();
      this.#chunkOf.set(name, chunk);
      this.#setMembers(chunk, chunk.members.concat(log));
    } else this.#setMembers(chunk, chunk.members.with(indexOf(chunk, log), log));
  }

  /** Does nothing if another log has taken the name. */
  delete(name: string, log: PartitionLog): void {
    const chunk = this.#chunkOf.get(name);
    if (chunk?.members.includes(log) !== true) return;
    this.#chunkOf.delete(name);
    this.#setMembers(chunk, chunk.members.toSpliced(indexOf(chunk, log), 1));
  }

  markChanged(name: string): void {
    const chunk = this.#chunkOf.get(name);
    if (chunk !== undefined) this.#markStale(chunk);
  }

  /** Brings the lines of one file up to date. Calls for the same file must not overlap. */
  *refresh(field: CheckpointField): Steps<Refresh> {
    const stale = this.#stale[field];
    const work = Array.from(stale, (chunk) => ({ chunk, members: chunk.members, offsets: [] as number[] }));
    stale.clear();
    let hasChanged = false;
    for (const [i, { chunk, members, offsets }] of work.entries()) {
      const lines = formatLines(members, field, offsets);
      if (lines.text !== chunk[field].text) {
        chunk[field] = lines;
        hasChanged = true;
      }
      if (i % CHUNKS_PER_STEP === CHUNKS_PER_STEP - 1) yield;
    }
    return {
      hasChanged,
      onSaved: () => {
        for (const { members, offsets } of work)
          members.forEach((log, i) => {
            if (isLoaded(log)) log.offsets.checkpointed[field] = offsets[i] as number;
          });
      },
      onFailed: () => {
        for (const { chunk } of work) stale.add(chunk);
      },
    };
  }

  /** Returns the contents of a file as of its last refresh. */
  format(field: CheckpointField): Buffer {
    const count = this.#chunks.reduce((sum, chunk) => sum + chunk[field].count, 0);
    return Buffer.from([formatHeader(count), ...this.#chunks.map((chunk) => chunk[field].text)].join(''));
  }

  #addChunk(): Chunk {
    const chunk = {
      members: [],
      recoveryPoint: NO_LINES,
      logStartOffset: NO_LINES,
      highWatermark: NO_LINES,
      cleaned: NO_LINES,
    };
    this.#chunks.push(chunk);
    return chunk;
  }

  #setMembers(chunk: Chunk, members: readonly Member[]): void {
    chunk.members = members;
    if (members.length < CHUNK_LOGS) this.#chunksWithRoom.add(chunk);
    else this.#chunksWithRoom.delete(chunk);
    this.#markStale(chunk);
  }

  #markStale(chunk: Chunk): void {
    const { recoveryPoint, logStartOffset, highWatermark, cleaned } = this.#stale;
    for (const stale of [recoveryPoint, logStartOffset, highWatermark, cleaned]) stale.add(chunk);
  }
}

function indexOf({ members }: Chunk, { topic, partition }: Member): number {
  return members.findIndex((member) => member.partition === partition && member.topic === topic);
}

function isLoaded(log: Member): log is PartitionLog {
  return 'offsets' in log;
}

/** @param offsets receives the offset that a restart would find for each log, which is 0 without an entry */
function formatLines(logs: readonly Member[], field: CheckpointField, offsets: number[]): Lines {
  const lines: string[] = [];
  for (const log of logs) {
    const offset = isLoaded(log) ? reserveEntry(log, field) : lazyEntry(log, field);
    offsets.push(offset ?? 0);
    if (offset !== null)
      lines.push(formatOffsetEntry({ topic: log.topic, partition: log.partition, offset }));
  }
  return { text: lines.join(''), count: lines.length };
}

/** A lazy log keeps its checkpointed offsets, which remain valid if it is loaded during the write. */
function lazyEntry({ checkpointed }: LazyLog, field: CheckpointField): number | null {
  return checkpointed[field] > 0 ? checkpointed[field] : null;
}

/** Returns the offset to write for `log`, or null if it needs no entry. */
function reserveEntry(log: PartitionLog, field: CheckpointField): number | null {
  const { safeToCheckpoint, checkpointed } = log.offsets;
  const offset = safeToCheckpoint[field];
  if (!needsEntry(log, field, offset)) return null;
  // Until the write completes, a restart may find either the old or the new value.
  checkpointed[field] = Math.max(checkpointed[field], offset);
  return offset;
}

/**
 * Whether the checkpoint needs an entry for `log`. A cleaner offset of 0 is omitted. So is a log start offset
 * that the first segment's base offset implies, unless the log is tiered or older segments may still be on
 * disk. A lower offset belongs to a full truncation that is not durable yet.
 */
function needsEntry(log: PartitionLog, field: CheckpointField, offset: number): boolean {
  if (field === 'cleaned') return offset > 0;
  if (field !== 'logStartOffset' || log.config.tiering !== null) return true;
  return log.isDeletingSegments || offset !== (log.segments[0]?.baseOffset ?? 0);
}
