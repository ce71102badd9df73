/** The rules of the Protobuf language that remain after parsing and linking. */
import {
  extensionNumbers,
  invalidSchema,
  isMessageSet,
  literalOption,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  MAX_MESSAGE_SET_NUMBER,
  type NumberRange,
  type Reserved,
} from './syntax/ast.ts';
import {
  type EnumType,
  type Field,
  integerRange,
  isPackable,
  type LinkedFile,
  type MessageType,
  withNested,
} from './types.ts';

const FIELD_NUMBERS: NumberRange = { first: 1, last: MAX_FIELD_NUMBER };
const MESSAGE_SET_NUMBERS: NumberRange = { first: 1, last: MAX_MESSAGE_SET_NUMBER };
const ENUM_NUMBERS: NumberRange = { first: -MAX_ENUM_NUMBER - 1, last: MAX_ENUM_NUMBER };
/** Field numbers that are reserved for the Protobuf implementation. */
const INTERNAL_NUMBERS: NumberRange = { first: 19_000, last: 19_999 };

/** Numbers that a field, enum value or statement occupies. */
interface Claim extends NumberRange {
  readonly owner: string;
}

/** @throws SchemaError `SCHEMA_INVALID` */
export function validate(file: LinkedFile): void {
  const isProto3 = file.node.syntax === 'proto3';
  const extensionRanges = new Map<MessageType, NumberRange[]>();
  for (const container of withNested(file)) {
    validateEncodable(container);
    if (file.node.isLenient) continue;
    if ('fields' in container) validateMessage(container, isProto3);
    for (const type of container.enums) validateEnum(type);
    for (const field of container.extensions) {
      validateField(field, isProto3);
      validateExtension(field, isProto3, extensionRanges);
    }
  }
}

/** The rules that encoding depends on, which also apply to a lenient file. */
function validateEncodable(container: LinkedFile | MessageType): void {
  const fields = 'fields' in container ? container.fields.values() : [];
  for (const { fullName, number, type, extendee, isRepeated } of [...fields, ...container.extensions]) {
    checkNumber(fullName, number, extendee === null ? FIELD_NUMBERS : MESSAGE_SET_NUMBERS);
    if (type.kind === 'message' && type.isMapEntry && !isRepeated)
      throw invalidSchema(`${fullName} must be repeated, because ${type.fullName} is a map entry`);
  }
  for (const { fullName, numbers } of container.enums)
    for (const [name, number] of numbers) checkNumber(`${fullName}.${name}`, number, ENUM_NUMBERS);
  if ('fields' in container && container.isMapEntry) validateMapEntry(container);
}

function checkNumber(fullName: string, number: number, valid: NumberRange): void {
  if (!contains(valid, number))
    throw invalidSchema(`The number of ${fullName} must be between ${valid.first} and ${valid.last}`);
}

function extensionRangesOf({ node }: MessageType): NumberRange[] {
  return node.extensionRanges.flatMap(({ ranges }) => ranges.map((range) => extensionNumbers(node, range)));
}

function allowsJsonNameConflicts({ node, file }: MessageType): boolean {
  const format = [node, file.node].map(({ options }) => literalOption(options, 'features', 'json_format'));
  return (
    (file.node.syntax ?? 'proto2') === 'proto2' ||
    (format[0] ?? format[1]) === 'LEGACY_BEST_EFFORT' ||
    literalOption(node.options, 'deprecated_legacy_json_field_conflicts') === 'true'
  );
}

function validateMessage(type: MessageType, isProto3: boolean): void {
  const { node, fullName } = type;
  const claims: Claim[] = [];
  for (const field of type.fields.values()) {
    validateField(field, isProto3);
    claims.push({ first: field.number, last: field.number, owner: `field ${field.node.name}` });
    const other = type.fieldsByJsonName.get(field.jsonName)?.[0];
    if (other !== field && !allowsJsonNameConflicts(type)) {
      throw invalidSchema(`${field.fullName} and ${other?.fullName} have the same JSON name`);
    }
  }
  const ranges = extensionRangesOf(type);
  if (isProto3 && ranges.length > 0)
    throw invalidSchema(`${fullName} cannot have extension ranges in proto3`);
  for (const range of ranges) claims.push({ ...range, owner: 'an extension range' });
  const valid = isMessageSet(node) ? MESSAGE_SET_NUMBERS : FIELD_NUMBERS;
  checkClaims(fullName, [...claims, ...reservedClaims(node.reserved)], valid);
  checkReservedNames(fullName, node.reserved, type.fieldsByName);
}

function validateMapEntry({ fields, fullName }: MessageType): void {
  const key = fields.get(1);
  const value = fields.get(2);
  if (fields.size !== 2 || key?.node.name !== 'key' || value?.node.name !== 'value') {
    throw invalidSchema(`Map entry ${fullName} must have exactly the fields key = 1 and value = 2`);
  }
  if (key.isRepeated || value.isRepeated) throw invalidSchema(`Map entry ${fullName} has a repeated field`);
  const { kind } = key.type;
  if (kind !== 'string' && kind !== 'bool' && integerRange(kind) === null) {
    throw invalidSchema(`${key.fullName} must be an integer, bool or string`);
  }
}

