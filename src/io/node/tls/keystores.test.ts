import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import { certificateFor, keyStoreOf } from '../../../../test/harness/security/tls.ts';
import { STORES, SUBJECTS } from '../../../../test/harness/security/tls-stores.ts';
import { subjectOf } from './distinguished-name.ts';
import { readIdentity, readTrusted } from './keystores.ts';

const directory = temporaryDirectory('key-stores');
test.after(directory.remove);
for (const [name, text] of Object.entries(STORES))
  writeFileSync(join(directory.path, name), Buffer.from(text, 'base64'));

type StoreName = keyof typeof STORES;
const store = (name: StoreName, password: string | null = 'secret1', keyPassword: string | null = null) => ({
  type: 'PKCS12',
  path: join(directory.path, name),
  password,
  certificates: null,
  key: null,
  keyPassword,
});

test('reads the key and certificate from keytool and legacy stores', () => {
  const subject = (name: StoreName, keyPassword: string | null = null) => {
    const { key, chain } = readIdentity(store(name, 'secret1', keyPassword));
    const [certificate] = chain;
    assert.ok(certificate !== undefined && certificate.checkPrivateKey(key));
    return `${key.asymmetricKeyType} ${subjectOf(certificate.raw)}`;
  };
  const anna = String.raw`CN=anna,OU=a\+b\, c,O=x,C=DE`;
  assert.equal(subject('ec.p12'), `ec ${anna}`);
  assert.equal(subject('legacy.p12'), `ec ${anna}`);
  assert.equal(subject('rsa.p12'), 'rsa CN=anna,O=x');
  assert.equal(subject('ec.jks', 'secret2'), 'ec CN=anna,O=x');
});

test('a truststore yields its certificates, and a keystore used as one yields its leaf certificate', () => {
  const names = (name: StoreName, password?: string | null) =>
    readTrusted(store(name, password)).map(({ raw }) => subjectOf(raw).slice(0, 7));
  for (const name of ['trust.p12', 'trust.jks', 'ec.p12', 'ec.jks'] as const)
    assert.deepEqual(names(name), ['CN=anna'], name);
  assert.deepEqual(names('trust.jks', null), ['CN=anna'], 'as in Java, no password is needed');
});

test('errors name the config and the file', () => {
  const errorMessageOf = (read: () => unknown): string => {
    try {
      read();
    } catch (error) {
      const { code, message } = error as Error & { code: string };
      assert.equal(code, 'TLS_INVALID');
      return message.replaceAll(`${directory.path}/`, '');
    }
    return assert.fail('expected an error');
  };
  const identity = (...args: Parameters<typeof store>) => errorMessageOf(() => readIdentity(store(...args)));
  assert.equal(
    identity('ec.p12', 'x'),
    'ssl.keystore.password is incorrect for ec.p12 (ssl.keystore.location)',
  );
  assert.equal(
    identity('ec.jks'),
    'ssl.keystore.password is incorrect for ec.jks (ssl.keystore.location)',
    'the key has a different password',
  );
  assert.equal(
    identity('ec.p12', null),
    'ssl.keystore.password is not set, but ec.p12 (ssl.keystore.location) requires a password',
  );
  assert.equal(identity('trust.p12'), 'trust.p12 (ssl.keystore.location) contains no private key');
  assert.equal(
    errorMessageOf(() => readIdentity({ ...store('ec.p12'), path: join(directory.path, 'none') })),
    'Cannot read none (ssl.keystore.location): no such file',
  );
  const [node, other] = [certificateFor('node'), certificateFor('other')];
  assert.equal(
    errorMessageOf(() => readIdentity(keyStoreOf({ key: node.key, certificate: other.certificate }))),
    'The private key in ssl.keystore.key does not match its certificate (CN=other)',
  );
  writeFileSync(join(directory.path, 'cut.p12'), Buffer.from(STORES['ec.p12'], 'base64').subarray(0, 500));
  assert.match(
    errorMessageOf(() => readIdentity({ ...store('ec.p12'), path: join(directory.path, 'cut.p12') })),
    /^cut\.p12 \(ssl\.keystore\.location\) is not a valid PKCS12 store; supported types are PEM, PKCS12 and JKS/,
  );
});

