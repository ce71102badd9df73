/** Loads keys and certificates from the store types that Apache Kafka supports: PEM, PKCS12 and JKS. */
import type { KeyObject, PrivateKeyInput, X509Certificate } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { BrokerError } from '../../../base/broker-error.ts';
import type { TlsKeyStore, TlsStore } from '../../tls.ts';
import { JKS_MAGIC, readJks } from './jks.ts';
import { checkKeyIterations } from './password-encryption.ts';
import { readPkcs12 } from './pkcs12.ts';
import type { StoreEntries } from './store-entries.ts';
import { isSignedBy } from './trust-anchors.ts';

/** A private key and its certificate chain, leaf first. */
export interface Identity {
  readonly key: KeyObject;
  readonly chain: readonly X509Certificate[];
}

const DER_SEQUENCE = 0x30;
const CERTIFICATE =
  /-----BEGIN (?:TRUSTED |X509 )?CERTIFICATE-----[^-]*-----END (?:TRUSTED |X509 )?CERTIFICATE-----/g;
const REVOCATION_LIST = /-----BEGIN X509 CRL-----[^-]*-----END X509 CRL-----/g;
const PRIVATE_KEY = /-----BEGIN ([A-Z ]*)PRIVATE KEY-----[^-]*-----END [A-Z ]*PRIVATE KEY-----/;

/**
 * Loads the key and certificate chain that this endpoint presents.
 * @throws BrokerError `TLS_INVALID`
 */
export function readIdentity(store: TlsKeyStore): Identity {
  const { path } = store;
  const origin = path ?? 'ssl.keystore.key';
  const bytes = path === null ? null : readStoreFile('ssl.keystore.location', path);
  if (bytes === null || isPem(bytes)) {
    const text = bytes?.toString('latin1');
    const key = parsePemKey(text ?? store.key ?? '', origin, store.keyPassword ?? store.password);
    return buildIdentity(key, pemCertificates(text ?? store.certificates ?? ''), origin);
  }
  const entries = decodeStore(bytes, store, 'ssl.keystore');
  const [key] = entries.keys;
  // If the store has several keys, the first is used.
  if (key === undefined) throw invalidTlsError(`${origin} (ssl.keystore.location) contains no private key`);
  return buildIdentity(
    parsePrivateKey({ key, format: 'der', type: 'pkcs8' }, origin),
    entries.certificates,
    origin,
  );
}

function parsePrivateKey(input: PrivateKeyInput, origin: string): KeyObject {
  try {
    return process.getBuiltinModule('node:crypto').createPrivateKey(input);
  } catch (cause) {
    throw new BrokerError('TLS_INVALID', `Cannot read the private key in ${origin}`, { cause });
  }
}

/**
 * Loads the certificates that this endpoint trusts.
 * @throws BrokerError `TLS_INVALID`
 */
export function readTrusted(store: TlsStore): X509Certificate[] {
  const { path } = store;
  const bytes = path === null ? null : readStoreFile('ssl.truststore.location', path);
  const certificates =
    bytes === null || isPem(bytes)
      ? pemCertificates(bytes?.toString('latin1') ?? store.certificates ?? '')
      : decodeStore(bytes, { ...store, keyPassword: null }, 'ssl.truststore').trusted;
  const origin = path === null ? 'ssl.truststore.certificates' : `${path} (ssl.truststore.location)`;
  if (certificates.length === 0)
    throw invalidTlsError(`${origin} contains no certificates, so no peer would be trusted`);
  return certificates.map((candidate) => parseCertificate(candidate, origin));
}

/**
 * Returns any PEM certificate revocation lists that are stored alongside the trusted certificates.
 * @throws BrokerError `TLS_INVALID`
 */
export function readRevocationLists({ path, certificates }: TlsStore): string[] {
  const text =
    path === null ? certificates : readStoreFile('ssl.truststore.location', path).toString('latin1');
  return text?.match(REVOCATION_LIST)?.map(normalizePem) ?? [];
}

function readStoreFile(name: string, path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const reason = code === 'ENOENT' ? 'no such file' : code === 'EACCES' ? 'permission denied' : code;
    throw invalidTlsError(`Cannot read ${path} (${name}): ${reason}`);
  }
}

function isPem(bytes: Buffer): boolean {
  return bytes[0] !== DER_SEQUENCE && bytes.includes('-----BEGIN ');
}

/**
 * Reads a JKS or PKCS12 store. The format is detected from the content; the configured type only appears in
 * errors.
 */
