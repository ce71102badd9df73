/** Reconstructs a log from its manifests, without `__remote_log_metadata`. */
import type { EpochEntry } from '../../log/directory/checkpoint-file.ts';
import { parseManifestKey, type SegmentKeys } from '../../tiering/layout/object-keys.ts';
import { parseManifest, RemoteFormatError } from '../../tiering/layout/segment-objects.ts';
import { bisect } from '../../tiering/read/bisect.ts';
import { MANIFEST_SUFFIX } from './bucket-listing.ts';

/** A remote segment, or a part of the copy of a compacted partition. */
export interface StoredSegment {
  /** Of the manifest or the part. */
  readonly key: string;
  readonly startOffset: number;
  readonly endOffset: number;
  readonly sizeBytes: number;
  readonly maxTimestampMs: number;
  readonly uploadedMs: number;
  /** Empty for a part. */
  readonly epochs: readonly EpochEntry[];
}

export function keysOfManifest(manifest: string): SegmentKeys {
  const base = manifest.slice(0, -MANIFEST_SUFFIX.length);
  return { base, manifest, log: `${base}.log`, indexes: `${base}.indexes` };
}

/** @throws RemoteFormatError */
export function parseSegment(key: string, bytes: Buffer): StoredSegment {
  const { sizeBytes } = parseManifest(key, bytes);
  const root = JSON.parse(bytes.toString()) as { remoteLogSegmentMetadata?: Record<string, unknown> };
  const fields = root.remoteLogSegmentMetadata ?? {};
  const integer = (value: unknown, min: number, max = Number.MAX_SAFE_INTEGER): number => {
    if (typeof value === 'number' && Number.isInteger(value) && value >= min && value <= max) return value;
    throw new RemoteFormatError(
      `Cannot use the manifest ${key}: remoteLogSegmentMetadata is missing or invalid`,
    );
  };
  const keyOffset = parseManifestKey(key)?.startOffset ?? 0;
  const startOffset = integer(fields['startOffset'], keyOffset, keyOffset);
  const endOffset = integer(fields['endOffset'], startOffset) + 1;
  const epochs = Object.entries(fields['segmentLeaderEpochs'] ?? {})
    .map(([epoch, offset]) => ({ epoch: integer(Number(epoch), -1), startOffset: integer(offset, 0) }))
    .filter((entry) => entry.startOffset < endOffset)
    .sort((a, b) => a.epoch - b.epoch);
  integer(epochs.length, 1);
  const maxTimestampMs = integer(fields['maxTimestampMs'], -Infinity, Infinity);
  return {
    key,
    startOffset,
    endOffset,
    sizeBytes,
    maxTimestampMs,
    uploadedMs: integer(fields['eventTimestampMs'], -1),
    epochs,
  };
}

/** The last upload of the latest leader, whose history decides which other segments belong to the log. */
export function newestSegment(segments: readonly StoredSegment[]): StoredSegment {
  const lastEpoch = ({ epochs }: StoredSegment): number => epochs.at(-1)?.epoch ?? -1;
  return segments.reduce((a, b) =>
    (lastEpoch(a) - lastEpoch(b) || a.endOffset - b.endOffset || a.uploadedMs - b.uploadedMs) > 0 ? a : b,
  );
}

/**
 * Completes the newest segment's epoch checkpoint, which starts at the log start offset of its time. Below
 * that, a later epoch is assumed to have replaced an earlier one.
 */
export function epochHistory(
  segments: readonly StoredSegment[],
  checkpoint: readonly EpochEntry[],
): EpochEntry[] {
  const starts = new Map<number, number>();
  for (const { epochs } of segments)
    for (const { epoch, startOffset } of epochs)
      starts.set(epoch, Math.min(startOffset, starts.get(epoch) ?? Infinity));
  const reversed = checkpoint.toReversed();
  for (const [epoch, startOffset] of [...starts].sort(([a], [b]) => b - a)) {
    const first = reversed.at(-1);
    if (first !== undefined && (epoch > first.epoch || startOffset >= first.startOffset)) continue;
    if (epoch === first?.epoch) reversed.pop();
    reversed.push({ epoch, startOffset });
  }
  return reversed.reverse();
}

/** Returns where the first later epoch starts, and whether the history has `epoch` itself. */
export function findEpoch(
  history: readonly EpochEntry[],
  epoch: number,
): { readonly exists: boolean; readonly endOffset: number } {
  const next = bisect(history.length, (i) => (history[i] as EpochEntry).epoch > epoch);
  return { exists: history[next - 1]?.epoch === epoch, endOffset: history[next]?.startOffset ?? Infinity };
}

/** Returns where a segment diverges from the log. Logs that share a record also share all earlier ones. */
export function lineageEnd(segment: StoredSegment, history: readonly EpochEntry[]): number {
  let end = segment.endOffset;
  for (const { epoch, startOffset } of segment.epochs.toReversed()) {
    const { exists, endOffset } = findEpoch(history, epoch);
    if (exists && endOffset > startOffset) return Math.min(end, endOffset);
    end = startOffset;
  }
  return segment.startOffset;
}
