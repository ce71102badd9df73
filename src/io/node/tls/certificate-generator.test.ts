import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { toolOrSkip } from '../../../../test/harness/environment.ts';
import { run } from '../../../../test/harness/run.ts';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import { createCa, issueCertificate } from './certificate-generator.ts';

test('generated certificates pass strict RFC 5280 verification', async (t) => {
  if (toolOrSkip(t, 'openssl') === null) return;
  const { path, remove } = temporaryDirectory('certificates');
  t.after(remove);
  const ca = createCa('ca', 1);
  writeFileSync(join(path, 'ca.crt'), ca.certificate);
  for (const hosts of [['localhost', '::1'], []]) {
    const input = issueCertificate({ name: 'node', days: 1, hosts }, ca).certificate;
    const args = ['verify', '-x509_strict', '-CAfile', join(path, 'ca.crt')];
    assert.match((await run('openssl', args, { timeoutMs: 10_000, input })).stdout, /OK/);
  }
});

test('a CA whose name would change in the issued certificate is rejected', async (t) => {
  if (toolOrSkip(t, 'openssl') === null) return;
  const args = 'req -x509 -newkey rsa:2048 -noenc -keyout - -subj /CN=ca+O=example'.split(' ');
  const { stdout } = await run('openssl', args, { timeoutMs: 30_000 });
  const [key = '', certificate = ''] = stdout.split(/(?=-----BEGIN CERTIFICATE)/);
  assert.throws(
    () => issueCertificate({ name: 'node', days: 1, hosts: [] }, { key, certificate }),
    /the CA's name is not supported/,
  );
});
