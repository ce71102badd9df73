/** Generates Avro schemas, evolutions of them and values. Some schemas are invalid. */
import type { Random } from '../../../src/base/random.ts';
import { type AvroType, typeName } from '../../../src/schema/avro/types.ts';
import { formatUuid } from '../../../src/schema/uuid-text.ts';

/** A type's or a field's JSON. */
type Node = Record<string, unknown>;

/** A position in a schema that holds a type. */
interface Slot {
  readonly type: unknown;
  replace(type: unknown): void;
}

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];
const NAMESPACES = [undefined, undefined, undefined, '', 'a', 'a.b', 'c'];
const SYMBOLS = ['A', 'B', 'C', 'D', 'E'];
const STRINGS = ['', 'a', 'A', '__proto__', '1', 'é\u001f\n"\\u001f', '日本語 😀', '\u007f\u2028/'];
const LONGS = [
  '0',
  '-1',
  '64',
  '2147483648',
  '9007199254740993',
  '9223372036854775807',
  '-9223372036854775808',
];
const INTS = ['0', '-1', '63', '-65', '2147483647', '-2147483648'];
const FLOATS = ['0', '-0.0', '1', '0.1', '1.50', '-2.5e-7', '12345678.9', '1E10', '0.001', '3.4e38'];
const LOGICAL_TYPES: readonly Node[] = [
  { type: 'int', logicalType: 'date' },
  { logicalType: 'timestamp-millis', type: 'long' },
  { type: 'bytes', scale: 2, precision: 9, logicalType: 'decimal' },
  { type: 'bytes', logicalType: 'decimal', precision: 4 },
  { type: 'string', logicalType: 'uuid' },
  { type: 'string', logicalType: 'date' },
  { type: 'string', 'avro.java.string': 'String' },
];
const JUNK = [
  null,
  true,
  7,
  -1,
  1.5,
  '',
  'x',
  '1x',
  'a-b',
  'a..b',
  'é',
  'int',
  'record',
  [],
  [1],
  ['A', 'A'],
  {},
];

/** Marks a number literal that `stringify` writes verbatim. */
function literal(text: string): string {
  return `#${text}`;
}

export function stringify(json: unknown): string {
  return JSON.stringify(json).replace(/"#([^"]+)"/g, '$1');
}

export class SchemaGenerator {
  readonly #random: Random;
  /** The full names of the types so far, including the enclosing records. */
  readonly #names: string[] = [];
  #fieldCount = 0;

  constructor(random: Random) {
    this.#random = random;
  }

  record(depth: number, enclosing = ''): Node {
    const { node, namespace } = this.#named(this.#random.chance(0.05) ? 'error' : 'record', enclosing);
    const fields = this.#times(1, 4, () => this.#field(depth - 1, namespace));
    return { fields, ...node };
  }

