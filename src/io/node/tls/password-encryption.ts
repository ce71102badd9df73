/** Password-based encryption as used in PKCS12 stores (RFC 7292 appendix B, RFC 8018). */
import forge from 'node-forge';
import { type Asn1, childAt, childrenOf, contentOf, objectId, parseDer, Tag, tagOf } from './asn1.ts';

interface Cipher {
  readonly name: string;
  readonly keyBytes: number;
  readonly ivBytes: number;
}

/** Key derivation purpose IDs from RFC 7292 appendix B.3. */
const Purpose = { KEY: 1, IV: 2, MAC: 3 } as const;

/** Common tools use between 1 and about 100,000 iterations. */
const MAX_ITERATIONS = 5_000_000;

const PBES2 = '1.2.840.113549.1.5.13';
const PBKDF2 = '1.2.840.113549.1.5.12';

/** Hash names by OID, for both plain digests and PBKDF2's HMACs. */
const HASHES: ReadonlyMap<string, string> = new Map([
  ['1.3.14.3.2.26', 'sha1'],
  ['2.16.840.1.101.3.4.2.1', 'sha256'],
  ['2.16.840.1.101.3.4.2.2', 'sha384'],
  ['2.16.840.1.101.3.4.2.3', 'sha512'],
  ['1.2.840.113549.2.7', 'sha1'],
  ['1.2.840.113549.2.9', 'sha256'],
  ['1.2.840.113549.2.10', 'sha384'],
  ['1.2.840.113549.2.11', 'sha512'],
]);

/** PBES2 ciphers by OID. */
const CIPHERS: ReadonlyMap<string, Cipher> = new Map([
  ['1.2.840.113549.3.7', { name: 'des-ede3-cbc', keyBytes: 24, ivBytes: 8 }],
  ['2.16.840.1.101.3.4.1.2', { name: 'aes-128-cbc', keyBytes: 16, ivBytes: 16 }],
  ['2.16.840.1.101.3.4.1.22', { name: 'aes-192-cbc', keyBytes: 24, ivBytes: 16 }],
  ['2.16.840.1.101.3.4.1.42', { name: 'aes-256-cbc', keyBytes: 32, ivBytes: 16 }],
]);

/** Legacy PKCS12 ciphers, whose keys are derived with SHA-1. */
const LEGACY_CIPHERS: ReadonlyMap<string, Cipher> = new Map([
  ['1.2.840.113549.1.12.1.3', { name: 'des-ede3-cbc', keyBytes: 24, ivBytes: 8 }],
  ['1.2.840.113549.1.12.1.5', { name: 'rc2', keyBytes: 16, ivBytes: 8 }],
  ['1.2.840.113549.1.12.1.6', { name: 'rc2', keyBytes: 5, ivBytes: 8 }],
]);

/**
 * Decrypts data under the given AlgorithmIdentifier.
 * @returns null if the padding is invalid, which is how a wrong password usually shows
 * @throws Error if the algorithm is unsupported or its parameters are invalid
 */
export function decrypt(algorithm: Asn1, encrypted: Buffer, password: string): Buffer | null {
  const name = objectId(childAt(algorithm, 0));
  const parameters = childAt(algorithm, 1);
  const [cipher, key, iv] =
    name === PBES2 ? derivePbes2Key(parameters, password) : deriveLegacyKey(name, parameters, password);
  return cipher.name === 'rc2'
    ? decryptRc2(key, iv, encrypted)
    : decryptWith(cipher.name, key, iv, encrypted);
}

/**
 * Validates the iteration count of an encrypted private key (`ENCRYPTED PRIVATE KEY` in PEM).
 * @throws Error if key derivation would take too long
 */
export function checkKeyIterations(bytes: Buffer): void {
  const algorithm = childAt(parseDer(bytes), 0);
  const parameters = childAt(algorithm, 1);
  const isPbes2 = objectId(childAt(algorithm, 0)) === PBES2;
  // Other key derivation functions are bounded by their memory limit.
  if (isPbes2 && objectId(childAt(parameters, 0, 0)) !== PBKDF2) return;
  parseIterations(isPbes2 ? childAt(parameters, 0, 1, 1) : childAt(parameters, 1));
}

/**
 * Computes the MAC that verifies a store's integrity and password.
 * @param hashId OID of the hash algorithm
 */
export function storeMac(
  hashId: string,
  password: string,
  salt: Buffer,
  iterations: number,
  content: Buffer,
): Buffer {
  const hash = hashOf(hashId);
  const { createHmac, createHash } = process.getBuiltinModule('node:crypto');
  const keyBytes = createHash(hash).digest().length;
  const key = deriveKey(hash, Purpose.MAC, password, { salt, iterations, keyBytes });
  return createHmac(hash, key).update(content).digest();
}

/**
 * Parses an iteration count.
 * @throws Error if it is out of range
 */
export function parseIterations(value: Asn1): number {
  const content = contentOf(value);
  const iterations = content.length < 1 || content.length > 4 ? 0 : content.readUIntBE(0, content.length);
  if (iterations >= 1 && iterations <= MAX_ITERATIONS) return iterations;
  throw new Error(`the iteration count must be between 1 and ${MAX_ITERATIONS}`);
}

