import assert from 'node:assert/strict';
import { join } from 'node:path';
import { run } from '../../harness/run.ts';
import { freePort } from '../../harness/temporary.ts';
import type { S3Server } from '../../harness/tiering/s3-servers.ts';

/** Checks that an installation contains the remote storage worker and everything that it loads. */
export async function checkRemoteStorage(
  odradek: string,
  server: S3Server,
  env: Readonly<Record<string, string | undefined>>,
): Promise<void> {
  const node = ['--port', String(await freePort()), '--data-dir', join(server.directory, 'node')];
  for (const location of [`s3://${server.bucket}/prefix`, join(server.directory, server.bucket)]) {
    const { stdout } = await run(odradek, ['start', '--check', ...node, '--remote-storage', location], {
      timeoutMs: 60_000,
      env: { ...env, ...server.environment() },
    });
    assert.match(stdout, /write, read, list and delete succeeded/);
  }
}
