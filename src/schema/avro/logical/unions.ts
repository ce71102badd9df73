/** Decides whether the logical view can omit a union value's `{"type": value}` wrapper. */
import { type AvroType, typeName, type UnionType } from '../types.ts';
import type { WireMap } from '../wire-type.ts';
import { conversionOf } from './logical-types.ts';

/** `nonFinite` is a string such as "NaN". */
type Shape = 'object' | 'number' | 'string' | 'nonFinite';

interface Ambiguities {
  /** The shapes that more than one branch accepts. */
  readonly shapes: ReadonlySet<Shape>;
  readonly branchNames: ReadonlySet<string>;
}

const ambiguitiesByUnion = new WeakMap<UnionType, Ambiguities>();

/**
 * A wrapper is needed if another branch accepts the same kind of JSON, or if the value looks like a wrapper.
 * @param json the value in the logical view
 */
export function needsWrapper(union: UnionType, branch: AvroType, value: unknown, json: string): boolean {
  if (branch.kind === 'array' || branch.kind === 'boolean') return false;
  const { shapes, branchNames } = ambiguitiesOf(union);
  if (branch.kind === 'record') {
    const [first = ''] = branch.fields.keys();
    return shapes.has('object') || (branch.fields.size === 1 && branchNames.has(first));
  }
  if (branch.kind === 'map') {
    const { entries } = value as WireMap;
    const first = entries[0]?.key ?? '';
    return shapes.has('object') || (branchNames.has(first) && entries.every(({ key }) => key === first));
  }
  if (shapes.size === 0) return false;
  if (!json.startsWith('"')) return shapes.has('number');
  return shapes.has(/^"(?:NaN|-?Infinity)"$/.test(json) ? 'nonFinite' : 'string');
}

function ambiguitiesOf(union: UnionType): Ambiguities {
  let ambiguities = ambiguitiesByUnion.get(union);
  if (ambiguities === undefined) {
    const all = union.branches.flatMap(acceptedShapes);
    const shared = [...new Set(all)].filter((shape) => all.indexOf(shape) !== all.lastIndexOf(shape));
    ambiguities = { shapes: new Set(shared), branchNames: new Set(union.branches.map(typeName)) };
    ambiguitiesByUnion.set(union, ambiguities);
  }
  return ambiguities;
}

function acceptedShapes(type: AvroType): Shape[] {
  const conversion = conversionOf(type);
  switch (type.kind) {
    case 'record':
    case 'map':
      return ['object'];
    case 'int':
    case 'long':
      return conversion === null ? ['number'] : ['number', 'string'];
    case 'float':
    case 'double':
      return ['number', 'nonFinite'];
    case 'string':
    case 'enum':
    case 'bytes':
    case 'fixed':
      return conversion?.isValidDecimal === undefined ? ['string', 'nonFinite'] : ['number', 'string'];
    default:
      return [];
  }
}
