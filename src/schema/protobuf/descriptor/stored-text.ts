/**
 * Confluent Schema Registry stores a descriptor as text and loses parts of it. A schema is identified by that
 * text, so a client finds its schema after a migration only if both registries lose the same parts.
 */
import { Message } from '../codec/message.ts';
import { basePool } from '../pool.ts';
import { defaultJsonName } from '../syntax/ast.ts';
import { printProto } from '../syntax/printer.ts';
import { type Field, TYPE_NUMBERS } from '../types.ts';
import { decodeDescriptor, fromDescriptor } from './from-descriptor.ts';

/** The standard options that Confluent drops and that do not affect the encoding. */
const DROPPED_OPTIONS = new Set([
  'lazy',
  'unverified_lazy',
  'weak',
  'deprecated_legacy_json_field_conflicts',
]);
/** The fields that Confluent drops although they change the schema's meaning. */
const LOST_FIELDS = new Set(['message_set_wire_format', 'visibility', 'option_dependency']);

/**
 * Returns the text of a valid descriptor without its custom options.
 * @param keepJsonNames keeps the default JSON names, which the canonical text lacks
 */
export function storedText(base64: string, keepJsonNames = false): string {
  return printProto(fromDescriptor(withoutDroppedOptions(base64, keepJsonNames)));
}

/** Returns the text that Confluent stores, which also lacks groups, editions and the MessageSet format. */
export function confluentText(base64: string): string {
  const file = withoutDroppedOptions(base64);
  visitFields(file, (message, field) => {
    const { name } = field.node;
    if (LOST_FIELDS.has(name) || (name === 'syntax' && message.string(name) === 'editions'))
      message.values.delete(field);
    else if (name === 'type' && message.get(name) === TYPE_NUMBERS.group)
      message.add(field, TYPE_NUMBERS.message);
  });
  return printProto(fromDescriptor(file));
}

function withoutDroppedOptions(base64: string, keepJsonNames = false): Message {
  // The only custom options in the base pool are Confluent's.
  const file = decodeDescriptor(base64, basePool());
  visitFields(file, (message, field) => {
    const { name } = field.node;
    const isImplied =
      name === 'json_name' && message.string(name) === defaultJsonName(message.string('name'));
    if ((isImplied && !keepJsonNames) || DROPPED_OPTIONS.has(name)) message.values.delete(field);
  });
  return file;
}

function visitFields(message: Message, visit: (message: Message, field: Field) => void): void {
  for (const [field, values] of message.values) {
    for (const value of values) if (value instanceof Message) visitFields(value, visit);
    visit(message, field);
  }
}
