/** The symbol table and Protobuf's rules for resolving names. */
import { invalidSchema } from './syntax/ast.ts';
import { MAX_NAME_LENGTH } from './syntax/tokens.ts';
import type { EnumType, Field, LinkedFile, MessageType, Scope } from './types.ts';

export function rootScope(): Scope {
  return { fullName: '', parent: null, children: null, file: null, definition: null };
}

/**
 * A lenient file may repeat a name. The returned scope is then not among its parent's children.
 * @param file null to declare a package, which may exist already
 */
export function declare(parent: Scope, name: string, file: LinkedFile | null): Scope {
  const fullName = parent.fullName === '' ? name : `${parent.fullName}.${name}`;
  const existing = parent.children?.get(name);
  if (existing !== undefined && file?.node.isLenient !== true) {
    if (file === null && existing.file === null) return existing;
    const where = existing.file === null || existing.file === file ? '' : ` in "${existing.file.path}"`;
    throw invalidSchema(`${fullName} is already defined${where}`);
  }
  if (fullName.length > MAX_NAME_LENGTH) {
    throw invalidSchema(`The full name of ${name} is longer than ${MAX_NAME_LENGTH} characters`);
  }
  const scope: Scope = { fullName, parent, children: null, file, definition: null };
  parent.children ??= new Map();
  if (existing === undefined) parent.children.set(name, scope);
  return scope;
}

/** In a lenient file, a type hides an imported type or another kind of element with the same name. */
export function declareType(parent: Scope, name: string, file: LinkedFile): Scope {
  const existing = parent.children?.get(name);
  if (existing?.file === null || (existing?.file === file && existing.definition !== null))
    throw invalidSchema(`${existing.fullName} is already defined`);
  const scope = declare(parent, name, file);
  parent.children?.set(name, scope);
  return scope;
}

export function descend(scope: Scope, parts: readonly string[]): Scope | undefined {
  let current: Scope | undefined = scope;
  for (const part of parts) current = current?.children?.get(part);
  return current;
}

/** Resolves a type name that occurs in `scope` of `file`. */
export function resolveType(name: string, scope: Scope, file: LinkedFile): MessageType | EnumType {
  let hidden: { readonly path: string; readonly type: MessageType | EnumType } | null = null;
  for (const { definition, file: owner } of candidates(name, scope)) {
    if (definition === null || definition.kind === 'field' || owner === null) continue;
    if (file.visible.has(owner)) return definition;
    hidden ??= { path: owner.path, type: definition };
  }
  if (hidden !== null && file.node.isLenient) return hidden.type;
  const where = scope.fullName === '' ? '' : ` in ${scope.fullName}`;
  const problem = hidden === null ? 'not defined' : `defined in "${hidden.path}", which is not imported`;
  throw invalidSchema(`Type ${name}${where} is ${problem}`);
}

export function resolveMessage(name: string, scope: Scope, file: LinkedFile): MessageType {
  const type = resolveType(name, scope, file);
  if (type.kind !== 'message') throw invalidSchema(`${type.fullName} is not a message`);
  return type;
}

export function resolveExtension(name: string, scope: Scope): Field | null {
  for (const { definition } of candidates(name, scope)) if (definition?.kind === 'field') return definition;
  return null;
}

/** Lists what a name could refer to, from the innermost scope outwards. */
function* candidates(name: string, scope: Scope): Generator<Scope> {
  const isQualified = name.startsWith('.');
  const parts = name.slice(isQualified ? 1 : 0).split('.');
  for (let outer: Scope | null = scope; outer !== null; outer = outer.parent) {
    if ((isQualified && outer.parent !== null) || outer.children?.has(parts[0] ?? '') !== true) continue;
    const found = descend(outer, parts);
    if (found !== undefined) yield found;
  }
}
