import { assert } from '../base/assert.ts';
import type { EntityType, FieldSpec, MessageSpec, PrimitiveName, StructSpec } from './schema.ts';
import { hasVersion } from './versions.ts';

/**
 * A schema resolved for one version, describing which fields are on the wire and how they are encoded. This
 * is the only input to the codec compilers.
 */
export interface MessageLayout {
  readonly name: string;
  readonly version: number;
  /** All distinct structs in dependency order, with the message itself last. Indexed by `StructLayout.id`. */
  readonly structs: readonly StructLayout[];
  readonly root: StructLayout;
}

export interface StructLayout {
  readonly id: number;
  /** All fields in schema order, including those absent from this version. */
  readonly fields: readonly FieldLayout[];
  /** Untagged fields present in this version. */
  readonly inline: readonly FieldLayout[];
  /** Tagged fields present in this version, sorted by tag. */
  readonly tagged: readonly FieldLayout[];
  /** Whether the struct ends with a tagged field section. */
  readonly flexible: boolean;
}

export interface FieldLayout {
  readonly name: string;
  /** Dotted path from the message root, for error messages. */
  readonly path: string;
  /** Index within the struct; names the local variable in generated code. */
  readonly index: number;
  readonly type: PrimitiveName | 'array' | 'struct';
  /** The array's element type or the nested struct; null for primitives. */
  readonly element: PrimitiveName | StructLayout | null;
  readonly present: boolean;
  readonly tag: number | null;
  readonly flexible: boolean;
  readonly nullable: boolean;
  readonly ignorable: boolean;
  readonly clamped: boolean;
  /** The default declared in the schema, or undefined for the type's default. */
  readonly declaredDefault: unknown;
  readonly entityType: EntityType | null;
}

/** Returns the wire size in bytes, or null for variable-size types. */
export function fixedSize(type: FieldLayout['type']): number | null {
  return FIXED_SIZES[type] ?? null;
}

const FIXED_SIZES: Readonly<Partial<Record<FieldLayout['type'], number>>> = {
  bool: 1,
  int8: 1,
  int16: 2,
  uint16: 2,
  int32: 4,
  uint32: 4,
  int64: 8,
  wideInt64: 8,
  float64: 8,
  uuid: 16,
};

/** Resolves `schema` for `version`, which must be valid for it. */
export function layoutOf(schema: MessageSpec, version: number): MessageLayout {
  const structs: StructLayout[] = [];
  const resolved = new Map<StructSpec, StructLayout>();
  const flexible = hasVersion(schema.flexible, version);

  const resolveStruct = (spec: StructSpec, path: string): StructLayout => {
    const cached = resolved.get(spec);
    if (cached !== undefined) return cached;
    const fields = Object.entries(spec.fields).map(([name, field], index) =>
      resolveField(name, field, index, path),
    );
    const present = fields.filter((field) => field.present);
    const layout: StructLayout = {
      id: structs.length,
      fields,
      inline: present.filter((field) => field.tag === null),
      tagged: present.filter((field) => field.tag !== null).sort((a, b) => (a.tag ?? 0) - (b.tag ?? 0)),
      flexible,
    };
    structs.push(layout);
    resolved.set(spec, layout);
    return layout;
  };

  const resolveField = (name: string, spec: FieldSpec, index: number, prefix: string): FieldLayout => {
    const { options } = spec;
    const path = prefix === '' ? name : `${prefix}.${name}`;
    const present = hasVersion(spec.versions, version);
    const element =
      spec.element === null || typeof spec.element === 'string'
        ? spec.element
        : resolveStruct(spec.element, path);
    assert(
      !present || options.tag === undefined || flexible,
      `${path}: tagged field in a non-flexible version`,
    );
    return {
      name,
      path,
      index,
      type: spec.type,
      element,
      present,
      tag: options.tag ?? null,
      flexible: flexible && options.flexible !== 'none',
      nullable: options.nullable !== undefined && hasVersion(options.nullable, version),
      ignorable: options.ignorable === true,
      clamped: options.clamped === true,
      declaredDefault: options.default,
      entityType: options.entityType ?? null,
    };
  };

  const root = resolveStruct({ name: schema.name, versions: null, fields: schema.fields() }, '');
  return { name: schema.name, version, structs, root };
}

/**
 * Returns the minimum wire size of `type`. The result is at least 1, so that the remaining bytes always bound
 * an element count.
 */
export function minSize(type: PrimitiveName | StructLayout, flexible: boolean): number {
  if (typeof type !== 'string') return Math.max(1, minStructSize(type));
  return fixedSize(type) ?? minPrefixSize(type, flexible);
}

function minStructSize(struct: StructLayout): number {
  // An empty tagged field section takes one byte.
  let size = struct.flexible ? 1 : 0;
  for (const field of struct.inline) size += minFieldSize(field);
  return size;
}

function minFieldSize(field: FieldLayout): number {
  if (field.type === 'struct') return field.nullable ? 1 : minStructSize(field.element as StructLayout);
  return fixedSize(field.type) ?? minPrefixSize(field.type, field.flexible);
}

function minPrefixSize(type: FieldLayout['type'], flexible: boolean): number {
  if (flexible) return 1;
  return type === 'string' ? 2 : 4;
}

/**
 * Returns the default of `field` as an expression for generated code, where `EMPTY` is the empty buffer and
 * `ZERO` the zero UUID.
 */
export function defaultExpression(field: FieldLayout): string {
  const { declaredDefault } = field;
  if (declaredDefault === null) return 'null';
  if (typeof declaredDefault === 'bigint') return `${declaredDefault}n`;
  if (declaredDefault !== undefined)
    return typeof declaredDefault === 'number' ? String(declaredDefault) : JSON.stringify(declaredDefault);
  switch (field.type) {
    case 'bool':
      return 'false';
    case 'wideInt64':
      return '0n';
    case 'string':
      return "''";
    case 'uuid':
      return 'ZERO';
    case 'bytes':
      return 'EMPTY';
    case 'records':
      return 'null';
    case 'array':
      return '[]';
    case 'struct':
      return defaultStruct(field.element as StructLayout);
    default:
      return '0';
  }
}

function defaultStruct(struct: StructLayout): string {
  const entries = struct.fields.map((field) => `${field.name}: ${defaultExpression(field)}`);
  return `{ ${entries.join(', ')} }`;
}
