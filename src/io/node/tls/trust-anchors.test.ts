import assert from 'node:assert/strict';
import { generateKeyPairSync, sign } from 'node:crypto';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import forge from 'node-forge';
import { limits, Recorder } from '../../../../test/conformance/support/network-helpers.ts';
import { revocationList } from '../../../../test/harness/security/revocation.ts';
import {
  testCa,
  keyStoreOf,
  tlsClient,
  tlsServer,
  trustStore,
} from '../../../../test/harness/security/tls.ts';
import { eventually } from '../../../../test/harness/wait.ts';
import type { TlsClientSettings, TlsServerSettings, TlsStore } from '../../tls.ts';
import { createPorts } from '../ports.ts';
import type { KeyPair } from './certificate-generator.ts';
import { hasStrongKey } from './trust-anchors.ts';
import { listenOn } from '../../testing/network-fixture.ts';

const HOST = '127.0.0.1';
const DAY_MS = 86_400_000;
const CA = [{ name: 'basicConstraints', cA: true }];
const HOST_SAN = [{ name: 'subjectAltName', altNames: [{ type: 7, ip: HOST }] }];

function newKey(): string {
  return generateKeyPairSync('rsa', { modulusLength: 2048 })
    .privateKey.export({ type: 'pkcs8', format: 'pem' })
    .toString();
}

/** Generating keys is slow, so all peers share one. */
const PEER_KEY = newKey();

/** Issues a certificate without key identifiers. It is self-signed if `issuer` is null. */
function issue(
  name: string,
  issuer: KeyPair | null,
  { key = PEER_KEY, extensions = HOST_SAN as object[], days = 1 } = {},
): KeyPair {
  const { pki } = forge;
  const certificate = pki.createCertificate();
  const subject = [{ name: 'commonName', value: name }];
  const { n, e } = pki.privateKeyFromPem(key);
  certificate.publicKey = pki.setRsaPublicKey(n, e);
  certificate.serialNumber = '01';
  certificate.validity.notBefore = new Date(Date.now() - 2 * DAY_MS);
  certificate.validity.notAfter = new Date(Date.now() + days * DAY_MS);
  certificate.setSubject(subject);
  certificate.setIssuer(
    issuer === null ? subject : pki.certificateFromPem(issuer.certificate).subject.attributes,
  );
  certificate.setExtensions(extensions);
  // forge's RSA implementation is slow.
  const signNatively = (): string => {
    const content = Buffer.from(forge.asn1.toDer(certificate.tbsCertificate).getBytes(), 'binary');
    return sign('sha256', content, issuer?.key ?? key).toString('binary');
  };
  certificate.sign({ sign: signNatively } as unknown as forge.pki.rsa.PrivateKey, forge.md.sha256.create());
  return { key, certificate: pki.certificateToPem(certificate) };
}

const oldCa = issue('clients', null, { key: newKey(), extensions: CA });
const newCa = issue('clients', null, { key: newKey(), extensions: CA });
const node = issue('node', testCa);

function trusting(...pairs: readonly KeyPair[]): TlsStore {
  return { ...trustStore, certificates: pairs.map(({ certificate }) => certificate).join('') };
}

/** Connects once and returns whether the side named by `by` reported the connection as open. */
async function isAccepted(
  t: TestContext,
  by: 'server' | 'client',
  settings: { readonly server: Partial<TlsServerSettings>; readonly client: Partial<TlsClientSettings> },
): Promise<boolean> {
  const { network } = createPorts();
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const sides = { server: new Recorder(network), client: new Recorder(network) };
  const tls = tlsServer({ keyStore: keyStoreOf(node), ...settings.server });
  const { port } = await listenOn(network, {
    host: HOST,
    port: 0,
    limits: limits(),
    handler: sides.server,
    tls,
  });
  network.connect({
    host: HOST,
    port,
    limits: limits(),
    handler: sides.client,
    tls: tlsClient(settings.client),
  });
  await eventually('the handshake to finish', () => sides[by].opened.size + sides.client.closed.size > 0, {
    timeoutMs: 20_000,
    intervalMs: 2,
  });
  return sides[by].opened.size > 0;
}

