/**
 * Compaction never changes the latest committed value of a key. It therefore explains a record that only one
 * log has exactly if both logs agree on that value, where a tombstone equals no record.
 */
import { xxh3 } from '../../base/xxh3.ts';
import type { OffsetRange } from '../../protocol/mirrors/mirror-state.ts';
import { contains, type LogCursor, type LogEntry } from './log-cursor.ts';

/** A short key, or the hash of a long one. */
export type KeyId = string | bigint;

export interface KeyDifference {
  readonly kind: 'missing' | 'extra' | 'resurrected';
  readonly offset: number;
}

interface KeyVersion {
  readonly offset: number;
  readonly isTombstone: boolean;
}

const MAX_UNHASHED_BYTES = 48;
const ABSENT: KeyVersion = { offset: -1, isTombstone: true };

export function keyId(key: Buffer): KeyId {
  return key.length <= MAX_UNHASHED_BYTES ? key.toString('latin1') : xxh3(key);
}

/** The committed state of some keys in one log, as of an end offset. */
export class KeyStates {
  readonly #keys: ReadonlySet<KeyId>;
  readonly #endOffset: number;
  readonly #latest = new Map<KeyId, KeyVersion>();
  /** The offsets of the records that were committed at or after the end offset. */
  readonly #later = new Map<KeyId, number>();
  /** By producer ID. */
  readonly #uncommitted = new Map<number, Map<KeyId, KeyVersion>>();
  readonly #missing: OffsetRange[] = [];

  constructor(keys: ReadonlySet<KeyId>, endOffset: number) {
    this.#keys = keys;
    this.#endOffset = endOffset;
  }

  /** Successive cursors must cover consecutive ranges. */
  async scan(cursor: LogCursor): Promise<void> {
    for (let entry = await cursor.next(); entry !== null; entry = await cursor.next()) this.#apply(entry);
    this.#missing.push(...cursor.missing);
  }

  static compare(key: KeyId, source: KeyStates, destination: KeyStates): KeyDifference | null {
    const original = source.#latest.get(key) ?? ABSENT;
    const copy = destination.#latest.get(key) ?? ABSENT;
    if (original.offset === copy.offset || (original.isTombstone && copy.isTombstone)) return null;
    if (original.offset > copy.offset) {
      if (destination.#mayLack(key, original.offset)) return null;
      return original.isTombstone
        ? { kind: 'resurrected', offset: copy.offset }
        : { kind: 'missing', offset: original.offset };
    }
    if (source.#mayLack(key, copy.offset)) return null;
    return { kind: original.isTombstone ? 'resurrected' : 'extra', offset: copy.offset };
  }

  /** Whether an uncopied record hides if the source had deleted the destination's current value before. */
  static mayBeDeleted(key: KeyId, source: KeyStates, destination: KeyStates): boolean {
    const { offset, isTombstone } = destination.#latest.get(key) ?? ABSENT;
    if (isTombstone || offset <= (source.#latest.get(key) ?? ABSENT).offset) return false;
    return source.#isOverwritten(key, offset) && !destination.#isOverwritten(key, offset);
  }

  #isOverwritten(key: KeyId, offset: number): boolean {
    return (this.#later.get(key) ?? -1) > offset;
  }

  #mayLack(key: KeyId, offset: number): boolean {
    return this.#isOverwritten(key, offset) || contains(this.#missing, offset);
  }

  #apply({ offset, key, value, producerId, type }: LogEntry): void {
    if (type === 'DATA') {
      const id = key === null ? null : keyId(key);
      if (id === null || !this.#keys.has(id)) return;
      const version = { offset, isTombstone: value === null };
      if (producerId === null) this.#commit(id, version, offset);
      else
        this.#uncommitted.set(producerId, (this.#uncommitted.get(producerId) ?? new Map()).set(id, version));
    } else if (producerId !== null) {
      if (type === 'COMMIT')
        for (const [id, version] of this.#uncommitted.get(producerId) ?? [])
          this.#commit(id, version, offset);
      this.#uncommitted.delete(producerId);
    }
  }

  #commit(key: KeyId, version: KeyVersion, commitOffset: number): void {
    if (commitOffset >= this.#endOffset)
      this.#later.set(key, Math.max(version.offset, this.#later.get(key) ?? -1));
    else if (version.offset > (this.#latest.get(key) ?? ABSENT).offset) this.#latest.set(key, version);
  }
}
