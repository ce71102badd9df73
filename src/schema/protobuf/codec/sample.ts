/** A sample value of a Protobuf type, with the first member of each oneof. */
import { SampleWalk } from '../../sample.ts';
import type { OneofNode } from '../syntax/ast.ts';
import { type Field, type FieldType, type MessageType, mapFields } from '../types.ts';
import { jsonKeyOf } from './json-keys.ts';
import { type JsonForm, jsonFormOf } from './well-known.ts';

const WELL_KNOWN_SAMPLES: Readonly<Record<Exclude<JsonForm, 'unwrapped'>, string>> = {
  any: '{}',
  duration: '"0s"',
  fieldMask: '""',
  timestamp: '"2025-01-31T12:00:00Z"',
  value: 'null',
  null: 'null',
};

export function sampleOf(type: FieldType, walk = new SampleWalk<FieldType>()): string {
  return walk.visit(type, () => {
    const form = jsonFormOf(type);
    if (form !== undefined && form !== 'unwrapped') return WELL_KNOWN_SAMPLES[form];
    if (type.kind === 'message') {
      const wrapped = form === undefined ? undefined : type.fields.get(1);
      return wrapped === undefined ? messageSample(type, walk) : fieldSample(wrapped, walk);
    }
    if (type.kind === 'enum') return JSON.stringify(type.node.values[0]?.name ?? 0);
    if (type.kind === 'string' || type.kind === 'bytes') return '""';
    if (type.kind === 'bool') return 'false';
    return type.kind.endsWith('64') ? '"0"' : '0';
  });
}

function messageSample(type: MessageType, walk: SampleWalk<FieldType>): string {
  const oneofs = new Set<OneofNode | null>();
  const members: string[] = [];
  for (const field of type.fields.values()) {
    if (oneofs.has(field.oneof) || !(field.isRequired || walk.wants(field.type))) continue;
    if (field.oneof !== null) oneofs.add(field.oneof);
    members.push(`${JSON.stringify(jsonKeyOf(type, field))}:${fieldSample(field, walk)}`);
  }
  return `{${members.join(',')}}`;
}

function fieldSample(field: Field, walk: SampleWalk<FieldType>): string {
  if (mapFields(field) !== null) return '{}';
  const json = sampleOf(field.type, walk);
  return field.isRepeated ? `[${json}]` : json;
}
