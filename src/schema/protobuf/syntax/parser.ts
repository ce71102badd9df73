/** Parses `.proto` text in proto2, proto3 and editions syntax. */
import { MAX_SCHEMA_DEPTH } from '../../format.ts';
import {
  type Declarations,
  defaultJsonName,
  EDITIONS,
  type EnumNode,
  type ExtendNode,
  emptyFile,
  emptyMessage,
  type FieldNode,
  type FileNode,
  isEdition,
  type Label,
  MAX_ENUM_NUMBER,
  MAX_FIELD_NUMBER,
  type MessageNode,
  type MethodMessage,
  type MethodNode,
  type NumberRange,
  type OneofNode,
  type OptionNode,
  type OptionValue,
  plainField,
  type Reserved,
  type ServiceNode,
  type Visibility,
} from './ast.ts';
import { parseOptionList, parseOptionStatement } from './parse-options.ts';
import { Tokens } from './tokens.ts';

/** @throws SchemaError `SCHEMA_INVALID` */
export function parseProtoText(text: string, isLenient = false): FileNode {
  return new Parser(new Tokens(text, isLenient)).parse();
}

class Parser {
  readonly #tokens: Tokens;
  readonly #file: FileNode;
  #depth = 0;

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
    this.#file = emptyFile(tokens.isLenient);
  }

  parse(): FileNode {
    const tokens = this.#tokens;
    const file = this.#file;
    if (tokens.isAtEnd) throw tokens.syntaxError('the schema is empty');
    if (tokens.accept('syntax')) file.syntax = this.#syntax(['proto2', 'proto3']);
    else if (tokens.accept('edition')) file.syntax = this.#syntax(EDITIONS);
    while (!tokens.isAtEnd) {
      if (tokens.accept('package')) this.#package();
      else if (tokens.accept('import')) {
        const kind = tokens.acceptOneOf(['public', 'weak', 'option']) ?? 'plain';
        file.imports.push({ kind, path: tokens.string().toString() });
        tokens.expect(';');
      } else if (tokens.accept('service')) file.services.push(this.#service());
      else if (!tokens.accept(';') && !this.#declaration(file)) throw tokens.unexpected('a declaration');
    }
    return file;
  }

  #syntax(supported: readonly string[]): string {
    const tokens = this.#tokens;
    tokens.expect('=');
    const syntax = tokens.string().toString();
    if (!supported.includes(syntax)) throw tokens.syntaxError(`expected "${supported.join('" or "')}"`);
    tokens.expect(';');
    return syntax;
  }

  #package(): void {
    const tokens = this.#tokens;
    if (this.#file.packageName !== '') throw tokens.syntaxError('the schema has more than one package');
    if (tokens.peek().startsWith('.')) throw tokens.unexpected('a package name');
    this.#file.packageName = tokens.typeName();
    if (this.#file.packageName.split('.').length > MAX_SCHEMA_DEPTH) {
      throw tokens.syntaxError(`the package is nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    tokens.expect(';');
  }

  /** Returns false if the next statement is not an option, message, enum or `extend` block. */
  #declaration(parent: Declarations): boolean {
    const tokens = this.#tokens;
    const hasVisibility = Number(this.#file.syntax) >= 2024 && ['message', 'enum'].includes(tokens.peek(1));
    const visibility = hasVisibility ? tokens.acceptOneOf(['export', 'local']) : null;
    if (tokens.accept('option')) parent.options.push(parseOptionStatement(tokens));
    else if (tokens.accept('message')) parent.messages.push(this.#message(tokens.identifier(), visibility));
    else if (tokens.accept('enum')) parent.enums.push(this.#enum(visibility));
    else if (tokens.accept('extend')) parent.extendBlocks.push(this.#extend());
    else return false;
    return true;
  }

  #block(statement: () => void): void {
    const tokens = this.#tokens;
    tokens.expect('{');
    while (!tokens.accept('}')) {
      if (tokens.isAtEnd) throw tokens.unexpected("'}'");
      if (!tokens.accept(';')) statement();
    }
  }

  #message(name: string, visibility: Visibility): MessageNode {
    const tokens = this.#tokens;
    if (++this.#depth > MAX_SCHEMA_DEPTH) {
      throw tokens.syntaxError(`messages are nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    const message = emptyMessage(name, visibility);
    this.#block(() => {
      if (this.#declaration(message)) return;
      if (tokens.accept('oneof')) message.oneofs.push(this.#oneof());
      else if (tokens.accept('reserved')) message.reserved.push(this.#reserved(MAX_FIELD_NUMBER));
      else if (tokens.accept('extensions')) {
        const ranges = this.#list(() => this.#range(MAX_FIELD_NUMBER));
        message.extensionRanges.push({ ranges, options: parseOptionList(tokens) });
        tokens.expect(';');
      } else message.fields.push(this.#isAtMap() ? this.#mapField() : this.#field(this.#label()));
    });
    this.#depth--;
    return message;
  }

  #label(): Label | null {
    const tokens = this.#tokens;
    const syntax = this.#file.syntax ?? 'proto2';
    const label = tokens.acceptOneOf(['optional', 'required', 'repeated']);
    if (syntax === 'proto2') {
      if (label === null) throw tokens.unexpected("'optional', 'required' or 'repeated'");
    } else if (label === 'required' || (label === 'optional' && syntax !== 'proto3')) {
      throw tokens.syntaxError(`'${label}' is not allowed in ${syntax === 'proto3' ? syntax : 'editions'}`);
    }
    return label;
  }

  #isAtMap(): boolean {
    return this.#tokens.peek() === 'map' && this.#tokens.peek(1) === '<';
  }

  #mapField(): FieldNode {
    const tokens = this.#tokens;
    tokens.expect('map');
    tokens.expect('<');
    const mapKeyType = tokens.identifier();
    tokens.expect(',');
    const type = tokens.typeName();
    tokens.expect('>');
    const field = this.#fieldTail(null, type);
    tokens.expect(';');
    return { ...field, mapKeyType };
  }

  #field(label: Label | null): FieldNode {
    const tokens = this.#tokens;
    if (this.#isAtMap())
      throw tokens.syntaxError('a map cannot have a label, be in a oneof or be an extension');
    const field = this.#fieldTail(label, tokens.typeName());
    if (field.type !== 'group' || tokens.peek() !== '{') {
      tokens.expect(';');
      return field;
    }
    if ((this.#file.syntax ?? 'proto2') !== 'proto2')
      throw tokens.syntaxError('groups are allowed only in proto2');
    if (!/^[A-Z]/.test(field.name)) throw tokens.syntaxError('a group name must start with a capital letter');
    const group = this.#message(field.name, null);
    return { ...field, type: field.name, name: field.name.toLowerCase(), group };
  }

  /** Parses `name = number [options]`. */
  #fieldTail(label: Label | null, type: string): FieldNode {
    const tokens = this.#tokens;
    const name = tokens.identifier();
    tokens.expect('=');
    const field = plainField(label, type, name, tokens.integer());
    const special = new Map<string, OptionValue>();
    for (const option of parseOptionList(tokens)) {
      const key = option.path.join('.');
      if (special.has(key)) throw tokens.syntaxError(`option ${key} is set twice`);
      if (key === 'default' || key === 'json_name') special.set(key, option.value);
      else field.options.push(option);
    }
    const json = special.get('json_name');
    if (json !== undefined && json.kind !== 'string') throw tokens.syntaxError('json_name must be a string');
    // Some clients' descriptors spell out every JSON name. They must match the same version as the others.
    const jsonName = json?.bytes.toString() ?? null;
    const isDefault = jsonName === defaultJsonName(type === 'group' ? name.toLowerCase() : name);
    return {
      ...field,
      jsonName: isDefault ? null : jsonName,
      declaredJsonName: jsonName,
      defaultValue: special.get('default') ?? null,
    };
  }

  #oneof(): OneofNode {
    const tokens = this.#tokens;
    const oneof: OneofNode = { name: tokens.identifier(), fields: [], options: [] };
    this.#block(() => {
      if (tokens.accept('option')) oneof.options.push(parseOptionStatement(tokens));
      else if (tokens.acceptOneOf(['optional', 'required', 'repeated']) === null) {
        oneof.fields.push(this.#field(null));
      } else throw tokens.syntaxError('a field in a oneof cannot have a label');
    });
    if (oneof.fields.length === 0 && !tokens.isLenient)
      throw tokens.syntaxError(`oneof ${oneof.name} has no fields`);
    return oneof;
  }

  #extend(): ExtendNode {
    const block: ExtendNode = { extendee: this.#tokens.typeName(), fields: [] };
    this.#block(() => block.fields.push(this.#field(this.#label())));
    return block;
  }

  #reserved(max: number): Reserved {
    const tokens = this.#tokens;
    const reserved = this.#list((): NumberRange | string => {
      if (isEdition(this.#file)) return /^[-\d]/.test(tokens.peek()) ? this.#range(max) : tokens.identifier();
      return tokens.isAtString ? tokens.string().toString() : this.#range(max);
    });
    tokens.expect(';');
    return reserved;
  }

  #range(max: number): NumberRange {
    const tokens = this.#tokens;
    const first = tokens.integer();
    if (!tokens.accept('to')) return { first, last: first };
    return { first, last: tokens.accept('max') ? max : tokens.integer() };
  }

  #list<T>(item: () => T): T[] {
    const items = [item()];
    while (this.#tokens.accept(',')) items.push(item());
    return items;
  }

  #enum(visibility: Visibility): EnumNode {
    const tokens = this.#tokens;
    const node: EnumNode = { name: tokens.identifier(), visibility, values: [], reserved: [], options: [] };
    this.#block(() => {
      const keyword = tokens.peek(1) === '=' ? null : tokens.acceptOneOf(['option', 'reserved']);
      if (keyword === 'option') node.options.push(parseOptionStatement(tokens));
      else if (keyword === 'reserved') node.reserved.push(this.#reserved(MAX_ENUM_NUMBER));
      else {
        const name = tokens.identifier();
        tokens.expect('=');
        node.values.push({ name, number: tokens.integer(), options: parseOptionList(tokens) });
        tokens.expect(';');
      }
    });
    return node;
  }

  #service(): ServiceNode {
    const tokens = this.#tokens;
    const service: ServiceNode = { name: tokens.identifier(), methods: [], options: [] };
    this.#block(() => {
      if (tokens.accept('option')) service.options.push(parseOptionStatement(tokens));
      else service.methods.push(this.#method());
    });
    return service;
  }

  #method(): MethodNode {
    const tokens = this.#tokens;
    tokens.expect('rpc');
    const name = tokens.identifier();
    const request = this.#methodMessage();
    tokens.expect('returns');
    const response = this.#methodMessage();
    const options: OptionNode[] = [];
    if (!tokens.accept(';')) {
      this.#block(() => {
        tokens.expect('option');
        options.push(parseOptionStatement(tokens));
      });
    }
    return { name, request, response, options };
  }

  #methodMessage(): MethodMessage {
    const tokens = this.#tokens;
    tokens.expect('(');
    const isStream = tokens.peek(1) !== ')' && tokens.accept('stream');
    const type = tokens.typeName();
    tokens.expect(')');
    return { type, isStream };
  }
}
