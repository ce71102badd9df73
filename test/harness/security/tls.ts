/** TLS for tests: a CA that is generated once per process, and settings that use its certificates. */
import { once } from 'node:events';
import tls from 'node:tls';
import type { Network } from '../../../src/io/network.ts';
import { type KeyPair, createCa, issueCertificate } from '../../../src/io/node/tls/certificate-generator.ts';
import type {
  TlsClient,
  TlsClientSettings,
  TlsKeyStore,
  TlsServer,
  TlsServerSettings,
  TlsStore,
} from '../../../src/io/tls.ts';

const HOSTS = ['localhost', '127.0.0.1'];

export const testCa: KeyPair = createCa('authority of tests', 2);

/** Returns a key pair with a certificate signed by the test CA. */
export function certificateFor(name: string, hosts: readonly string[] = HOSTS, days = 1): KeyPair {
  return issueCertificate({ name, hosts, days }, testCa);
}

/** Returns a PEM keystore that contains the key pair. */
export function keyStoreOf({ key, certificate }: KeyPair): TlsKeyStore {
  return { type: 'PEM', path: null, password: null, certificates: certificate, key, keyPassword: null };
}

/** A truststore that contains the test CA. */
export const trustStore: TlsStore = {
  type: 'PEM',
  path: null,
  password: null,
  certificates: testCa.certificate,
};

const COMMON = { trustStore, protocols: ['TLSv1.2', 'TLSv1.3'], cipherSuites: [] };

/** Generating a key is slow, so the servers of a process share one. */
let defaultServerKeys: KeyPair | undefined;

/** A message reported by the TLS layer. */
export interface TlsReport {
  readonly message: string;
  readonly details: Record<string, unknown>;
}

/** Returns the server side of a TLS connection. Its reports are appended to `reports`. */
export function tlsServer(
  overrides: Partial<TlsServerSettings> = {},
  reports: TlsReport[] = [],
): TlsServer & { settings: () => TlsServerSettings } {
  const settings: TlsServerSettings = {
    ...COMMON,
    keyStore: overrides.keyStore ?? keyStoreOf((defaultServerKeys ??= certificateFor('node'))),
    clientAuth: 'none',
    allowedChanges: { subject: false, names: false },
    ...overrides,
  };
  const report = (_level: string, message: string, details: Record<string, unknown>) =>
    void reports.push({ message, details });
  return { side: 'server', settings: () => settings, report };
}

/** Returns the client side of a TLS connection. */
export function tlsClient(overrides: Partial<TlsClientSettings> = {}): TlsClient {
  const settings = { ...COMMON, keyStore: null, checksHostName: true, ...overrides };
  return { side: 'client', settings: () => settings, report: () => undefined };
}

/** Patches `network` so that all its listeners and outgoing connections use TLS by default. */
export function overTls(network: Network, server: TlsServer, client: TlsClient): Network {
  const listen = network.listen.bind(network);
  const connect = network.connect.bind(network);
  network.listen = (options) => listen({ tls: server, ...options });
  network.connect = (options) => connect({ tls: client, ...options });
  return network;
}

/** Whether the listener completes a handshake with this client. TLS 1.2 reports a rejection within it. */
export async function acceptsClient(
  port: number,
  { key, certificate: cert }: KeyPair,
  serverCa = testCa,
): Promise<boolean> {
  const socket = tls.connect({
    host: '127.0.0.1',
    port,
    ca: serverCa.certificate,
    key,
    cert,
    maxVersion: 'TLSv1.2',
  });
  return await once(socket, 'secureConnect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
