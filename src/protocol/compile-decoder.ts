import { ZERO_UUID, uuidFromBytes } from '../base/uuid.ts';
import { varintEnd } from '../base/varint.ts';
import * as decoding from './decoding.ts';
import { evaluate } from './generated-code.ts';
import {
  defaultExpression,
  type FieldLayout,
  fixedSize,
  type MessageLayout,
  minSize,
  type StructLayout,
} from './layout.ts';
import { PathTable } from './path-table.ts';
import { MAX_INT64, type PrimitiveName } from './schema.ts';

/**
 * Decodes a message from `[start, end)` of `buffer` and sets `result.lastEnd` to the position after it.
 * @throws ProtocolError if the input is malformed.
 */
export type Decoder = (
  buffer: Buffer,
  start: number,
  end: number,
  result: { lastEnd: number },
) => Record<string, unknown>;

/**
 * Compiles the decoder for one message version. The generated source has one function per struct:
 *
 * `function read0(b, p, end) { …; at = p; return { topic: f0, partitions: f1 }; }`
 *
 * `b` is the buffer, `p` the position and `f0…` the fields. Each function leaves its end position in the
 * shared variable `at`, and `objects` counts down from `MAX_OBJECTS`. Adjacent fixed-size fields share one
 * bounds check. Counts and lengths are checked against the remaining bytes before anything is allocated.
 */
export function compileDecoder(layout: MessageLayout): Decoder {
  const paths = new PathTable(layout);
  const readers = layout.structs.map((struct) => readerSource(struct, paths));
  const source = `let at = 0, objects = 0;
${readers.join('\n')}
return function decode(b, start, end, result) {
  objects = ${decoding.MAX_OBJECTS};
  const message = read${layout.root.id}(b, start, end);
  result.lastEnd = at;
  return message;
};`;
  const bindings = {
    ZERO: ZERO_UUID,
    EMPTY: decoding.EMPTY_BYTES,
    uuid: uuidFromBytes,
    varintEnd,
    ...decoding,
    PATHS: paths.entries,
  };
  return evaluate(bindings, source) as Decoder;
}

function readerSource(struct: StructLayout, paths: PathTable): string {
  const tagged = struct.tagged.map((field) => `let f${field.index} = ${defaultExpression(field)};`);
  const entries = struct.fields.map((field) =>
    field.present ? `${field.name}: f${field.index}` : `${field.name}: ${defaultExpression(field)}`,
  );
  const body = [
    ...inlineFields(struct, paths),
    ...tagged,
    ...(struct.flexible ? taggedSection(struct, paths) : []),
  ];
  return `function read${struct.id}(b, p, end) {
let n = 0, high = 0;
${body.join('\n')}
const value = { ${entries.join(', ')} };
${struct.flexible ? 'if (unknown !== null) value.unknownTaggedFields = unknown;' : ''}
at = p;
return value;
}`;
}

/** Emits code for the untagged fields, with one bounds check per run of fixed-size fields. */
function inlineFields(struct: StructLayout, paths: PathTable): string[] {
  const lines: string[] = [];
  let run: FieldLayout[] = [];
  const flush = (): void => {
    lines.push(...fixedRun(run, paths));
    run = [];
  };
  for (const field of struct.inline) {
    if (fixedSize(field.type) !== null) {
      run.push(field);
      continue;
    }
    flush();
    lines.push(`let f${field.index};`, variableField(field, 'end', paths));
  }
  flush();
  return lines;
}

function fixedRun(run: readonly FieldLayout[], paths: PathTable): string[] {
  const [first] = run;
  if (first === undefined) return [];
  const lines = [`let ${run.map((field) => `f${field.index}`).join(', ')};`];
  let size = 0;
  for (const field of run) {
    lines.push(fixedField(field, size, `f${field.index}`, paths));
    size += fixedSize(field.type) ?? 0;
  }
  return [`if (end - p < ${size}) throw truncated(${paths.of(first.path)});`, ...lines, `p += ${size};`];
}

/** Emits a read of a fixed-size field at `p + offset`. The caller emits the bounds check. */
function fixedField(field: FieldLayout, offset: number, target: string, paths: PathTable): string {
  if (field.type !== 'int64') {
    return `${target} = ${fixedExpression(field.type as PrimitiveName, offset)};`;
  }
  return int64Statement(offset, target, field, paths);
}

