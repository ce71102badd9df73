/**
 * Resolves `$ref` within a schema and its registered references. URIs are only names here: nothing is fetched
 * or read.
 */
import { SchemaError } from '../format.ts';
import { excerpt, type Json, type JsonObject } from '../json-tree.ts';
import { metaSchemasOf } from './meta-schemas.ts';
import type { Dialect, Draft, Scope } from './subschema.ts';

export interface Located {
  readonly json: Json;
  readonly scope: Scope;
}

/** Maximum length of a resolved `$id` or `$ref`. */
export const MAX_URI_LENGTH = 2_048;

/** The first draft of the keywords that draft 4 lacks. Earlier drafts ignore them. */
export const INTRODUCED: ReadonlyMap<string, Draft> = new Map([
  ...['const', 'contains', 'propertyNames'].map((keyword) => [keyword, 6] as const),
  ...['if', 'then', 'else'].map((keyword) => [keyword, 7] as const),
  ...[
    '$defs',
    '$dynamicRef',
    '$recursiveRef',
    'dependentRequired',
    'dependentSchemas',
    'maxContains',
    'minContains',
    'prefixItems',
    'unevaluatedItems',
    'unevaluatedProperties',
  ].map((keyword) => [keyword, 2019] as const),
]);

/** As in Confluent, a schema without `$schema` is in draft 7. */
const ROOT_SCOPE: Scope = { ...dialectOf(7), baseUri: 'schema://registry/' };
/**
 * For a schema without `$schema` that uses later keywords, as pydantic's do. This draft reads both forms of
 * tuples, so the schema keeps every constraint that it has in draft 7.
 */
