/** One value in DER: where its content lies. */
export interface DerValue {
  readonly tag: number;
  /** Of the tag. */
  readonly start: number;
  /** Of the content. */
  readonly contentStart: number;
  readonly end: number;
}

/** Tags that certificates are made of. */
export const DerTag = {
  BIT_STRING: 0x03,
  OBJECT_ID: 0x06,
  UTF8_STRING: 0x0c,
  PRINTABLE_STRING: 0x13,
  T61_STRING: 0x14,
  IA5_STRING: 0x16,
  GENERAL_STRING: 0x1b,
  UNIVERSAL_STRING: 0x1c,
  BMP_STRING: 0x1e,
  SEQUENCE: 0x30,
  SET: 0x31,
  CONTEXT_0: 0xa0,
} as const;

/** The value at a place. @throws Error when it does not lie in the bytes as a whole */
export function derAt(bytes: Buffer, at: number): DerValue {
  const tag = bytes.readUInt8(at);
  const first = bytes.readUInt8(at + 1);
  const lengthBytes = first < 0x80 ? 0 : first & 0x7f;
  if (lengthBytes > 4 || first === 0x80) throw new Error('a length in DER has more than 4 bytes');
  const contentStart = at + 2 + lengthBytes;
  const end = contentStart + (lengthBytes === 0 ? first : bytes.readUIntBE(at + 2, lengthBytes));
  if (end > bytes.length) throw new Error('a value in DER is cut off');
  return { tag, start: at, contentStart, end };
}

/** The values that a constructed one has. @throws Error as `derAt` */
export function derChildren(bytes: Buffer, parent: DerValue): DerValue[] {
  const children: DerValue[] = [];
  for (let at = parent.contentStart; at < parent.end; ) {
    const child = derAt(bytes, at);
    if (child.end > parent.end) throw new Error('a value in DER is longer than the one around it');
    children.push(child);
    at = child.end;
  }
  return children;
}

/** An object identifier with dots. */
export function objectId(bytes: Buffer, value: DerValue): string {
  const numbers: bigint[] = [];
  let number = 0n;
  for (const byte of bytes.subarray(value.contentStart, value.end)) {
    number = (number << 7n) | BigInt(byte & 0x7f);
    if (byte >= 0x80) continue;
    numbers.push(number);
    number = 0n;
  }
  const [first = 0n, ...others] = numbers;
  const root = first < 80n ? first / 40n : 2n;
  return [root, first - root * 40n, ...others].join('.');
}
