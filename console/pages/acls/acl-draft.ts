/** Turns the fields of the dialog that creates ACLs into bindings. */
import type {
  Acl,
  AclOperation,
  AclResourceType,
  ClientConfigQuery,
} from '../../../src/gateway/api/acls/model.ts';

/** The only name that Kafka accepts for the cluster resource. */
const CLUSTER_NAME = 'kafka-cluster';

/** The operations that Kafka checks on each type of resource. */
export const OPERATIONS: Readonly<Record<AclResourceType, readonly AclOperation[]>> = {
  TOPIC: [
    'READ',
    'WRITE',
    'CREATE',
    'DELETE',
    'ALTER',
    'DESCRIBE',
    'DESCRIBE_CONFIGS',
    'ALTER_CONFIGS',
    'ALL',
  ],
  GROUP: ['READ', 'DELETE', 'DESCRIBE', 'DESCRIBE_CONFIGS', 'ALTER_CONFIGS', 'ALL'],
  CLUSTER: [
    'CREATE',
    'ALTER',
    'DESCRIBE',
    'DESCRIBE_CONFIGS',
    'ALTER_CONFIGS',
    'CLUSTER_ACTION',
    'IDEMPOTENT_WRITE',
    'ALL',
  ],
  TRANSACTIONAL_ID: ['WRITE', 'DESCRIBE', 'TWO_PHASE_COMMIT', 'ALL'],
  DELEGATION_TOKEN: ['DESCRIBE', 'ALL'],
  USER: ['CREATE_TOKENS', 'DESCRIBE_TOKENS', 'ALL'],
};
export const RESOURCE_TYPES = Object.keys(OPERATIONS) as readonly AclResourceType[];

export interface ResourcePattern {
  readonly resourceName: string;
  readonly patternType: Acl['patternType'];
}

export interface AclDraft {
  readonly preset: 'producer' | 'consumer' | 'custom';
  readonly principal: string;
  readonly host: string;
  readonly topic: ResourcePattern;
  readonly group: ResourcePattern;
  readonly transactionalId: ResourcePattern;
  /** The remaining fields apply only to `custom`. */
  readonly permission: Acl['permission'];
  readonly resourceType: AclResourceType;
  readonly resource: ResourcePattern;
  readonly operations: readonly AclOperation[];
}

export function emptyDraft(principal: string): AclDraft {
  const unnamed: ResourcePattern = { resourceName: '', patternType: 'LITERAL' };
  return {
    preset: 'producer',
    principal,
    host: '*',
    topic: unnamed,
    group: unnamed,
    transactionalId: unnamed,
    permission: 'ALLOW',
    resourceType: 'TOPIC',
    resource: unnamed,
    operations: [],
  };
}

/** The presets match `--producer` and `--consumer` of `kafka-acls.sh`. Unnamed resources are skipped. */
export function aclsOf(draft: AclDraft): Acl[] {
  if (draft.principal.trim() === '') return [];
  const entry = {
    principal: toPrincipal(draft.principal),
    host: draft.host.trim() || '*',
    permission: draft.preset === 'custom' ? draft.permission : 'ALLOW',
  };
  const grant = (
    resourceType: AclResourceType,
    pattern: ResourcePattern,
    operations: readonly AclOperation[],
  ): Acl[] => {
    const resourceName = pattern.resourceName.trim();
    if (resourceName === '') return [];
    return operations.map((operation) => ({ ...entry, ...pattern, resourceType, resourceName, operation }));
  };
  if (draft.preset === 'producer')
    return [
      ...grant('TOPIC', draft.topic, ['WRITE', 'DESCRIBE', 'CREATE']),
      ...grant('TRANSACTIONAL_ID', draft.transactionalId, ['WRITE', 'DESCRIBE']),
    ];
  if (draft.preset === 'consumer')
    return [...grant('TOPIC', draft.topic, ['READ', 'DESCRIBE']), ...grant('GROUP', draft.group, ['READ'])];
  const { resourceType, resource, operations } = draft;
  return grant(
    resourceType,
    resourceType === 'CLUSTER' ? { resourceName: CLUSTER_NAME, patternType: 'LITERAL' } : resource,
    OPERATIONS[resourceType].filter((operation) => operations.includes(operation)),
  );
}

/** The client that the ACLs grant access to, or null if they grant none to a user. */
export function granteeOf(acls: readonly Acl[]): ClientConfigQuery | null {
  const [first] = acls;
  if (first?.permission !== 'ALLOW' || !first.principal.startsWith('User:')) return null;
  const nameOf = (type: AclResourceType): string | undefined => {
    const acl = acls.find(({ resourceType }) => resourceType === type);
    if (acl?.patternType === 'PREFIXED') return `${acl.resourceName}<NAME>`;
    return acl?.resourceName === '*' ? '<NAME>' : acl?.resourceName;
  };
  return {
    principal: first.principal,
    groupId: nameOf('GROUP'),
    transactionalId: nameOf('TRANSACTIONAL_ID'),
  };
}

/** Adds the `User:` prefix unless the name already includes a principal type. */
export function toPrincipal(name: string): string {
  return name.includes(':') ? name.trim() : `User:${name.trim()}`;
}