test('a corrupt store is either rejected or yields the original key', () => {
  for (const name of ['ec.p12', 'ec.jks'] as const) {
    const original = Buffer.from(STORES[name], 'base64');
    const corrupt = { ...store(name, 'secret1', 'secret2'), path: join(directory.path, `corrupt-${name}`) };
    const { key } = readIdentity(store(name, 'secret1', 'secret2'));
    let rejected = 0;
    for (let position = 0; position < original.length; position += 37) {
      const bytes = Buffer.from(original);
      bytes.writeUInt8(original.readUInt8(position) ^ 0x41, position);
      writeFileSync(corrupt.path, bytes);
      try {
        assert.ok(readIdentity(corrupt).key.equals(key), `${name} at ${position}`);
      } catch (error) {
        assert.equal(
          (error as { code?: string }).code,
          'TLS_INVALID',
          `${name} at ${position}: ${String(error)}`,
        );
        rejected++;
      }
    }
    assert.ok(rejected > original.length / 37 / 2, `only ${rejected} corrupt stores were rejected`);
  }
});

test('formats subjects as Java does', () => {
  for (const [subject, certificate] of SUBJECTS)
    assert.equal(subjectOf(Buffer.from(certificate, 'base64')), subject);
});

test('rejects a key with an excessive iteration count without deriving it', () => {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const encryptedKey = privateKey.export({
    type: 'pkcs8',
    format: 'der',
    cipher: 'aes-256-cbc',
    passphrase: 'p',
  });
  // The default iteration count, 2048, as a DER INTEGER.
  const position = encryptedKey.indexOf(Buffer.from([0x02, 0x02, 0x08, 0x00]));
  assert.ok(position > 0, 'the iteration count is 2048');
  const identity = (der: Buffer) => {
    const lines = ['-----BEGIN ENCRYPTED PRIVATE KEY-----', der.toString('base64')];
    const key = [...lines, '-----END ENCRYPTED PRIVATE KEY-----'].join('\n');
    const emptyStore = { type: 'PEM', path: null, password: null, certificates: null };
    return readIdentity({ ...emptyStore, key, keyPassword: 'p' });
  };
  assert.throws(() => identity(encryptedKey), /certificate/, 'the key itself is readable');
  // The new count is two bytes longer; shorten the preceding salt to keep the enclosing lengths valid.
  const count = Buffer.from([0x02, 0x04, 0x7f, 0xff, 0xff, 0xff]);
  const costly = Buffer.concat([
    encryptedKey.subarray(0, position - 2),
    count,
    encryptedKey.subarray(position + 4),
  ]);
  // The salt is an OCTET STRING (tag 0x04) of 8 or 16 bytes, depending on the OpenSSL version.
  const saltBytes =
    [8, 16].find((bytes) => encryptedKey.readUInt16BE(position - bytes - 2) === 0x0400 + bytes) ?? 0;
  costly.writeUInt8(saltBytes - 2, position - saltBytes - 1);
  assert.throws(
    () => identity(costly),
    ({ cause }: Error) => /iteration count must be between 1 and/.test(String(cause)),
  );
});

test('inline PEM is read from continued lines, with or without spaces between them', () => {
  const { key, certificate } = certificateFor('node');
  for (const separator of [' ', '']) {
    const joined = {
      key: key.replaceAll('\n', separator),
      certificate: certificate.replaceAll('\n', separator),
    };
    assert.equal(readIdentity(keyStoreOf(joined)).chain.length, 1);
    assert.equal(readTrusted(keyStoreOf(joined)).length, 1);
  }
});

test('a PKCS12 file with a key also trusts its trusted certificate entries', () => {
  assert.deepEqual(
    readTrusted(store('both.p12'))
      .map(({ raw }) => subjectOf(raw))
      .sort(),
    ['CN=ca', 'CN=node'],
  );
});
