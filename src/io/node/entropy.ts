import { closeSync, openSync, readSync } from 'node:fs';

/**
 * Returns random 32-bit words for seeding a generator. Prefers `/dev/urandom`, because Node's crypto module
 * would load OpenSSL just for this.
 */
export function entropy(words: number): Uint32Array<ArrayBuffer> {
  const result = new Uint32Array(words);
  return readUrandom(result) ? result : crypto.getRandomValues(result);
}

function readUrandom(target: Uint32Array): boolean {
  try {
    const device = openSync('/dev/urandom', 'r');
    try {
      return readSync(device, target) === target.byteLength;
    } finally {
      closeSync(device);
    }
  } catch {
    return false;
  }
}