/**
 * Emits a read of an int64 as a number. Values beyond ±2^53 are rejected or clamped, except for
 * `Long.MAX_VALUE` if it is the field's default.
 */
function int64Statement(offset: number, target: string, field: FieldLayout, paths: PathTable): string {
  const low = `(${int32At(offset + 4)} >>> 0)`;
  const outOfRange = field.clamped
    ? `${target} = high < 0 ? ${Number.MIN_SAFE_INTEGER} : ${Number.MAX_SAFE_INTEGER}`
    : `throw int64OutOfRange(${paths.of(field.path)}, b, p + ${offset})`;
  // The value is in [-2^53, 2^53) exactly if its high half is in [-2^21, 2^21), and 0x200000 is 2^21.
  const exact = `if ((high + 0x200000) >>> 0 > 0x3fffff) ${outOfRange};
else ${target} = high * 4294967296 + ${low};`;
  if (field.declaredDefault !== MAX_INT64) return `high = ${int32At(offset)};\n${exact}`;
  return `high = ${int32At(offset)};
if (high === 0x7fffffff && ${low} === 0xffffffff) ${target} = ${MAX_INT64};
else { ${exact} }`;
}

function fixedExpression(type: PrimitiveName, offset: number): string {
  switch (type) {
    case 'bool':
      return `${byteAt(offset)} !== 0`;
    case 'int8':
      return `${byteAt(offset)} << 24 >> 24`;
    case 'int16':
      return `(${byteAt(offset)} << 24 | ${byteAt(offset + 1)} << 16) >> 16`;
    case 'uint16':
      return `${byteAt(offset)} << 8 | ${byteAt(offset + 1)}`;
    case 'int32':
      return int32At(offset);
    case 'uint32':
      return `${int32At(offset)} >>> 0`;
    case 'wideInt64':
      return `b.readBigInt64BE(p + ${offset})`;
    case 'float64':
      return `b.readDoubleBE(p + ${offset})`;
    default:
      return `uuid(b, p + ${offset})`;
  }
}

function byteAt(offset: number): string {
  return offset === 0 ? 'b[p]' : `b[p + ${offset}]`;
}

function int32At(offset: number): string {
  const [b0, b1, b2, b3] = [0, 1, 2, 3].map((i) => byteAt(offset + i));
  return `(${b0} << 24 | ${b1} << 16 | ${b2} << 8 | ${b3})`;
}

/** Emits a read of a variable-size field into `f{index}`. `end` names the variable that bounds the read. */
function variableField(field: FieldLayout, end: string, paths: PathTable): string {
  const target = `f${field.index}`;
  if (field.type === 'struct') return structField(field, target, end, paths);
  const pathRef = paths.of(field.path);
  const onNull = field.nullable ? `${target} = null;` : `throw unexpectedNull(${pathRef});`;
  const content =
    field.type === 'array'
      ? arrayContent(field, target, end, paths)
      : spanContent(field.type, target, end, pathRef);
  return `${readPrefix(field.type, field.flexible, end, pathRef)}
if (n < 0) { ${onNull} }
else { ${content} }`;
}

/** Emits a read of a length or count into `n`, where a negative value means null. */
function readPrefix(type: FieldLayout['type'], flexible: boolean, end: string, pathRef: string): string {
  // Flexible versions store length + 1, so that 0 means null.
  if (flexible) return `${readVarint('n', end, pathRef)}\nn--;`;
  const size = type === 'string' ? 2 : 4;
  const value = type === 'string' ? fixedExpression('int16', 0) : int32At(0);
  return `if (${end} - p < ${size}) throw truncated(${pathRef});\nn = ${value};\np += ${size};`;
}

/** Emits a read of an unsigned varint, with a fast path for one byte. */
function readVarint(target: string, end: string, pathRef: string): string {
  return `if (p < ${end} && b[p] < 128) ${target} = b[p++];
else { ${target} = readLength(b, p, ${end}, ${pathRef}); p = varintEnd(); }`;
}

