/**
 * Resolves `$ref` within a schema and its registered references. URIs are only names here: nothing is fetched
 * or read.
 */
import { SchemaError } from '../format.ts';
import { excerpt, type Json, type JsonObject } from '../json-tree.ts';

export type Draft = 4 | 6 | 7 | 2019 | 2020;

export interface Scope {
  readonly draft: Draft;
  /** An absolute URI without a fragment. */
  readonly baseUri: string;
}

export interface Located {
  readonly json: Json;
  readonly scope: Scope;
}

/** Maximum length of a resolved `$id` or `$ref`. */
export const MAX_URI_LENGTH = 2_048;

const ROOT_SCOPE: Scope = { draft: 7, baseUri: 'schema://registry/' };
const META_SCHEMA_URI =
  /^https?:\/\/json-schema\.org\/(?:(draft-0[467]|draft\/2019-09|draft\/2020-12)\/)?schema#?$/;
const DRAFTS: Readonly<Record<string, Draft>> = {
  'draft-04': 4,
  'draft-06': 6,
  'draft-07': 7,
  'draft/2019-09': 2019,
  'draft/2020-12': 2020,
};
/** The keywords whose values are data, in which `$id` means nothing. */
const DATA_KEYWORDS = new Set(['enum', 'const', 'default', 'examples']);
/** The keywords whose keys are names, not keywords. */
const NAME_KEYWORDS = new Set([
  'properties',
  'patternProperties',
  'definitions',
  '$defs',
  'dependencies',
  'dependentSchemas',
]);

export class Documents {
  readonly root: Located;
  readonly #byName = new Map<string, Located>();
  /** Documents, subschemas with an `$id`, and anchors. */
  readonly #byUri = new Map<string, Located>();
  readonly #scopes = new Map<Json, Scope>();
  /** Stands for a meta-schema, which Confluent lets a schema reference without registering it. */
  readonly #anySchema: Located = { json: new Map([['type', ['object', 'boolean']]]), scope: ROOT_SCOPE };

  constructor(root: Json, dependencies: ReadonlyMap<string, Json>) {
    this.root = this.#addDocument(root, ROOT_SCOPE);
    for (const [name, json] of dependencies) {
      const baseUri = resolveUri(name, this.root.scope.baseUri);
      this.#byName.set(name, this.#addDocument(json, { draft: this.root.scope.draft, baseUri }));
    }
  }

  /** The scope of a subschema, which differs from its parent's if it has an `$id`. */
  locate(json: Json, parent: Scope): Located {
    return { json, scope: this.#scopes.get(json) ?? parent };
  }

  /** @throws SchemaError `SCHEMA_INVALID` */
  resolve(ref: string, scope: Scope): Located {
    const [address, fragment] = splitFragment(ref);
    const uri = resolveUri(address, scope.baseUri);
    const resource = this.#byUri.get(uri) ?? this.#byName.get(address);
    if (resource === undefined) {
      if (META_SCHEMA_URI.test(uri)) return fragment === '' ? this.#anySchema : { json: true, scope };
      throw invalid(
        `$ref ${excerpt(ref)} is not among the schema's references; URLs and files are never read`,
      );
    }
    const target =
      fragment === '' || fragment.startsWith('/')
        ? this.#follow(resource, fragment)
        : this.#byUri.get(`${resource.scope.baseUri}#${fragment}`);
    if (target === undefined) throw invalid(`$ref ${excerpt(ref)} points to nothing`);
    return target;
  }

  /**
   * Resolves `$dynamicRef` or `$recursiveRef`. Of the dynamic scope, only the outermost schema is considered,
   * so that the target does not depend on the path that leads to the reference.
   */
  resolveDynamic(ref: string, scope: Scope): Located {
    const target = this.resolve(ref, scope);
    const anchor = splitFragment(ref)[1];
    const outermost = anchor === '' ? this.root : this.#byUri.get(`${this.root.scope.baseUri}#${anchor}`);
    const isDynamic = ({ json }: Located): boolean =>
      json instanceof Map && (json.get('$dynamicAnchor') === anchor || json.get('$recursiveAnchor') === true);
    return outermost !== undefined && isDynamic(target) && isDynamic(outermost) ? outermost : target;
  }

  #addDocument(json: Json, outer: Scope): Located {
    const scope = { draft: declaredDraft(json) ?? outer.draft, baseUri: outer.baseUri };
    const id = json instanceof Map ? idOf(json, scope.draft) : '';
    const baseUri = resolveUri(splitFragment(id)[0], scope.baseUri);
    // A reference may reuse the `$id` of another document; its own `#/...` must still point into itself.
    const isTaken = this.#byUri.has(baseUri);
    const own = { draft: scope.draft, baseUri: isTaken ? `${baseUri}?${this.#byName.size}` : baseUri };
    const document = { json, scope: own };
    this.#register(scope.baseUri, document);
    this.#register(own.baseUri, document);
    if (json instanceof Map) this.#indexMembers(json, own);
    return document;
  }

