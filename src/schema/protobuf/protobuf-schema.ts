/** Protobuf schemas. */
import protobuf from 'protobufjs';
import { type ParsedSchema, SchemaError, type SchemaSource } from '../format.ts';

/** @throws SchemaError `SCHEMA_INVALID` */
export function parseProtobuf(source: SchemaSource): ParsedSchema {
  const root = new protobuf.Root();
  const first = guarded('SCHEMA_INVALID', () => {
    const scope = protobuf.parse(source.text, root).package;
    const types = (scope === undefined ? root : root.define(scope)).nestedArray.slice();
    for (const text of source.dependencies.values()) protobuf.parse(text, root);
    root.resolveAll();
    return types.find((type) => type instanceof protobuf.Type);
  });
  const message = (): protobuf.Type => {
    if (first === undefined) throw new Error('The schema has no message');
    return first;
  };
  return {
    type: 'PROTOBUF',
    name: first?.fullName.slice(1) ?? null,
    canonicalText: source.text,
    normalizedText: () => source.text,
    formattedText: () => null,
    incompatibilitiesWith: () => [],
    decode: (payload) =>
      guarded('VALUE_INVALID', () => JSON.stringify(message().decode(payload.subarray(1)))),
    encode: (json) =>
      guarded('VALUE_INVALID', () => {
        const value = message().fromObject(JSON.parse(json) as Record<string, unknown>);
        return Buffer.concat([Buffer.of(0), message().encode(value).finish()]);
      }),
  };
}

function guarded<T>(code: SchemaError['code'], action: () => T): T {
  try {
    return action();
  } catch (cause) {
    throw new SchemaError(code, cause instanceof Error ? cause.message : String(cause), { cause });
  }
}
