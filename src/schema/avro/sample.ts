/** A sample value of an Avro type, in the logical view. */
import { MAX_SAMPLE_LENGTH, SampleWalk } from '../sample.ts';
import { conversionOf } from './logical/logical-types.ts';
import { needsWrapper } from './logical/unions.ts';
import { type AvroType, typeName, type UnionType } from './types.ts';

export function sampleOf(type: AvroType, walk = new SampleWalk<AvroType>()): string {
  return walk.visit(type, () => conversionOf(type)?.sample ?? underlyingSample(type, walk));
}

function underlyingSample(type: AvroType, walk: SampleWalk<AvroType>): string {
  switch (type.kind) {
    case 'null':
      return 'null';
    case 'boolean':
      return 'false';
    case 'string':
    case 'bytes':
      return '""';
    case 'fixed':
      return JSON.stringify('\0'.repeat(Math.min(type.size, MAX_SAMPLE_LENGTH)));
    case 'enum':
      return JSON.stringify(type.symbols[0] ?? '');
    case 'array':
      return walk.wants(type.items) ? `[${sampleOf(type.items, walk)}]` : '[]';
    case 'map':
      return '{}';
    case 'record': {
      const members = [...type.fields].map(
        ([name, field]) => `${JSON.stringify(name)}:${sampleOf(field.type, walk)}`,
      );
      return `{${members.join(',')}}`;
    }
    case 'union':
      return unionSample(type, walk);
    default:
      return '0';
  }
}

/** Prefers a value to null, because it shows the structure. */
function unionSample(union: UnionType, walk: SampleWalk<AvroType>): string {
  const { branches } = union;
  const branch =
    branches.find((each) => each.kind !== 'null' && walk.wants(each)) ??
    branches.find(({ kind }) => kind !== 'record') ??
    branches[0];
  if (branch === undefined || branch.kind === 'null') return 'null';
  const json = sampleOf(branch, walk);
  return needsWrapper(union, branch, { entries: [] }, json)
    ? `{${JSON.stringify(typeName(branch))}:${json}}`
    : json;
}
