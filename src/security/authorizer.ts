/** Protocol codes of the ACL operations. */
export const AclOperation = {
  ALL: 2,
  READ: 3,
  WRITE: 4,
  CREATE: 5,
  DELETE: 6,
  ALTER: 7,
  DESCRIBE: 8,
  CLUSTER_ACTION: 9,
  DESCRIBE_CONFIGS: 10,
  ALTER_CONFIGS: 11,
  IDEMPOTENT_WRITE: 12,
  CREATE_TOKENS: 13,
  DESCRIBE_TOKENS: 14,
  TWO_PHASE_COMMIT: 15,
} as const;

/** Maps an operation to the operations that imply it when they are allowed. */
export const IMPLIED_BY: ReadonlyMap<number, ReadonlySet<number>> = new Map<number, ReadonlySet<number>>([
  [
    AclOperation.DESCRIBE,
    new Set([AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER]),
  ],
  [AclOperation.DESCRIBE_CONFIGS, new Set([AclOperation.ALTER_CONFIGS])],
]);

/** Protocol codes of the ACL resource types. */
export const ResourceType = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;

/** The name of the only resource of type `CLUSTER`. */
export const CLUSTER_RESOURCE = 'kafka-cluster';

/** The part of a request's context that identifies the client. */
export interface Requester {
  /** Empty if the client sent none. */
  readonly clientId: string;
  /** Used only for the audit log. */
  readonly apiKey?: number;
  readonly connection: {
    /** For example `User:ANONYMOUS`. */
    readonly principal: string;
    readonly peerHost: string;
    /** The listener name. */
    readonly listener: string;
  };
}

/** Makes access control decisions. Handlers call it before touching a resource, so it must be synchronous. */
export interface Authorizer {
  /** False if no authorizer is configured and everything is allowed. */
  readonly isConfigured: boolean;
  /** True until the ACLs have been loaded. Until then, only super users are allowed. */
  readonly isLoading: boolean;
  /**
   * Whether the principal may perform `operation` on the resource. Denials and allowed administrative
   * operations are written to the audit log.
   */
  authorize(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean;
  /**
   * Like `authorize`, but without auditing. Use it to filter a response or to try alternative permissions. A
   * caller that goes on to make a change must also call `authorize` so that the change is audited.
   */
  permits(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean;
  /** Whether the principal may perform `operation` on at least one resource of the type. */
  permitsAny(requester: Requester, operation: number, resourceType: number): boolean;
  /** Returns the allowed operations as a bit field, where bit n represents operation n. */
  authorizedOperations(requester: Requester, resourceType: number, resourceName: string): number;
}

/** The operations that apply to each resource type. */
export const RESOURCE_OPERATIONS: Readonly<Record<number, readonly number[]>> = {
  [ResourceType.TOPIC]: [
    AclOperation.READ,
    AclOperation.WRITE,
    AclOperation.CREATE,
    AclOperation.DELETE,
    AclOperation.ALTER,
    AclOperation.DESCRIBE,
    AclOperation.DESCRIBE_CONFIGS,
    AclOperation.ALTER_CONFIGS,
  ],
  [ResourceType.GROUP]: [
    AclOperation.READ,
    AclOperation.DELETE,
    AclOperation.DESCRIBE,
    AclOperation.DESCRIBE_CONFIGS,
    AclOperation.ALTER_CONFIGS,
  ],
  [ResourceType.CLUSTER]: [
    AclOperation.CREATE,
    AclOperation.ALTER,
    AclOperation.DESCRIBE,
    AclOperation.CLUSTER_ACTION,
    AclOperation.DESCRIBE_CONFIGS,
    AclOperation.ALTER_CONFIGS,
    AclOperation.IDEMPOTENT_WRITE,
  ],
  [ResourceType.TRANSACTIONAL_ID]: [AclOperation.WRITE, AclOperation.DESCRIBE, AclOperation.TWO_PHASE_COMMIT],
  [ResourceType.DELEGATION_TOKEN]: [AclOperation.DESCRIBE],
  [ResourceType.USER]: [AclOperation.CREATE_TOKENS, AclOperation.DESCRIBE_TOKENS],
};

/** Returns a bit field of the resource type's operations for which `isAllowed` is true. */
export function operationBits(resourceType: number, isAllowed: (operation: number) => boolean): number {
  let bits = 0;
  for (const operation of RESOURCE_OPERATIONS[resourceType] ?? [])
    if (isAllowed(operation)) bits |= 1 << operation;
  return bits;
}

/** Used when no authorizer is configured. */
export const allowAll: Authorizer = {
  isConfigured: false,
  isLoading: false,
  authorize: () => true,
  permits: () => true,
  permitsAny: () => true,
  authorizedOperations: (_requester, resourceType) => operationBits(resourceType, () => true),
};
