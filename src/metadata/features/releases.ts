import {
  LATEST_METADATA_VERSION,
  type MetadataVersion,
  MINIMUM_METADATA_VERSION,
} from './metadata-version.ts';

/** Apache Kafka release name of each `metadata.version` level, starting at `MINIMUM_METADATA_VERSION`. */
const RELEASES = [
  '3.3-IV3',
  '3.4-IV0',
  '3.5-IV0',
  '3.5-IV1',
  '3.5-IV2',
  '3.6-IV0',
  '3.6-IV1',
  '3.6-IV2',
  '3.7-IV0',
  '3.7-IV1',
  '3.7-IV2',
  '3.7-IV3',
  '3.7-IV4',
  '3.8-IV0',
  '3.9-IV0',
  '4.0-IV0',
  '4.0-IV1',
  '4.0-IV2',
  '4.0-IV3',
  '4.1-IV0',
  '4.1-IV1',
  '4.2-IV0',
  '4.2-IV1',
  '4.3-IV0',
  '4.4-IV0',
  '4.4-IV1',
  '4.4-IV2',
];

/** Returns the release name that Kafka's tools use for a level, or null if the level is unsupported. */
export function releaseOf(level: MetadataVersion): string | null {
  return RELEASES[level - MINIMUM_METADATA_VERSION] ?? null;
}

/** Returns the supported major.minor releases, oldest first: `3.3`, `3.4`, ... */
export function supportedReleases(): string[] {
  return [...new Set(RELEASES.map(majorMinor))];
}

/**
 * Parses a release name as Kafka's tools do. `4.1-IV0` selects that exact level, while `4.1` and `4.1.2`
 * select the latest level of the release. Returns null if the release is unsupported.
 */
export function levelOfRelease(release: string): MetadataVersion | null {
  const name = release.split('.').slice(0, 2).join('.');
  for (let level = LATEST_METADATA_VERSION; level >= MINIMUM_METADATA_VERSION; level--) {
    const candidate = releaseOf(level);
    if (candidate !== null && (candidate === name || majorMinor(candidate) === name)) return level;
  }
  return null;
}

function majorMinor(release: string): string {
  return release.slice(0, release.indexOf('-'));
}
