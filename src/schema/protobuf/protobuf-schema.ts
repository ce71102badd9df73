/**
 * Protobuf schemas. `.proto` text or a descriptor becomes a syntax tree (syntax/), which is linked with its
 * imports into types (pool.ts). Those yield descriptors (descriptor/) and convert records to JSON (codec/).
 */
import {
  attempt,
  orThrow,
  type ParsedSchema,
  SchemaError,
  type SchemaMessages,
  type SchemaSource,
  type ValueOptions,
} from '../format.ts';
import { parseJson } from '../json-tree.ts';
import { BUILT_IN_PATHS } from './built-ins.ts';
import { messageFromJson } from './codec/from-json.ts';
import {
  encodeMessageIndexes,
  findMessage,
  identifyMessage,
  readMessageIndexes,
} from './codec/message-indexes.ts';
import { sampleOf } from './codec/sample.ts';
import { decodeToJson } from './codec/to-json.ts';
import { encodeMessage } from './codec/wire.ts';
import { incompatibilities } from './compatibility.ts';
import { decodeDescriptor, fromDescriptor, isDescriptor } from './descriptor/from-descriptor.ts';
import { toDescriptor } from './descriptor/to-descriptor.ts';
import { normalize } from './normalize.ts';
import { basePool, Pool } from './pool.ts';
import type { FileNode } from './syntax/ast.ts';
import { parseProtoText } from './syntax/parser.ts';
import { printProto } from './syntax/printer.ts';
import { type LinkedFile, withNested } from './types.ts';

interface Linked {
  readonly pool: Pool;
  readonly file: LinkedFile;
  /** The file whose messages records use. */
  readonly recordFile: LinkedFile;
}

/**
 * @param isStored accepts what Confluent accepts, and any other well-formed text with a `defect`. References
 * are always parsed that way.
 * @throws SchemaError `SCHEMA_INVALID`
 */
export function parseProtobuf({ text, dependencies }: SchemaSource, isStored = false): ParsedSchema {
  const link = (node: FileNode): Linked | SchemaError => {
    const linked = attempt(() => linkFile(node, dependencies, []));
    if (!isStored) return orThrow(linked);
    if (!(linked instanceof SchemaError)) return linked;
    // Confluent resolves types in all references and built-in files, even if they are not imported.
    return attempt(() => linkFile(node, dependencies, [...BUILT_IN_PATHS, ...dependencies.keys()]));
  };
  // A descriptor's custom options can be decoded only after the files that define them are linked.
  const optionsPool = (): Pool => {
    const linked = link(parseFile(text, basePool, isStored));
    return linked instanceof SchemaError ? basePool() : linked.pool;
  };
  return guarded('SCHEMA_INVALID', '', () => {
    const node = parseFile(text, optionsPool, isStored);
    return new ProtobufSchema(node, link(node));
  });
}

/** @param optionsPool returns the pool that defines the custom options of a descriptor */
function parseFile(text: string, optionsPool: () => Pool, isLenient: boolean): FileNode {
  if (!isDescriptor(text)) return parseProtoText(text, isLenient);
  const pool = optionsPool();
  const context = 'The schema is neither .proto text nor a valid base64 FileDescriptorProto: ';
  // The registry stores the text, so the text is what has to be valid.
  return guarded('SCHEMA_INVALID', context, () =>
    parseProtoText(printProto(fromDescriptor(decodeDescriptor(text, pool))), isLenient),
  );
}

function linkFile(node: FileNode, dependencies: SchemaSource['dependencies'], preloaded: string[]): Linked {
  const pool = new Pool((path) => {
    const dependency = dependencies.get(path);
    return dependency === undefined ? null : parseFile(dependency, basePool, true);
  });
  for (const path of preloaded) pool.load(path);
  const file = pool.add(node);
  // Building the descriptor validates the options and defaults.
  if (!node.isLenient) toDescriptor(pool, file);
  return { pool, file, recordFile: reexportedFile(pool, node) ?? file };
}

class ProtobufSchema implements ParsedSchema {
  readonly type = 'PROTOBUF';
  readonly name: string | null;
  readonly canonicalText: string;
  readonly defect: string | null;
  readonly #node: FileNode;
  readonly #linked: Linked | SchemaError;

  constructor(node: FileNode, linked: Linked | SchemaError) {
    const recordFile = linked instanceof SchemaError ? null : linked.recordFile;
    this.name = (recordFile?.messages[0] ?? recordFile?.enums[0])?.fullName ?? null;
    this.canonicalText = printProto(node);
    this.defect = linked instanceof SchemaError ? linked.message : null;
    this.#node = node;
    this.#linked = linked;
  }

  get #pool(): Pool {
    return orThrow(this.#linked).pool;
  }

  get #file(): LinkedFile {
    return orThrow(this.#linked).file;
  }

  get #recordFile(): LinkedFile {
    return orThrow(this.#linked).recordFile;
  }

  normalizedText(): string {
    return guarded('SCHEMA_INVALID', '', () => printProto(normalize(this.#pool, this.#file)));
  }

  textWithJsonNames(isNormalized: boolean): string {
    return guarded('SCHEMA_INVALID', '', () =>
      isNormalized
        ? printProto(normalize(this.#pool, this.#file, true))
        : printProto(this.#node, { keepJsonNames: true }),
    );
  }

  formattedText(format: string): string | null {
    const name = format.toLowerCase();
    if (name === 'serialized') return encodeMessage(toDescriptor(this.#pool, this.#file)).toString('base64');
    if (name === 'ignore_extensions') return printProto(this.#node, { ignoreExtensions: true });
    return name === 'default' ? this.canonicalText : null;
  }

  incompatibilitiesWith(writer: ParsedSchema): string[] {
    if (!(#file in writer)) return [`The writer schema is ${writer.type}, not PROTOBUF`];
    return incompatibilities(this.#file, writer.#file);
  }

  get messages(): SchemaMessages {
    return {
      names: () =>
        withNested(this.#recordFile).flatMap((type) =>
          'kind' in type && !type.isMapEntry ? type.fullName : [],
        ),
      nameOf: (payload, preferred) =>
        guarded(
          'VALUE_INVALID',
          'Invalid Protobuf record: ',
          () => identifyMessage(this.#pool, this.#recordFile, payload, preferred).type.fullName,
        ),
      bodyOf: (payload) => guarded('VALUE_INVALID', '', () => readMessageIndexes(payload).body),
    };
  }

  sample(messageName?: string): string {
    return sampleOf(findMessage(this.#recordFile, messageName).type);
  }

  decode(payload: Buffer, options: ValueOptions = {}): string {
    return guarded('VALUE_INVALID', 'Invalid Protobuf record: ', () => {
      const { type, body } = identifyMessage(this.#pool, this.#recordFile, payload, options.messageName);
      return decodeToJson(this.#pool, type, body, options);
    });
  }

  encode(json: string, { messageName }: ValueOptions = {}): Buffer {
    return guarded('VALUE_INVALID', '', () => {
      const { type, indexes } = findMessage(this.#recordFile, messageName);
      const tree = parseJson(json, 'VALUE_INVALID', { uniqueKeys: true });
      const message = messageFromJson(this.#pool, type, tree);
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
