import { unsignedVarintSize } from '../base/varint.ts';
import { isNonDefault } from './default-check.ts';
import { defaultExpression, type FieldLayout, fixedSize, type StructLayout } from './layout.ts';
import type { PathTable } from './path-table.ts';
import type { PrimitiveName } from './schema.ts';

/**
 * Emits the size pass for a struct: `size0(o)` for the struct with ID 0. The function computes the encoded
 * size of the value `o` and rejects nulls, lengths and fields that the version does not allow. Numeric ranges
 * are checked by the write pass. Fixed sizes are summed at compile time.
 * In the generated code, `s` is the running total, `v` the current field's value and `n` a temporary length.
 */
export function sizerSource(struct: StructLayout, paths: PathTable): string {
  let fixed = 0;
  const lines: string[] = [];
  for (const field of struct.fields) {
    if (!field.present) lines.push(...absentField(field, paths));
    else if (field.tag === null) {
      const size = fixedSize(field.type);
      if (size !== null) fixed += size;
      else lines.push(`v = o.${field.name};`, ...sizeStatements(field, 's', paths));
    }
  }
  lines.push(...(struct.flexible ? taggedSection(struct, paths) : noTaggedSection(paths)));
  return `function size${struct.id}(o) {
let s = ${fixed}, v, n = 0;
${lines.join('\n')}
return s;
}`;
}

/** Emits the check for a field that this version lacks: unless ignorable, it must have its default value. */
function absentField(field: FieldLayout, paths: PathTable): string[] {
  if (field.ignorable) return [];
  const value = `o.${field.name}`;
  return [`if (${isNonDefault(value, field)}) throw unsupportedField(${paths.of(field.path)});`];
}

/**
 * Emits statements that add the size of `v` (undefined means the default) to the variable named by `total`.
 * The statements overwrite `n`.
 */
export function sizeStatements(field: FieldLayout, total: string, paths: PathTable): string[] {
  const size = fixedSize(field.type);
  if (size !== null) return [`${total} += ${size};`];
  const onNull = field.nullable
    ? `${total} += ${nullSize(field)};`
    : `throw nullNotAllowed(${paths.of(field.path)});`;
  return [
    `if (v === undefined) v = ${defaultExpression(field)};`,
    `if (v === null) ${onNull}`,
    `else { ${contentSize(field, total, paths)} }`,
  ];
}

/** Returns the expression to encode for the string, bytes or records in `v`. */
export function spanValue({ name, type }: FieldLayout): string {
  // An oversized error message or status detail is truncated, so that the response can still be sent.
  return type === 'string' && /errorMessage$|^statusDetail$/i.test(name) ? 'truncateErrorMessage(v)' : 'v';
}

function nullSize(field: FieldLayout): number {
  if (field.type === 'struct' || field.flexible) return 1;
  return field.type === 'string' ? 2 : 4;
}

function contentSize(field: FieldLayout, total: string, paths: PathTable): string {
  switch (field.type) {
    case 'struct':
      // A nullable struct is preceded by a one-byte marker.
      return `${total} += ${field.nullable ? '1 + ' : ''}size${(field.element as StructLayout).id}(v);`;
    case 'array':
      return arraySize(field, total, paths);
    default:
      return spanSize(field.type as PrimitiveName, spanValue(field), field, total, paths);
  }
}

/** Emits the size computation for a string, bytes or records value, including its length prefix. */
function spanSize(
  type: PrimitiveName,
  value: string,
  field: FieldLayout,
  total: string,
  paths: PathTable,
): string {
  const pathRef = paths.of(field.path);
  const length = {
    string: `stringSize(${value}, ${pathRef})`,
    records: `recordsSize(${value}, ${pathRef})`,
    bytes: `${value}.length`,
  }[type as string];
  return `n = ${length}; ${total} += ${prefixSize('n', type, field.flexible)} + n;`;
}

/** Returns an expression for the size of a length or count prefix. */
function prefixSize(length: string, type: FieldLayout['type'], flexible: boolean): string {
  if (flexible) return `varintSize(${length} + 1)`;
  return type === 'string' ? '2' : '4';
}

function arraySize(field: FieldLayout, total: string, paths: PathTable): string {
  const element = field.element as PrimitiveName | StructLayout;
  const prefix = `${total} += ${prefixSize('v.length', 'array', field.flexible)};`;
  if (typeof element !== 'string') {
    return `${prefix}\nfor (let i = 0; i < v.length; i++) ${total} += size${element.id}(v[i]);`;
  }
  const size = fixedSize(element);
  if (size !== null) return `${prefix}\n${total} += v.length * ${size};`;
  return `${prefix}\nfor (let i = 0; i < v.length; i++) { ${spanSize(element, 'v[i]', field, total, paths)} }`;
}

/** Emits the size of the tagged field section. Fields that have their default value are omitted. */
function taggedSection(struct: StructLayout, paths: PathTable): string[] {
  const known = struct.tagged.map((field) => field.tag);
  const fields = struct.tagged.flatMap((field) => [
    `v = o.${field.name};`,
    `if (${isNonDefault('v', field)}) {
tags++;
let t = 0;
${sizeStatements(field, 't', paths).join('\n')}
s += ${unsignedVarintSize(field.tag ?? 0)} + varintSize(t) + t;
}`,
  ]);
  return [
    'let tags = 0;',
    ...fields,
    `v = o.unknownTaggedFields;
if (v !== undefined) { tags += v.length; s += unknownTagsSize(v, [${known.join(', ')}], ${paths.of('tagged fields')}); }
s += varintSize(tags);`,
  ];
}

/** Emits the check that rejects unknown tagged fields in a non-flexible version. */
function noTaggedSection(paths: PathTable): string[] {
  return [
    `v = o.unknownTaggedFields;
if (v !== undefined && v.length !== 0) throw unsupportedField(${paths.of('tagged fields')});`,
  ];
}
