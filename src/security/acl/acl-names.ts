/** Codes of access rights in the protocol (formats §30), as Kafka's tools write them; by their numbers. */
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

/** "Any", the first of the codes that can be asked for. */
const ANY = 1;

/** The name of an operation, such as `DESCRIBE_CONFIGS`; its number where it has none. */
export function operationName(operation: number): string {
  return OPERATIONS[operation] ?? String(operation);
}

/** The operation of that name, in whatever case and with `-` for `_`; null if there is none. */
export function operationByName(name: string): number | null {
  const operation = OPERATIONS.indexOf(name.toUpperCase().replaceAll('-', '_'));
  return operation > ANY ? operation : null;
}

/** Names of what can be allowed and denied. */
export const OPERATION_NAMES: readonly string[] = OPERATIONS.slice(ANY + 1);

/** The name of a type of resources, such as `TRANSACTIONAL_ID`; its number where it has none. */
export function resourceTypeName(resourceType: number): string {
  return RESOURCE_TYPES[resourceType] ?? String(resourceType);
}
