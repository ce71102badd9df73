/**
 * ASN.1 helpers on top of node-forge that use Buffers instead of binary strings and check for missing fields.
 */
import forge from 'node-forge';

declare module 'node-forge' {
  namespace asn1 {
    /** This overload is missing from the published types. */
    function fromDer(bytes: string, options: { parseAllBytes: boolean; decodeBitStrings: boolean }): Asn1;
  }
}

export type Asn1 = forge.asn1.Asn1;

/** Identifier octets: class, constructed bit and tag number. */
export const Tag = {
  OBJECT_ID: 0x06,
  UTF8_STRING: 0x0c,
  PRINTABLE_STRING: 0x13,
  T61_STRING: 0x14,
  IA5_STRING: 0x16,
  GENERAL_STRING: 0x1b,
  BMP_STRING: 0x1e,
  SEQUENCE: 0x30,
  CONTEXT_0: 0xa0,
  CONTEXT_3: 0xa3,
} as const;

const CONSTRUCTED_BIT = 0x20;

/**
 * Parses the first value in `bytes` and ignores trailing data.
 * @throws Error if it is malformed
 */
export function parseDer(bytes: Buffer): Asn1 {
  return forge.asn1.fromDer(bytes.toString('latin1'), { parseAllBytes: false, decodeBitStrings: false });
}

export function encodeDer(value: Asn1): Buffer {
  return Buffer.from(forge.asn1.toDer(value).getBytes(), 'latin1');
}

export function tagOf({ tagClass, constructed, type }: Asn1): number {
  return tagClass | (constructed ? CONSTRUCTED_BIT : 0) | type;
}

/** @throws Error if the value is primitive */
export function childrenOf({ value }: Asn1): readonly Asn1[] {
  if (typeof value === 'string') throw new Error('expected a constructed ASN.1 value');
  return value;
}

/**
 * Returns the descendant at a path of child indexes.
 * @throws Error if it does not exist
 */
export function childAt(parent: Asn1, ...path: readonly number[]): Asn1 {
  return path.reduce((value, index) => {
    const child = childrenOf(value)[index];
    if (child === undefined) throw new Error('a required ASN.1 field is missing');
    return child;
  }, parent);
}

/** Returns the content octets, concatenating the chunks of a constructed string. */
export function contentOf(node: Asn1): Buffer {
  const { value } = node;
  if (typeof value !== 'string') return Buffer.concat(value.map(contentOf));
  // node-forge has already decoded a BMPString into UTF-16 code units.
  return tagOf(node) === Tag.BMP_STRING
    ? Buffer.from(value, 'utf16le').swap16()
    : Buffer.from(value, 'latin1');
}

/**
 * Returns an OID in dotted form. node-forge's `derToOid` rejects arcs above 53 bits, such as UUIDs under
 * 2.25.
 */
export function objectId(value: Asn1): string {
  const arcs: bigint[] = [];
  let arc = 0n;
  for (const byte of contentOf(value)) {
    arc = (arc << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    arcs.push(arc);
    arc = 0n;
  }
  // The first two arcs are encoded together as `40 * root + second`, and the root is at most 2.
  const [first = 0n, ...others] = arcs;
  const root = first < 80n ? first / 40n : 2n;
  return [root, first - root * 40n, ...others].join('.');
}
