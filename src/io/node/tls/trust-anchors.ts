/**
 * Java trusts every certificate in a truststore. OpenSSL, as configured by Node's TLS server, differs in
 * three ways: a chain must end in a self-signed CA, a peer's own certificate cannot be a trust anchor, and if
 * several CAs share a name, only the first is tried unless key identifiers distinguish them. This module
 * closes those gaps.
 */
import type { X509Certificate } from 'node:crypto';
import { childAt, childrenOf, contentOf, objectId, parseDer, Tag, tagOf } from './asn1.ts';

/** OpenSSL's auxiliary trust settings in DER: trusted for serverAuth and clientAuth. */
const EXPLICIT_TRUST = Buffer.from('3016301406082b0601050507030106082b06010505070302', 'hex');

const PURPOSES = { server: '1.3.6.1.5.5.7.3.1', client: '1.3.6.1.5.5.7.3.2' } as const;
const KEY_USAGE = '2.5.29.15';
const NETSCAPE_TYPE = '2.16.840.1.113730.1.1';
const NETSCAPE_TYPE_BITS = { client: 0x80, server: 0x40 } as const;
const NAME_CONSTRAINTS = '2.5.29.30';
/** Key usage, subject alternative name, basic constraints, extended key usage. */
const UNDERSTOOD_EXTENSIONS: ReadonlySet<string> = new Set([
  KEY_USAGE,
  '2.5.29.17',
  '2.5.29.19',
  '2.5.29.37',
]);
/** RSA-PSS, RSA and ECDSA with SHA-2, Ed25519 and Ed448. */
const STRONG_SIGNATURE = /^(1\.2\.840\.113549\.1\.1\.1[0-4]|1\.2\.840\.10045\.4\.3\.\d|1\.3\.101\.11[23])$/;
const MIN_RSA_BITS = 2048;
const MIN_CURVE_BITS = 224;
const DIGITAL_SIGNATURE_BIT = 0x80;

/** Returns the PEM certificates that Node trusts unless a `ca` option replaces them. */
export function defaultCaCertificates(): string[] {
  return process.getBuiltinModule('node:tls').getCACertificates();
}

/** The certificates of a truststore. */
export class TrustAnchors {
  readonly #certificates: readonly X509Certificate[];
  /** Trusted end-entity certificates. */
  readonly #pinned: readonly X509Certificate[];
  /** CAs that share their subject name with another CA. */
  readonly #ambiguous: readonly X509Certificate[];

  /** @param hasRevocationLists if true, OpenSSL's verdict is final, because only OpenSSL checks revocation */
  constructor(certificates: readonly X509Certificate[], hasRevocationLists: boolean) {
    this.#certificates = certificates;
    const candidates = hasRevocationLists ? [] : certificates;
    const cas = candidates.filter(({ ca }) => ca);
    this.#pinned = candidates.filter(
      (certificate) => !certificate.ca && !isSignedBy(certificate, certificate),
    );
    this.#ambiguous = cas.filter((candidate) =>
      cas.some(
        (other) => other.subject === candidate.subject && !other.publicKey.equals(candidate.publicKey),
      ),
    );
  }

  /** Whether OpenSSL may reject a valid peer, in which case its rejections must go through `recheck`. */
  get needsRecheck(): boolean {
    return this.#pinned.length > 0 || this.#ambiguous.length > 0;
  }

  /**
   * Returns the `ca` option for a TLS context. An intermediate CA whose issuer is missing is marked as a
   * trust anchor.
   */
  toPem(): string[] {
    return this.#certificates.map((certificate) => {
      if (!certificate.ca || this.#certificates.some((issuer) => isSignedBy(certificate, issuer)))
        return certificate.toString();
      const base64 = Buffer.concat([certificate.raw, EXPLICIT_TRUST]).toString('base64');
      const lines = base64.replace(/.{1,64}/g, '$&\n');
      return `-----BEGIN TRUSTED CERTIFICATE-----\n${lines}-----END TRUSTED CERTIFICATE-----\n`;
    });
  }

  /**
   * Whether any certificate in the chain is trusted or signed by a trusted certificate. The chain itself is
   * not verified, so use this only for this node's own certificates, never for a peer's.
   */
  trustsChain(chain: readonly X509Certificate[]): boolean {
    return chain.some((certificate) =>
      this.#certificates.some(
        (trusted) => trusted.raw.equals(certificate.raw) || isSignedBy(certificate, trusted),
      ),
    );
  }

  /**
   * Whether a certificate that OpenSSL rejected should be accepted, because it is in the truststore or is
   * directly signed by one of the CAs that share a name. Certificates that need full path validation stay
   * rejected.
   */
  recheck(peer: X509Certificate, role: keyof typeof PURPOSES): boolean {
    const isPinned = this.#pinned.some(({ raw }) => raw.equals(peer.raw));
    const isTrusted = isPinned || this.#ambiguous.some((ca) => isSignedBy(peer, ca) && isUsable(ca, role));
    return isTrusted && isUsable(peer, role) && canAuthenticate(peer, role);
  }
}

