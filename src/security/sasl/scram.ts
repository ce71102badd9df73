/** SCRAM (RFC 5802) as far as clients and servers share it. */
import type { SecretHash, Secrets } from '../../io/secrets.ts';

/** One of the two mechanisms. */
export interface ScramMechanism {
  readonly name: string;
  /** Its number in requests and metadata records. */
  readonly id: number;
  readonly hash: SecretHash;
}

/** All of them. */
export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', id: 1, hash: 'sha256' },
  { name: 'SCRAM-SHA-512', id: 2, hash: 'sha512' },
];

/** Fewest iterations that a credential may have. */
export const MIN_ITERATIONS = 4096;
/** Most iterations that a credential may have. */
export const MAX_ITERATIONS = 16_384;

const SALT_BYTES = 20;

/** What a server keeps of a password (RFC 5802 §3). */
export interface ScramKeys {
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
}

/** A salt that nobody can guess. */
export function randomSalt(secrets: Secrets): Buffer {
  return secrets.random(SALT_BYTES);
}

/** Hashes a password as often as `iterations` says, off the thread. */
export function saltPassword(
  secrets: Secrets,
  hash: SecretHash,
  password: string,
  { salt, iterations }: { readonly salt: Buffer; readonly iterations: number },
): Promise<Buffer> {
  return new Promise((resolve) => {
    secrets.saltPassword(hash, password, { salt, iterations }, resolve);
  });
}

/** The keys of a salted password. */
export function scramKeys(secrets: Secrets, hash: SecretHash, saltedPassword: Buffer): ScramKeys {
  return {
    storedKey: secrets.hash(hash, secrets.hmac(hash, saltedPassword, Buffer.from('Client Key'))),
    serverKey: secrets.hmac(hash, saltedPassword, Buffer.from('Server Key')),
  };
}
