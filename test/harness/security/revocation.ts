/** Builds certificate revocation lists for tests. */
import { sign, X509Certificate } from 'node:crypto';
import forge from 'node-forge';
import type { KeyPair } from '../../../src/io/node/tls/certificate-generator.ts';

const SHA256_WITH_RSA = '1.2.840.113549.1.1.11';
const DAY_MS = 86_400_000;

const { Class, Type, create } = forge.asn1;
const sequence = (parts: forge.asn1.Asn1[]) => create(Class.UNIVERSAL, Type.SEQUENCE, true, parts);
const value = (type: forge.asn1.Type, bytes: string) => create(Class.UNIVERSAL, type, false, bytes);
const time = (atMs: number) => value(Type.UTCTIME, forge.asn1.dateToUtcTime(new Date(atMs)));

/**
 * Returns a PEM-encoded CRL, signed by `ca`, that lists the revoked certificates (RFC 5280 §5).
 * @param days time until the next update; negative for an expired CRL.
 */
export function revocationList(ca: KeyPair, revoked: readonly KeyPair[], days = 1): string {
  const nowMs = Date.now();
  const algorithm = sequence([
    value(Type.OID, forge.asn1.oidToDer(SHA256_WITH_RSA).getBytes()),
    value(Type.NULL, ''),
  ]);
  const entries = revoked.map(({ certificate }) => {
    const { serialNumber } = new X509Certificate(certificate);
    return sequence([value(Type.INTEGER, forge.util.hexToBytes(serialNumber)), time(nowMs - DAY_MS)]);
  });
  const content = sequence([
    // CRL version 2.
    value(Type.INTEGER, '\x01'),
    algorithm,
    forge.pki.distinguishedNameToAsn1(forge.pki.certificateFromPem(ca.certificate).subject),
    time(nowMs - 2 * DAY_MS),
    time(nowMs + days * DAY_MS),
    ...(entries.length === 0 ? [] : [sequence(entries)]),
  ]);
  const signature = sign('sha256', Buffer.from(forge.asn1.toDer(content).getBytes(), 'binary'), ca.key);
  // A BIT STRING starts with its number of unused bits.
  const list = sequence([content, algorithm, value(Type.BITSTRING, `\0${signature.toString('binary')}`)]);
  const body = Buffer.from(forge.asn1.toDer(list).getBytes(), 'binary').toString('base64');
  return `-----BEGIN X509 CRL-----\n${body.replace(/.{64}/g, '$&\n').trimEnd()}\n-----END X509 CRL-----\n`;
}
