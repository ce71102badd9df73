/** An empty file that distinguishes lost gap evidence from evidence that another broker has removed. */
import type { Steps } from '../../base/steps.ts';
import { type Disk, DiskError } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import type { LogCore } from '../log-core.ts';
import { findOffset } from '../read/offset-lookup.ts';
import { GAP_EVIDENCE_FILE } from './gap-evidence.ts';
import type { HeaderEvidence } from './header-evidence.ts';
import type { Segment } from './segment.ts';

type EvidenceOwner = Pick<
  LogCore,
  'resources' | 'location' | 'headers' | 'gaps' | 'scanner' | 'logger' | 'hasFoundLoss'
>;

/**
 * Apache Kafka and earlier releases remove `.cleaned` files too, but a cleanup of `*.deleted` does not. Kafka
 * parses the prefix as an offset and discards the swaps from there on, so it is the largest int64.
 */
export const GAP_MARKER_FILE = '9223372036854775807.gap-evidence.cleaned';

/** Call once the evidence is durable. After a failure, the next save or load tries again. */
export function createGapMarker(disk: Disk, directory: string, headers: HeaderEvidence): void {
  const path = `${directory}/${GAP_MARKER_FILE}`;
  try {
    if (!disk.exists(`${directory}/${GAP_EVIDENCE_FILE}`)) return;
    headers.hasGapEvidence = true;
    if (!disk.exists(path)) disk.open(path, 'open-or-create').close();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
  }
}

/**
 * Durably removes outdated evidence that a full disk prevents from being rewritten. The marker goes first.
 * It stays if the log has an unrepaired loss, which must not be adopted as a legal gap.
 * @returns the error if the directory could not be flushed
 * @throws DiskError
 */
export function* removeGapEvidence(
  log: EvidenceOwner,
  segments: readonly Segment[],
): Steps<DiskError | null> {
  const { location, headers, logger } = log;
  const { disk } = log.resources.environment;
  const keepsMarker = log.hasFoundLoss || (yield* hasLostTail(log, [...segments]));
  const directory = location.path;
  if (disk.exists(`${directory}/${GAP_EVIDENCE_FILE}`))
    logger.warn('Removing outdated gap evidence that cannot be rewritten; the next flush restores it', {
      event: 'log.gap_evidence_removed',
      path: directory,
    });
  headers.hasGapEvidence = keepsMarker;
  if (headers.exists) headers.save(disk, location);
  for (const name of keepsMarker ? [GAP_EVIDENCE_FILE] : [GAP_MARKER_FILE, GAP_EVIDENCE_FILE]) {
    if (disk.exists(`${directory}/${name}`)) disk.remove(`${directory}/${name}`);
    log.gaps.isDirty = true;
    const error = yield* awaitDisk((done) => disk.flushDirectory(directory, done));
    if (error !== null) return error;
  }
  return null;
}

/** Finds a loss at the end of a sealed segment that no read has reached yet. */
function* hasLostTail({ gaps, scanner }: EvidenceOwner, segments: readonly Segment[]): Steps<boolean> {
  for (const [i, next] of segments.slice(1).entries()) {
    const segment = segments[i] as Segment;
    const lastOffset = gaps.tailGapStart(next.baseOffset) - 1;
    try {
      if (lastOffset >= segment.baseOffset && !findOffset(segment, scanner, lastOffset)) return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return true;
    }
    yield;
  }
  return false;
}