function acceptsClient(t: TestContext, store: TlsStore, client: KeyPair | null): Promise<boolean> {
  return isAccepted(t, 'server', {
    server: { clientAuth: 'required', trustStore: store },
    client: { keyStore: client === null ? null : keyStoreOf(client) },
  });
}

test("an intermediate CA is trusted without its root, but the root's other certificates are not", async (t) => {
  const issuing = issue('issuing', testCa, { key: oldCa.key, extensions: CA });
  assert.equal(await acceptsClient(t, trusting(issuing), issue('anna', issuing)), true);
  assert.equal(await acceptsClient(t, trusting(issuing), issue('ben', testCa)), false);
});

test('both sides send the intermediate CA of their certificate', async (t) => {
  const issuing = issue('issuing', testCa, { key: oldCa.key, extensions: CA });
  const leaf = issue('node', issuing);
  const chain = { ...leaf, certificate: leaf.certificate + issuing.certificate };
  for (const pair of [leaf, chain]) {
    assert.equal(await acceptsClient(t, trustStore, pair), pair === chain);
    const settings = { server: { keyStore: keyStoreOf(pair) }, client: {} };
    assert.equal(await isAccepted(t, 'client', settings), pair === chain);
  }
});

test("without a truststore, only Node's default CAs are trusted", async (t) => {
  const accepts = () => isAccepted(t, 'client', { server: {}, client: { trustStore: null } });
  assert.equal(await accepts(), false);
  const original = tls.getCACertificates('default');
  t.after(() => tls.setDefaultCACertificates(original));
  tls.setDefaultCACertificates([testCa.certificate]);
  assert.equal(await accepts(), true);
});

test('a client certificate in the truststore admits only that client', async (t) => {
  const [anna, expired] = [issue('anna', testCa), issue('old', testCa, { days: -1 })];
  const store = trusting(anna, expired);
  assert.equal(await acceptsClient(t, store, anna), true);
  for (const other of [issue('ben', testCa), issue('signed by anna', anna), expired, null])
    assert.equal(await acceptsClient(t, store, other), false);
});

test('accepts clients of two CAs with the same name, and still applies all other checks', async (t) => {
  const store = trusting(oldCa, newCa);
  const untrustedCa = issue('clients', null, { extensions: CA });
  assert.equal(await acceptsClient(t, store, issue('app', untrustedCa)), false);
  for (const ca of [oldCa, newCa]) {
    assert.equal(await acceptsClient(t, store, issue('app', ca)), true);
    const extensions = [{ name: 'nsCertType', client: true }];
    assert.equal(await acceptsClient(t, store, issue('app', ca, { extensions })), true);
    for (const invalid of [
      { days: -1 },
      { extensions: [{ name: 'extKeyUsage', serverAuth: true }] },
      { extensions: [{ name: 'keyUsage', dataEncipherment: true }] },
      { extensions: [{ name: 'nsCertType', server: true }] },
      { extensions: [{ id: '1.2.3.4', critical: true, value: '\x05\x00' }] },
    ])
      assert.equal(await acceptsClient(t, store, issue('app', ca, invalid)), false, JSON.stringify(invalid));
    const revoked = issue('app', ca);
    const certificates = `${store.certificates}${revocationList(oldCa, [revoked])}${revocationList(newCa, [revoked])}`;
    assert.equal(await acceptsClient(t, { ...store, certificates }, revoked), false);
  }
});

test('accepts servers of two CAs with the same name only if the host name matches', async (t) => {
  const accepts = (server: KeyPair) =>
    isAccepted(t, 'client', {
      server: { keyStore: keyStoreOf(server) },
      client: { trustStore: trusting(oldCa, newCa) },
    });
  assert.equal(await accepts(node), false);
  for (const ca of [oldCa, newCa]) {
    assert.equal(await accepts(issue('node', ca)), true);
    assert.equal(await accepts(issue('elsewhere', ca, { extensions: [] })), false);
  }
});

test('keys on small curves are too weak for a recheck', () => {
  const isStrong = (namedCurve: string) => hasStrongKey(generateKeyPairSync('ec', { namedCurve }));
  assert.deepEqual(['P-192', 'P-224', 'P-256', 'P-521'].map(isStrong), [false, true, true, true]);
  assert.equal(hasStrongKey(generateKeyPairSync('ed25519')), true);
});
