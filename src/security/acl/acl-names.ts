/** ACL operation names as printed by Kafka's tools, indexed by protocol code. */
const OPERATIONS: readonly string[] = [
  'UNKNOWN',
  'ANY',
  'ALL',
  'READ',
  'WRITE',
  'CREATE',
  'DELETE',
  'ALTER',
  'DESCRIBE',
  'CLUSTER_ACTION',
  'DESCRIBE_CONFIGS',
  'ALTER_CONFIGS',
  'IDEMPOTENT_WRITE',
  'CREATE_TOKENS',
  'DESCRIBE_TOKENS',
  'TWO_PHASE_COMMIT',
];
const RESOURCE_TYPES: readonly string[] = [
  'UNKNOWN',
  'ANY',
  'TOPIC',
  'GROUP',
  'CLUSTER',
  'TRANSACTIONAL_ID',
  'DELEGATION_TOKEN',
  'USER',
];

/** The code of `ANY`, which is used only in filters. The operations that an ACL can name follow it. */
const ANY = 1;

/** Returns an operation's name, such as `DESCRIBE_CONFIGS`, or its code if it is unknown. */
export function operationName(operation: number): string {
  return OPERATIONS[operation] ?? String(operation);
}

/**
 * Looks up one of `OPERATION_NAMES`, ignoring case, `-` and `_`. Returns null for any other name.
 */
export function operationByName(name: string): number | null {
  const withoutSeparators = (text: string): string => text.toUpperCase().replaceAll(/[-_]/g, '');
  const operation = OPERATIONS.findIndex((known) => withoutSeparators(known) === withoutSeparators(name));
  return operation > ANY ? operation : null;
}

/** The operations that an ACL can allow or deny. */
export const OPERATION_NAMES: readonly string[] = OPERATIONS.slice(ANY + 1);

/** Returns a resource type's name, such as `TRANSACTIONAL_ID`, or its code if it is unknown. */
export function resourceTypeName(resourceType: number): string {
  return RESOURCE_TYPES[resourceType] ?? String(resourceType);
}

/** The inverse of `resourceTypeName`. Returns null for `ANY` and for an unknown name. */
export function resourceTypeByName(name: string): number | null {
  const resourceType = RESOURCE_TYPES.indexOf(name);
  return resourceType > ANY ? resourceType : null;
}
