/**
 * Backward compatibility by the rules of Confluent Schema Registry. Fields are matched by number and messages
 * by name. Enums are encoded as integers, so no change within an enum is incompatible.
 */
import { MAX_SCHEMA_DEPTH } from '../format.ts';
import type { OneofNode } from './syntax/ast.ts';
import {
  type Container,
  type Field,
  type FieldType,
  type LinkedFile,
  type MessageType,
  mapFields,
} from './types.ts';

/** Maximum number of differences that one comparison reports. */
export const MAX_DIFFERENCES = 100;

const DESCRIPTIONS = {
  PACKAGE_CHANGED: 'The reader schema and the writer schema have different packages',
  MESSAGE_REMOVED: "The writer schema's message is missing from the reader schema",
  FIELD_KIND_CHANGED: 'The field changed between a scalar, a message and a map',
  FIELD_SCALAR_KIND_CHANGED: 'The field changed to a scalar type with a different encoding',
  FIELD_NAMED_TYPE_CHANGED: 'The field changed to a different or incompatible message type',
  FIELD_NUMERIC_LABEL_CHANGED: 'The label of the numeric field changed',
  REQUIRED_FIELD_ADDED: 'The reader schema requires a field that the writer schema lacks',
  REQUIRED_FIELD_REMOVED: "The writer schema's required field is missing from the reader schema",
  ONEOF_FIELD_REMOVED: "A field of the writer schema's oneof is missing from the reader schema",
  MULTIPLE_FIELDS_MOVED_TO_ONEOF: 'The oneof combines fields that the writer schema can set together',
  FIELD_MOVED_TO_EXISTING_ONEOF: 'The oneof gained a field that the writer schema can set alongside it',
} as const;

/** Scalar types in the same group can replace each other. */
const ENCODING_GROUPS: Readonly<Record<Exclude<FieldType['kind'], 'message'>, string>> = {
  int32: 'varint',
  int64: 'varint',
  uint32: 'varint',
  uint64: 'varint',
  bool: 'varint',
  enum: 'varint',
  sint32: 'zigzag',
  sint64: 'zigzag',
  string: 'bytes',
  bytes: 'bytes',
  fixed32: 'fixed32',
  sfixed32: 'fixed32',
  fixed64: 'fixed64',
  sfixed64: 'fixed64',
  float: 'float',
  double: 'double',
};

/** Lists the reasons why `reader` cannot read data that was written with `writer`. */
export function incompatibilities(reader: LinkedFile, writer: LinkedFile): string[] {
  return new Comparison(reader, writer).run();
}

class Comparison {
  readonly #reader: LinkedFile;
  readonly #writer: LinkedFile;
  readonly #differences = new Set<string>();
  /** Counts every incompatibility, including those that are not listed. */
  #failures = 0;
  /** Whether each pair of imported messages is compatible, by writer and then reader. */
  readonly #verdicts = new Map<MessageType, Map<MessageType, boolean>>();
  /** Comparisons of imported messages that are postponed to keep the stack shallow. */
  readonly #postponed: (() => void)[] = [];
  #depth = 0;

  constructor(reader: LinkedFile, writer: LinkedFile) {
    this.#reader = reader;
    this.#writer = writer;
  }

  run(): string[] {
    if (this.#reader.node.packageName !== this.#writer.node.packageName)
      this.#report('PACKAGE_CHANGED', '#/');
    this.#nestedMessages(this.#reader, this.#writer, '#');
    for (const compare of this.#postponed) compare();
    return [...this.#differences];
  }

  #nestedMessages(reader: Container, writer: Container, parentPath: string): void {
    for (const written of writer.messages) {
      // Map entries are compared through their fields, which may be renamed or removed.
      if (written.isMapEntry) continue;
      const path = `${parentPath}/${written.node.name}`;
      const read = reader.scope.children?.get(written.node.name)?.definition;
      const isDeclaredHere = read?.kind === 'message' && (read.file === reader || 'fields' in reader);
      if (isDeclaredHere) this.#message(read, written, path);
      else this.#report('MESSAGE_REMOVED', path);
    }
  }

  #message(reader: MessageType, writer: MessageType, path: string): void {
    this.#depth++;
    this.#mergedOneofs(reader, writer, path);
    const survivors = survivingOneofs(reader, writer);
    for (const written of writer.fields.values()) {
      const read = reader.fields.get(written.number);
      if (read !== undefined) this.#field(read, written, fieldPath(path, read));
      else if (written.isRequired) this.#report('REQUIRED_FIELD_REMOVED', fieldPath(path, written));
      else if (written.oneof !== null && survivors.has(written.oneof)) {
        this.#report('ONEOF_FIELD_REMOVED', fieldPath(path, written));
      }
    }
    for (const read of reader.fields.values()) {
      if (read.isRequired && !writer.fields.has(read.number))
        this.#report('REQUIRED_FIELD_ADDED', fieldPath(path, read));
    }
    this.#nestedMessages(reader, writer, path);
    this.#depth--;
  }

  /** A oneof keeps only one value, so its existing fields must have excluded each other already. */
  #mergedOneofs(reader: MessageType, writer: MessageType, path: string): void {
    for (const oneof of reader.node.oneofs) {
      const written = oneof.fields.flatMap(({ number }) => writer.fields.get(number) ?? []);
      if (new Set(written.map((field) => field.oneof ?? field)).size <= 1) continue;
      const movedIn = written.filter((field) => field.oneof === null).length;
      const type = movedIn > 1 ? 'MULTIPLE_FIELDS_MOVED_TO_ONEOF' : 'FIELD_MOVED_TO_EXISTING_ONEOF';
      this.#report(type, `${path}/${oneof.name}`);
    }
  }