function hashOf(id: string): string {
  const hash = HASHES.get(id);
  if (hash === undefined) throw new Error(`unsupported hash algorithm ${id}`);
  return hash;
}

function derivePbes2Key(parameters: Asn1, password: string): [Cipher, Buffer, Buffer] {
  // The PBKDF2 parameters: salt and iteration count, then an optional key length and pseudorandom function.
  const derivation = childAt(parameters, 0, 1);
  const prf = childrenOf(derivation)
    .slice(2)
    .find((field) => tagOf(field) === Tag.SEQUENCE);
  const hash = prf === undefined ? 'sha1' : hashOf(objectId(childAt(prf, 0)));
  const encryption = childAt(parameters, 1);
  const name = objectId(childAt(encryption, 0));
  const cipher = CIPHERS.get(name);
  if (cipher === undefined) throw new Error(`unsupported cipher ${name}`);
  const { pbkdf2Sync } = process.getBuiltinModule('node:crypto');
  const iterations = parseIterations(childAt(derivation, 1));
  const key = pbkdf2Sync(password, contentOf(childAt(derivation, 0)), iterations, cipher.keyBytes, hash);
  return [cipher, key, contentOf(childAt(encryption, 1))];
}

function deriveLegacyKey(name: string, parameters: Asn1, password: string): [Cipher, Buffer, Buffer] {
  const cipher = LEGACY_CIPHERS.get(name);
  if (cipher === undefined) throw new Error(`unsupported encryption algorithm ${name}`);
  const kdfParameters = {
    salt: contentOf(childAt(parameters, 0)),
    iterations: parseIterations(childAt(parameters, 1)),
  };
  const { keyBytes, ivBytes } = cipher;
  return [
    cipher,
    deriveKey('sha1', Purpose.KEY, password, { ...kdfParameters, keyBytes }),
    deriveKey('sha1', Purpose.IV, password, { ...kdfParameters, keyBytes: ivBytes }),
  ];
}

/** Derives a key or IV with the PKCS12 key derivation function (RFC 7292 appendix B.2). */
function deriveKey(
  hash: string,
  purpose: number,
  password: string,
  { salt, iterations, keyBytes }: { readonly salt: Buffer; readonly iterations: number; keyBytes: number },
): Buffer {
  const { createHash } = process.getBuiltinModule('node:crypto');
  const digest = (...parts: Buffer[]) =>
    parts.reduce((hasher, part) => hasher.update(part), createHash(hash)).digest();
  const blockBytes = hash === 'sha384' || hash === 'sha512' ? 128 : 64;
  const secret = Buffer.from(`${password}\0`, 'utf16le').swap16();
  const input = Buffer.concat([repeatToBlockSize(salt, blockBytes), repeatToBlockSize(secret, blockBytes)]);
  const diversifier = Buffer.alloc(blockBytes, purpose);
  const key: Buffer[] = [];
  for (let length = 0; length < keyBytes;) {
    let block = digest(diversifier, input);
    for (let round = 1; round < iterations; round++) block = digest(block);
    key.push(block);
    length += block.length;
    const addend = Buffer.alloc(blockBytes, block);
    for (let offset = 0; offset < input.length; offset += blockBytes)
      addTo(input.subarray(offset, offset + blockBytes), addend);
  }
  return Buffer.concat(key).subarray(0, keyBytes);
}

/** Repeats the bytes up to the next multiple of the block size. */
function repeatToBlockSize(bytes: Buffer, blockBytes: number): Buffer {
  if (bytes.length === 0) return bytes;
  return Buffer.alloc(Math.ceil(bytes.length / blockBytes) * blockBytes, bytes);
}

/** Sets `target` to `target + addend + 1`, as big-endian integers, discarding overflow. */
function addTo(target: Buffer, addend: Buffer): void {
  let carry = 1;
  for (let offset = target.length - 1; offset >= 0; offset--) {
    carry += target.readUInt8(offset) + addend.readUInt8(offset);
    target.writeUInt8(carry & 0xff, offset);
    carry >>= 8;
  }
}

function decryptWith(name: string, key: Buffer, iv: Buffer, encrypted: Buffer): Buffer | null {
  const decipher = process.getBuiltinModule('node:crypto').createDecipheriv(name, key, iv);
  try {
    return Buffer.concat([decipher.update(encrypted), decipher.final()]);
  } catch {
    return null;
  }
}

/** OpenSSL no longer enables RC2, but older tools still use it to encrypt certificates. */
function decryptRc2(key: Buffer, iv: Buffer, encrypted: Buffer): Buffer | null {
  const binary = (bytes: Buffer) => forge.util.createBuffer(bytes.toString('binary'));
  const cipher = forge.rc2.createDecryptionCipher(key.toString('binary'), key.length * 8);
  cipher.start(iv.toString('binary'));
  cipher.update(binary(encrypted));
  return cipher.finish() ? Buffer.from(cipher.output.getBytes(), 'binary') : null;
}
