/** The object keys of backups; see docs/reference/backup-format.md. */
import { parseInstant } from '../../base/time.ts';
import type { Uuid } from '../../base/uuid.ts';

/** Has no topic ID, so it cannot be a topic's directory. */
export const BACKUP_DIRECTORY = 'odradek-backup/';
export const STATE_DIRECTORY = `${BACKUP_DIRECTORY}v1/state/`;
export const COPIES_DIRECTORY = `${BACKUP_DIRECTORY}v1/copies/`;
/**
 * Its rank is the time of the latest expired version. It sorts after the documents that have such versions,
 * so a listing that misses one has that rank.
 */
export const RETENTION_DOCUMENT = 'retention';

const VERSION_DIGITS = 16;
const VERSION = /(?:^|\/)(\d{16})-(\d{16})-(\d+)-(\d+)\.[a-z\d.]+$/;
const DOCUMENT_PATH =
  /^([^/]+)\/([^/]+)\/\d{16}-\d{16}-\d+-\d+(?:\.(\d{1,15})\.(?:kept|expiring))?\.jsonl\.gz$/;

/** Makes a key unique, and sorts it after those that it replaces. */
export interface ObjectVersion {
  /** The writer's leader epoch or metadata offset, so that a stale writer cannot replace newer state. */
  readonly rank: number;
  readonly sequence: number;
  readonly brokerId: number;
  readonly metadataOffset: number;
}

export function formatVersion({ rank, sequence, brokerId, metadataOffset }: ObjectVersion): string {
  const padded = [rank, sequence].map((value) => String(value).padStart(VERSION_DIGITS, '0'));
  return [...padded, brokerId, metadataOffset].join('-');
}

export function parseVersion(key: string): ObjectVersion | null {
  const [rank, sequence = 0, brokerId = 0, metadataOffset = 0] =
    VERSION.exec(key)?.slice(1).map(Number) ?? [];
  return rank === undefined ? null : { rank, sequence, brokerId, metadataOffset };
}

/** Orders the versions of a document even if its ranks start over, as in a recreated offsets topic. */
export function sequenceOf(key: string): number {
  return parseVersion(key)?.sequence ?? 0;
}

/** The formatted version in a key, which sorts in the order of writing. */
export function versionOf(key: string): string {
  return key.slice(key.lastIndexOf('/') + 1).replace(/\..*/, '');
}

export interface DocumentKey {
  readonly key: string;
  readonly backupId: string;
  readonly name: string;
  /** Set for an earlier version: when a loss was found, or when a new leader replaced it. */
  readonly keptMs: number | null;
}

export function parseDocumentKey(keyPrefix: string, key: string): DocumentKey | null {
  const directory = keyPrefix + STATE_DIRECTORY;
  const [, backupId, name = '', kept] = DOCUMENT_PATH.exec(key.slice(directory.length)) ?? [];
  if (backupId === undefined || !key.startsWith(directory)) return null;
  return { key, backupId, name, keptMs: kept === undefined ? null : Number(kept) };
}

/** A version from before a known loss is `kept`, and one from before a leader change is `expiring`. */
export type KeptKind = 'kept' | 'expiring';

export function keptKeyOf(key: string, keptMs: number, kind: KeptKind): string {
  return key.replace(/jsonl\.gz$/, `${keptMs}.${kind}.$&`);
}

export function isExpiring(key: string): boolean {
  return key.endsWith('.expiring.jsonl.gz');
}

/**
 * `BACKUP_ID@MILLISECONDS` selects the documents from before the losses that were found from that time on.
 * `BACKUP_ID@ISO_DATE` also selects expiring versions. The time is NaN if it is invalid.
 */
export function parseSelector(
  selector: string,
): Pick<DocumentKey, 'backupId' | 'keptMs'> & { readonly includesExpiring: boolean } {
  const [, backupId = selector, millis, date] = /^(.+)@(?:(\d+)|(.*))$/.exec(selector) ?? [];
  if (date !== undefined) {
    // The CLI and the brokers may be in different zones.
    const keptMs = parseInstant(date, { requireZone: true })?.epochMilliseconds ?? NaN;
    return { backupId, keptMs, includesExpiring: true };
  }
  return { backupId, keptMs: millis === undefined ? null : Number(millis), includesExpiring: false };
}

/** @param instanceId the topic ID of `__remote_log_metadata`, which differs even if a cluster ID is reused */
export function formatBackupId(clusterId: string, instanceId: Uuid): string {
  return `${clusterId.replace(/[^\w-]/g, '_')}.${instanceId}`;
}

export function instanceIdOf(backupId: string): Uuid {
  return backupId.slice(backupId.indexOf('.') + 1);
}

/** Names both the document of a compacted partition and the directory of its parts. */
export function copyName({
  topicId,
  partition,
}: {
  readonly topicId: Uuid;
  readonly partition: number;
}): string {
  return `copy.${topicId}.${partition}`;
}
