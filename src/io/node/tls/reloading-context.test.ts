import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import {
  certificateFor,
  keyStoreOf,
  type TlsReport,
  tlsServer,
} from '../../../../test/harness/security/tls.ts';
import type { TlsServerSettings } from '../../tls.ts';
import type { KeyPair } from './certificate-generator.ts';
import { ReloadingContext } from './reloading-context.ts';

/** Creates a context that loads from a file, under a mocked clock. */
function createContext(t: TestContext, first: KeyPair, overrides: Partial<TlsServerSettings> = {}) {
  t.mock.timers.enable({ apis: ['Date'], now: Date.now() });
  const directory = temporaryDirectory('live-context');
  t.after(directory.remove);
  const path = join(directory.path, 'node.pem');
  const write = ({ key, certificate }: KeyPair) => writeFileSync(path, key + certificate);
  write(first);
  const reported: TlsReport[] = [];
  const keyStore = { ...keyStoreOf(first), path, key: null, certificates: null };
  const context = new ReloadingContext(tlsServer({ keyStore, ...overrides }, reported));
  const serial = () => context.current.identity?.chain[0]?.serialNumber;
  return { path, write, reported, serial, advanceOneSecond: () => t.mock.timers.tick(1000) };
}

test('checks the file once per second and uses a renewed certificate for the next connection', (t) => {
  const { write, serial, advanceOneSecond, reported } = createContext(t, certificateFor('node'));
  const before = serial();
  write(certificateFor('node'));
  assert.equal(serial(), before);
  advanceOneSecond();
  assert.notEqual(serial(), before);
  assert.deepEqual(
    reported.map(({ details }) => details['event']),
    ['tls.reloaded'],
  );
});

test('keeps the previous certificate while the file is incomplete', (t) => {
  const { path, write, serial, advanceOneSecond, reported } = createContext(t, certificateFor('node'));
  const before = serial();
  writeFileSync(path, certificateFor('node').key);
  advanceOneSecond();
  assert.equal(serial(), before);
  advanceOneSecond();
  assert.equal(serial(), before);
  assert.equal(reported.length, 1, 'logged once');
  assert.match(
    String(reported[0]?.details['problem']),
    /node\.pem contains no certificate for its private key$/,
  );
  write(certificateFor('node'));
  advanceOneSecond();
  assert.notEqual(serial(), before);
});

test('rejects a certificate that changes the subject or drops a SAN, and accepts one that adds a SAN', (t) => {
  const strict = createContext(t, certificateFor('node', ['a.example', 'b.example']));
  const before = strict.serial();
  strict.write(certificateFor('other', ['a.example', 'b.example']));
  strict.advanceOneSecond();
  assert.equal(strict.serial(), before);
  assert.match(
    String(strict.reported.at(-1)?.details['problem']),
    /CN=node to CN=other; set ssl\.allow\.dn\.changes/,
  );
  strict.write(certificateFor('node', ['b.example']));
  strict.advanceOneSecond();
  assert.equal(strict.serial(), before);
  assert.match(
    String(strict.reported.at(-1)?.details['problem']),
    /missing DNS:a\.example; set ssl\.allow\.san/,
  );
  strict.write(certificateFor('node', ['b.example', 'a.example', 'c.example']));
  strict.advanceOneSecond();
  assert.notEqual(strict.serial(), before);
});

test('logs a warning for an expired certificate but still uses it', (t) => {
  const { serial, reported } = createContext(t, certificateFor('node', ['a.example'], -0.01));
  assert.notEqual(serial(), undefined);
  assert.equal(reported[0]?.details['event'], 'tls.certificate_expired');
});

test('keeps the previous certificate and logs the reason when reconfigured with an invalid path', () => {
  const reported: TlsReport[] = [];
  const first = tlsServer({}, reported);
  let settings = first.settings();
  const context = new ReloadingContext({ ...first, settings: () => settings });
  const { identity } = context.current;
  const paths = ['/dev/null/x', `/${'x'.repeat(300)}`, '/a\0b', '/', ''];
  for (const path of paths) {
    const keyStore = { ...keyStoreOf(certificateFor('other')), path };
    settings = { ...settings, keyStore };
    assert.equal(context.current.identity, identity, JSON.stringify(path));
  }
  assert.equal(reported.length, paths.length);
});

test('skips unsupported cipher suites and Java-only protocols, and fails if no suite remains', () => {
  const reported: TlsReport[] = [];
  const cipherSuites = ['TLS_AES_256_GCM_SHA384', 'TLS_EMPTY_RENEGOTIATION_INFO_SCSV', 'TLS_NO_SUCH_SUITE'];
  const { options } = new ReloadingContext(
    tlsServer({ cipherSuites, protocols: ['SSLv2Hello', 'TLSv1.3'] }, reported),
  ).current;
  assert.deepEqual([options.ciphers, options.minVersion], ['TLS_AES_256_GCM_SHA384', 'TLSv1.3']);
  assert.deepEqual(
    reported.map(({ details }) => details),
    [{ event: 'tls.cipher_suites_ignored', suites: 'TLS_NO_SUCH_SUITE' }],
  );
  assert.throws(() => new ReloadingContext(tlsServer({ cipherSuites: cipherSuites.slice(1) })), {
    code: 'TLS_INVALID',
  });
});
