/**
 * Prints a syntax tree in the layout of Confluent Schema Registry, blank lines and statement order included.
 */
import { isUtf8 } from 'node:buffer';
import { MAX_SCHEMA_BYTES } from '../../format.ts';
import {
  type Declarations,
  type EnumNode,
  type ExtendNode,
  type FieldNode,
  type FileNode,
  IMPORT_KINDS,
  invalidSchema,
  isEdition,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  type MessageNode,
  type MethodMessage,
  type MethodNode,
  type NumberRange,
  type OptionNode,
  type OptionValue,
  type Reserved,
  type Visibility,
} from './ast.ts';
import { octalEscape } from './tokens.ts';

const ESCAPES = new Map([
  ['\x07', '\\a'],
  ['\b', '\\b'],
  ['\f', '\\f'],
  ['\n', '\\n'],
  ['\r', '\\r'],
  ['\t', '\\t'],
  ['\v', '\\v'],
  ['\\', '\\\\'],
  ["'", "\\'"],
  ['"', '\\"'],
]);

interface PrintOptions {
  /** Omits extensions, extension ranges, and custom options other than Confluent's. */
  readonly ignoreExtensions?: boolean;
  /** Keeps the default JSON names that the source declares. */
  readonly keepJsonNames?: boolean;
}

/** @throws SchemaError if the text would be too long to be parsed again */
export function printProto(file: FileNode, options: PrintOptions = {}): string {
  return new Printer(file, options).print();
}

/** Escapes every byte that is not printable ASCII, as the default of a `bytes` field in a descriptor does. */
export function escapeBytes(bytes: Buffer): string {
  return bytes.toString('latin1').replace(/[^ -~]|["'\\]/g, (char) => {
    return ('\n\r\t"\'\\'.includes(char) ? ESCAPES.get(char) : undefined) ?? octalEscape(char.charCodeAt(0));
  });
}

