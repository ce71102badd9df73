/** Reads JKS keystores, keytool's default format up to Java 8. */
import { childAt, contentOf, parseDer } from './asn1.ts';
import type { StoreEntries } from './store-entries.ts';

export const JKS_MAGIC = 0xfeedfeed;

const PRIVATE_KEY = 1;
const TRUSTED_CERTIFICATE = 2;
const SHA1_BYTES = 20;
/** Hashed after the password in the file's integrity digest. */
const WHITENER = 'Mighty Aphrodite';

/** Sequential reader for the file's fields. */
class Reader {
  readonly #bytes: Buffer;
  #position = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  readInt(): number {
    this.#position += 4;
    return this.#bytes.readInt32BE(this.#position - 4);
  }

  readBytes(lengthBytes: number): Buffer {
    const end = this.#position + lengthBytes;
    if (lengthBytes < 0 || end > this.#bytes.length) throw new Error('the keystore is truncated');
    const result = this.#bytes.subarray(this.#position, end);
    this.#position = end;
    return result;
  }

  readString(): string {
    this.#position += 2;
    return this.readBytes(this.#bytes.readUInt16BE(this.#position - 2)).toString('utf8');
  }
}

/**
 * Parses a JKS keystore.
 * @param password store password; null skips the integrity check, as Java does for truststores
 * @param keyPassword password of the private keys; null skips the keys
 * @returns null if a digest does not match, which means that a password is wrong or the file is corrupt
 * @throws Error if the keystore is malformed
 */
export function readJks(
  bytes: Buffer,
  password: string | null,
  keyPassword: string | null,
): StoreEntries | null {
  if (password !== null) {
    const body = bytes.subarray(0, -SHA1_BYTES);
    if (!sha1(passwordBytes(password), Buffer.from(WHITENER), body).equals(bytes.subarray(-SHA1_BYTES)))
      return null;
  }
  // Skip the magic number.
  const reader = new Reader(bytes.subarray(4));
  const version = reader.readInt();
  const keys: Buffer[] = [];
  const certificates: Buffer[] = [];
  const trusted: Buffer[] = [];
  for (let remaining = reader.readInt(); remaining > 0; remaining--) {
    const tag = reader.readInt();
    // Skip the alias and the creation time.
    reader.readString();
    reader.readBytes(8);
    if (tag === PRIVATE_KEY) {
      const encryptedKey = reader.readBytes(reader.readInt());
      const chain = Array.from({ length: reader.readInt() }, () => readCertificate(reader, version));
      certificates.push(...chain);
      trusted.push(...chain.slice(0, 1));
      if (keyPassword === null) continue;
      const key = decryptKey(encryptedKey, keyPassword);
      if (key === null) return null;
      keys.push(key);
    } else if (tag === TRUSTED_CERTIFICATE) trusted.push(readCertificate(reader, version));
    else throw new Error(`the keystore has an entry of unknown type ${tag}`);
  }
  return { keys, certificates, trusted };
}

function readCertificate(reader: Reader, version: number): Buffer {
  // Version 2 stores the certificate type, such as `X.509`, before each certificate.
  if (version === 2) reader.readString();
  return reader.readBytes(reader.readInt());
}

/**
 * Decrypts a key protected with Java's proprietary algorithm. The data consists of a salt, the key XORed with
 * a SHA-1 keystream, and a digest of the password and key. Returns null if the password is wrong.
 */
function decryptKey(encryptedKey: Buffer, password: string): Buffer | null {
  const bytes = contentOf(childAt(parseDer(encryptedKey), 1));
  const secret = passwordBytes(password);
  const key = Buffer.from(bytes.subarray(SHA1_BYTES, -SHA1_BYTES));
  let keystream = bytes.subarray(0, SHA1_BYTES);
  for (let offset = 0; offset < key.length; offset += SHA1_BYTES) {
    keystream = sha1(secret, keystream);
    for (let i = 0; i < SHA1_BYTES && offset + i < key.length; i++)
      key.writeUInt8(key.readUInt8(offset + i) ^ keystream.readUInt8(i), offset + i);
  }
  return sha1(secret, key).equals(bytes.subarray(-SHA1_BYTES)) ? key : null;
}

function passwordBytes(password: string): Buffer {
  return Buffer.from(password, 'utf16le').swap16();
}

function sha1(...parts: Buffer[]): Buffer {
  const hash = process.getBuiltinModule('node:crypto').createHash('sha1');
  for (const part of parts) hash.update(part);
  return hash.digest();
}
