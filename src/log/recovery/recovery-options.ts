import type { Compute } from '../../io/compute.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { ProducerStateManager } from '../producer/producer-state-manager.ts';
import type { GapEvidence } from '../segment/gap-evidence.ts';
import type { HeaderEvidence } from '../segment/header-evidence.ts';

export interface RecoveryOptions {
  readonly compute: Compute;
  readonly scanner: BatchScanner;
  readonly indexIntervalBytes: number;
  readonly epochs: LeaderEpochCache;
  /** The epochs in the checkpoint, which may be older or newer than the log. */
  readonly checkpointedEpochs: LeaderEpochCache;
  readonly headers: HeaderEvidence;
  readonly gaps: GapEvidence;
  /** End offset of the previous segment, which is its base offset if it is empty. */
  readonly previousEndOffset: number;
  /** The start of a preceding gap that includes empty segments. Epochs may start anywhere in it. */
  readonly gapOffset?: number;
  /** The producer state to apply the batches to, or null if it needs no update. */
  readonly producers: ProducerStateManager<unknown> | null;
  /**
   * Batches entirely below this offset were flushed, so one with an invalid CRC is kept for repair if its
   * successor confirms its offsets.
   */
  readonly durableOffset: number;
  /** Base offset of the next segment, or -1 if there is none. */
  readonly nextSegmentOffset: number;
  /** The log's last batch is trusted even after an offset gap if it is entirely below this offset. */
  readonly trustedEndOffset: number;
  /** Whether a gap from `start` to the scanner's current batch may be newer than the header evidence. */
  readonly mayBeNewGap: (start: number) => boolean;
  /** Whether a last batch that ends at `endOffset` may have moved down to the start of a gap. */
  readonly mayHideGap: (endOffset: number) => boolean;
  /** Reads the first header of the next segment. */
  readonly peekNextSegment: BatchScanner['peekNext'];
  /**
   * From this offset on, a power loss may have undone a truncation, so a lower leader epoch indicates a stale
   * batch. Below it, a lower epoch is legal: the earlier batches were imported from another topic.
   */
  readonly staleFromOffset: number;
  /** The metadata log has no gaps, and its epochs never decrease. */
  readonly isMetadataLog: boolean;
  /** Whether the log is known to have imported batches with higher epochs than later ones. */
  readonly hasEpochDecrease: boolean;
  /** Receives an offset at or before a batch that is kept despite a corrupt leader epoch or base offset. */
  readonly onCorruptHeader: (offset: number) => void;
}
