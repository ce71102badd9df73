// Follows "Individual partitions" in docs/guides/migration.md.
import assert from 'node:assert/strict';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { Broker } from '../../src/index.ts';
import { temporaryDirectory } from '../harness/temporary.ts';

test("a new producer's records are not taken for duplicates of imported ones", async (t) => {
  const { path, remove } = temporaryDirectory('import');
  t.after(remove);
  const produce = async (name: string, value: string): Promise<string[]> => {
    const broker = await Broker.start({ dataDirectory: join(path, name), topics: { t: { partitions: 1 } } });
    await broker.produce('t', value);
    const records = await broker.records('t');
    await broker.close();
    return records.map((record) => String(record.value));
  };
  // Each startup takes a new block of producer IDs.
  for (const value of ['a', 'b']) await produce('source', value);
  await produce('target', 'placeholder');
  const [from, to] = [join(path, 'source/t-0'), join(path, 'target/t-0')];
  cpSync(join(to, 'partition.metadata'), join(from, 'partition.metadata'));
  rmSync(to, { recursive: true });
  cpSync(from, to, { recursive: true });
  assert.deepEqual(await produce('target', 'new'), ['a', 'b', 'new']);
});
