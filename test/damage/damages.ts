/** Enumerates and applies corruptions of a single file in a data directory. */
import type { Random } from '../../src/base/random.ts';

/** Flip one bit, invert a byte, zero a byte, or truncate the file. */
export const KINDS = ['bit', 'inverted', 'zero', 'cut'] as const;

/** Fraction of random corruptions that truncate the file to zero bytes. */
const EMPTIED = 0.3;

/** A corruption of one file. */
export interface Damage {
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
export function* everyDamage(image: DirectoryImage, random: Random): Generator<Damage> {
  for (const [path, content] of image) {
    for (let position = 0; position < content.length; position++) {
      for (const kind of KINDS) {
        if (kind !== 'zero' || content[position] !== 0) yield { path, kind, position, bit: random.below(8) };
      }
    }
  }
}

/** Returns `count` random corruptions, spread evenly over the non-empty files. */
export function someDamages(image: DirectoryImage, count: number, random: Random): Damage[] {
  const files = [...image].filter(([, content]) => content.length > 0);
  const left = [...files];
  return Array.from({ length: count }, (): Damage => {
    if (left.length === 0) left.push(...files);
    const [[path, content]] = left.splice(random.below(left.length), 1) as [[string, Buffer]];
    if (random.chance(EMPTIED)) return { path, kind: 'cut', position: 0, bit: 0 };
    return { path, kind: random.pick(KINDS), position: random.below(content.length), bit: random.below(8) };
  });
}

/** Returns the file contents with the corruption applied. */
export function damaged(content: Buffer, { kind, position, bit }: Damage): Buffer {
  if (kind === 'cut') return content.subarray(0, position);
  const bytes = Buffer.from(content);
  const before = bytes[position] as number;
  bytes[position] = kind === 'bit' ? before ^ (1 << bit) : kind === 'inverted' ? before ^ 0xff : 0;
  return bytes;
}

/** Formats a corruption for messages and `--case`; the inverse of `parseCorruption`. */
export function damageText({ path, kind, position, bit }: Damage): string {
  return `${path}:${position}:${kind}${kind === 'bit' ? bit : ''}`;
}

/** Parses the output of `formatCorruption`. */
export function parseDamage(text: string): Damage {
  const [path = '', position, kind = ''] = text.split(':');
  const known = KINDS.find((one) => kind.startsWith(one));
  if (known === undefined) throw new Error(`invalid corruption "${text}": expected PATH:POSITION:KIND`);
  return { path, kind: known, position: Number(position), bit: Number(kind.slice(known.length)) };
}