  #index(json: Json, parent: Scope): void {
    if (Array.isArray(json)) for (const item of json) this.#index(item, parent);
    if (!(json instanceof Map)) return;
    const isOverridden = parent.draft < 2019 && json.has('$ref');
    const [address] = splitFragment(isOverridden ? '' : idOf(json, parent.draft));
    const baseUri = resolveUri(address, parent.baseUri);
    // Generators often give subschemas a meaningless or repeated `$id`. The first use of a URI owns it.
    if (this.#byUri.has(baseUri)) return this.#indexMembers(json, parent);
    const scope = { draft: declaredDraft(json) ?? parent.draft, baseUri };
    this.#register(baseUri, { json, scope });
    this.#indexMembers(json, scope);
  }

  #indexMembers(json: JsonObject, scope: Scope): void {
    this.#scopes.set(json, scope);
    const anchors = [
      splitFragment(idOf(json, scope.draft))[1],
      json.get('$anchor'),
      json.get('$dynamicAnchor'),
    ];
    for (const anchor of anchors) {
      if (typeof anchor === 'string' && anchor !== '')
        this.#register(`${scope.baseUri}#${anchor}`, { json, scope });
    }
    for (const [keyword, value] of json) {
      if (DATA_KEYWORDS.has(keyword)) continue;
      this.#index(NAME_KEYWORDS.has(keyword) && value instanceof Map ? [...value.values()] : value, scope);
    }
  }

  #register(uri: string, located: Located): void {
    if (!this.#byUri.has(uri)) this.#byUri.set(uri, located);
  }

  #follow(resource: Located, pointer: string): Located | undefined {
    // Confluent lets `#/$defs/x` point to an entry of `definitions`.
    return (
      this.#walk(resource, pointer) ?? this.#walk(resource, pointer.replace(/^\/\$defs\//, '/definitions/'))
    );
  }

  #walk(resource: Located, pointer: string): Located | undefined {
    let current = resource;
    for (const token of pointer.split('/').slice(1)) {
      const key = token.replaceAll('~1', '/').replaceAll('~0', '~');
      const { json, scope } = current;
      const child = json instanceof Map ? json.get(key) : Array.isArray(json) ? json[Number(key)] : undefined;
      if (child === undefined) return undefined;
      current = this.locate(child, scope);
    }
    return current;
  }
}

function declaredDraft(json: Json): Draft | undefined {
  const uri = json instanceof Map ? json.get('$schema') : undefined;
  const match = typeof uri === 'string' ? META_SCHEMA_URI.exec(uri) : null;
  return match === null ? undefined : DRAFTS[match[1] ?? 'draft-04'];
}

function idOf(json: JsonObject, draft: Draft): string {
  const id = json.get(draft === 4 ? 'id' : '$id');
  return typeof id === 'string' ? id : '';
}

function splitFragment(ref: string): [address: string, fragment: string] {
  const hash = ref.indexOf('#');
  if (hash < 0) return [ref, ''];
  try {
    return [ref.slice(0, hash), decodeURIComponent(ref.slice(hash + 1))];
  } catch {
    return [ref.slice(0, hash), ref.slice(hash + 1)];
  }
}

function resolveUri(address: string, baseUri: string): string {
  if (address === '') return baseUri;
  // Nothing resolves against an opaque base such as a URN.
  const url = URL.parse(address, baseUri) ?? URL.parse(address, ROOT_SCOPE.baseUri);
  const [uri] = splitFragment(url?.href ?? address);
  if (uri.length > MAX_URI_LENGTH)
    throw invalid(`${excerpt(uri)} is longer than ${MAX_URI_LENGTH} characters`);
  return uri;
}

function invalid(message: string): SchemaError {
  return new SchemaError('SCHEMA_INVALID', message);
}