function validateField(field: Field, isProto3: boolean): void {
  const { fullName, node, type, number } = field;
  if (contains(INTERNAL_NUMBERS, number)) {
    throw invalidSchema(`${fullName} uses the number ${number}, which Protobuf reserves (19000 to 19999)`);
  }
  if (node.defaultValue !== null && (isProto3 || !field.hasPresence || type.kind === 'message')) {
    throw invalidSchema(`${fullName} cannot have a default value${isProto3 ? ' in proto3' : ''}`);
  }
  if (literalOption(node.options, 'packed') === 'true' && !(field.isRepeated && isPackable(type))) {
    throw invalidSchema(`${fullName} cannot be packed; only repeated numeric fields can`);
  }
  if (isProto3 && field.extendee === null && type.kind === 'enum' && type.isClosed) {
    throw invalidSchema(`${fullName} is in a proto3 file and cannot use the closed enum ${type.fullName}`);
  }
}

/** @param cache the sorted extension ranges of each extended message */
function validateExtension(field: Field, isProto3: boolean, cache: Map<MessageType, NumberRange[]>): void {
  const { extendee, fullName, number } = field;
  if (extendee === null) return;
  if (field.isRequired) throw invalidSchema(`Extension ${fullName} cannot be required`);
  if (isProto3 && !/^google\.protobuf\.\w+Options$/.test(extendee.fullName)) {
    throw invalidSchema(`${fullName} cannot extend ${extendee.fullName}; proto3 can only extend options`);
  }
  const ranges = cache.get(extendee) ?? sorted(extensionRangesOf(extendee));
  cache.set(extendee, ranges);
  if (!anyContains(ranges, number)) {
    throw invalidSchema(
      `${fullName} uses the number ${number}, which is not an extension number of ${extendee.fullName}`,
    );
  }
}

function validateEnum(type: EnumType): void {
  const { node, fullName } = type;
  if (node.values.length === 0) throw invalidSchema(`Enum ${fullName} has no values`);
  if (!type.isClosed && node.values[0]?.number !== 0) {
    throw invalidSchema(`The first value of enum ${fullName} must be 0`);
  }
  const alias = node.values.find(({ name, number }) => type.names.get(number) !== name);
  if (alias !== undefined && literalOption(node.options, 'allow_alias') !== 'true') {
    throw invalidSchema(`${fullName}.${alias.name} reuses the number ${alias.number} without allow_alias`);
  }
  const claims = [...type.names].map(([number, name]) => ({
    first: number,
    last: number,
    owner: `value ${name}`,
  }));
  checkClaims(fullName, [...claims, ...reservedClaims(node.reserved)], ENUM_NUMBERS);
  checkReservedNames(fullName, node.reserved, type.numbers);
}

function reservedClaims(reserved: readonly Reserved[]): Claim[] {
  return reserved
    .flat()
    .flatMap((item) => (typeof item === 'string' ? [] : { ...item, owner: 'a reserved range' }));
}

function checkClaims(fullName: string, claims: readonly Claim[], valid: NumberRange): void {
  let previous: Claim | undefined;
  for (const claim of sorted(claims)) {
    if (!contains(valid, claim.first) || !contains(valid, claim.last)) {
      throw invalidSchema(`In ${fullName}, ${claim.owner} must be between ${valid.first} and ${valid.last}`);
    }
    if (claim.first > claim.last) throw invalidSchema(`In ${fullName}, ${claim.owner} ends before it starts`);
    if (previous !== undefined && claim.first <= previous.last) {
      throw invalidSchema(`In ${fullName}, ${previous.owner} and ${claim.owner} both use ${claim.first}`);
    }
    previous = claim;
  }
}

function checkReservedNames(
  fullName: string,
  reserved: readonly Reserved[],
  used: ReadonlyMap<string, unknown>,
): void {
  for (const item of reserved.flat()) {
    if (typeof item === 'string' && used.has(item))
      throw invalidSchema(`In ${fullName}, the name ${item} is reserved`);
  }
}

function sorted<T extends NumberRange>(ranges: readonly T[]): T[] {
  return ranges.toSorted((a, b) => a.first - b.first);
}

function contains({ first, last }: NumberRange, number: number): boolean {
  return number >= first && number <= last;
}

/** @param ranges sorted and disjoint */
function anyContains(ranges: readonly NumberRange[], number: number): boolean {
  let low = 0;
  let high = ranges.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const range = ranges[middle];
    if (range === undefined || number < range.first) high = middle;
    else if (number > range.last) low = middle + 1;
    else return true;
  }
  return false;
}
