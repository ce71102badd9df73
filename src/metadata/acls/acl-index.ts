import { PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { TableRecord } from '../record-table.ts';
import { NameTree } from './name-tree.ts';

/** An access control entry, which either allows or denies an operation. */
export type Acl = TableRecord<'AccessControlEntryRecord'>['value'];

/** Protocol codes for resource pattern types. */
export const PatternType = { ANY: 1, MATCH: 2, LITERAL: 3, PREFIXED: 4 } as const;

/** A literal pattern with this name matches every resource of its type. */
export const WILDCARD = '*';

/** Number of ACLs with a given resource name, across all principals. */
interface EntryCounts {
  readonly literal: number;
  readonly prefixed: number;
}

/**
 * Immutable index of ACLs by principal and resource. Updates share unchanged structure, and the cost of a
 * lookup is proportional to the length of the resource name.
 */
export class AclIndex {
  static readonly EMPTY = new AclIndex(PersistentMap.empty(), PersistentMap.empty());

  /** ACLs by `principalKey`, then by pattern name. */
  readonly #byPrincipal: PersistentMap<string, NameTree<readonly Acl[]>>;
  /** ACL counts by resource type, then by pattern name. */
  readonly #counts: PersistentMap<number, NameTree<EntryCounts>>;

  private constructor(
    byPrincipal: PersistentMap<string, NameTree<readonly Acl[]>>,
    counts: PersistentMap<number, NameTree<EntryCounts>>,
  ) {
    this.#byPrincipal = byPrincipal;
    this.#counts = counts;
  }

  /** Returns a copy with `acl` added. It must not already be in the index. */
  with(acl: Acl): AclIndex {
    return this.#update(acl, (acls) => [...acls, acl], 1);
  }

  /** Returns a copy with `acl` removed. It must be in the index. */
  without(acl: Acl): AclIndex {
    return this.#update(acl, (acls) => acls.filter(({ id }) => id !== acl.id), -1);
  }

  /** Calls `visit` for each of the principal's ACLs whose pattern matches the resource. */
  visit(resourceType: number, principal: string, resourceName: string, visit: (acl: Acl) => void): void {
    const tree = this.#byPrincipal.get(principalKey(resourceType, principal));
    if (tree === undefined) return;
    tree.visitPrefixes(resourceName, (acls, isExact) => {
      for (const acl of acls) if (isExact || acl.patternType === PatternType.PREFIXED) visit(acl);
    });
    // If the resource is itself named `*`, the wildcard ACLs were already visited above.
    if (resourceName === WILDCARD) return;
    for (const acl of tree.get(WILDCARD) ?? []) if (acl.patternType === PatternType.LITERAL) visit(acl);
  }

  /** Yields the principal's ACLs for a resource type. */
  *of(resourceType: number, principal: string): IterableIterator<Acl> {
    const tree = this.#byPrincipal.get(principalKey(resourceType, principal));
    if (tree !== undefined) for (const acls of tree.values()) yield* acls;
  }

  /** Whether any ACL, for any principal, matches the resource. */
  hasAclsFor(resourceType: number, resourceName: string): boolean {
    const tree = this.#counts.get(resourceType);
    if (tree === undefined) return false;
    let found = (tree.get(WILDCARD)?.literal ?? 0) > 0;
    tree.visitPrefixes(resourceName, ({ literal, prefixed }, isExact) => {
      found ||= prefixed > 0 || (isExact && literal > 0);
    });
    return found;
  }

  /** Whether an equivalent ACL exists, ignoring ids. */
  has(acl: Omit<Acl, 'id'>): boolean {
    const acls =
      this.#byPrincipal.get(principalKey(acl.resourceType, acl.principal))?.get(acl.resourceName) ?? [];
    return acls.some(
      ({ patternType, host, operation, permissionType }) =>
        patternType === acl.patternType &&
        host === acl.host &&
        operation === acl.operation &&
        permissionType === acl.permissionType,
    );
  }

  #update(acl: Acl, change: (acls: readonly Acl[]) => readonly Acl[], countDelta: number): AclIndex {
    const { resourceType, resourceName, patternType, principal } = acl;
    const key = principalKey(resourceType, principal);
    const byPrincipal = (this.#byPrincipal.get(key) ?? NameTree.empty<readonly Acl[]>()).with(
      resourceName,
      (acls) => {
        const changed = change(acls ?? []);
        return changed.length === 0 ? null : changed;
      },
    );
    const isPrefix = patternType === PatternType.PREFIXED;
    const counts = (this.#counts.get(resourceType) ?? NameTree.empty<EntryCounts>()).with(
      resourceName,
      (before) => {
        const literal = (before?.literal ?? 0) + (isPrefix ? 0 : countDelta);
        const prefixed = (before?.prefixed ?? 0) + (isPrefix ? countDelta : 0);
        return literal + prefixed === 0 ? null : { literal, prefixed };
      },
    );
    return new AclIndex(
      byPrincipal.isEmpty ? this.#byPrincipal.delete(key) : this.#byPrincipal.set(key, byPrincipal),
      counts.isEmpty ? this.#counts.delete(resourceType) : this.#counts.set(resourceType, counts),
    );
  }
}

function principalKey(resourceType: number, principal: string): string {
  return `${resourceType}:${principal}`;
}
