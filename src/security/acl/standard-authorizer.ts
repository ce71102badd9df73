import type { AuthorizerConfig } from '../../config/authorizers.ts';
import { type Acl, type AclIndex, PatternType, WILDCARD } from '../../metadata/acls/acl-index.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { MAX_TOPIC_NAME_LENGTH } from '../../metadata/topic-names.ts';
import { AclOperation, type Authorizer, operationBits, type Requester, ResourceType } from '../authorizer.ts';
import type { AuditLog } from './audit-log.ts';
import { isSameHost } from './hosts.ts';

/** The wildcard principal, which matches every user. */
const EVERYONE = 'User:*';
/** The protocol code of the DENY permission type. */
const DENY = 2;
/** Maximum number of resources in a connection's permission cache. The cache is cleared when it is full. */
const MAX_REMEMBERED = 1_000;

/** Maps an operation to the operations that imply it when they are allowed. */
const IMPLIED: ReadonlyMap<number, ReadonlySet<number>> = new Map<number, ReadonlySet<number>>([
  [
    AclOperation.DESCRIBE,
    new Set([AclOperation.READ, AclOperation.WRITE, AclOperation.DELETE, AclOperation.ALTER]),
  ],
  [AclOperation.DESCRIBE_CONFIGS, new Set([AclOperation.ALTER_CONFIGS])],
]);

/** Mutating operations, which are audited even when they are allowed. */
const ADMINISTRATIVE: ReadonlySet<number> = new Set([
  AclOperation.CREATE,
  AclOperation.DELETE,
  AclOperation.ALTER,
  AclOperation.ALTER_CONFIGS,
  AclOperation.CREATE_TOKENS,
]);

/**
 * A connection's cached permissions for the Produce and Fetch hot path: topic READ and WRITE, and
 * CLUSTER_ACTION. Valid only while the principal and the ACLs are unchanged.
 */
interface Remembered {
  readonly connection: Requester['connection'];
  readonly index: AclIndex;
  readonly principal: string;
  /** Allowed operations by topic or cluster name. Bit n represents operation n. */
  readonly allowed: Map<string, number>;
}

/**
 * Implements the rules of Kafka's StandardAuthorizer. Super users are always allowed, and DENY overrides
 * ALLOW. Without a matching ACL, access is denied unless the resource has no ACLs at all and
 * `allow.everyone.if.no.acl.found` is set.
 */
export class StandardAuthorizer implements Authorizer {
  readonly isConfigured = true;
  readonly #config: AuthorizerConfig;
  readonly #view: { readonly image: MetadataImage };
  readonly #audit: AuditLog | null;
  readonly #remembered = new WeakMap<Requester['connection'], Remembered>();
  /** The most recently used cache, which saves a map lookup for consecutive checks on one connection. */
  #latest: Remembered | undefined;

  constructor(
    config: AuthorizerConfig,
    view: { readonly image: MetadataImage },
    audit: AuditLog | null = null,
  ) {
    this.#config = config;
    this.#view = view;
    this.#audit = audit;
  }

  get isLoading(): boolean {
    return this.#view.image.provenance.offset < 0;
  }

