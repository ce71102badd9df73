import { ZERO_UUID, writeUuid } from '../base/uuid.ts';
import { unsignedVarintSize, writeUnsignedVarint } from '../base/varint.ts';
import { sizerSource } from './compile-sizer.ts';
import { writerSource } from './compile-writer.ts';
import { EMPTY_BYTES } from './decoding.ts';
import { isNonDefault } from './default-check.ts';
import * as encoding from './encoding.ts';
import { evaluate } from './generated-code.ts';
import type { MessageLayout, StructLayout } from './layout.ts';
import { PathTable } from './path-table.ts';

/** Encodes in two passes: `size`, then `write`. */
export interface Encoder {
  /**
   * Returns the encoded size in bytes, including the parts collected in `encoding.external`.
   * @throws ProtocolError if the value cannot be encoded.
   */
  size(value: object): number;
  /**
   * Writes the message at `position` and returns the position after it. The buffer must be large enough.
   * @throws ProtocolError if a number is out of range for its type.
   */
  write(buffer: Buffer, position: number, value: object): number;
}

/**
 * Compiles the encoder for one message version. The generated source has three functions per struct, named
 * after the struct's ID: `size0(o)`, `write0(b, p, o)` and `isDefault0(o)` for struct 0. `o` is the value,
 * `b` the buffer and `p` the position.
 */
export function compileEncoder(layout: MessageLayout): Encoder {
  const paths = new PathTable(layout);
  const functions = layout.structs.flatMap((struct) => [
    isDefaultSource(struct),
    sizerSource(struct, paths),
    writerSource(struct, paths),
  ]);
  const { id } = layout.root;
  const source = `${functions.join('\n')}
return { size: size${id}, write: write${id} };`;
  const bindings = {
    ZERO: ZERO_UUID,
    EMPTY: EMPTY_BYTES,
    writeUuid,
    varintSize: unsignedVarintSize,
    writeVarint: writeUnsignedVarint,
    ...encoding,
    PATHS: paths.entries,
  };
  return evaluate(bindings, source) as Encoder;
}

/** Emits `isDefault0(o)`, which checks whether every field of the struct has its default value. */
function isDefaultSource(struct: StructLayout): string {
  const tests = struct.fields.map((field) => `!(${isNonDefault(`o.${field.name}`, field)})`);
  tests.push('(o.unknownTaggedFields === undefined || o.unknownTaggedFields.length === 0)');
  return `function isDefault${struct.id}(o) { return ${tests.join(' && ')}; }`;
}
