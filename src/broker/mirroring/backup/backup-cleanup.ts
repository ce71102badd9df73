import type { Steps } from '../../../base/steps.ts';
import { MAX_LISTED_KEYS } from '../../../io/object-store.ts';
import { completeStore } from '../../../io/object-store-steps.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import {
  isExpiring,
  parseDocumentKey,
  parseVersion,
  RETENTION_DOCUMENT,
} from '../../../mirroring/bucket/backup-keys.ts';
import type { BackupContext } from './backup-context.ts';
import type { BackupStore } from './backup-store.ts';

/** How often to search for parts that have no document, which a crash or a delayed upload leaves. */
const ROUNDS_PER_SWEEP = 12;
/** Keeps the cleanup from delaying the next backup. */
const MAX_DELETIONS_PER_ROUND = 2000;

/** Deletes expired versions, deleted topics and unregistered brokers from this cluster's own backup. */
export class BackupCleanup {
  readonly #context: BackupContext;
  readonly #store: BackupStore;
  #roundsUntilSweep = 0;

  constructor(context: BackupContext, store: BackupStore) {
    this.#context = context;
    this.#store = store;
  }

  *run(image: MetadataImage): Steps<void> {
    const store = this.#store;
    const documents: string[] = [];
    for (const keys of [...store.documents.values(), ...store.kept.values()]) {
      documents.push(...keys.filter((key) => isObsolete(key, image)));
      yield;
    }
    if (documents.length > 0) this.#roundsUntilSweep = 0;
    const expired = yield* this.#expire();
    yield* store.delete([...documents, ...expired].slice(0, MAX_DELETIONS_PER_ROUND));
    if (--this.#roundsUntilSweep > 0) return;
    for (let afterKey = '', count = documents.length; count < MAX_DELETIONS_PER_ROUND;) {
      const keys = yield* completeStore<string[]>((done) =>
        this.#context.store.list(store.copiesDirectory, afterKey, done),
      );
      const parts = keys.filter((key) => isObsolete(key, image));
      yield* store.delete(parts);
      count += parts.length;
      afterKey = keys.at(-1) ?? '';
      if (keys.length === MAX_LISTED_KEYS) continue;
      this.#roundsUntilSweep = ROUNDS_PER_SWEEP;
      return;
    }
  }

  /** Stops restores from selecting expired versions, and returns their keys. Leaders delete the parts. */
  *#expire(): Steps<string[]> {
    const { ports, keyPrefix, retentionMs } = this.#context;
    const horizonMs = ports.clock.wallMs() - retentionMs;
    const expired: string[] = [];
    let expiredMs = 0;
    for (const keys of this.#store.kept.values()) {
      for (const key of keys.filter(isExpiring)) {
        const keptMs = parseDocumentKey(keyPrefix, key)?.keptMs ?? Infinity;
        if (keptMs >= horizonMs) continue;
        expired.push(key);
        expiredMs = Math.max(expiredMs, keptMs);
      }
      yield;
    }
    if (expiredMs > (parseVersion(this.#store.newestKey(RETENTION_DOCUMENT) ?? '')?.rank ?? 0))
      yield* this.#store.save(RETENTION_DOCUMENT, expiredMs, {
        savedMs: ports.clock.wallMs(),
        header: { expiredMs },
        rows: [],
      });
    return expired;
  }
}

function isObsolete(key: string, { topics, cluster, provenance }: MetadataImage): boolean {
  const [kind, id = ''] = key.split('/').at(-2)?.split('.') ?? [];
  const isUnknown =
    kind === 'copy'
      ? topics.byId(id) === undefined
      : (kind === 'offsets' || kind === 'heartbeat') && cluster.broker(Number(id)) === undefined;
  // If the writer had later metadata, the topic or broker may be new.
  return isUnknown && (parseVersion(key)?.metadataOffset ?? Infinity) <= provenance.offset;
}
