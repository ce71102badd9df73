import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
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

test('a name is encoded as a UTF8String', async (t) => {
  if (toolOrSkip(t, 'openssl') === null) return;
  const input = issueCertificate(
    { name: 'order_service', days: 1, hosts: [] },
    createCa('my_ca', 1),
  ).certificate;
  const { stdout } = await run('openssl', ['asn1parse'], { timeoutMs: 10_000, input });
  assert.match(stdout, /UTF8STRING +:my_ca\n.*UTF8STRING +:order_service\n/s);
});

test('an IPv4-mapped address is certified as IPv4, and an IPv6 address without its zone', () => {
  const request = { name: 'node', days: 1, hosts: ['::ffff:10.0.0.1', 'fe80::1%eth0'] };
  const { certificate } = issueCertificate(request, createCa('ca', 1));
  assert.equal(
    new X509Certificate(certificate).subjectAltName,
    'IP Address:10.0.0.1, IP Address:FE80:0:0:0:0:0:0:1',
  );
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
