/** Generates a CA and certificates for development use. */
import forge from 'node-forge';
import { canonicalAddress, isIpAddress } from '../ip-address.ts';

const KEY_BITS = 2048;
const DAY_MS = 86_400_000;
/** Certificates are backdated to tolerate clock skew. */
const BACKDATE_MS = 3_600_000;

/** A private key and its certificate, both PEM-encoded. */
export interface KeyPair {
  readonly key: string;
  readonly certificate: string;
}

export interface CertificateRequest {
  /** Common name of the subject. */
  readonly name: string;
  readonly days: number;
  /** Host names and IP addresses for the subject alternative name. */
  readonly hosts: readonly string[];
}

/** Creates a self-signed CA. */
export function createCa(name: string, days: number): KeyPair {
  return generate({ name, days }, null, [
    { name: 'basicConstraints', cA: true, critical: true },
    { name: 'keyUsage', keyCertSign: true, cRLSign: true, critical: true },
  ]);
}

/**
 * Issues a certificate that is valid for both server and client authentication.
 * @throws Error if the CA's key or certificate cannot be parsed, or its name cannot be reproduced
 */
export function issueCertificate(request: CertificateRequest, ca: KeyPair): KeyPair {
  // GeneralName types from RFC 5280: 2 is dNSName and 7 is iPAddress.
  const altNames = request.hosts.map((host) =>
    isIpAddress(host) ? { type: 7, ip: withoutDottedTail(canonicalAddress(host)) } : { type: 2, value: host },
  );
  return generate(request, ca, [
    { name: 'basicConstraints', cA: false, critical: true },
    { name: 'keyUsage', digitalSignature: true, keyEncipherment: true, critical: true },
    { name: 'extKeyUsage', serverAuth: true, clientAuth: true },
    ...(altNames.length === 0 ? [] : [{ name: 'subjectAltName', altNames }]),
  ]);
}

/** node-forge cannot parse an IPv6 address that ends in dotted notation. */
function withoutDottedTail(address: string): string {
  return address.includes(':') ? new URL(`http://[${address}]`).hostname.slice(1, -1) : address;
}

function generate(
  { name, days }: Pick<CertificateRequest, 'name' | 'days'>,
  ca: KeyPair | null,
  extensions: readonly object[],
): KeyPair {
  const { generateKeyPairSync, randomBytes, X509Certificate } = process.getBuiltinModule('node:crypto');
  const { privateKey, publicKey } = generateKeyPairSync('rsa', { modulusLength: KEY_BITS });
  const { pki } = forge;
  const certificate = pki.createCertificate();
  // The default, PrintableString, cannot hold characters such as `_`. The library's type for the tag is
  // wrong.
  const subject = [{ name: 'commonName', value: name, valueTagClass: forge.asn1.Type.UTF8 as number }];
  const nowMs = Date.now();
  certificate.publicKey = pki.publicKeyFromPem(publicKey.export({ type: 'spki', format: 'pem' }).toString());
  // The serial number must be positive and minimally encoded, so its first byte is nonzero and below 0x80.
  certificate.serialNumber = `4${randomBytes(16).toString('hex').slice(1)}`;
  certificate.validity.notBefore = new Date(nowMs - BACKDATE_MS);
  certificate.validity.notAfter = new Date(nowMs + days * DAY_MS);
  certificate.setSubject(subject);
  const issuer = ca === null ? certificate : pki.certificateFromPem(ca.certificate);
  certificate.setIssuer(issuer.subject.attributes);
  certificate.setExtensions([
    ...extensions,
    { name: 'subjectKeyIdentifier' },
    ...authorityKeyIdentifier(issuer),
  ]);
  const key = privateKey.export({ type: 'pkcs8', format: 'pem' }).toString();
  certificate.sign(pki.privateKeyFromPem(ca?.key ?? key), forge.md.sha256.create());
  const pem = pki.certificateToPem(certificate).replaceAll('\r', '');
  // node-forge changes a non-ASCII or multi-valued name when it encodes it again.
  if (ca !== null && new X509Certificate(pem).issuer !== new X509Certificate(ca.certificate).subject)
    throw new Error("the CA's name is not supported");
  return { key, certificate: pem };
}

/** RFC 5280 requires the issuer's key identifier, and strict verifiers such as Python's enforce that. */
function authorityKeyIdentifier(issuer: forge.pki.Certificate): object[] {
  const extension = issuer.getExtension('subjectKeyIdentifier') as { subjectKeyIdentifier: string } | null;
  if (extension === null) return [];
  return [
    { name: 'authorityKeyIdentifier', keyIdentifier: forge.util.hexToBytes(extension.subjectKeyIdentifier) },
  ];
}