  type(depth: number, namespace = ''): unknown {
    const random = this.#random;
    switch (random.below(depth > 0 ? 12 : 6)) {
      case 0:
        return { ...random.pick(LOGICAL_TYPES) };
      case 1: {
        const symbols = SYMBOLS.slice(0, random.between(1, 4));
        return { ...this.#named('enum', namespace).node, symbols, default: this.#maybe(0.3, () => 'A') };
      }
      case 2:
        return { ...this.#named('fixed', namespace).node, size: random.between(0, 3) };
      case 6:
        return { type: 'array', items: this.type(depth - 1, namespace), ...this.#attributes() };
      case 7:
        return { ...this.#attributes(), values: this.type(depth - 1, namespace), type: 'map' };
      case 8:
        return this.record(depth, namespace);
      case 9:
        return ['null', this.#names.length > 0 ? random.pick(this.#names) : 'string'];
      case 10:
      case 11: {
        const branches = this.#times(1, 4, () => this.type(depth - 1, namespace)).flat();
        return [...new Map(branches.map((branch) => [branchKey(branch), branch])).values()];
      }
      default:
        return random.chance(0.1) ? { type: random.pick(PRIMITIVES) } : random.pick(PRIMITIVES);
    }
  }

  /** Returns a copy with the kind of change that users make. */
  evolve(schema: unknown): unknown {
    const root = { type: structuredClone(schema) };
    for (let count = this.#random.between(1, 2); count > 0; count--) {
      const slot = this.#random.pick(slotsOf(root, 'type'));
      if (Array.isArray(slot.type)) this.#evolveUnion(slot, slot.type);
      else if (isNode(slot.type) && 'name' in slot.type && this.#random.chance(0.85))
        this.#evolveNamed(slot.type);
      else this.#replaceType(slot);
    }
    return root.type;
  }

  /** Returns a copy in which one attribute is missing or has an arbitrary value. */
  corrupt(schema: Node): Node {
    const copy = structuredClone(schema);
    const types = slotsOf({ type: copy }, 'type')
      .map((slot) => slot.type)
      .filter(isNode);
    const node = this.#random.pick(types.flatMap((type) => [type, ...fieldsOf(type)]));
    const key = this.#random.pick([...Object.keys(node), 'default', 'name', 'namespace', 'aliases', 'order']);
    node[key] = this.#maybe(0.85, () => this.#random.pick([...JUNK, ...this.#names]));
    return copy;
  }

  #replaceType(slot: Slot): void {
    const random = this.#random;
    const promotable = random.pick([
      ['int', 'long', 'float', 'double'],
      ['bytes', 'string'],
    ]);
    if (promotable.includes(branchKey(slot.type))) slot.replace(random.pick(promotable));
    else if (random.chance(0.6)) slot.replace([slot.type, random.pick(PRIMITIVES)]);
    else slot.replace(this.type(1));
  }

  #evolveUnion(slot: Slot, branches: unknown[]): void {
    const random = this.#random;
    const index = random.below(branches.length);
    const changes = [[...branches, this.type(0)], branches.toSpliced(index, 1), branches.toReversed()];
    slot.replace(random.pick([...changes, branches[index] ?? 'null']));
  }

  #evolveNamed(node: Node): void {
    const random = this.#random;
    const change = random.below(6);
    if (change === 0) {
      node['aliases'] = this.#maybe(0.7, () => [random.pick(['', '', '.', 'a.']) + String(node['name'])]);
      node['name'] = `${String(node['name'])}New`;
    } else if (change === 1) node['namespace'] = random.pick(NAMESPACES);
    else if (node['type'] === 'fixed') node['size'] = random.between(0, 3);
    else if (node['type'] === 'enum') {
      node['symbols'] = SYMBOLS.filter((symbol) => symbol === 'A' || random.chance(0.6)).reverse();
      node['default'] = this.#maybe(0.4, () => 'A');
    } else this.#evolveFields(fieldsOf(node));
  }

  #evolveFields(fields: Node[]): void {
    const random = this.#random;
    const field = fields.length === 0 || random.chance(0.35) ? undefined : random.pick(fields);
    if (field === undefined) fields.splice(random.below(fields.length + 1), 0, this.#field(1, ''));
    else if (random.chance(0.4)) fields.splice(fields.indexOf(field), 1);
    else {
      field['aliases'] = this.#maybe(0.7, () => [
        field['name'],
        ...this.#times(0, 1, () => random.pick(fields)['name']),
      ]);
      field['name'] = `f${this.#fieldCount++}`;
    }
  }

  #named(type: string, enclosing: string): { node: Node; namespace: string } {
    const random = this.#random;
    const declared = random.pick(NAMESPACES);
    const namespace = declared ?? enclosing;
    const name = `T${this.#names.length}`;
    const full = namespace === '' ? name : `${namespace}.${name}`;
    this.#names.push(full);
    const naming = random.chance(0.2)
      ? { name: full, namespace: declared && 'ignored' }
      : { namespace: declared, name };
    const aliases = this.#maybe(0.15, () => [`Z${name}`, `${random.pick(['a.', 'c.', '.'])}Old${name}`]);
    return { node: { aliases, ...this.#attributes(), type, ...naming }, namespace };
  }

  #field(depth: number, namespace: string): Node {
    const type = this.type(depth, namespace);
    return {
      ...this.#attributes(),
      default: this.#maybe(0.4, () => this.#default(type)),
      order: this.#maybe(0.1, () => this.#random.pick(['ascending', 'DESCENDING', 'ignore'])),
      type,
      name: `f${this.#fieldCount++}`,
    };
  }

  #attributes(): Node {
    const random = this.#random;
    const number = (): string => literal(random.pick([...LONGS, ...FLOATS]));
    return {
      zone: this.#maybe(0.1, () => ({ z: [number(), null], a: random.pick(STRINGS) })),
      doc: this.#maybe(0.1, () => random.pick(STRINGS)),
      extra: this.#maybe(0.1, number),
    };
  }

