import { sizeStatements, spanValue } from './compile-sizer.ts';
import { isNonDefault } from './default-check.ts';
import { defaultExpression, type FieldLayout, fixedSize, type StructLayout } from './layout.ts';
import type { PathTable } from './path-table.ts';
import type { PrimitiveName } from './schema.ts';

/**
 * Emits the write pass for a struct: `write0(b, p, o)` for the struct with ID 0. The function writes the
 * value `o` at position `p` of buffer `b` and returns the new position. It checks numeric ranges, and relies
 * on the size pass for the buffer size and for null checks.
 */
export function writerSource(struct: StructLayout, paths: PathTable): string {
  const lines = struct.inline.flatMap((field) => [`v = o.${field.name};`, ...writeStatements(field, paths)]);
  if (struct.flexible) lines.push(...taggedSection(struct, paths));
  return `function write${struct.id}(b, p, o) {
let v, n = 0, high = 0, low = 0;
${lines.join('\n')}
return p;
}`;
}

/** Emits statements that write `v` (undefined means the default). */
function writeStatements(field: FieldLayout, paths: PathTable): string[] {
  const applyDefault = `if (v === undefined) v = ${defaultExpression(field)};`;
  if (fixedSize(field.type) !== null) {
    const write = [applyDefault, fixedStatement(field.type as PrimitiveName, 'v', paths.of(field.path))];
    return /errorCode$/i.test(field.name) ? [...write, 'if (v !== 0) written.hasErrorCode = true;'] : write;
  }
  const content = contentStatement(field, paths);
  if (!field.nullable) return [applyDefault, content];
  return [applyDefault, `if (v === null) { ${nullStatement(field)} } else { ${content} }`];
}

/**
 * Emits the null marker: -1 as a length or struct marker, or 0 as a compact length or tagged struct marker.
 */
function nullStatement(field: FieldLayout): string {
  if (field.type === 'struct') return field.tag === null ? 'b[p++] = 255;' : 'b[p++] = 0;';
  if (field.flexible) return 'b[p++] = 0;';
  return field.type === 'string' ? int16Bytes('-1') : int32Bytes('-1');
}

/** Emits a write of the fixed-size expression `value`. */
function fixedStatement(type: PrimitiveName, value: string, pathRef: string): string {
  const throwInvalid = `throw badValue(${pathRef}, ${value});`;
  switch (type) {
    case 'bool':
      return `b[p++] = ${value} ? 1 : 0;`;
    case 'int8':
      return `if (${value} !== (${value} << 24 >> 24)) ${throwInvalid}\nb[p++] = ${value};`;
    case 'int16':
      return `if (${value} !== (${value} << 16 >> 16)) ${throwInvalid}\n${int16Bytes(value)}`;
    case 'uint16':
      return `if (${value} !== (${value} & 65535)) ${throwInvalid}\n${int16Bytes(value)}`;
    case 'int32':
      return `if (${value} !== (${value} | 0)) ${throwInvalid}\n${int32Bytes(value)}`;
    case 'uint32':
      return `if (${value} !== (${value} >>> 0)) ${throwInvalid}\n${int32Bytes(value)}`;
    case 'int64':
      return int64Statement(value, throwInvalid);
    case 'wideInt64':
      return `p = writeWideInt64(b, p, ${value}, ${pathRef});`;
    case 'float64':
      return `p = b.writeDoubleBE(${value}, p);`;
    default:
      return `p = writeUuid(b, p, ${value});`;
  }
}

function int16Bytes(value: string): string {
  return `b[p] = ${value} >> 8; b[p + 1] = ${value}; p += 2;`;
}

function int32Bytes(value: string): string {
  return `b[p] = ${value} >> 24; b[p + 1] = ${value} >> 16; b[p + 2] = ${value} >> 8; b[p + 3] = ${value}; p += 4;`;
}

