/** Reads PKCS12 keystores (RFC 7292), as written by OpenSSL and Java's keytool. */
import {
  type Asn1,
  childAt,
  childrenOf,
  contentOf,
  encodeDer,
  objectId,
  parseDer,
  Tag,
  tagOf,
} from './asn1.ts';
import type { StoreEntries } from './store-entries.ts';
import { decrypt, parseIterations, storeMac } from './password-encryption.ts';

const ENCRYPTED_DATA = '1.2.840.113549.1.7.6';
const KEY_BAG = '1.2.840.113549.1.12.10.1.1';
const SHROUDED_KEY_BAG = '1.2.840.113549.1.12.10.1.2';
const CERTIFICATE_BAG = '1.2.840.113549.1.12.10.1.3';
const LOCAL_KEY_ID = '1.2.840.113549.1.9.21';
/** The attribute with which keytool marks a trusted certificate entry. */
const TRUSTED_KEY_USAGE = '2.16.840.1.113894.746875.1.1';

/** A store entry. `keyId` links a key to its certificate. */
interface Bag {
  readonly kind: string;
  readonly value: Buffer;
  readonly keyId: string | null;
  readonly isTrusted: boolean;
}

/**
 * Parses a PKCS12 store. If it has no private keys, all of its certificates are trusted. Otherwise only
 * trusted certificate entries and the keys' leaf certificates are, not the rest of their chains.
 * @param keyPasswords passwords to try for private keys; null leaves the keys encrypted, as for a truststore
 * @returns null if the password is wrong
 * @throws Error if the store is malformed
 */
export function readPkcs12(
  bytes: Buffer,
  password: string | null,
  keyPasswords: readonly (string | null)[] | null = [password],
): StoreEntries | null {
  const store = parseDer(bytes);
  const content = contentOf(dataOf(childAt(store, 1)));
  const mac = childrenOf(store)[2];
  if (mac !== undefined && password !== null && !verifyMac(mac, content, password)) return null;
  const bags: Bag[] = [];
  for (const part of childrenOf(parseDer(content))) {
    const decrypted = decryptPart(part, password);
    if (decrypted === null) return null;
    for (const bag of childrenOf(parseDer(decrypted))) {
      const entry = readBag(bag, keyPasswords);
      if (entry === null) return null;
      bags.push(entry);
    }
  }
  const keys = bags.filter(({ kind }) => kind === KEY_BAG);
  const certificates = bags.filter(({ kind }) => kind === CERTIFICATE_BAG);
  const keyIds = new Set(keys.map(({ keyId }) => keyId));
  const trusted =
    keys.length === 0
      ? certificates
      : certificates.filter(({ keyId, isTrusted }) => isTrusted || keyIds.has(keyId));
  const values = (entries: readonly Bag[]) => entries.map(({ value }) => value);
  return { keys: values(keys), certificates: values(certificates), trusted: values(trusted) };
}

/** Returns the `content` field of a `ContentInfo`. */
function dataOf(info: Asn1): Asn1 {
  return childAt(info, 1, 0);
}

function verifyMac(mac: Asn1, content: Buffer, password: string): boolean {
  const digestInfo = childAt(mac, 0);
  const hashId = objectId(childAt(digestInfo, 0, 0));
  const count = childrenOf(mac)[2];
  // The iteration count is optional and defaults to 1.
  const iterations = count === undefined ? 1 : parseIterations(count);
  const expected = storeMac(hashId, password, contentOf(childAt(mac, 1)), iterations, content);
  return expected.equals(contentOf(childAt(digestInfo, 1)));
}

/** Returns the encoded bags of one part of the store, or null if the password is wrong. */
function decryptPart(part: Asn1, password: string | null): Buffer | null {
  const data = dataOf(part);
  if (objectId(childAt(part, 0)) !== ENCRYPTED_DATA) return contentOf(data);
  // The fields of `EncryptedContentInfo` are the content type, the algorithm and the encrypted content.
  const info = childAt(data, 1);
  if (password === null) return null;
  return decrypt(childAt(info, 1), contentOf(childAt(info, 2)), password);
}

/** Parses a bag, decrypting it if it holds an encrypted key. Returns null if none of the passwords works. */
function readBag(bag: Asn1, passwords: readonly (string | null)[] | null): Bag | null {
  const kind = objectId(childAt(bag, 0));
  const value = childAt(bag, 1, 0);
  const attributes = childrenOf(bag)[2];
  const metadata = {
    keyId: attributeOf(attributes, LOCAL_KEY_ID),
    isTrusted: attributeOf(attributes, TRUSTED_KEY_USAGE) !== null,
  };
  if (kind === CERTIFICATE_BAG) return { kind, ...metadata, value: contentOf(childAt(value, 1, 0)) };
  if (kind !== SHROUDED_KEY_BAG) return { kind, ...metadata, value: encodeDer(value) };
  const algorithm = childAt(value, 0);
  const encryptedKey = contentOf(childAt(value, 1));
  if (passwords === null) return { kind: KEY_BAG, ...metadata, value: encryptedKey };
  for (const password of new Set(passwords)) {
    const key = password === null ? null : decrypt(algorithm, encryptedKey, password);
    if (key !== null) return { kind: KEY_BAG, ...metadata, value: key };
  }
  return null;
}

/** Returns the value of a bag attribute in hex, or null if it is absent. */
function attributeOf(attributes: Asn1 | undefined, id: string): string | null {
  for (const attribute of attributes === undefined ? [] : childrenOf(attributes)) {
    const [type] = childrenOf(attribute);
    if (type !== undefined && tagOf(type) === Tag.OBJECT_ID && objectId(type) === id)
      return encodeDer(childAt(attribute, 1)).toString('hex');
  }
  return null;
}
