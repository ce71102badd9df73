import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import test from 'node:test';
import { temporaryDirectory } from '../../../test/harness/temporary.ts';
import { CertificateDirectory } from './directory.ts';

test('a certificate is kept while it covers the hosts, whatever their notation', (t) => {
  const { path, remove } = temporaryDirectory('certificates');
  t.after(remove);
  const directory = new CertificateDirectory(path);
  const ensure = (hosts: string[]): string => {
    directory.ensureValid(['node'], { hosts, nowMs: Date.now() });
    return readFileSync(directory.pemPath('node'), 'utf8');
  };
  const hosts = ['localhost', 'fe80::1%eth0', '::ffff:10.0.0.1', '::1.2.3.4'];
  const first = ensure(hosts);
  assert.equal(ensure(hosts), first);
  assert.notEqual(ensure([...hosts, '10.0.0.2']), first);
});
