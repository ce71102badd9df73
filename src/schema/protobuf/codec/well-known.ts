/** Classifies the well-known types that have their own form in the proto3 JSON mapping. */
import { WRAPPER_NAMES } from '../built-ins.ts';
import type { FieldType } from '../types.ts';

/** An `unwrapped` message is represented by its field number 1. */
export type JsonForm = 'unwrapped' | 'any' | 'duration' | 'fieldMask' | 'timestamp' | 'value' | 'null';

const FORMS = new Map<string, JsonForm>([
  ...WRAPPER_NAMES.map((name) => [name, 'unwrapped'] as const),
  ['google.protobuf.Struct', 'unwrapped'],
  ['google.protobuf.ListValue', 'unwrapped'],
  ['google.protobuf.Any', 'any'],
  ['google.protobuf.Duration', 'duration'],
  ['google.protobuf.FieldMask', 'fieldMask'],
  ['google.protobuf.Timestamp', 'timestamp'],
  ['google.protobuf.Value', 'value'],
  ['google.protobuf.NullValue', 'null'],
]);

export function jsonFormOf(type: FieldType): JsonForm | undefined {
  return type.kind === 'message' || type.kind === 'enum' ? FORMS.get(type.fullName) : undefined;
}

export function typeNameInUrl(typeUrl: string): string {
  return typeUrl.slice(typeUrl.lastIndexOf('/') + 1);
}
