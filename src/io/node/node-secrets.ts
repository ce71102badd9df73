import type { SecretHash, Secrets } from '../secrets.ts';

/** Lengths of results in bytes. */
const HASH_BYTES: Readonly<Record<SecretHash, number>> = { sha256: 32, sha512: 64 };

/**
 * Loaded by the first login: it brings OpenSSL into memory, which a node without SASL and TLS never needs.
 */
const crypto = () => process.getBuiltinModule('node:crypto');

/** Secrets by Node's own cryptography. */
export const nodeSecrets: Secrets = {
  hash: (hash, data) => crypto().createHash(hash).update(data).digest(),
  hmac: (hash, key, data) => crypto().createHmac(hash, key).update(data).digest(),
  saltPassword(hash, password, { salt, iterations }, done) {
    crypto().pbkdf2(password, salt, iterations, HASH_BYTES[hash], hash, (error, saltedPassword) => {
      if (error !== null) throw error;
      done(saltedPassword);
    });
  },
  areEqual: (a, b) => a.length === b.length && crypto().timingSafeEqual(a, b),
  random: (lengthBytes) => crypto().randomBytes(lengthBytes),
};
