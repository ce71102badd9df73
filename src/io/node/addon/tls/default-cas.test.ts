// Without a truststore, the addon trusts the CAs that Node trusts. They are fixed when a process starts.
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import process from 'node:process';
import { type TestContext, test } from 'node:test';
import tls from 'node:tls';
import { promisify } from 'node:util';
import { testCa, tlsClient, tlsServer } from '../../../../../test/harness/security/tls.ts';
import { addonOrSkip, createFile, limits, Recorder } from '../../../testing/network-fixture.ts';
import { AddonNetwork } from '../network.ts';

const { binding, skip } = addonOrSkip();
const UNTRUSTED = /not signed by any CA/;

interface Client {
  /** The environment variable that names a file with the server's CA. */
  readonly variable: 'SSL_CERT_FILE' | 'NODE_EXTRA_CA_CERTS';
  readonly flags?: readonly string[];
  readonly nodeOptions?: string;
  readonly setup?: string;
}

/** Connects from a new process. Returns `open` or the reason for the failure. */
async function connect(t: TestContext, { variable, flags = [], nodeOptions = '', setup = '' }: Client) {
  const network = new AddonNetwork({ binding: binding ?? assert.fail() });
  t.after(() => new Promise<void>((done) => network.shutdown(done)));
  const endpoint = { host: '127.0.0.1', limits: limits() };
  const { port } = network.listen({ ...endpoint, port: 0, handler: new Recorder(), tls: tlsServer() });
  const script = `
    import tls from 'node:tls';
    import { createPorts } from '${new URL('../../ports.ts', import.meta.url).href}';
    ${setup}
    const settings = ${JSON.stringify(tlsClient({ trustStore: null }).settings())};
    const finish = (result) => process.stdout.write(result, () => process.exit());
    createPorts().network.connect({
      ...${JSON.stringify({ ...endpoint, port })},
      tls: { side: 'client', settings: () => settings, report() {} },
      handler: { onOpen: () => finish('open'), onClose: (_id, _reason, detail) => finish(detail) },
    });`;
  const { path } = await createFile(t, Buffer.from(testCa.certificate));
  const env = { ...process.env, NODE_OPTIONS: nodeOptions, NODE_EXTRA_CA_CERTS: undefined, [variable]: path };
  const args = [...flags, '--input-type=module', '--eval', script];
  return (await promisify(execFile)(process.execPath, args, { env })).stdout;
}

test('the CAs of NODE_EXTRA_CA_CERTS are trusted', { skip }, async (t) => {
  assert.equal(await connect(t, { variable: 'NODE_EXTRA_CA_CERTS' }), 'open');
});

test("OpenSSL's CA file is trusted only with --use-openssl-ca", { skip }, async (t) => {
  const variable = 'SSL_CERT_FILE';
  assert.match(await connect(t, { variable, flags: ['--use-bundled-ca'] }), UNTRUSTED);
  assert.equal(await connect(t, { variable, flags: ['--use-openssl-ca'] }), 'open');
  assert.equal(await connect(t, { variable, nodeOptions: '--use-openssl-ca' }), 'open');
});

test("removing Node's default CAs does not enable OpenSSL's", {
  skip: skip || !('setDefaultCACertificates' in tls),
}, async (t) => {
  const setup = 'tls.setDefaultCACertificates([]);';
  assert.match(await connect(t, { variable: 'SSL_CERT_FILE', setup }), UNTRUSTED);
});
