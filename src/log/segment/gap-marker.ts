/** An empty file that distinguishes lost gap evidence from evidence that another broker has removed. */
import type { Steps } from '../../base/steps.ts';
import { type Disk, DiskError } from '../../io/disk.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import type { LogLocation } from '../directory/log-location.ts';
import { GAP_EVIDENCE_FILE } from './gap-evidence.ts';
import type { HeaderEvidence } from './header-evidence.ts';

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
 * @param keepsMarker whether the log may have an unrepaired loss, which must not be adopted as a legal gap
 * @returns the error if the directory could not be flushed
 * @throws DiskError
 */
export function* removeGapEvidence(
  disk: Disk,
  location: LogLocation,
  headers: HeaderEvidence,
  keepsMarker: boolean,
): Steps<DiskError | null> {
  const directory = location.path;
  headers.hasGapEvidence = keepsMarker;
  if (headers.exists) headers.save(disk, location);
  for (const name of keepsMarker ? [GAP_EVIDENCE_FILE] : [GAP_MARKER_FILE, GAP_EVIDENCE_FILE]) {
    if (disk.exists(`${directory}/${name}`)) disk.remove(`${directory}/${name}`);
    const error = yield* awaitDisk((done) => disk.flushDirectory(directory, done));
    if (error !== null) return error;
  }
  return null;
}
