import type { AuthorizerConfig } from '../../config/authorizer-config.ts';
import { type Acl, type AclIndex, PatternType, WILDCARD } from '../../metadata/acls/acl-index.ts';
import type { FeaturesImage } from '../../metadata/features/features-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { MAX_TOPIC_NAME_LENGTH } from '../../metadata/topics/topic-names.ts';
import {
  AclOperation,
  type Authorizer,
  IMPLIED_BY,
  operationBits,
  type Requester,
  ResourceType,
} from '../authorizer.ts';
import type { AuditLog } from './audit-log.ts';
import { DENY, matchesHost } from './hosts.ts';

/** The wildcard principal, which matches every user. */
const WILDCARD_PRINCIPAL = 'User:*';
/** Maximum number of resources in a connection's permission cache. The cache is cleared when it is full. */
const MAX_CACHED_RESOURCES = 1_000;

/** Mutating operations, which are audited even when they are allowed. */
const ADMINISTRATIVE_OPERATIONS: ReadonlySet<number> = new Set([
  AclOperation.CREATE,
  AclOperation.DELETE,
  AclOperation.ALTER,
  AclOperation.ALTER_CONFIGS,
  AclOperation.CREATE_TOKENS,
]);

/**
 * A connection's cached permissions for the Produce and Fetch hot path: topic READ and WRITE, and
 * CLUSTER_ACTION. Valid only while the principal, the ACLs and the feature levels are unchanged.
 */
interface PermissionCache {
  readonly connection: Requester['connection'];
  readonly index: AclIndex;
  readonly features: FeaturesImage;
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
  readonly #metadataCache: { readonly image: MetadataImage };
  readonly #audit: AuditLog | null;
  readonly #caches = new WeakMap<Requester['connection'], PermissionCache>();
  /** The most recently used cache, which saves a map lookup for consecutive checks on one connection. */
  #lastCache: PermissionCache | undefined;

  constructor(
    config: AuthorizerConfig,
    metadataCache: { readonly image: MetadataImage },
    audit: AuditLog | null = null,
  ) {
    this.#config = config;
    this.#metadataCache = metadataCache;
    this.#audit = audit;
  }

  get isLoading(): boolean {
    return this.#metadataCache.image.provenance.offset < 0;
  }

  authorize(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean {
    const isCacheable =
      resourceType === ResourceType.TOPIC
        ? operation === AclOperation.READ || operation === AclOperation.WRITE
        : operation === AclOperation.CLUSTER_ACTION;
    if (isCacheable && this.#isCached(requester, operation, resourceName)) return true;
    const isAllowed = this.permits(requester, operation, resourceType, resourceName);
    if (isAllowed && isCacheable) this.#addToCache(requester, operation, resourceName);
    if (!isAllowed || ADMINISTRATIVE_OPERATIONS.has(operation))
      this.#audit?.write(requester, { operation, resourceType, resourceName, isAllowed });
    return isAllowed;
  }

  permits(requester: Requester, operation: number, resourceType: number, resourceName: string): boolean {
    const { principal, peerHost } = requester.connection;
    if (this.#config.superUsers.has(principal)) return true;
    if (this.isLoading) return false;
    const { acls, features } = this.#metadataCache.image;
    let isAllowed = false;
    let isDenied = false;
    const evaluate = (acl: Acl): void => {
      if (!matchesHost(acl, peerHost, features)) return;
      if (acl.permissionType === DENY) isDenied ||= matchesOperation(acl, operation);
      else
        isAllowed ||=
          matchesOperation(acl, operation) || IMPLIED_BY.get(operation)?.has(acl.operation) === true;
    };
    acls.index.visit(resourceType, principal, resourceName, evaluate);
    if (principal !== WILDCARD_PRINCIPAL)
      acls.index.visit(resourceType, WILDCARD_PRINCIPAL, resourceName, evaluate);
    if (isDenied || isAllowed) return !isDenied;
    return this.#config.allowEveryoneIfNoAcl && !acls.index.hasAclsFor(resourceType, resourceName);
  }

  permitsAny(requester: Requester, operation: number, resourceType: number): boolean {
    // Probing with an arbitrary name (Kafka uses the same one) covers super users, wildcard ACLs and
    // `allow.everyone.if.no.acl.found`.
    if (this.permits(requester, operation, resourceType, 'hardcode')) return true;
    const { principal, peerHost } = requester.connection;
    const { features } = this.#metadataCache.image;
    const { index } = this.#metadataCache.image.acls;
    const acls = [...index.of(resourceType, principal), ...index.of(resourceType, WILDCARD_PRINCIPAL)].filter(
      (acl) => matchesOperation(acl, operation) && matchesHost(acl, peerHost, features),
    );
    const denied = acls.filter(({ permissionType }) => permissionType === DENY);
    if (denied.some(isWildcardResource)) return false;
    const deniedNames = new Set(denied.filter(isLiteral).map(({ resourceName }) => resourceName));
    const deniedPrefixes = new Set(
      denied.filter((acl) => !isLiteral(acl)).map(({ resourceName }) => resourceName),
    );
    // Look for an ALLOW that no DENY overrides completely.
    return acls.some((acl) => {
      if (acl.permissionType === DENY) return false;
      if (isWildcardResource(acl)) return true;
      if (isLiteral(acl) && deniedNames.has(acl.resourceName)) return false;
      return !hasAnyPrefix(acl.resourceName, deniedPrefixes);
    });
  }

  authorizedOperations(requester: Requester, resourceType: number, resourceName: string): number {
    return operationBits(resourceType, (operation) =>
      this.permits(requester, operation, resourceType, resourceName),
    );
  }

  #isCached({ connection }: Requester, operation: number, name: string): boolean {
    let cache = this.#lastCache;
    if (cache?.connection !== connection) this.#lastCache = cache = this.#caches.get(connection);
    if (cache === undefined || cache.index !== this.#metadataCache.image.acls.index) return false;
    if (cache.principal !== connection.principal || cache.features !== this.#metadataCache.image.features)
      return false;
    return ((cache.allowed.get(name) ?? 0) & (1 << operation)) !== 0;
  }

  #addToCache({ connection }: Requester, operation: number, name: string): void {
    // Clients can send arbitrarily long names, which cannot be valid topics and must not bloat the cache.
    if (name.length > MAX_TOPIC_NAME_LENGTH) return;
    const { index } = this.#metadataCache.image.acls;
    const { features } = this.#metadataCache.image;
    const { principal } = connection;
    let cache = this.#caches.get(connection);
    if (cache?.index !== index || cache.principal !== principal || cache.features !== features) {
      this.#lastCache = cache = { connection, index, features, principal, allowed: new Map() };
      this.#caches.set(connection, cache);
    }
    const { allowed } = cache;
    if (allowed.size >= MAX_CACHED_RESOURCES) allowed.clear();
    allowed.set(name, (allowed.get(name) ?? 0) | (1 << operation));
  }
}

function matchesOperation(acl: Acl, operation: number): boolean {
  return acl.operation === operation || acl.operation === AclOperation.ALL;
}

function isLiteral({ patternType }: Acl): boolean {
  return patternType === PatternType.LITERAL;
}

function isWildcardResource(acl: Acl): boolean {
  return isLiteral(acl) && acl.resourceName === WILDCARD;
}

/** Whether `name` starts with or equals any of the prefixes. */
function hasAnyPrefix(name: string, prefixes: ReadonlySet<string>): boolean {
  for (let end = 1; prefixes.size > 0 && end <= name.length; end++)
    if (prefixes.has(name.slice(0, end))) return true;
  return false;
}
