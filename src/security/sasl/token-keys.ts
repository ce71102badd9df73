import type { Secrets } from '../../io/secrets.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';

/** Remembered for tokens that are gone, at most. */
const MAX_FORGOTTEN = 1000;

/**
 * What delegation tokens are shown by: an HMAC of their id, which is written nowhere. All nodes have the same
 * `delegation.token.secret.key` and so the same ones.
 */
export class TokenKeys {
  readonly #secrets: Secrets;
  readonly #secretKey: Buffer;
  /** Ids by HMAC in base64, and the other way round. */
  readonly #ids = new Map<string, string>();
  readonly #hmacs = new Map<string, Buffer>();

  constructor(secrets: Secrets, secretKey: string) {
    this.#secrets = secrets;
    this.#secretKey = Buffer.from(secretKey);
  }

  /** The HMAC of a token; in base64 it is the password of a login. */
  hmacOf(tokenId: string): Buffer {
    return this.#secrets.hmac('sha512', this.#secretKey, Buffer.from(tokenId));
  }

  /** A salt for the password of a token, the same on all nodes. */
  saltOf(tokenId: string): Buffer {
    return this.#secrets.hmac('sha256', this.#secretKey, Buffer.from(`salt of ${tokenId}`));
  }

  /** The id of the token that is shown; empty when there is none like it. */
  find({ delegationTokens }: MetadataImage, hmac: Buffer): string {
    const { records } = delegationTokens;
    if (this.#hmacs.size > 2 * records.size + MAX_FORGOTTEN) {
      this.#ids.clear();
      this.#hmacs.clear();
    }
    for (const { value } of records.values()) {
      if (this.#hmacs.has(value.tokenId)) continue;
      const own = this.hmacOf(value.tokenId);
      this.#hmacs.set(value.tokenId, own);
      this.#ids.set(own.toString('base64'), value.tokenId);
    }
    const id = this.#ids.get(hmac.toString('base64')) ?? '';
    return records.get(id) === undefined ? '' : id;
  }
}
