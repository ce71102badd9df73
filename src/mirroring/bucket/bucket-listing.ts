/** Finds the segments and backups under a prefix in one pass. */
import type { Steps } from '../../base/steps.ts';
import { isValidUuid, type Uuid } from '../../base/uuid.ts';
import { MAX_LISTED_KEYS, type ObjectStore } from '../../io/object-store.ts';
import { completeStore } from '../../io/object-store-steps.ts';
import { parseManifestKey } from '../../tiering/layout/object-keys.ts';
import { SourceError } from '../source-catalog.ts';
import { MAX_PARTITION_COUNT } from './backup-documents.ts';
import {
  BACKUP_DIRECTORY,
  COPIES_DIRECTORY,
  type DocumentKey,
  isExpiring,
  parseDocumentKey,
  parseSelector,
  parseVersion,
  RETENTION_DOCUMENT,
  sequenceOf,
  STATE_DIRECTORY,
} from './backup-keys.ts';

/** Each takes about 500 bytes of memory. */
const MAX_SEGMENTS = 500_000;
const SEGMENT_PATH = /^(.*\/)?([\w.-]+)-([\w-]{22})\/(\d+)\/\d{20}-[\w-]{22}\.[a-z-]+$/;
export const MANIFEST_SUFFIX = '.rsm-manifest';

export interface ListedTopic {
  readonly name: string;
  /** The manifest keys of each partition, by start offset. An upload without a manifest is incomplete. */
  readonly partitions: Map<number, string[]>;
}

export class BucketListing {
  readonly topics = new Map<Uuid, ListedTopic>();
  /** The newest or selected key of each document, by backup ID and name. */
  readonly backups = new Map<string, Map<string, string>>();
  /** The versions from before a loss or a leader change, in key order. */
  readonly kept: (DocumentKey & { readonly keptMs: number })[] = [];
  readonly manifestsWithoutLog = new Set<string>();
  /** Includes the topics that are not selected. */
  hasSegments = false;
  /** A longer prefix that has segments or backups. */
  nestedPrefix: string | null = null;
  hasUnknownFormat = false;
  requestCount = 0;
  readonly #keyPrefix: string;
  readonly #isSelected: (topic: string, topicId: Uuid) => boolean;
  #segmentCount = 0;
  #lastLogKey = '';

  constructor(keyPrefix: string, isSelected: (topic: string, topicId: Uuid) => boolean) {
    this.#keyPrefix = keyPrefix;
    this.#isSelected = isSelected;
  }

  /** @throws ObjectStoreError, SourceError */
  *load(store: ObjectStore): Steps<this> {
    for (let afterKey = ''; ;) {
      const keys = yield* completeStore<string[]>((done) => store.list(this.#keyPrefix, afterKey, done));
      this.requestCount++;
      for (const key of keys) {
        const skipped = this.#add(key);
        const skippedEnd = skipped === null ? key : `${this.#keyPrefix}${skipped}~`;
        afterKey = skippedEnd > key ? skippedEnd : key;
      }
      if (keys.length < MAX_LISTED_KEYS) return this;
    }
  }

  /** Replaces documents with the kept versions that a selector asks for. @throws SourceError */
  selectKept(selector: string): void {
    const { backupId, keptMs, includesExpiring } = parseSelector(selector);
    if (keptMs === null) return;
    if (Number.isNaN(keptMs))
      throw new SourceError(`Invalid time in backup ${selector}; use the form 2027-01-15T08:00Z`);
    const missing = `The store has no backup ${selector}`;
    const documents = this.backups.get(backupId);
    if (documents === undefined) throw new SourceError(missing);
    const expiredMs = parseVersion(documents.get(RETENTION_DOCUMENT) ?? '')?.rank ?? -Infinity;
    if (includesExpiring && keptMs <= expiredMs)
      throw new SourceError(
        `${missing} because the versions up to ${new Date(expiredMs).toJSON()} have expired`,
      );
    const selected = this.kept.filter(
      (kept) =>
        kept.backupId === backupId && kept.keptMs >= keptMs && (includesExpiring || !isExpiring(kept.key)),
    );
    if (!includesExpiring && !selected.some((kept) => kept.keptMs === keptMs)) throw new SourceError(missing);
    if (selected.length === 0)
      throw new SourceError(
        `${missing} because no version was retained since; omit the time for the latest state`,
      );
    selected.sort((a, b) => sequenceOf(a.key) - sequenceOf(b.key));
    for (const { name, key } of selected.reverse()) documents.set(name, key);
  }

  /** Returns the key's directory if the rest of it need not be listed. */
  #add(key: string): string | null {
    const path = key.slice(this.#keyPrefix.length);
    if (path.startsWith(COPIES_DIRECTORY)) return COPIES_DIRECTORY;
    if (path.startsWith(BACKUP_DIRECTORY)) {
      this.hasUnknownFormat ||= !path.startsWith(STATE_DIRECTORY);
      const { backupId, name = '', keptMs = null } = parseDocumentKey(this.#keyPrefix, key) ?? {};
      if (backupId === undefined) return null;
      if (keptMs !== null) this.kept.push({ key, backupId, name, keptMs });
      else
        this.backups.set(backupId, (this.backups.get(backupId) ?? new Map<string, string>()).set(name, key));
      return null;
    }
    const directory = path.slice(0, path.indexOf('/') + 1) || null;
    const [, parent, name, topicId = '', digits] = SEGMENT_PATH.exec(path) ?? [];
    const nested = parent ?? path.slice(0, path.indexOf(`/${BACKUP_DIRECTORY}`) + 1);
    if (nested !== '') this.nestedPrefix ??= this.#keyPrefix + nested;
    const partition = Number(digits);
    if (nested !== '' || name === undefined || !isValidUuid(topicId) || partition >= MAX_PARTITION_COUNT)
      return /-[\w-]{22}\/$/.test(directory ?? '') ? null : directory;
    const isManifest = parseManifestKey(key) !== null;
    this.hasSegments ||= isManifest;
    if (!this.#isSelected(name, topicId)) return directory;
    if (key.endsWith('.log')) this.#lastLogKey = key;
    if (!isManifest) return null;
    if (++this.#segmentCount > MAX_SEGMENTS)
      throw new SourceError(
        `The selected topics have more than ${MAX_SEGMENTS} segments; restore fewer topics at a time`,
      );
    if (this.#lastLogKey !== `${key.slice(0, -MANIFEST_SUFFIX.length)}.log`)
      this.manifestsWithoutLog.add(key);
    const topic = this.topics.get(topicId) ?? { name, partitions: new Map<number, string[]>() };
    const keys = topic.partitions.get(partition) ?? [];
    keys.push(key);
    topic.partitions.set(partition, keys);
    this.topics.set(topicId, topic);
    return null;
  }
}
