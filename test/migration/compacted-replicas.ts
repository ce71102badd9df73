import { createHash } from 'node:crypto';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { decodeControlRecord } from '../../src/records/control-records.ts';
import { readRecords } from '../../src/records/reader.ts';
import type { History } from '../chaos/history.ts';
import { readBatches, type ReplicaLocations } from '../chaos/replica-logs.ts';

/** A fingerprint of the latest record of each key. */
type LatestByKey = ReadonlyMap<string, string>;

/**
 * Compares the latest record of each key across the replicas of compacted topics and reports differences to
 * `history`. The logs themselves may differ, because each node compacts independently. Requires uncompressed
 * records and cleanly stopped nodes.
 * @returns the total number of keys on the first node, excluding deleted keys.
 */
export function compareCompacted(
  { ids, dataDirectoryOf }: ReplicaLocations,
  topics: readonly string[],
  history: History,
): number {
  let keyCount = 0;
  const [firstId = 0, ...otherIds] = ids;
  const names = readdirSync(dataDirectoryOf(firstId)).filter((name) =>
    topics.includes(name.replace(/-\d+$/, '')),
  );
  for (const name of names) {
    const first = readLatestByKey(join(dataDirectoryOf(firstId), name));
    keyCount += first.size;
    for (const id of otherIds) {
      const other = readLatestByKey(join(dataDirectoryOf(id), name));
      const keys = new Set([...first.keys(), ...other.keys()]);
      const differences = [...keys].filter((key) => first.get(key) !== other.get(key));
      const [key] = differences;
      if (key === undefined) continue;
      const detail = `"${first.get(key)}" on node ${firstId} and "${other.get(key)}" on node ${id}`;
      history.report(
        'all replicas have the same latest record for each key',
        `${name} differs in ${differences.length} keys: ${JSON.stringify(key)} is ${detail}`,
      );
    }
  }
  return keyCount;
}

/** Returns the offset and hash of the latest committed value of each key, omitting deleted keys. */
function readLatestByKey(path: string): LatestByKey {
  const latest = new Map<string, { readonly offset: number; readonly value: Buffer | null }>();
  /** Records of open transactions, by producer ID. */
  const openTransactions = new Map<
    number,
    (readonly [key: string, offset: number, value: Buffer | null])[]
  >();
  const apply = (key: string, offset: number, value: Buffer | null): void => {
    // Transactional records are applied at their commit marker, possibly after a newer record of the same
    // key.
    if ((latest.get(key)?.offset ?? -1) < offset) latest.set(key, { offset, value });
  };
  for (const { view } of readBatches(path)) {
    const { producerId, isControl, isTransactional } = view;
    const records = readRecords(view.buffer, view.start);
    for (const { offset, key, value } of records) {
      const keyText = key?.toString('latin1') ?? '';
      if (isControl) {
        const isCommitted = decodeControlRecord(key, value).type === 'COMMIT';
        if (isCommitted) for (const entry of openTransactions.get(producerId) ?? []) apply(...entry);
        openTransactions.delete(producerId);
      } else if (isTransactional)
        openTransactions.set(producerId, [
          ...(openTransactions.get(producerId) ?? []),
          [keyText, offset, value],
        ]);
      else apply(keyText, offset, value);
    }
  }
  return new Map(
    [...latest].flatMap(([key, { offset, value }]) =>
      value === null
        ? []
        : [[key, `${offset}: ${value.length} bytes, ${createHash('sha1').update(value).digest('hex')}`]],
    ),
  );
}
