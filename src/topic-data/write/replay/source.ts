/** What a replay reads from: a range of a topic, one record or a file. */
import type { Omission } from '../../scan/omissions.ts';

/** A file has only partition 0, and its offsets are line numbers. */
export interface SourcePosition {
  readonly partition: number;
  readonly offset: number;
}

export interface SourceRange {
  readonly partition: number;
  readonly startOffset: number;
  readonly endOffset: number;
}

export interface Header {
  readonly key: string;
  readonly value: Buffer | null;
}

export interface OutgoingRecord {
  readonly topic: string;
  /** If omitted, the partitioner chooses. */
  readonly partition?: number | undefined;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly Header[];
  /** If omitted, the time of the write. */
  readonly timestampMs?: number | undefined;
}

/** What to write for a source record, or why nothing can be. Warnings are counted by their text. */
export type Conversion =
  | { readonly record: OutgoingRecord; readonly warnings?: readonly string[] }
  | { readonly skipReason: string };

export type SourceItem = SourcePosition & Conversion;

export interface ReplaySource {
  /** Identifies the topic or the file's contents, so that a cursor cannot be applied to another source. */
  readonly id: string;
  /** Disjoint, and ascending within a partition. Fixed when the source is opened. */
  readonly ranges: readonly SourceRange[];
  /** By partition, a leader epoch in which the log contained the ranges. */
  readonly epochs?: ReadonlyMap<number, number>;
  /** Starts a pass over the ranges. */
  read(): SourcePass;
}

export interface SourcePass {
  /** Ascending within a partition. Null lets the caller report progress while no record matches. */
  readonly items: AsyncIterable<SourceItem | null>;
  /** From 0 to 1. */
  fractionRead(): number;
  omitted(): Omission[];
}
