/** The port for the cryptography of authentication. */
import type { WallClock } from './clock.ts';
import type { Resources } from './resources.ts';

/** Hash functions of logins. */
export type SecretHash = 'sha256' | 'sha512';

/** What passwords, keys and tokens are checked and made with. */
export interface Secrets {
  hash(hash: SecretHash, data: Buffer): Buffer;
  hmac(hash: SecretHash, key: Buffer, data: Buffer): Buffer;
  /** PBKDF2 with a result as long as the hash. Off the thread; `done` is called once. */
  saltPassword(
    hash: SecretHash,
    password: string,
    salting: { readonly salt: Buffer; readonly iterations: number },
    done: (saltedPassword: Buffer) => void,
  ): void;
  /** Takes the same time wherever two texts of a length differ. */
  areEqual(a: Buffer, b: Buffer): boolean;
  /** Bytes that nobody can guess. */
  random(lengthBytes: number): Buffer;
}

/** The ports that SASL mechanisms and delegation tokens use. A node's ports satisfy this interface. */
export interface SecurityPorts {
  readonly clock: WallClock;
  readonly secrets: Secrets;
  readonly resources: Resources;
}