function quote(value: Buffer | string): string {
  if (typeof value !== 'string' && !isUtf8(value)) return `"${escapeBytes(value)}"`;
  const escaped = value
    .toString()
    .replace(/[^ -~\x80-\uffff]|["'\\]/g, (char) => ESCAPES.get(char) ?? octalEscape(char.charCodeAt(0)));
  return `"${escaped}"`;
}

class Printer {
  readonly #file: FileNode;
  readonly #ignoreExtensions: boolean;
  readonly #keepJsonNames: boolean;
  readonly #chunks: string[] = [];
  #sizeBytes = 0;
  #indent = '';
  #isAtLineStart = true;

  constructor(file: FileNode, { ignoreExtensions = false, keepJsonNames = false }: PrintOptions) {
    this.#file = file;
    this.#ignoreExtensions = ignoreExtensions;
    this.#keepJsonNames = keepJsonNames;
  }

  print(): string {
    const file = this.#file;
    if (file.syntax !== null) this.#line(`${isEdition(file) ? 'edition' : 'syntax'} = "${file.syntax}";`);
    if (file.packageName !== '') this.#line(`package ${file.packageName};`);
    const imports = IMPORT_KINDS.flatMap((kind) => file.imports.filter((node) => node.kind === kind));
    this.#section(imports, ({ kind, path }) => {
      this.#line(`import ${kind === 'plain' ? '' : `${kind} `}${quote(path)};`);
    });
    this.#optionSection(file.options);
    this.#types(file);
    this.#extendSection(file.extendBlocks);
    this.#section(file.services, (service) => {
      this.#block(`service ${service.name}`, () => {
        this.#optionSection(service.options);
        this.#section(service.methods, (method) => this.#method(method));
      });
    });
    // A file without statements would not parse again.
    return this.#chunks.length === 0 ? 'syntax = "proto2";\n' : this.#chunks.join('');
  }

  #types({ messages, enums }: Declarations): void {
    if (messages.length + enums.length > 0) this.#line('');
    for (const message of messages) this.#message(header('message', message), message);
    for (const node of enums) this.#enum(node);
  }

  #message(head: string, message: MessageNode): void {
    this.#block(head, () => {
      this.#section(message.reserved, (reserved) => this.#reserved(reserved, MAX_FIELD_NUMBER));
      this.#optionSection(message.options);
      const fields = message.fields.filter((field) => field.group === null);
      this.#fieldSection(fields);
      this.#section(message.oneofs, (oneof) => {
        this.#block(`oneof ${oneof.name}`, () => {
          this.#optionSection(oneof.options);
          this.#fieldSection(oneof.fields);
        });
      });
      this.#fieldSection(message.fields.filter((field) => field.group !== null));
      this.#section(this.#ignoreExtensions ? [] : message.extensionRanges, ({ ranges, options }) => {
        this.#write(`extensions ${ranges.map((range) => rangeText(range, MAX_FIELD_NUMBER)).join(', ')}`);
        this.#optionList(options);
        this.#line(';');
      });
      this.#extendSection(message.extendBlocks);
      this.#types(message);
    });
  }

  #extendSection(blocks: readonly ExtendNode[]): void {
    this.#section(this.#ignoreExtensions ? [] : blocks, ({ extendee, fields }) => {
      this.#block(`extend ${extendee}`, () => this.#fieldSection(fields));
    });
  }

  #fieldSection(fields: readonly FieldNode[]): void {
    this.#section(fields, (field) => {
      const { label, mapKeyType, defaultValue, group } = field;
      const jsonName = this.#keepJsonNames ? field.declaredJsonName : field.jsonName;
      const type = mapKeyType === null ? field.type : `map<${mapKeyType}, ${field.type}>`;
      const declaration = group === null ? `${type} ${field.name}` : `group ${group.name}`;
      this.#write(`${label === null ? '' : `${label} `}${declaration} = ${field.number}`);
      const options = [...field.options];
      if (defaultValue !== null) options.push({ path: ['default'], value: defaultValue });
      if (jsonName !== null) {
        options.push({ path: ['json_name'], value: { kind: 'string', bytes: Buffer.from(jsonName) } });
      }
      this.#optionList(options);
      if (group === null) this.#line(';');
      else this.#message('', group);
    });
  }

  #enum(node: EnumNode): void {
    this.#block(header('enum', node), () => {
      this.#line('');
      for (const reserved of node.reserved) this.#reserved(reserved, MAX_ENUM_NUMBER);
      for (const option of this.#visible(node.options)) this.#optionStatement(option);
      for (const value of node.values) {
        this.#write(`${value.name} = ${value.number}`);
        this.#optionList(value.options);
        this.#line(';');
      }
    });
  }

  #reserved(reserved: Reserved, max: number): void {
    const items = reserved.map((item) => {
      if (typeof item !== 'string') return rangeText(item, max);
      return isEdition(this.#file) ? item : quote(item);
    });
    this.#line(`reserved ${items.join(', ')};`);
  }

  #method({ name, request, response, options }: MethodNode): void {
    this.#write(`rpc ${name} (${methodMessageText(request)}) returns (${methodMessageText(response)})`);
    if (this.#visible(options).length > 0) {
      this.#write(' {');
      this.#indented(() => this.#optionSection(options));
      this.#write('}');
    }
    this.#line(';');
  }

  #visible(options: readonly OptionNode[]): readonly OptionNode[] {
    if (!this.#ignoreExtensions) return options;
    return options.filter(({ path }) => !path[0].startsWith('(') || path[0].startsWith('(confluent.'));
  }

  #optionSection(options: readonly OptionNode[]): void {
    this.#section(this.#visible(options), (option) => this.#optionStatement(option));
  }

  #optionStatement(option: OptionNode): void {
    this.#write('option ');
    this.#option(option);
    this.#line(';');
  }

  #optionList(all: readonly OptionNode[]): void {
    const options = this.#visible(all);
    const [first] = options;
    if (first === undefined) return;
    this.#write(' [');
    if (options.length === 1) this.#option(first);
    else this.#commaSeparated(options, (option) => this.#option(option));
    this.#write(']');
  }

  #option({ path, value }: OptionNode): void {
    this.#write(`${path.join('.')} = `);
    this.#value(value);
  }

  #value(value: OptionValue): void {
    if (value.kind === 'string') this.#write(quote(value.bytes));
    else if (value.kind === 'literal') this.#write(value.text);
    else if (value.kind === 'list') {
      this.#write('[');
      this.#commaSeparated(value.items, (item) => this.#value(item));
      this.#write(']');
    } else {
      this.#write('{');
      this.#commaSeparated([...value.entries], ([key, item]) => {
        this.#write(`${key}: `);
        this.#value(item);
      });
      this.#write('}');
    }
  }

  #commaSeparated<T>(items: readonly T[], print: (item: T) => void): void {
    this.#line('');
    this.#indented(() => {
      for (const [index, item] of items.entries()) {
        print(item);
        this.#line(index < items.length - 1 ? ',' : '');
      }
    });
  }

  /** The line break ends the line of an opening brace, or else becomes a blank line. */
  #section<T>(items: readonly T[], print: (item: T) => void): void {
    if (items.length > 0) this.#line('');
    for (const item of items) print(item);
  }

  #block(head: string, body: () => void): void {
    this.#write(`${head} {`);
    this.#indented(body);
    this.#line('}');
  }

  #indented(body: () => void): void {
    const outer = this.#indent;
    this.#indent += '  ';
    body();
    this.#indent = outer;
  }

  #line(text: string): void {
    // Confluent indents blank lines by the depth of the enclosing block, not that of its statements.
    if (text === '' && this.#isAtLineStart) this.#append(`${this.#indent.slice(2)}\n`);
    else this.#write(`${text}\n`);
    this.#isAtLineStart = true;
  }

  #write(text: string): void {
    this.#append(this.#isAtLineStart ? this.#indent + text : text);
    this.#isAtLineStart = false;
  }

  #append(text: string): void {
    this.#sizeBytes += Buffer.byteLength(text);
    if (this.#sizeBytes > MAX_SCHEMA_BYTES) {
      throw invalidSchema(`The formatted schema has more than ${MAX_SCHEMA_BYTES} bytes`);
    }
    this.#chunks.push(text);
  }
}

function header(keyword: string, node: { readonly name: string; readonly visibility: Visibility }): string {
  return `${node.visibility === null ? '' : `${node.visibility} `}${keyword} ${node.name}`;
}

function rangeText({ first, last }: NumberRange, max: number): string {
  return first === last ? String(first) : `${first} to ${last === max ? 'max' : last}`;
}

function methodMessageText({ type, isStream }: MethodMessage): string {
  return isStream ? `stream ${type}` : type;
}