  authorize(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean {
    const isFrequent =
      resourceType === ResourceType.TOPIC
        ? operation === AclOperation.READ || operation === AclOperation.WRITE
        : operation === AclOperation.CLUSTER_ACTION;
    if (isFrequent && this.#isRemembered(requester, operation, resourceName)) return true;
    const isAllowed = this.permits(requester, operation, resourceType, resourceName);
    if (isAllowed && isFrequent) this.#remember(requester, operation, resourceName);
    if (!isAllowed || ADMINISTRATIVE.has(operation))
      this.#audit?.write(requester, { operation, resourceType, resourceName, isAllowed });
    return isAllowed;
  }

  permits(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean {
    const { principal, peerHost } = requester.connection;
    if (this.#config.superUsers.has(principal)) return true;
    if (this.isLoading) return false;
    const { acls } = this.#view.image;
    let isAllowed = false;
    let isDenied = false;
    const look = (acl: Acl): void => {
      if (acl.host !== WILDCARD && !isSameHost(acl.host, peerHost)) return;
      if (acl.permissionType === DENY) isDenied ||= isAbout(acl, operation);
      else isAllowed ||= isAbout(acl, operation) || IMPLIED.get(operation)?.has(acl.operation) === true;
    };
    acls.index.visit(resourceType, principal, resourceName, look);
    if (principal !== EVERYONE) acls.index.visit(resourceType, EVERYONE, resourceName, look);
    if (isDenied || isAllowed) return !isDenied;
    return this.#config.allowsWithoutAcl && !acls.index.covers(resourceType, resourceName);
  }

  permitsAny(requester: Requester, operation: number, resourceType: number): boolean {
    // Probing with an arbitrary name covers super users, wildcard ACLs and `allow.everyone.if.no.acl.found`.
    if (this.permits(requester, operation, resourceType, 'hardcode')) return true;
    const { principal, peerHost } = requester.connection;
    const { index } = this.#view.image.acls;
    const acls = [...index.of(resourceType, principal), ...index.of(resourceType, EVERYONE)].filter(
      (acl) => isAbout(acl, operation) && (acl.host === WILDCARD || isSameHost(acl.host, peerHost)),
    );
    const denied = acls.filter(({ permissionType }) => permissionType === DENY);
    if (denied.some(isForAll)) return false;
    const names = new Set(denied.filter(isLiteral).map(({ resourceName }) => resourceName));
    const prefixes = new Set(denied.filter((acl) => !isLiteral(acl)).map(({ resourceName }) => resourceName));
    return acls.some((acl) => {
      if (acl.permissionType === DENY) return false;
      if (isForAll(acl)) return true;
      if (isLiteral(acl) && names.has(acl.resourceName)) return false;
      return !hasBeginning(acl.resourceName, prefixes);
    });
  }

  authorizedOperations(requester: Requester, resourceType: number, resourceName: string): number {
    return operationBits(resourceType, (operation) =>
      this.permits(requester, operation, resourceType, resourceName),
    );
  }

  #isRemembered({ connection }: Requester, operation: number, name: string): boolean {
    let remembered = this.#latest;
    if (remembered?.connection !== connection) this.#latest = remembered = this.#remembered.get(connection);
    if (remembered === undefined || remembered.index !== this.#view.image.acls.index) return false;
    if (remembered.principal !== connection.principal) return false;
    return ((remembered.allowed.get(name) ?? 0) & (1 << operation)) !== 0;
  }

  #remember({ connection }: Requester, operation: number, name: string): void {
    // Clients can send arbitrarily long names, which cannot be valid topics and must not bloat the cache.
    if (name.length > MAX_TOPIC_NAME_LENGTH) return;
    const { index } = this.#view.image.acls;
    const { principal } = connection;
    let remembered = this.#remembered.get(connection);
    if (remembered?.index !== index || remembered.principal !== principal) {
      this.#latest = remembered = { connection, index, principal, allowed: new Map() };
      this.#remembered.set(connection, remembered);
    }
    const { allowed } = remembered;
    if (allowed.size >= MAX_REMEMBERED) allowed.clear();
    allowed.set(name, (allowed.get(name) ?? 0) | (1 << operation));
  }
}

function isAbout(acl: Acl, operation: number): boolean {
  return acl.operation === operation || acl.operation === AclOperation.ALL;
}

function isLiteral({ patternType }: Acl): boolean {
  return patternType === PatternType.LITERAL;
}

function isForAll(acl: Acl): boolean {
  return isLiteral(acl) && acl.resourceName === WILDCARD;
}

/** Whether `name` starts with or equals any of the prefixes. */
function hasBeginning(name: string, beginnings: ReadonlySet<string>): boolean {
  for (let end = 1; beginnings.size > 0 && end <= name.length; end++)
    if (beginnings.has(name.slice(0, end))) return true;
  return false;
}
