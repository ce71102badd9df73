/** Enumerates and applies corruptions of a single file in a data directory. */
import type { Random } from '../../src/base/random.ts';

/** Flip one bit, invert a byte, zero a byte, or truncate the file. */
export const KINDS = ['bit', 'inverted', 'zero', 'cut'] as const;

/** Fraction of random corruptions that truncate the file to zero bytes. */
const EMPTY_FILE_CHANCE = 0.3;

/** A corruption of one file. */
export interface Corruption {
  readonly path: string;
  readonly kind: (typeof KINDS)[number];
  /** Position of the modified byte, or the new file size. */
  readonly position: number;
  /** Index of the flipped bit, for the kind `bit`. */
  readonly bit: number;
}

/** The file contents of a data directory, by path. */
export type DirectoryImage = ReadonlyMap<string, Buffer>;

/**
 * Yields every corruption of every file: each modification that changes a byte, and truncation to each
 * length.
 * @param random selects the bit to flip in each byte
 */
export function* allCorruptions(image: DirectoryImage, random: Random): Generator<Corruption> {
  for (const [path, content] of image) {
    for (let position = 0; position < content.length; position++) {
      for (const kind of KINDS) {
        if (kind !== 'zero' || content[position] !== 0) yield { path, kind, position, bit: random.below(8) };
      }
    }
  }
}

/** Returns `count` random corruptions, spread evenly over the non-empty files. */
export function randomCorruptions(image: DirectoryImage, count: number, random: Random): Corruption[] {
  const files = [...image].filter(([, content]) => content.length > 0);
  const remaining = [...files];
  return Array.from({ length: count }, (): Corruption => {
    if (remaining.length === 0) remaining.push(...files);
    const [[path, content]] = remaining.splice(random.below(remaining.length), 1) as [[string, Buffer]];
    if (random.chance(EMPTY_FILE_CHANCE)) return { path, kind: 'cut', position: 0, bit: 0 };
    return { path, kind: random.pick(KINDS), position: random.below(content.length), bit: random.below(8) };
  });
}

/** Returns the file contents with the corruption applied. */
export function applyCorruption(content: Buffer, { kind, position, bit }: Corruption): Buffer {
  if (kind === 'cut') return content.subarray(0, position);
  const bytes = Buffer.from(content);
  const before = bytes[position] as number;
  bytes[position] = kind === 'bit' ? before ^ (1 << bit) : kind === 'inverted' ? before ^ 0xff : 0;
  return bytes;
}

/** Formats a corruption for messages and `--case`; the inverse of `parseCorruption`. */
export function formatCorruption({ path, kind, position, bit }: Corruption): string {
  return `${path}:${position}:${kind}${kind === 'bit' ? bit : ''}`;
}

/** Parses the output of `formatCorruption`. */
export function parseCorruption(text: string): Corruption {
  const [path = '', position, kind = ''] = text.split(':');
  const known = KINDS.find((candidate) => kind.startsWith(candidate));
  if (known === undefined) throw new Error(`invalid corruption "${text}": expected PATH:POSITION:KIND`);
  return { path, kind: known, position: Number(position), bit: Number(kind.slice(known.length)) };
}
