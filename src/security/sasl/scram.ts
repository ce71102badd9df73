/** SCRAM (RFC 5802) primitives shared by the client and the server. */
import type { SecretHash, Secrets } from '../../io/secrets.ts';

export interface ScramMechanism {
  readonly name: string;
  /** The code used in requests and metadata records. */
  readonly id: number;
  readonly hash: SecretHash;
}

export const SCRAM_MECHANISMS: readonly ScramMechanism[] = [
  { name: 'SCRAM-SHA-256', id: 1, hash: 'sha256' },
  { name: 'SCRAM-SHA-512', id: 2, hash: 'sha512' },
];

export const MIN_ITERATIONS = 4096;
export const MAX_ITERATIONS = 16_384;

const SALT_BYTES = 20;

/** The keys that the server stores instead of a password (RFC 5802 §3). */
export interface ScramKeys {
  readonly storedKey: Buffer;
  readonly serverKey: Buffer;
}

export function randomSalt(secrets: Secrets): Buffer {
  return secrets.random(SALT_BYTES);
}

/** Computes the salted password with PBKDF2 on the thread pool. As in Kafka, SASLprep is not applied. */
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

/** Derives the stored key and server key from a salted password. */
export function deriveScramKeys(secrets: Secrets, hash: SecretHash, saltedPassword: Buffer): ScramKeys {
  return {
    storedKey: secrets.hash(hash, secrets.hmac(hash, saltedPassword, Buffer.from('Client Key'))),
    serverKey: secrets.hmac(hash, saltedPassword, Buffer.from('Server Key')),
  };
}
