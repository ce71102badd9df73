import { AssertionFailure } from '../base/assert.ts';
import { compileDecoder, type Decoder } from './compile-decoder.ts';
import { compileEncoder, type Encoder } from './compile-encoder.ts';
import { type ExternalPart, external } from './encoding.ts';
import { layoutOf } from './layout.ts';
import { ProtocolError } from './protocol-error.ts';
import type { InputOf, MessageOf, MessageSpec, RecordsRange } from './schema.ts';
import { hasVersion, parseVersions } from './versions.ts';

/** Part of an encoded message: either bytes or a file range that is sent without copying. */
export type Part = Buffer | RecordsRange;

/**
 * Decodes and encodes one version of a message. Each direction is compiled on first use, because a server
 * usually only decodes requests and encodes responses.
 */
export class Codec<S extends MessageSpec> {
  readonly schema: S;
  readonly version: number;
  /** Whether this version uses compact lengths, tagged fields and the newer header (KIP-482). */
  readonly flexible: boolean;
  /** End position of the last decoded message. The caller is responsible for any trailing bytes. */
  lastEnd = 0;
  /** Total size in bytes of the last encoded message, excluding headroom. */
  lastSize = 0;
  #decoder: Decoder | null = null;
  #encoder: Encoder | null = null;

  /** Use `codecOf` instead, which caches one codec per message and version. */
  constructor(schema: S, version: number) {
    this.schema = schema;
    this.version = version;
    this.flexible = hasVersion(schema.flexible, version);
  }

  /**
   * Decodes a message from `[start, end)`. `records` fields are views into `buffer`; all other fields are
   * copies.
   * @throws ProtocolError if the input is malformed.
   */
  decode(buffer: Buffer, start = 0, end: number = buffer.length): MessageOf<S> {
    if (!(start >= 0 && start <= end && end <= buffer.length)) {
      throw new AssertionFailure(`range [${start}, ${end}) is out of bounds for ${buffer.length} bytes`);
    }
    this.#decoder ??= compileDecoder(layoutOf(this.schema, this.version));
    return this.#decoder(buffer, start, end, this) as MessageOf<S>;
  }

  /**
   * Returns the encoded size in bytes. Numeric ranges are not checked until the value is encoded.
   * @throws ProtocolError if this version cannot represent the value.
   */
  sizeOf(value: InputOf<S>): number {
    // Enable external parts so that file ranges are counted instead of rejected.
    external.begin(true);
    return this.#getEncoder().size(value);
  }

  /**
   * Encodes into a single buffer, leaving `headroomBytes` uninitialized bytes before the message.
   * @throws ProtocolError if this version cannot represent the value, or a records field holds a range.
   */
  encode(value: InputOf<S>, headroomBytes = 0): Buffer {
    external.begin(false);
    const encoder = this.#getEncoder();
    const size = encoder.size(value);
    const buffer = Buffer.allocUnsafe(headroomBytes + size);
    const end = encoder.write(buffer, headroomBytes, value);
    if (end !== buffer.length) throw this.#sizeMismatch(end, buffer);
    this.lastSize = size;
    return buffer;
  }

  /**
   * Encodes into a sequence of parts. The first is a buffer that starts with `headroomBytes` uninitialized
   * bytes. File ranges and large record buffers become separate parts and are neither copied nor retained.
   * Only the first part may be modified, because the others may be shared.
   * @throws ProtocolError if this version cannot represent the value.
   */
  encodeParts(value: InputOf<S>, headroomBytes = 0): Part[] {
    external.begin(true);
    const encoder = this.#getEncoder();
    const size = encoder.size(value);
    const buffer = Buffer.allocUnsafe(headroomBytes + size - external.lengthBytes);
    const end = encoder.write(buffer, headroomBytes, value);
    if (end !== buffer.length) throw this.#sizeMismatch(end, buffer);
    this.lastSize = size;
    const parts = external.take();
    return parts.length === 0 ? [buffer] : interleave(buffer, parts);
  }

  #sizeMismatch(end: number, buffer: Buffer): AssertionFailure {
    const { name } = this.schema;
    return new AssertionFailure(
      `${name} v${this.version} encoded to ${end} bytes, expected ${buffer.length}`,
    );
  }

  #getEncoder(): Encoder {
    return (this.#encoder ??= compileEncoder(layoutOf(this.schema, this.version)));
  }
}

/** Splits `buffer` and inserts the external parts at their positions. */
function interleave(buffer: Buffer, external: readonly ExternalPart[]): Part[] {
  const first = external[0] as ExternalPart;
  // Fast path for a single part in the middle, such as a Fetch response for one partition.
  if (external.length === 1 && first.position > 0 && first.position < buffer.length)
    return [buffer.subarray(0, first.position), first.part, tailFrom(buffer, first.position)];
  const parts: Part[] = [];
  let from = 0;
  for (const { position, part } of external) {
    if (position > from) parts.push(buffer.subarray(from, position));
    parts.push(part);
    from = position;
  }
  if (from < buffer.length) parts.push(tailFrom(buffer, from));
  return parts;
}

/**
 * The bytes after the last records field are usually a few empty tagged field sections, all zeros. Sharing
 * these buffers avoids allocating a view.
 */
const ZERO_TAILS = Array.from({ length: 9 }, (_, length) => Buffer.alloc(length));

function tailFrom(buffer: Buffer, from: number): Buffer {
  const zeros = ZERO_TAILS[buffer.length - from];
  if (zeros === undefined) return buffer.subarray(from);
  for (let i = from; i < buffer.length; i++) if (buffer[i] !== 0) return buffer.subarray(from);
  return zeros;
}

/** Codec cache, by schema and then by version. */
const codecs = new WeakMap<MessageSpec, (Codec<MessageSpec> | undefined)[]>();

/**
 * Returns the cached codec for a message version.
 * @throws ProtocolError if the message has no such version.
 */
export function codecOf<S extends MessageSpec>(schema: S, version: number): Codec<S> {
  let versions = codecs.get(schema);
  if (versions === undefined) codecs.set(schema, (versions = []));
  const cached = versions[version];
  if (cached !== undefined) return cached as Codec<S>;
  const { low, high } = parseVersions(schema.versions);
  if (!Number.isInteger(version) || version < low || version > high) {
    throw new ProtocolError('version', `${schema.name} has no version ${version}`);
  }
  const codec = new Codec(schema, version);
  versions[version] = codec;
  return codec;
}