const INFERRED_DIALECT: Dialect = { ...dialectOf(2019), assertsFormats: true };
const ANY_SCHEMA: Located = { json: new Map([['type', ['object', 'boolean']]]), scope: ROOT_SCOPE };
const META_SCHEMA_URI =
  /^https?:\/\/json-schema\.org\/(?:(draft-0[467]|draft\/2019-09|draft\/2020-12)\/)?(?:schema|(meta\/[\w-]+))#?$/;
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
  /**
   * For a stored schema that is invalid otherwise. It is read with the fewest checks that a registry may have
   * accepted it under: in the draft that it declares or else draft 7, and without consulting meta-schemas.
   */
  readonly isLax: boolean;
  readonly #byName = new Map<string, Located>();
  /** Documents, subschemas with an `$id`, and anchors. */
  readonly #byUri = new Map<string, Located>();
  readonly #scopes = new Map<Json, Scope>();
  /** By anchor and base URI. The empty anchor stands for `$recursiveAnchor`. */
  readonly #dynamicAnchors = new Map<string, Map<string, Located>>();
  readonly #metaSchemas = new Map<Draft, Located[]>();
  readonly #dependencies: ReadonlyMap<string, Json>;

  constructor(root: Json, dependencies: ReadonlyMap<string, Json>, isLax: boolean) {
    this.#dependencies = dependencies;
    this.isLax = isLax;
    this.root = this.#addDocument(root, ROOT_SCOPE);
    for (const [name, json] of dependencies) {
      const baseUri = resolveUri(name, this.root.scope.baseUri);
      this.#byName.set(name, this.#addDocument(json, { ...this.root.scope, baseUri }));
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
    const registered = this.#byUri.get(uri) ?? this.#byName.get(address);
    if (registered === undefined && this.isLax && META_SCHEMA_URI.test(uri))
      return fragment === '' ? ANY_SCHEMA : { json: true, scope };
    const resource = registered ?? this.#metaSchema(uri);
    if (resource === undefined) {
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
   * Resolves `$dynamicRef` or `$recursiveRef`. Returns candidates, by base URI, only if the target depends on
   * the path that leads to the reference.
   */
  resolveDynamic(ref: string, scope: Scope): { target: Located; candidates?: ReadonlyMap<string, Located> } {
    const target = this.resolve(ref, scope);
    const candidates = this.#dynamicAnchors.get(splitFragment(ref)[1]);
    if (candidates?.get(target.scope.baseUri)?.json !== target.json) return { target };
    const outermost = candidates.get(this.root.scope.baseUri);
    return outermost !== undefined || candidates.size === 1
      ? { target: outermost ?? target }
      : { target, candidates };
  }

  #metaSchema(uri: string): Located | undefined {
    const [match, name = 'draft-04', vocabulary] = META_SCHEMA_URI.exec(uri) ?? [];
    const draft = DRAFTS[name];
    if (match === undefined || draft === undefined) return undefined;
    const documents = this.#metaSchemas.getOrInsertComputed(draft, () =>
      metaSchemasOf(draft).map((json) => this.#addDocument(json, ROOT_SCOPE)),
    );
    return documents.find(({ scope }) => vocabulary === undefined || scope.baseUri.endsWith(vocabulary));
  }

  /** `$schema` names a draft, or a custom meta-schema among the references. */
  #declaredDialect(json: Json): Dialect | undefined {
    const uri = json instanceof Map ? json.get('$schema') : undefined;
    const custom = typeof uri === 'string' && !this.isLax ? this.#dependencies.get(uri) : undefined;
    const draft = declaredDraft(json) ?? declaredDraft(custom ?? null);
    if (draft === undefined) return undefined;
    const vocabularies = custom instanceof Map ? custom.get('$vocabulary') : undefined;
    if (!(vocabularies instanceof Map)) return dialectOf(draft);
    const has = (name: string): boolean => vocabularies.keys().some((key) => key.endsWith(`/vocab/${name}`));
    return { draft, assertsFormats: has('format-assertion'), hasValidation: has('validation') };
  }

  #addDocument(json: Json, outer: Scope): Located {
    const inferred = (): Dialect =>
      !this.isLax && outer.draft === 7 && usesLaterKeywords(json) ? INFERRED_DIALECT : outer;
    const scope = { ...(this.#declaredDialect(json) ?? inferred()), baseUri: outer.baseUri };
    const id = json instanceof Map ? idOf(json, scope.draft) : '';
    const baseUri = resolveUri(splitFragment(id)[0], scope.baseUri);
    // A reference may reuse the `$id` of another document; its own `#/...` must still point into itself.
    const isTaken = this.#byUri.has(baseUri);
    const own = { ...scope, baseUri: isTaken ? `${baseUri}?${this.#byName.size}` : baseUri };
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
    const scope = { ...(this.#declaredDialect(json) ?? parent), baseUri };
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
    const isRecursive =
      json.get('$recursiveAnchor') === true && this.#byUri.get(scope.baseUri)?.json === json;
    const dynamicAnchor = isRecursive ? '' : json.get('$dynamicAnchor');
    if (typeof dynamicAnchor === 'string')
      this.#dynamicAnchors.getOrInsert(dynamicAnchor, new Map()).getOrInsert(scope.baseUri, { json, scope });
    this.#index(childrenOf(json), scope);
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

function dialectOf(draft: Draft): Dialect {
  return { draft, assertsFormats: draft < 2019, hasValidation: true };
}

/** Returns the members that may be subschemas, or lists of them. */
function childrenOf(json: JsonObject): Json[] {
  return [...json].flatMap(([keyword, value]): Json[] => {
    if (DATA_KEYWORDS.has(keyword)) return [];
    return NAME_KEYWORDS.has(keyword) && value instanceof Map ? [...value.values()] : [value];
  });
}

function usesLaterKeywords(json: Json): boolean {
  if (!(json instanceof Map)) return Array.isArray(json) && json.some(usesLaterKeywords);
  return json.keys().some((key) => INTRODUCED.get(key) === 2019) || usesLaterKeywords(childrenOf(json));
}

function declaredDraft(json: Json): Draft | undefined {
  const uri = json instanceof Map ? json.get('$schema') : undefined;
  const match = typeof uri === 'string' ? META_SCHEMA_URI.exec(uri) : null;
  return match === null || match[2] !== undefined ? undefined : DRAFTS[match[1] ?? 'draft-04'];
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
