import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { withFewDescriptors } from '../../testing/descriptor-limit.ts';

test('when out of descriptors, the disk evicts one of its files in order to list, read, lock or remove', (t) => {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-full-table-'));
  t.after(() => fs.rmSync(root, { recursive: true }));
  const script = join(import.meta.dirname, '../../testing/node-disk.descriptors.ts');
  const run = spawnSync('sh', withFewDescriptors(script, root), { encoding: 'utf8' });
  assert.deepEqual([run.status, run.stdout, run.stderr], [0, 'tree: false\n', '']);
});
