/** The port for the cryptographic primitives used in authentication. */
import type { WallClock } from './clock.ts';
import type { Kerberos } from './kerberos.ts';
import type { Resources } from './resources.ts';

export type SecretHash = 'sha256' | 'sha512';

/** Primitives for creating and verifying passwords, keys and tokens. */
export interface Secrets {
  hash(hash: SecretHash, data: Buffer): Buffer;
  hmac(hash: SecretHash, key: Buffer, data: Buffer): Buffer;
  /** Runs PBKDF2 on a worker thread, with an output as long as the hash. Calls `done` once. */
  saltPassword(
    hash: SecretHash,
    password: string,
    salting: { readonly salt: Buffer; readonly iterations: number },
    done: (saltedPassword: Buffer) => void,
  ): void;
  /** Constant-time comparison for buffers of equal length. */
  areEqual(a: Buffer, b: Buffer): boolean;
  /** Returns cryptographically secure random bytes. */
  random(lengthBytes: number): Buffer;
}

/** The ports that SASL mechanisms and delegation tokens use. A node's ports satisfy this interface. */
export interface SecurityPorts {
  readonly clock: WallClock;
  readonly secrets: Secrets;
  readonly resources: Resources;
  /** Required for GSSAPI. */
  readonly kerberos?: Kerberos;
}