/** Emits a write of an int64 as two halves. The check on `low` rejects fractions. */
function int64Statement(value: string, throwInvalid: string): string {
  return `if (!(${value} >= ${-(2 ** 53)} && ${value} < ${2 ** 53})) ${throwInvalid}
high = Math.floor(${value} / 4294967296); low = ${value} - high * 4294967296;
if (low !== (low >>> 0)) ${throwInvalid}
${int32Bytes('high')}
${int32Bytes('low')}`;
}

function contentStatement(field: FieldLayout, paths: PathTable): string {
  switch (field.type) {
    case 'struct': {
      const marker = field.nullable ? 'b[p++] = 1;\n' : '';
      return `${marker}p = write${(field.element as StructLayout).id}(b, p, v);`;
    }
    case 'array':
      return arrayStatement(field, paths);
    default:
      return spanStatement(field.type as PrimitiveName, spanValue(field), field.flexible);
  }
}

/** Emits a write of a string, bytes or records value with its length prefix. */
function spanStatement(type: PrimitiveName, value: string, flexible: boolean): string {
  switch (type) {
    case 'string':
      return `p = ${flexible ? 'writeCompactString' : 'writeString'}(b, p, ${value});`;
    case 'records':
      return `n = recordsLength(${value});\n${prefix('n', flexible)}\np = writeRecords(b, p, ${value});`;
    default:
      return `${prefix(`${value}.length`, flexible)}\np = writeBytes(b, p, ${value});`;
  }
}

/** Emits a length or count prefix: an int32, or length + 1 as a varint in flexible versions. */
function prefix(length: string, flexible: boolean): string {
  return flexible ? `p = writeVarint(b, p, ${length} + 1);` : `n = ${length}; ${int32Bytes('n')}`;
}

function arrayStatement(field: FieldLayout, paths: PathTable): string {
  const element = field.element as PrimitiveName | StructLayout;
  return `${prefix('v.length', field.flexible)}
for (let i = 0; i < v.length; i++) {
const e = v[i];
${elementStatement(field, element, paths)}
}`;
}

function elementStatement(
  field: FieldLayout,
  element: PrimitiveName | StructLayout,
  paths: PathTable,
): string {
  if (typeof element !== 'string') return `p = write${element.id}(b, p, e);`;
  if (fixedSize(element) !== null) return fixedStatement(element, 'e', paths.of(field.path));
  return spanStatement(element, 'e', field.flexible);
}

/** Emits writes of the tagged fields in tag order, interleaving unknown and known fields. */
function taggedSection(struct: StructLayout, paths: PathTable): string[] {
  const lines = ['const unknown = o.unknownTaggedFields;'];
  if (struct.tagged.length === 0) {
    lines.push(
      `if (unknown === undefined) { b[p++] = 0; return p; }`,
      'p = writeVarint(b, p, unknown.length);',
    );
  } else {
    lines.push('let tags = unknown === undefined ? 0 : unknown.length;');
    for (const field of struct.tagged) {
      const value = `t${field.index}`;
      lines.push(`const ${value} = o.${field.name}, has${field.index} = ${isNonDefault(value, field)};`);
      lines.push(`if (has${field.index}) tags++;`);
    }
    lines.push('p = writeVarint(b, p, tags);', 'if (tags === 0) return p;');
  }
  let from = 0;
  for (const field of struct.tagged) {
    const tag = field.tag ?? 0;
    if (tag > from) lines.push(unknownBetween(from, tag));
    lines.push(taggedField(field, tag, paths));
    from = tag + 1;
  }
  lines.push(unknownBetween(from, Number.POSITIVE_INFINITY));
  return lines;
}

function unknownBetween(from: number, to: number): string {
  return `if (unknown !== undefined) p = writeUnknownTags(b, p, unknown, ${from}, ${to});`;
}

/**
 * Emits a write of the tag, size and value. The size is recomputed, because the size pass keeps only totals.
 */
function taggedField(field: FieldLayout, tag: number, paths: PathTable): string {
  return `if (has${field.index}) {
v = t${field.index};
let t = 0;
${sizeStatements(field, 't', paths).join('\n')}
p = writeVarint(b, p, ${tag});
p = writeVarint(b, p, t);
${writeStatements(field, paths).join('\n')}
}`;
}
