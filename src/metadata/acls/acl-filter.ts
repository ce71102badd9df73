import { type Acl, PatternType, WILDCARD } from './acl-index.ts';

/** Filter code that matches any resource type, operation or permission type. */
export const ANY = 1;
/** The highest valid protocol code of each kind. */
export const MAX_RESOURCE_TYPE = 7;
export const MAX_OPERATION = 15;
export const MAX_PERMISSION = 3;
const MAX_PATTERN_TYPE = PatternType.PREFIXED;

/** Selects ACLs. A null string field matches any value. */
export interface AclFilter {
  readonly resourceTypeFilter: number;
  readonly resourceNameFilter: string | null;
  readonly patternTypeFilter: number;
  readonly principalFilter: string | null;
  readonly hostFilter: string | null;
  readonly operation: number;
  readonly permissionType: number;
}

export function matchesAcl(filter: AclFilter, acl: Omit<Acl, 'id'>): boolean {
  return (
    matchesCode(filter.resourceTypeFilter, acl.resourceType) &&
    matchesPattern(filter, acl) &&
    (filter.principalFilter ?? acl.principal) === acl.principal &&
    (filter.hostFilter ?? acl.host) === acl.host &&
    matchesCode(filter.operation, acl.operation) &&
    matchesCode(filter.permissionType, acl.permissionType)
  );
}

/**
 * Returns an error message if the filter contains an unknown code, or null. The messages are the ones that
 * Kafka's `AclControlManager` returns.
 */
export function validateAclFilter(filter: AclFilter): string | null {
  const { resourceTypeFilter, patternTypeFilter, operation, permissionType } = filter;
  const isPatternValid =
    isKnown(resourceTypeFilter, MAX_RESOURCE_TYPE) && isKnown(patternTypeFilter, MAX_PATTERN_TYPE);
  if (!isPatternValid) return 'Unknown patternFilter.';
  const isEntryValid = isKnown(operation, MAX_OPERATION) && isKnown(permissionType, MAX_PERMISSION);
  return isEntryValid ? null : 'Unknown entryFilter.';
}

function isKnown(code: number, max: number): boolean {
  return code >= ANY && code <= max;
}

function matchesCode(filterCode: number, value: number): boolean {
  return filterCode === ANY || filterCode === value;
}

/**
 * `MATCH` selects every pattern that applies to the named resource. Other pattern types compare names
 * exactly.
 */
function matchesPattern(
  { patternTypeFilter, resourceNameFilter: name }: AclFilter,
  { patternType, resourceName }: Omit<Acl, 'id'>,
): boolean {
  const isMatchFilter = patternTypeFilter === PatternType.MATCH;
  if (!isMatchFilter && !matchesCode(patternTypeFilter, patternType)) return false;
  if (name === null) return true;
  if (!isMatchFilter) return name === resourceName;
  return patternType === PatternType.PREFIXED
    ? name.startsWith(resourceName)
    : name === resourceName || resourceName === WILDCARD;
}
