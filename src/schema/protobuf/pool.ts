/** A schema's linked files. Imports resolve to its references and to built-in files, and to nothing else. */
import { assert } from '../../base/assert.ts';
import { MAX_SCHEMA_DEPTH, SchemaError } from '../format.ts';
import { builtInFile, META_PATH } from './built-ins.ts';
import { link } from './linker.ts';
import { descend, rootScope } from './scopes.ts';
import { type FileNode, invalidSchema } from './syntax/ast.ts';
import { type Field, type LinkedFile, type MessageType, withNested } from './types.ts';
import { validate } from './validation.ts';

/** These files only define options for code generators, and clients never register them as references. */
const LANGUAGE_FEATURES_PATH = /^google\/protobuf\/\w+_features\.proto$/;

let cachedBasePool: Pool | undefined;

/** Returns the immutable pool that has descriptor.proto and Confluent's options. */
export function basePool(): Pool {
  if (cachedBasePool === undefined) {
    cachedBasePool = new Pool(() => null);
    cachedBasePool.load(META_PATH);
  }
  return cachedBasePool;
}

/** Returns a message of descriptor.proto, such as `FieldOptions`. */
export function descriptorType(name: string): MessageType {
  const type = basePool().message(`google.protobuf.${name}`);
  assert(type !== null, `descriptor.proto defines ${name}`);
  return type;
}

export class Pool {
  readonly root = rootScope();
  readonly #reference: (path: string) => FileNode | null;
  readonly #files = new Map<string, LinkedFile>();
  readonly #loading = new Set<string>();
  /** By the full name of the extended message, and then by number. */
  readonly #extensions = new Map<string, Map<number, Field>>();

  /** @param reference parses the reference with the given name, if there is one */
  constructor(reference: (path: string) => FileNode | null) {
    this.#reference = reference;
  }

  /** Links and validates a file and its imports. */
  add(node: FileNode, path = ''): LinkedFile {
    const imports = node.imports.map(({ path: imported }) => {
      const file = this.load(imported);
      if (file !== null || node.isLenient || LANGUAGE_FEATURES_PATH.test(imported)) return file;
      throw invalidSchema(`Import "${imported}" is neither a reference nor a built-in file`);
    });
    return inFile(path, () => {
      const file = link(path, node, imports, this.root);
      validate(file);
      for (const container of withNested(file)) {
        for (const field of container.extensions) this.#addExtension(field, node.isLenient);
      }
      return file;
    });
  }

  /** Returns null if the path is neither a reference nor a built-in file. */
  load(path: string): LinkedFile | null {
    const loaded = this.#files.get(path);
    if (loaded !== undefined) return loaded;
    if (this.#loading.has(path)) throw invalidSchema(`"${path}" imports itself, directly or indirectly`);
    if (this.#loading.size >= MAX_SCHEMA_DEPTH) {
      throw invalidSchema(`Imports are nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    const node = inFile(path, () => this.#reference(path)) ?? builtInFile(path);
    if (node === null) return null;
    this.#loading.add(path);
    const file = this.add(node, path);
    this.#loading.delete(path);
    this.#files.set(path, file);
    return file;
  }

  message(fullName: string): MessageType | null {
    const definition = descend(this.root, fullName.split('.'))?.definition;
    return definition?.kind === 'message' ? definition : null;
  }

  /** Finds a field or extension. Confluent's options are known even if they are not imported. */
  field(type: MessageType, number: number): Field | undefined {
    const field = type.fields.get(number) ?? this.#extensions.get(type.fullName)?.get(number);
    if (field !== undefined || type.node.extensionRanges.length === 0) return field;
    return basePool().#extensions.get(type.fullName)?.get(number);
  }

  #addExtension(field: Field, isLenient: boolean): void {
    const extendee = field.extendee?.fullName ?? '';
    const byNumber = this.#extensions.get(extendee) ?? new Map<number, Field>();
    const other = byNumber.get(field.number);
    if (other !== undefined) {
      if (isLenient) return;
      throw invalidSchema(
        `${field.fullName} reuses the extension number ${field.number} of ${other.fullName}`,
      );
    }
    this.#extensions.set(extendee, byNumber.set(field.number, field));
  }
}

/** Names the imported file in errors. */
function inFile<T>(path: string, action: () => T): T {
  try {
    return action();
  } catch (error) {
    if (path === '' || !(error instanceof SchemaError)) throw error;
    throw invalidSchema(`In "${path}": ${error.message}`);
  }
}
