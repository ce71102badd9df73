/**
 * Protobuf schemas. `.proto` text or a descriptor becomes a syntax tree (syntax/), which is linked with its
 * imports into types (pool.ts). Those yield descriptors (descriptor/) and convert records to JSON (codec/).
 */
import {
  type ParsedSchema,
  SchemaError,
  type SchemaMessages,
  type SchemaSource,
  type ValueOptions,
} from '../format.ts';
import { parseJson } from '../json-tree.ts';
import { messageFromJson } from './codec/from-json.ts';
import {
  encodeMessageIndexes,
  findMessage,
  identifyMessage,
  readMessageIndexes,
} from './codec/message-indexes.ts';
import { decodeToJson } from './codec/to-json.ts';
import { encodeMessage } from './codec/wire.ts';
import { incompatibilities } from './compatibility.ts';
import { fromDescriptor } from './descriptor/from-descriptor.ts';
import { toDescriptor } from './descriptor/to-descriptor.ts';
import { normalize } from './normalize.ts';
import { basePool, Pool } from './pool.ts';
import type { FileNode } from './syntax/ast.ts';
import { parseProtoText } from './syntax/parser.ts';
import { printProto } from './syntax/printer.ts';
import { type LinkedFile, withNested } from './types.ts';

/** Every `.proto` statement contains a character that base64 lacks. */
const BASE64 = /^[A-Za-z\d+/]+={0,2}$/;

/** @throws SchemaError `SCHEMA_INVALID` */
export function parseProtobuf({ text, dependencies }: SchemaSource): ParsedSchema {
  const newPool = (): Pool =>
    new Pool((path) => {
      const dependency = dependencies.get(path);
      return dependency === undefined ? null : parseFile(dependency, basePool);
    });
  // A descriptor's custom options can be decoded only after the files that define them are linked.
  const linkedPool = (): Pool => {
    const pool = newPool();
    pool.add(parseFile(text, basePool));
    return pool;
  };
  return guarded('SCHEMA_INVALID', '', () => new ProtobufSchema(newPool(), parseFile(text, linkedPool)));
}

/** @param optionsPool returns the pool that defines the custom options of a descriptor */
function parseFile(text: string, optionsPool: () => Pool): FileNode {
  if (!BASE64.test(text.trim())) return parseProtoText(text);
  const pool = optionsPool();
  const context = 'The schema is neither .proto text nor a valid base64 FileDescriptorProto: ';
  // The registry stores the text, so the text is what has to be valid.
  return guarded('SCHEMA_INVALID', context, () =>
    parseProtoText(printProto(fromDescriptor(Buffer.from(text, 'base64'), pool))),
  );
}

class ProtobufSchema implements ParsedSchema {
  readonly type = 'PROTOBUF';
  readonly name: string | null;
  readonly canonicalText: string;
  readonly #pool: Pool;
  readonly #file: LinkedFile;
  /** The file whose messages records use. */
  readonly #recordFile: LinkedFile;
  readonly #descriptor: Buffer;

  constructor(pool: Pool, node: FileNode) {
    this.canonicalText = printProto(node);
    this.#pool = pool;
    this.#file = pool.add(node);
    // Building the descriptor also validates the options and defaults.
    this.#descriptor = encodeMessage(toDescriptor(pool, this.#file));
    this.#recordFile = reexportedFile(pool, node) ?? this.#file;
    this.name = (this.#recordFile.messages[0] ?? this.#recordFile.enums[0])?.fullName ?? null;
  }

  normalizedText(): string {
    return guarded('SCHEMA_INVALID', '', () => printProto(normalize(this.#pool, this.#file)));
  }

  formattedText(format: string): string | null {
    const name = format.toLowerCase();
    if (name === 'serialized') return this.#descriptor.toString('base64');
    if (name === 'ignore_extensions') return printProto(this.#file.node, true);
    return name === 'default' ? this.canonicalText : null;
  }

  incompatibilitiesWith(writer: ParsedSchema): string[] {
    if (!(#file in writer)) return [`The writer schema is ${writer.type}, not PROTOBUF`];
    return incompatibilities(this.#file, writer.#file);
  }

  get messages(): SchemaMessages {
    const file = this.#recordFile;
    return {
      names: () =>
        withNested(file).flatMap((type) => ('kind' in type && !type.isMapEntry ? type.fullName : [])),
      nameOf: (payload, preferred) =>
        guarded(
          'VALUE_INVALID',
          'Invalid Protobuf record: ',
          () => identifyMessage(this.#pool, file, payload, preferred).type.fullName,
        ),
      bodyOf: (payload) => guarded('VALUE_INVALID', '', () => readMessageIndexes(payload).body),
    };
  }

  decode(payload: Buffer, { logicalTypes, messageName }: ValueOptions = {}): string {
    return guarded('VALUE_INVALID', 'Invalid Protobuf record: ', () => {
      const { type, body } = identifyMessage(this.#pool, this.#recordFile, payload, messageName);
      return decodeToJson(this.#pool, type, body, logicalTypes);
    });
  }

  encode(json: string, { messageName }: ValueOptions = {}): Buffer {
    return guarded('VALUE_INVALID', '', () => {
      const { type, indexes } = findMessage(this.#recordFile, messageName);
      const message = messageFromJson(this.#pool, type, parseJson(json, 'VALUE_INVALID'));
      return Buffer.concat([encodeMessageIndexes(indexes), encodeMessage(message)]);
    });
  }
}

/** As in Confluent Schema Registry, a schema that is only a public import stands for the imported file. */
function reexportedFile(pool: Pool, node: FileNode): LinkedFile | null {
  const [first] = node.imports;
  const declarations =
    node.messages.length + node.enums.length + node.services.length + node.extendBlocks.length;
  return declarations === 0 && node.imports.length === 1 && first?.kind === 'public'
    ? pool.load(first.path)
    : null;
}

/** protobufjs reports malformed input with plain errors. */
function guarded<T>(code: SchemaError['code'], context: string, action: () => T): T {
  try {
    return action();
  } catch (cause) {
    if (cause instanceof SchemaError && cause.code === code && context === '') throw cause;
    throw new SchemaError(code, context + (cause instanceof Error ? cause.message : String(cause)), {
      cause,
    });
  }
}
