import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import test from 'node:test';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { createPorts } from '../../src/io/node/ports.ts';

const addonUnavailableReason = loadAddon().reason;

for (const prefer of ['addon', 'portable'] as const) {
  const skip =
    prefer === 'addon' && addonUnavailableReason !== null ? `no addon: ${addonUnavailableReason}` : false;
  for (const [umask, fileMode, directoryMode] of [
    [0o000, '660', '770'],
    [0o002, '660', '770'],
    [0o022, '640', '750'],
    [0o077, '600', '700'],
  ] as const) {
    const title =
      `${prefer} disk: other users have no access to new files and directories ` +
      `(umask ${umask.toString(8)})`;
    test(title, { skip }, async () => {
      const root = fs.mkdtempSync(join(tmpdir(), 'odradek-permissions-'));
      const { disk } = createPorts({ prefer });
      const before = process.umask(umask);
      try {
        disk.makeDirectory(join(root, 'a/b'));
        await new Promise((done) => disk.makeDirectoryAsync(join(root, 'c'), done));
        const file = disk.open(join(root, 'file'), 'create');
        file.close();
        await new Promise((done) => disk.replaceFile(join(root, 'replaced'), Buffer.from('x'), done));
        disk.lock(join(root, '.lock')).release();
      } finally {
        process.umask(before);
      }
      const modeOf = (name: string): string => (fs.statSync(join(root, name)).mode & 0o777).toString(8);
      assert.deepEqual(['file', 'replaced', '.lock'].map(modeOf), [fileMode, fileMode, fileMode]);
      assert.deepEqual(['a', 'a/b', 'c'].map(modeOf), [directoryMode, directoryMode, directoryMode]);
      await new Promise<void>((done) => disk.close(done));
      fs.rmSync(root, { recursive: true, force: true });
    });
  }
}
