/** Key stores of the type PKCS12 (RFC 7292), as OpenSSL and Java's keytool write them. */
import { derAt, derChildren, DerTag, type DerValue, objectId } from './der.ts';
import type { StoreEntries } from './store-entries.ts';
import { decrypt, derContent, iterationsOf, storeMac } from './password-encryption.ts';

const ENCRYPTED_DATA = '1.2.840.113549.1.7.6';
const KEY_BAG = '1.2.840.113549.1.12.10.1.1';
const SEALED_KEY_BAG = '1.2.840.113549.1.12.10.1.2';
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3';
const LOCAL_KEY_ID = '1.2.840.113549.1.9.21';
/** The attribute with which keytool marks a trusted certificate entry. */
const TRUSTED_KEY_USAGE = '2.16.840.1.113894.746875.1.1';

/** An entry: what it is, and what ties a key to its certificate. */
interface Bag {
  readonly kind: string;
  readonly value: Buffer;
  readonly keyId: string | null;
  readonly isTrusted: boolean;
}

/**
 * The entries of a key store. One without private keys is for trust, with all it has; else its trusted
 * certificate entries and the certificates of the keys are trusted, but not the chains of the keys.
 * @param keyPasswords those to try for private keys; null leaves the keys encrypted, as for a truststore
 * @returns null when the password is wrong
 * @throws Error for what is no key store
 */
export function readPkcs12(
  bytes: Buffer,
  password: string | null,
  keyPasswords: readonly (string | null)[] | null = [password],
): StoreEntries | null {
  const [, safe, mac] = derChildren(bytes, derAt(bytes, 0));
  if (safe === undefined) throw new Error('it has no content');
  const content = octets(bytes, dataOf(bytes, safe));
  if (mac !== undefined && password !== null && !isRight(bytes, mac, content, password)) return null;
  const bags: Bag[] = [];
  for (const part of derChildren(content, derAt(content, 0))) {
    const opened = openPart(content, part, password);
    if (opened === null) return null;
    for (const bag of derChildren(opened, derAt(opened, 0))) {
      const read = readBag(opened, bag, keyPasswords);
      if (read === null) return null;
      bags.push(read);
    }
  }
  const keys = bags.filter(({ kind }) => kind === KEY_BAG);
  const certificates = bags.filter(({ kind }) => kind === CERTIFICATE_BAG);
  const keyIds = new Set(keys.map(({ keyId }) => keyId));
  const trusted =
    keys.length === 0
      ? certificates
      : certificates.filter(({ keyId, isTrusted }) => isTrusted || keyIds.has(keyId));
  const values = (some: readonly Bag[]) => some.map(({ value }) => value);
  return { keys: values(keys), certificates: values(certificates), trusted: values(trusted) };
}

/** What a `ContentInfo` has behind its type. */
function dataOf(bytes: Buffer, info: DerValue): DerValue {
  const [, wrapped] = derChildren(bytes, info);
  if (wrapped === undefined) throw new Error('a part of it is empty');
  return derAt(bytes, wrapped.contentStart);
}

/** The bytes of a string, which may be in pieces. */
function octets(bytes: Buffer, value: DerValue): Buffer {
  const isInPieces = (value.tag & 0x20) !== 0;
  if (!isInPieces) return derContent(bytes, value);
  return Buffer.concat(derChildren(bytes, value).map((piece) => octets(bytes, piece)));
}

function isRight(bytes: Buffer, mac: DerValue, content: Buffer, password: string): boolean {
  const [info, salt, count] = derChildren(bytes, mac);
  const [algorithm, digest] = derChildren(bytes, info as DerValue);
  const hashId = objectId(bytes, derAt(bytes, (algorithm as DerValue).contentStart));
  const iterations = count === undefined ? 1 : iterationsOf(bytes, count);
  const expected = storeMac(hashId, password, derContent(bytes, salt), iterations, content);
  return expected.equals(derContent(bytes, digest));
}

/** The entries of one part of the store; null when the password is wrong. */
function openPart(bytes: Buffer, part: DerValue, password: string | null): Buffer | null {
  const data = dataOf(bytes, part);
  const type = objectId(bytes, derAt(bytes, part.contentStart));
  if (type !== ENCRYPTED_DATA) return octets(bytes, data);
  const [, info] = derChildren(bytes, data);
  const [, algorithm, encrypted] = derChildren(bytes, info as DerValue);
  if (password === null) return null;
  return decrypt(bytes, algorithm as DerValue, octets(bytes, encrypted as DerValue), password);
}

function readBag(bytes: Buffer, bag: DerValue, passwords: readonly (string | null)[] | null): Bag | null {
  const [type, wrapped, attributes] = derChildren(bytes, bag);
  const kind = objectId(bytes, type as DerValue);
  const value = derAt(bytes, (wrapped as DerValue).contentStart);
  const marks = {
    keyId: attributeOf(bytes, attributes, LOCAL_KEY_ID),
    isTrusted: attributeOf(bytes, attributes, TRUSTED_KEY_USAGE) !== null,
  };
  if (kind === CERTIFICATE_BAG) {
    const [, certificate] = derChildren(bytes, value);
    return { kind, ...marks, value: octets(bytes, derAt(bytes, (certificate as DerValue).contentStart)) };
  }
  if (kind !== SEALED_KEY_BAG) return { kind, ...marks, value: bytes.subarray(value.start, value.end) };
  const [algorithm, encrypted] = derChildren(bytes, value) as [DerValue, DerValue];
  const sealed = octets(bytes, encrypted);
  if (passwords === null) return { kind: KEY_BAG, ...marks, value: sealed };
  for (const password of new Set(passwords)) {
    const key = password === null ? null : decrypt(bytes, algorithm, sealed, password);
    if (key !== null) return { kind: KEY_BAG, ...marks, value: key };
  }
  return null;
}

/** The value of a bag attribute in hexadecimal; null if the bag does not have it. */
function attributeOf(bytes: Buffer, attributes: DerValue | undefined, id: string): string | null {
  for (const attribute of attributes === undefined ? [] : derChildren(bytes, attributes)) {
    const [type, values] = derChildren(bytes, attribute);
    if (type?.tag === DerTag.OBJECT_ID && objectId(bytes, type) === id)
      return derContent(bytes, values).toString('hex');
  }
  return null;
}