function decodeStore(
  bytes: Buffer,
  store: TlsStore & { readonly keyPassword: string | null },
  prefix: 'ssl.keystore' | 'ssl.truststore',
): StoreEntries {
  const { path, type, password, keyPassword } = store;
  let entries: StoreEntries | null;
  try {
    const isJks = bytes.length > 4 && bytes.readUInt32BE(0) === JKS_MAGIC;
    entries = isJks
      ? readJks(bytes, password, prefix === 'ssl.keystore' ? (keyPassword ?? password) : null)
      : readPkcs12(bytes, password, prefix === 'ssl.keystore' ? [keyPassword, password] : null);
  } catch (cause) {
    const text = `${path} (${prefix}.location) is not a valid ${type} store; supported types are PEM, PKCS12 and JKS`;
    throw new BrokerError('TLS_INVALID', `${text} (${(cause as Error).message})`, { cause });
  }
  if (entries !== null) return entries;
  if (password === null)
    throw invalidTlsError(
      `${prefix}.password is not set, but ${path} (${prefix}.location) requires a password`,
    );
  const names = keyPassword === null ? `${prefix}.password` : `${prefix}.password or ssl.key.password`;
  throw invalidTlsError(`${names} is incorrect for ${path} (${prefix}.location)`);
}

function parsePemKey(text: string, origin: string, passphrase: string | null): KeyObject {
  const [block, kind = ''] = PRIVATE_KEY.exec(text) ?? [];
  if (block === undefined) throw invalidTlsError(`${origin} contains no PEM private key`);
  const pem = normalizePem(block);
  const isEncrypted = kind.includes('ENCRYPTED') || pem.includes('ENCRYPTED');
  if (isEncrypted && passphrase === null)
    throw invalidTlsError(`ssl.key.password is not set, but the private key in ${origin} is encrypted`);
  if (!isEncrypted) return parsePrivateKey({ key: pem }, origin);
  try {
    const { createPrivateKey } = process.getBuiltinModule('node:crypto');
    if (kind.includes('ENCRYPTED'))
      checkKeyIterations(Buffer.from(pem.replace(/-----[^-]*-----/g, ''), 'base64'));
    return createPrivateKey({ key: pem, passphrase: passphrase ?? '' });
  } catch (cause) {
    const text = `Cannot decrypt the private key in ${origin}; check ssl.key.password`;
    throw new BrokerError('TLS_INVALID', text, { cause });
  }
}

function pemCertificates(text: string): string[] {
  return text.match(CERTIFICATE)?.map(normalizePem) ?? [];
}

/**
 * Restores the line breaks that OpenSSL requires. Line continuations in a properties file remove them or turn
 * them into spaces.
 */
function normalizePem(block: string): string {
  const [, label = '', body = ''] = /^-----BEGIN ([^-]*)-----([^-]*)/.exec(block) ?? [];
  const lines = body.replace(/\s/g, '').replace(/.{1,64}/g, '$&\n');
  return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
}

function parseCertificate(bytes: Buffer | string, origin: string): X509Certificate {
  const { X509Certificate: Certificate } = process.getBuiltinModule('node:crypto');
  try {
    return new Certificate(bytes);
  } catch (cause) {
    throw new BrokerError('TLS_INVALID', `Cannot read a certificate in ${origin}`, { cause });
  }
}

/** Builds the key's certificate chain, in which each certificate is signed by the next. */
function buildIdentity(key: KeyObject, certificates: readonly (Buffer | string)[], origin: string): Identity {
  const remaining = certificates.map((candidate) => parseCertificate(candidate, origin));
  if (remaining.length === 0) throw invalidTlsError(`${origin} contains no certificate for its private key`);
  const chain: X509Certificate[] = [];
  let next = remaining.findIndex((candidate) => candidate.checkPrivateKey(key));
  if (next < 0)
    throw invalidTlsError(
      `The private key in ${origin} does not match its certificate (${subjectLine(remaining[0])})`,
    );
  while (next >= 0) {
    const [certificate] = remaining.splice(next, 1) as [X509Certificate];
    chain.push(certificate);
    next = isSignedBy(certificate, certificate)
      ? -1
      : remaining.findIndex((candidate) => isSignedBy(certificate, candidate));
  }
  return { key, chain };
}

/** Formats a certificate's subject on one line. */
export function subjectLine(certificate: X509Certificate | undefined): string {
  return (certificate?.subject ?? '').replaceAll('\n', ', ');
}

function invalidTlsError(message: string): BrokerError {
  return new BrokerError('TLS_INVALID', message);
}
