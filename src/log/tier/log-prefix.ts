import type { EpochEntry } from '../directory/checkpoint-file.ts';
import type { LogOffsets } from '../log-offsets.ts';
import type { ProducerStateManager } from '../producer/producer-state-manager.ts';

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

/** Whether a transaction may have begun in the remote records, which a local replay would miss. */
export function isFirstSnapshotNeeded(log: {
  readonly offsets: LogOffsets;
  readonly producers: ProducerStateManager<unknown>;
}): boolean {
  if (log.offsets.start === log.offsets.localStart) return false;
  return [...log.producers.entries()].some(
    (entry) => entry.hasOpenTransaction || entry.coordinatorEpoch >= 0,
  );
}
