/** Acl operation codes (formats §30). */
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

/** Acl resource type codes (formats §30). */
export const ResourceType = {
  TOPIC: 2,
  GROUP: 3,
  CLUSTER: 4,
  TRANSACTIONAL_ID: 5,
  DELEGATION_TOKEN: 6,
  USER: 7,
} as const;

/** Name of the one resource of type `CLUSTER`. */
export const CLUSTER_RESOURCE = 'kafka-cluster';

/** The client on whose behalf something is done: a request's context. */
export interface Requester {
  /** Empty when the client sent none. */
  readonly clientId: string;
  /** What it asked for; only told in the audit log. */
  readonly apiKey?: number;
  readonly connection: {
    /** Such as `User:ANONYMOUS`. */
    readonly principal: string;
    readonly peerHost: string;
    /** Name of the listener. */
    readonly listener: string;
  };
}

/** Decides who may do what. Called before a handler touches the resource; must answer at once. */
export interface Authorizer {
  /** False where everything is allowed to everyone, because no authorizer is configured. */
  readonly isConfigured: boolean;
  /** True until the ACLs have been loaded. Only super users are allowed meanwhile. */
  readonly isLoading: boolean;
  /**
   * True if the principal may do `operation` on the resource. For what a client asks for: the audit log tells
   * of refusals, and of permissions to change something.
   */
  authorize(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean;
  /**
   * As `authorize`, without a word in the audit log: for leaving things out of an answer, and where another
   * right would do as well. Who then changes something by this right has it told by `authorize`.
   */
  permits(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean;
  /** True if the principal may do `operation` on at least one resource of the type. */
  permitsAny(requester: Requester, operation: number, resourceType: number): boolean;
  /** Bit field of the operations that are allowed (bit n = operation n). */
  authorizedOperations(requester: Requester, resourceType: number, resourceName: string): number;
}

/** The operations that resources of each type have. */
const OPERATIONS: Readonly<Record<number, readonly number[]>> = {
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
};

/** Bit field of those operations on resources of a type for which `allows` holds. */
export function operationBits(resourceType: number, allows: (operation: number) => boolean): number {
  let bits = 0;
  for (const operation of OPERATIONS[resourceType] ?? []) if (allows(operation)) bits |= 1 << operation;
  return bits;
}

/** Allows everything: a broker without an authorizer. */
export const allowAll: Authorizer = {
  isConfigured: false,
  isLoading: false,
  authorize: () => true,
  permits: () => true,
  permitsAny: () => true,
  authorizedOperations: (_requester, resourceType) => operationBits(resourceType, () => true),
};
