import type { SecretHash, Secrets } from '../secrets.ts';

const HASH_BYTES: Readonly<Record<SecretHash, number>> = { sha256: 32, sha512: 64 };

/** Loaded on first use, because it pulls in OpenSSL, which a node without SASL or TLS never needs. */
const crypto = () => process.getBuiltinModule('node:crypto');

/** `Secrets` implementation on `node:crypto`. */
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