  #field(reader: Field, writer: Field, path: string): void {
    const readMap = mapFields(reader);
    const writtenMap = mapFields(writer);
    if (readMap !== null && writtenMap !== null) {
      this.#type(readMap.key.type, writtenMap.key.type, path);
      this.#type(readMap.value.type, writtenMap.value.type, path);
    } else if (readMap !== null || writtenMap !== null) this.#report('FIELD_KIND_CHANGED', path);
    else {
      this.#type(reader.type, writer.type, path);
      if (hasNumericLabelChanged(reader, writer)) this.#report('FIELD_NUMERIC_LABEL_CHANGED', path);
    }
  }

  #type(reader: FieldType, writer: FieldType, path: string): void {
    if (reader.kind === 'message' && writer.kind === 'message') {
      if (localName(reader) !== localName(writer)) this.#report('FIELD_NAMED_TYPE_CHANGED', path);
      // The schema's own messages are compared where they are declared.
      else if (reader.file !== this.#reader || writer.file !== this.#writer)
        this.#imported(reader, writer, path);
    } else if (reader.kind === 'message' || writer.kind === 'message')
      this.#report('FIELD_KIND_CHANGED', path);
    else if (ENCODING_GROUPS[reader.kind] !== ENCODING_GROUPS[writer.kind]) {
      this.#report('FIELD_SCALAR_KIND_CHANGED', path);
    }
  }

  #imported(reader: MessageType, writer: MessageType, path: string): void {
    const verdicts = this.#verdicts.get(writer) ?? new Map<MessageType, boolean>();
    this.#verdicts.set(writer, verdicts);
    if (!verdicts.has(reader)) {
      if (this.#depth >= MAX_SCHEMA_DEPTH) {
        this.#postponed.push(() => this.#imported(reader, writer, path));
        return;
      }
      // A recursive type is assumed to be compatible while it is being compared.
      verdicts.set(reader, true);
      const failures = this.#failures;
      this.#message(reader, writer, `#/${localName(writer).replaceAll('.', '/')}`);
      verdicts.set(reader, this.#failures === failures);
    }
    if (verdicts.get(reader) === false) this.#report('FIELD_NAMED_TYPE_CHANGED', path);
  }

  #report(type: keyof typeof DESCRIPTIONS, path: string): void {
    this.#failures++;
    if (this.#differences.size >= MAX_DIFFERENCES) return;
    this.#differences.add(`{errorType:"${type}", description:"${DESCRIPTIONS[type]} at path '${path}'"}`);
  }
}

/**
 * Returns the writer's oneofs that the reader keeps, by name or through a field. Removing a whole oneof is
 * safe.
 */
function survivingOneofs(reader: MessageType, writer: MessageType): Set<OneofNode> {
  const names = new Set(reader.node.oneofs.map(({ name }) => name));
  const survives = ({ name, fields }: OneofNode): boolean =>
    names.has(name) || fields.some(({ number }) => reader.fields.has(number));
  return new Set(writer.node.oneofs.filter(survives));
}

/** Like Confluent, this compares only labels that both schemas spell out. */
function hasNumericLabelChanged(reader: Field, writer: Field): boolean {
  if (reader.type.kind === 'message' || writer.type.kind === 'message') return false;
  const group = ENCODING_GROUPS[reader.type.kind];
  if (group === 'bytes' || group !== ENCODING_GROUPS[writer.type.kind]) return false;
  return reader.node.label !== null && writer.node.label !== null && reader.node.label !== writer.node.label;
}

function fieldPath(messagePath: string, { oneof, number }: Field): string {
  return oneof === null ? `${messagePath}/${number}` : `${messagePath}/${oneof.name}/${number}`;
}

function localName({ fullName, file }: MessageType): string {
  return file.node.packageName === '' ? fullName : fullName.slice(file.node.packageName.length + 1);
}