  /** Returns undefined for a type that is only referenced by name. */
  #default(type: unknown): unknown {
    const random = this.#random;
    if (Array.isArray(type)) return this.#default(random.chance(0.8) ? type[0] : random.pick(type));
    const node = isNode(type) ? type : { type };
    const defaults: Record<string, () => unknown> = {
      null: () => null,
      boolean: () => random.chance(0.5),
      int: () => literal(random.pick(INTS)),
      long: () => literal(random.pick(LONGS)),
      float: () => literal(random.pick(FLOATS)),
      double: () => random.pick([...FLOATS.map(literal), 'NaN', '-Infinity', '2']),
      bytes: () => '\u00ff\u0000',
      string: () => random.pick(STRINGS),
      enum: () => 'A',
      fixed: () => 'x'.repeat(Number(node['size'])),
      array: () => this.#times(0, 2, () => this.#default(node['items'])),
      map: () => ({ k: this.#default(node['values']), b: this.#default(node['values']) }),
      record: () =>
        Object.fromEntries(fieldsOf(node).map((field) => [field['name'], this.#default(field['type'])])),
    };
    return defaults[String(node['type'])]?.();
  }

  #maybe<T>(probability: number, create: () => T): T | undefined {
    return this.#random.chance(probability) ? create() : undefined;
  }

  #times<T>(min: number, max: number, create: () => T): T[] {
    return Array.from({ length: this.#random.between(min, max) }, create);
  }
}

/** Returns a value in Avro's JSON encoding. Recursion ends where `depth` runs out. */
export function generateValue(random: Random, type: AvroType, depth = 6): string {
  const child = (childType: AvroType): string => generateValue(random, childType, depth - 1);
  const keys = STRINGS.filter(() => depth > 0 && random.chance(0.3));
  const bytes = (length: number): string => JSON.stringify(random.bytes(length).toString('latin1'));
  switch (type.kind) {
    case 'null':
      return 'null';
    case 'boolean':
      return String(random.chance(0.5));
    case 'int':
      return random.pick([...INTS, String(random.uint32() | 0)]);
    case 'long':
      return random.pick([...LONGS, String(random.bytes(8).readBigInt64LE())]);
    case 'float':
    case 'double':
      return random.pick([...FLOATS, String(random.uint32() / 977)]);
    case 'string':
      if (type.properties.get('logicalType') === 'uuid') return `"${formatUuid(random.bytes(16))}"`;
      return JSON.stringify(random.pick(STRINGS).repeat(random.between(1, 20)));
    case 'bytes':
      return bytes(type.properties.get('logicalType') === 'decimal' ? 1 : random.below(80));
    case 'fixed':
      return bytes(type.size);
    case 'enum':
      return JSON.stringify(random.pick(type.symbols));
    case 'array':
      return `[${keys.map(() => child(type.items)).join()}]`;
    case 'map':
      return `{${keys.map((key) => `${JSON.stringify(key)}:${child(type.values)}`).join()}}`;
    case 'record':
      return `{${[...type.fields.values()].map((field) => `"${field.name}":${child(field.type)}`).join()}}`;
    default: {
      const exit = depth > 0 ? undefined : type.branches.find((branch) => branch.kind === 'null');
      const branch = exit ?? random.pick(type.branches);
      return branch.kind === 'null' ? 'null' : `{"${typeName(branch)}":${child(branch)}}`;
    }
  }
}

function isNode(json: unknown): json is Node {
  return typeof json === 'object' && json !== null && !Array.isArray(json);
}

function fieldsOf(node: Node): Node[] {
  return (node['fields'] ?? []) as Node[];
}

function branchKey(type: unknown): string {
  return String(isNode(type) ? (type['name'] ?? type['type']) : type).replace(/.*\./, '');
}

function slotsOf(parent: object, key: string | number): Slot[] {
  const type: unknown = Reflect.get(parent, key);
  if (type === undefined) return [];
  const slot: Slot = { type, replace: (replacement) => Reflect.set(parent, key, replacement) };
  if (Array.isArray(type)) return [slot, ...type.flatMap((_, index) => slotsOf(type, index))];
  if (!isNode(type)) return [slot];
  const inFields = fieldsOf(type).flatMap((field) => slotsOf(field, 'type'));
  return [slot, ...slotsOf(type, 'items'), ...slotsOf(type, 'values'), ...inFields];
}
