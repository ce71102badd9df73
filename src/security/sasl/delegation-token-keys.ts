import type { Secrets } from '../../io/secrets.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

/** The cache is rebuilt once it has this many more entries than twice the number of existing tokens. */
const MAX_STALE_ENTRIES = 1000;

/**
 * Derives the secret of a delegation token, which is an HMAC of its ID and is never stored. All nodes share
 * `delegation.token.secret.key` and therefore derive the same HMACs.
 */
export class DelegationTokenKeys {
  readonly #secrets: Secrets;
  readonly #secretKey: Buffer;
  /** Token IDs by base64 HMAC. `#hmacs` is the inverse. */
  readonly #ids = new Map<string, string>();
  readonly #hmacs = new Map<string, Buffer>();

  constructor(secrets: Secrets, secretKey: string) {
    this.#secrets = secrets;
    this.#secretKey = Buffer.from(secretKey);
  }

  /** Returns a token's HMAC. Its base64 encoding is the token's SCRAM password. */
  hmacOf(tokenId: string): Buffer {
    return this.#secrets.hmac('sha512', this.#secretKey, Buffer.from(tokenId));
  }

  /** Returns the SCRAM salt for a token, which is the same on all nodes. */
  saltOf(tokenId: string): Buffer {
    return this.#secrets.hmac('sha256', this.#secretKey, Buffer.from(`salt of ${tokenId}`));
  }

  /** Returns the ID of the token with this HMAC, or an empty string if there is none. */
  findTokenId({ delegationTokens }: MetadataImage, hmac: Buffer): string {
    const { records } = delegationTokens;
    if (this.#hmacs.size > 2 * records.size + MAX_STALE_ENTRIES) {
      this.#ids.clear();
      this.#hmacs.clear();
    }
    // An HMAC cannot be inverted, so index the HMAC of every token that has not been seen yet.
    for (const { value } of records.values()) {
      if (this.#hmacs.has(value.tokenId)) continue;
      const tokenHmac = this.hmacOf(value.tokenId);
      this.#hmacs.set(value.tokenId, tokenHmac);
      this.#ids.set(tokenHmac.toString('base64'), value.tokenId);
    }
    const id = this.#ids.get(hmac.toString('base64')) ?? '';
    // The cache may still hold a token that has been deleted.
    return records.get(id) === undefined ? '' : id;
  }
}
