/** The keys of a message's fields in JSON. Each stands for one field, even if fields share a JSON name. */
import type { Field, MessageType } from '../types.ts';

/** Returns the first of these that is unambiguous: the JSON name, the name, and the full name in brackets. */
export function jsonKeyOf(type: MessageType, field: Field): string {
  const { fieldsByJsonName, fields } = type;
  if (fieldsByJsonName.size === fields.size || (fieldsByJsonName.get(field.jsonName)?.length ?? 1) === 1)
    return field.jsonName;
  const { name } = field.node;
  return fieldsByJsonName.has(name) ? `[${type.fullName}.${name}]` : name;
}

/** Returns the fields, other than extensions, that a key may stand for. */
export function fieldsWithKey(type: MessageType, key: string): readonly Field[] {
  const named = type.fieldsByJsonName.get(key);
  if (named !== undefined) return named;
  const prefix = `[${type.fullName}.`;
  const field = type.fieldsByName.get(
    key.startsWith(prefix) && key.endsWith(']') ? key.slice(prefix.length, -1) : key,
  );
  return field === undefined ? [] : [field];
}
