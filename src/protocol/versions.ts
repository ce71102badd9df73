import { assert } from '../base/assert.ts';
import type { MessageSpec, Versions } from './schema.ts';

/** An inclusive version range. Empty if `low > high`. */
export interface VersionRange {
  readonly low: number;
  readonly high: number;
}

/** The highest possible version, and the upper bound of open-ended ranges. */
export const MAX_VERSION = 32767;

const EMPTY_RANGE: VersionRange = { low: 1, high: 0 };

/** Parses Kafka's notation: `'2+'`, `'0-3'`, `'1'`, `'none'`. */
export function parseVersions(text: Versions): VersionRange {
  if (text === 'none') return EMPTY_RANGE;
  const match = /^(\d+)(?:(\+)|-(\d+))?$/.exec(text);
  assert(match !== null, `invalid version range: ${text}`);
  const low = Number(match[1]);
  if (match[2] !== undefined) return { low, high: MAX_VERSION };
  return { low, high: match[3] === undefined ? low : Number(match[3]) };
}

export function hasVersion(versions: Versions, version: number): boolean {
  const range = parseVersions(versions);
  return version >= range.low && version <= range.high;
}

/** Returns the supported version range of a message, excluding an unstable latest version. */
export function stableVersions({ versions, latestVersionUnstable }: MessageSpec): {
  readonly minVersion: number;
  readonly maxVersion: number;
} {
  const { low, high } = parseVersions(versions);
  return { minVersion: low, maxVersion: latestVersionUnstable === true ? high - 1 : high };
}