/** Whether the names match, the issuer may sign certificates, and the signature verifies with its key. */
export function isSignedBy(certificate: X509Certificate, issuer: X509Certificate): boolean {
  return certificate.checkIssued(issuer) && certificate.verify(issuer.publicKey);
}

/**
 * Checks the validity period, extended key usage and key size, and rejects constraints that are not enforced
 * here.
 */
function isUsable(certificate: X509Certificate, role: keyof typeof PURPOSES): boolean {
  const nowMs = Date.now();
  if (!(Date.parse(certificate.validFrom) <= nowMs && nowMs <= Date.parse(certificate.validTo))) return false;
  // Node's `keyUsage` is the extended key usage, and is missing without that extension.
  const purposes: readonly string[] | undefined = certificate.keyUsage;
  if (purposes !== undefined && !purposes.includes(PURPOSES[role])) return false;
  if (!hasStrongKey(certificate)) return false;
  return extensionsOf(certificate).every(
    ({ id, isCritical }) => id !== NAME_CONSTRAINTS && (!isCritical || UNDERSTOOD_EXTENSIONS.has(id)),
  );
}

/** Rejects short RSA moduli and small curves. The curve size is taken from its name. */
export function hasStrongKey({ publicKey }: Pick<X509Certificate, 'publicKey'>): boolean {
  const { modulusLength = MIN_RSA_BITS, namedCurve = '' } = publicKey.asymmetricKeyDetails ?? {};
  if (publicKey.asymmetricKeyType === 'ec') return Number(/\d{3}/.exec(namedCurve)?.[0]) >= MIN_CURVE_BITS;
  return modulusLength >= MIN_RSA_BITS;
}

/** Checks the signature algorithm, and that the key may sign a handshake in this role. */
function canAuthenticate(certificate: X509Certificate, role: keyof typeof PURPOSES): boolean {
  const algorithm = objectId(childAt(parseDer(certificate.raw), 1, 0));
  if (!STRONG_SIGNATURE.test(algorithm)) return false;
  const extensions = extensionsOf(certificate);
  const allows = (extension: string, bit: number): boolean => {
    const usage = extensions.find(({ id }) => id === extension)?.value;
    // A bit string: tag, length, count of unused bits, then the bits.
    return usage === undefined || ((usage[3] ?? 0) & bit) !== 0;
  };
  return allows(KEY_USAGE, DIGITAL_SIGNATURE_BIT) && allows(NETSCAPE_TYPE, NETSCAPE_TYPE_BITS[role]);
}

interface Extension {
  readonly id: string;
  readonly isCritical: boolean;
  readonly value: Buffer;
}

function extensionsOf({ raw }: X509Certificate): Extension[] {
  const wrapper = childrenOf(childAt(parseDer(raw), 0)).find((field) => tagOf(field) === Tag.CONTEXT_3);
  if (wrapper === undefined) return [];
  return childrenOf(childAt(wrapper, 0)).map((extension) => {
    // The identifier, the critical flag unless it is false, and the value.
    const fieldCount = childrenOf(extension).length;
    return {
      id: objectId(childAt(extension, 0)),
      isCritical: fieldCount > 2,
      value: contentOf(childAt(extension, fieldCount - 1)),
    };
  });
}
