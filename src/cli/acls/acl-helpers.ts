import {
  operationByName,
  OPERATION_NAMES,
  operationName,
  resourceTypeName,
} from '../../security/acl/acl-names.ts';
import { type AclBindingFilter, type AclBinding, AclPattern, describeAcls } from '../../client/admin/acls.ts';
import type { Admin } from '../../client/admin/admin.ts';
import { nearestName } from '../../base/nearest-name.ts';
import { type ConnectionFlags, UsageError } from '../command-options.ts';
import { type Cell, formatTable } from '../output/table.ts';

/**
 * Protocol codes of the ACL resource types by kind, the name used on the command line. Plural forms are also
 * accepted.
 */
const RESOURCE_TYPES: Readonly<Record<string, number>> = {
  topic: 2,
  group: 3,
  cluster: 4,
  transaction: 5,
  token: 6,
  user: 7,
};
const CLUSTER_KIND = 'cluster';
// The only name that Kafka accepts for the cluster resource.
const CLUSTER_RESOURCE_NAME = 'kafka-cluster';

/** Options that define or filter ACLs. */
export interface AclFlags extends ConnectionFlags {
  readonly user?: readonly string[];
  readonly operation?: readonly string[];
  readonly host?: readonly string[];
  readonly prefixed?: boolean;
  readonly allow?: boolean;
  readonly deny?: boolean;
  readonly dryRun?: boolean;
}

/**
 * Parses a resource kind and its names. For the cluster, which takes no name, returns Kafka's fixed resource
 * name.
 * @throws UsageError
 */
export function parseAclResources(
  kind: string,
  names: readonly string[],
): { readonly resourceType: number; readonly names: readonly string[] } {
  const name = Object.hasOwn(RESOURCE_TYPES, kind) ? kind : kind.replace(/s$/, '');
  const resourceType = Object.hasOwn(RESOURCE_TYPES, name) ? RESOURCE_TYPES[name] : undefined;
  if (resourceType === undefined) {
    const nearest = nearestName(kind, Object.keys(RESOURCE_TYPES));
    const suggestion = nearest === null ? '' : ` (did you mean ${nearest}?)`;
    throw new UsageError(
      `unknown resource type "${kind}"${suggestion}; expected one of ${Object.keys(RESOURCE_TYPES).join(', ')}`,
    );
  }
  if (name !== CLUSTER_KIND) return { resourceType, names };
  if (names.length > 0)
    throw new UsageError('the cluster resource does not take a name; omit the argument after "cluster"');
  return { resourceType, names: [CLUSTER_RESOURCE_NAME] };
}

/** Adds the `User:` prefix unless the name already includes a principal type. */
export function toPrincipal(user: string): string {
  return user.includes(':') ? user : `User:${user}`;
}

/**
 * Parses the values of `--operation`, which may be repeated or comma-separated.
 * @throws UsageError
 */
export function parseOperations(values: readonly string[]): number[] {
  return values
    .flatMap((text) => text.split(','))
    .map((text) => {
      const operation = operationByName(text.trim());
      if (operation !== null) return operation;
      const known = OPERATION_NAMES.map((name) => name.toLowerCase().replaceAll('_', '-'));
      const nearest = nearestName(text.toLowerCase(), known);
      const suggestion = nearest === null ? '' : ` (did you mean ${nearest}?)`;
      throw new UsageError(`invalid --operation "${text}"${suggestion}; expected one of ${known.join(', ')}`);
    });
}

/**
 * Builds one filter for each combination of resource name, principal, host and operation.
 * @throws UsageError
 */
export function buildAclFilters(
  kind: string | undefined,
  names: readonly string[],
  flags: AclFlags,
): AclBindingFilter[] {
  const resources = kind === undefined ? null : parseAclResources(kind, names);
  const base: AclBindingFilter = {
    ...(resources === null ? {} : { resourceType: resources.resourceType }),
    ...(flags.allow === true ? { permission: 'allow' } : {}),
    ...(flags.deny === true ? { permission: 'deny' } : {}),
    ...(flags.prefixed === true ? { patternType: AclPattern.PREFIXED } : {}),
  };
  const alternatives: readonly (readonly AclBindingFilter[])[] = [
    (resources?.names ?? []).map((resourceName) => ({ resourceName })),
    (flags.user ?? []).map((user) => ({ principal: toPrincipal(user) })),
    (flags.host ?? []).map((host) => ({ host })),
    parseOperations(flags.operation ?? []).map((operation) => ({ operation })),
  ];
  // Build the Cartesian product. An option that is not set does not restrict the filters.
  return alternatives
    .filter((choices) => choices.length > 0)
    .reduce<AclBindingFilter[]>(
      (filters, choices) => filters.flatMap((filter) => choices.map((choice) => ({ ...filter, ...choice }))),
      [base],
    );
}

/** Converts an ACL to the form used in table and JSON output. */
export function toAclOutput(acl: AclBinding) {
  const { resourceType, resourceName, patternType, principal, host, operation, permission } = acl;
  const [kind] = Object.entries(RESOURCE_TYPES).find(([, type]) => type === resourceType) ?? [];
  return {
    principal,
    permission,
    operation: operationName(operation).toLowerCase().replaceAll('_', '-'),
    kind: kind ?? resourceTypeName(resourceType).toLowerCase(),
    name: resourceName,
    prefixed: patternType === AclPattern.PREFIXED,
    host,
  };
}

/** Formats ACLs as a table sorted by principal, permission, operation and resource. */
export function formatAclTable(acls: readonly AclBinding[]): string[] {
  const rows = acls.map((acl): Cell[] => {
    const { principal, permission, operation, kind, name, prefixed, host } = toAclOutput(acl);
    return [principal, permission, operation, kind, prefixed ? `${name}…` : name, host];
  });
  rows.sort((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
  return formatTable(['PRINCIPAL', 'PERMISSION', 'OPERATION', 'KIND', 'NAME', 'HOST'], rows);
}

/** Returns the distinct ACLs that match any of the filters. */
export async function findAcls(
  admin: Admin,
  filters: readonly AclBindingFilter[],
  describe = describeAcls,
): Promise<AclBinding[]> {
  const matches = new Map<string, AclBinding>();
  for (const filter of filters)
    for (const acl of await describe(admin, filter)) matches.set(JSON.stringify(toAclOutput(acl)), acl);
  return [...matches.values()];
}
