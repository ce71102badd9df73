import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';

/** Reserved directory ids (KIP-858) have the upper 64 bits set to 0 and the lower 64 bits below 100. */

/** The replica has not been assigned to a directory yet. */
export const UNASSIGNED_DIRECTORY: Uuid = 'AAAAAAAAAAAAAAAAAAAAAQ';
/** The replica is unusable because it is in an unspecified offline directory or its log is corrupt. */
export const LOST_DIRECTORY: Uuid = 'AAAAAAAAAAAAAAAAAAAAAg';
/** The replica's directory is not recorded in the metadata (metadata.version below 17). */
export const MIGRATING_DIRECTORY: Uuid = ZERO_UUID;

export function isReservedDirectory(id: Uuid): boolean {
  const bytes = Buffer.from(id, 'base64url');
  return bytes.subarray(0, 15).every((byte) => byte === 0) && (bytes[15] as number) < 100;
}

/**
 * Whether directory `id` is online, given the broker's registered directories. Unassigned and migrating
 * replicas are treated as online, as are all replicas of a broker that registered no directories.
 */
export function isOnlineDirectory(id: Uuid, registered: readonly Uuid[]): boolean {
  if (registered.length === 0 || registered.includes(id)) return true;
  return id === UNASSIGNED_DIRECTORY || id === MIGRATING_DIRECTORY;
}

/** Whether two lists name the same directories, in any order. */
export function isSameDirectories(a: readonly Uuid[], b: readonly Uuid[]): boolean {
  return a.every((id) => b.includes(id)) && b.every((id) => a.includes(id));
}
