/** Expands the options of `kafka-acls` to resource patterns and ACLs. */
import { type AclBinding, AclPattern } from '../../client/admin/acls.ts';
import { operationName, resourceTypeName } from '../../security/acl/acl-names.ts';
import { AclOperation, RESOURCE_OPERATIONS } from '../../security/authorizer.ts';
import { parseAclResources, parseOperations } from '../acls/acl-helpers.ts';
import { parseChoice, UsageError } from '../command-options.ts';

export interface AclOptions {
  readonly topic?: readonly string[];
  readonly group?: readonly string[];
  readonly cluster?: boolean;
  readonly transactionalId?: readonly string[];
  readonly delegationToken?: readonly string[];
  readonly userPrincipal?: readonly string[];
  readonly resourcePatternType?: string;
  readonly allowPrincipal?: readonly string[];
  readonly allowHost?: readonly string[];
  readonly denyPrincipal?: readonly string[];
  readonly denyHost?: readonly string[];
  readonly operation?: readonly string[];
  readonly producer?: boolean;
  readonly consumer?: boolean;
  readonly idempotent?: boolean;
}

type ResourcePattern = Pick<AclBinding, 'resourceType' | 'resourceName' | 'patternType'>;

/** The option that names the resources of each kind. The cluster has no name. */
const NAME_OPTIONS = {
  topic: 'topic',
  group: 'group',
  transaction: 'transactionalId',
  token: 'delegationToken',
  user: 'userPrincipal',
} as const;
type ResourceKind = keyof typeof NAME_OPTIONS | 'cluster';

/** The operations that each shorthand option stands for. */
const ROLES = [
  ['producer', 'topic', 'write,describe,create'],
  ['producer', 'transaction', 'write,describe'],
  ['idempotent', 'cluster', 'idempotent-write'],
  ['consumer', 'topic', 'read,describe'],
  ['consumer', 'group', 'read'],
] as const;

/** @throws UsageError */
export function parseResourcePatterns(options: AclOptions): ResourcePattern[] {
  const kinds = Object.keys(NAME_OPTIONS) as ResourceKind[];
  // Kafka disregards --cluster with any other pattern type.
  if (options.cluster === true && patternTypeOf(options) === AclPattern.LITERAL) kinds.push('cluster');
  return kinds.flatMap((kind) => patternsOf(kind, options));
}

/**
 * Returns the distinct ACLs. There is at least one.
 * @throws UsageError
 */
export function parseAcls(options: AclOptions): AclBinding[] {
  const subjects = (['allow', 'deny'] as const).flatMap((permission) =>
    (options[`${permission}Principal`] ?? []).flatMap((principal) =>
      (options[`${permission}Host`] ?? ['*']).map((host) => ({
        permission,
        principal: parsePrincipal(principal),
        host: host.trim(),
      })),
    ),
  );
  if (subjects.length === 0) throw new UsageError('specify --allow-principal or --deny-principal');
  const acls = parseGrants(options).flatMap((grant) => subjects.map((subject) => ({ ...grant, ...subject })));
  if (acls.length === 0) throw new UsageError('specify a resource, such as --topic, --group or --cluster');
  for (const acl of acls) checkOperation(acl);
  return [...new Map(acls.map((acl) => [JSON.stringify(acl), acl])).values()];
}

/** @throws UsageError */
export function parsePrincipal(text: string): string {
  if (text.includes(':')) return text.trim();
  throw new UsageError(`invalid principal "${text}": expected TYPE:NAME, such as User:${text}`);
}

/** The cluster would store an ACL that never applies. */
function checkOperation({ resourceType, operation }: AclBinding): void {
  const supported = [AclOperation.ALL, ...(RESOURCE_OPERATIONS[resourceType] ?? [])];
  if (supported.includes(operation)) return;
  throw new UsageError(
    `a ${resourceTypeName(resourceType)} resource supports only the operations ${supported.map(operationName).join(', ')}`,
  );
}

function parseGrants(options: AclOptions): (ResourcePattern & { readonly operation: number })[] {
  const combine = (patterns: readonly ResourcePattern[], operations: readonly string[]) =>
    patterns.flatMap((pattern) =>
      parseOperations(operations).map((operation) => ({ ...pattern, operation })),
    );
  const roles = ROLES.filter(([role]) => options[role] === true);
  if (roles.length === 0) return combine(parseResourcePatterns(options), options.operation ?? ['all']);
  if (options.idempotent === true && options.producer !== true)
    throw new UsageError('--idempotent requires --producer');
  if ((options.operation ?? options.denyPrincipal ?? options.denyHost) !== undefined)
    throw new UsageError(
      '--producer and --consumer cannot be combined with --operation or the --deny options',
    );
  if (options.topic === undefined || (options.consumer === true && options.group === undefined))
    throw new UsageError('--producer requires --topic, and --consumer requires --topic and --group');
  if (options.producer !== true && (options.cluster ?? options.transactionalId) !== undefined)
    throw new UsageError('--consumer cannot be combined with --cluster or --transactional-id');
  return roles.flatMap(([, kind, operations]) => combine(patternsOf(kind, options), [operations]));
}

function patternsOf(kind: ResourceKind, options: AclOptions): ResourcePattern[] {
  const isCluster = kind === 'cluster';
  const { resourceType, names } = parseAclResources(
    kind,
    isCluster ? [] : (options[NAME_OPTIONS[kind]] ?? []),
  );
  const patternType = isCluster ? AclPattern.LITERAL : patternTypeOf(options);
  return names.map((name) => ({ resourceType, resourceName: name.trim(), patternType }));
}

function patternTypeOf({ resourcePatternType = 'literal' }: AclOptions): number {
  return parseChoice('--resource-pattern-type', resourcePatternType.toUpperCase(), AclPattern);
}
