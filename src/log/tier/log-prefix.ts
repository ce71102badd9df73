import type { EpochEntry } from '../directory/checkpoint-file.ts';

/** What a replica must know about the records that it has only in remote storage. */
export interface LogPrefix {
  /** The log start offset. */
  readonly startOffset: number;
  /** The local start offset, at a batch boundary. */
  readonly endOffset: number;
  /** May extend beyond the prefix on both sides. */
  readonly epochs: readonly EpochEntry[];
  /** The contents of a valid producer snapshot for `endOffset`. */
  readonly producerSnapshot: Buffer;
}
