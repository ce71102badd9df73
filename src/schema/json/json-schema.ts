/** JSON Schemas. */
import { type ParsedSchema, SchemaError, type SchemaSource } from '../format.ts';
import { parseJson, printJson, sortKeys } from '../json-tree.ts';

export function parseJsonSchema(source: SchemaSource): ParsedSchema {
  const root = parseJson(source.text, 'SCHEMA_INVALID');
  if (typeof root !== 'boolean' && !(root instanceof Map)) {
    throw new SchemaError('SCHEMA_INVALID', 'A JSON Schema must be an object or a boolean');
  }
  const title = root instanceof Map ? root.get('title') : null;
  return {
    type: 'JSON',
    name: typeof title === 'string' ? title : null,
    canonicalText: printJson(root),
    normalizedText: () => printJson(sortKeys(root)),
    formattedText: () => null,
    incompatibilitiesWith: () => [],
    decode: (payload) => printJson(parseJson(payload.toString(), 'VALUE_INVALID')),
    encode: (json) => Buffer.from(printJson(parseJson(json, 'VALUE_INVALID'))),
  };
}