/** Emits a read of the `n` bytes of a string, bytes or records field. */
function spanContent(type: FieldLayout['type'], target: string, end: string, pathRef: string): string {
  const limit = type === 'string' ? ` || n > ${decoding.MAX_STRING_BYTES}` : '';
  const readers = { string: `readString(b, p, p + n, ${pathRef})`, bytes: 'copyBytes(b, p, p + n)' };
  const read = type === 'string' || type === 'bytes' ? readers[type] : 'b.subarray(p, p + n)';
  return `if (n > ${end} - p${limit}) throw badLength(${pathRef}, n);
${target} = ${read};
p += n;`;
}

/** Emits a read of `n` array elements. The count is checked against the remaining bytes before allocating. */
function arrayContent(field: FieldLayout, target: string, end: string, paths: PathTable): string {
  const element = field.element as PrimitiveName | StructLayout;
  const pathRef = paths.of(field.path);
  const check = `if (n * ${minSize(element, field.flexible)} > ${end} - p) throw badLength(${pathRef}, n);`;
  // Only structs, strings and bytes count toward `MAX_OBJECTS`; fixed-size primitives do not.
  const isObject = typeof element !== 'string' || fixedSize(element) === null;
  const count = isObject ? `if ((objects -= n) < 0) throw tooManyObjects(${pathRef});` : '';
  // A literal has no spare capacity, whereas an empty array grows to 17 elements.
  const initial = typeof element === 'string' ? '[]' : 'n === 1 ? [null] : []';
  return `${check}
${count}
${target} = ${initial};
for (let i = 0, count = n; i < count; i++) {
${elementStatement(field, element, `${target}[i]`, end, paths)}
}`;
}

function elementStatement(
  field: FieldLayout,
  element: PrimitiveName | StructLayout,
  target: string,
  end: string,
  paths: PathTable,
): string {
  if (typeof element !== 'string') return `${target} = read${element.id}(b, p, ${end});\np = at;`;
  const size = fixedSize(element);
  if (element === 'int64') return `${int64Statement(0, target, field, paths)}\np += 8;`;
  if (size !== null) return `${target} = ${fixedExpression(element, 0)};\np += ${size};`;
  const pathRef = paths.of(field.path);
  return `${readPrefix(element, field.flexible, end, pathRef)}
if (n < 0) throw unexpectedNull(${pathRef});
${spanContent(element, target, end, pathRef)}`;
}

function structField(field: FieldLayout, target: string, end: string, paths: PathTable): string {
  const read = `${target} = read${(field.element as StructLayout).id}(b, p, ${end});\np = at;`;
  if (!field.nullable) return read;
  const pathRef = paths.of(field.path);
  // A nullable struct starts with a marker. Null is a varint 0 in a tagged field and a negative int8
  // otherwise.
  if (field.tag !== null) {
    return `${readVarint('n', end, pathRef)}
if (n === 0) ${target} = null; else { ${read} }`;
  }
  return `if (p >= ${end}) throw truncated(${pathRef});
if (b[p++] > 127) ${target} = null; else { ${read} }`;
}

/** Emits code for the tagged fields. Known tags are read into their variables and the rest into `unknown`. */
function taggedSection(struct: StructLayout, paths: PathTable): string[] {
  const pathRef = paths.of('tagged fields');
  const cases = struct.tagged.map((field) => `case ${field.tag}: {\n${taggedField(field, paths)}\nbreak;\n}`);
  return [
    'let unknown = null, count = 0;',
    readVarint('count', 'end', pathRef),
    `for (; count > 0; count--) {
let tag = 0;
${readVarint('tag', 'end', pathRef)}
${readVarint('n', 'end', pathRef)}
if (n > end - p) throw badLength(${pathRef}, n);
const stop = p + n;
switch (tag) {
${cases.join('\n')}
default:
if (--objects < 0) throw tooManyObjects(${pathRef});
(unknown ??= []).push({ tag, data: copyBytes(b, p, stop) });
p = stop;
}
if (p !== stop) throw badTagSize(${pathRef}, tag);
}`,
  ];
}

/** Emits a read of a known tagged field, bounded by `stop`. */
function taggedField(field: FieldLayout, paths: PathTable): string {
  const size = fixedSize(field.type);
  if (size === null) return variableField(field, 'stop', paths);
  return `if (stop - p < ${size}) throw truncated(${paths.of(field.path)});
${fixedField(field, 0, `f${field.index}`, paths)}
p += ${size};`;
}
