/** Authorizes registry requests by asking the cluster, on the caller's connection, what its ACLs allow. */
import { ErrorCode } from '../../base/errors.ts';
import { describeAcls } from '../../client/admin/acls.ts';
import { DESCRIBE_CLUSTER, METADATA } from '../../client/apis.ts';
import { ClientError, responseError } from '../../client/client-error.ts';
import { AclOperation, ResourceType } from '../../security/authorizer.ts';
import type { Caller } from '../auth/caller.ts';
import { registryError } from './errors.ts';
import { MAX_SUBJECT_LENGTH } from '../../schema/subjects.ts';
import type { Lifetime } from './store/lifetime.ts';

export type SubjectOperation = 'DESCRIBE' | 'WRITE' | 'DELETE' | 'ALTER_CONFIGS';

/** How long a change to the ACLs may take to apply. */
export const ACL_CACHE_MS = 2_000;
const MAX_CACHED_TOPICS = 50_000;
const MAX_TOPICS_PER_REQUEST = 1_000;
/** How long to wait for a cluster that had no authorizer before assuming that it still has none. */
const PROBE_WAIT_MS = 1_000;
/** The value of an authorized operations field that the broker did not fill in. */
const NO_OPERATIONS = -0x8000_0000;

/**
 * Returns the name of the topic resource whose ACLs govern a subject. It need not be a legal topic name,
 * because authorizers match any string.
 */
export function resourceOf(subject: string): string {
  return subject.replace(/(?<=.)-(key|value)$/, '').slice(0, MAX_SUBJECT_LENGTH);
}

export class AccessControl {
  readonly #lifetime: Lifetime;
  /** When the cluster last reported that it has no authorizer, or null if it has not. */
  #unrestrictedAtMs: number | null = null;
  #hasAuthorizer = false;
  readonly #probes = new Map<Caller, Promise<void>>();

  constructor(lifetime: Lifetime) {
    this.#lifetime = lifetime;
  }

  /** @throws RegistryError unless the caller may perform the operation on every subject */
  async require(caller: Caller, operation: SubjectOperation, subjects: readonly string[]): Promise<void> {
    const allowed = await this.#allowed(caller, operation, subjects);
    const denied = subjects.find((subject) => !allowed(subject));
    if (denied === undefined) return;
    throw registryError(
      'FORBIDDEN',
      `User is denied operation ${operation} on subject '${denied}' (topic resource '${resourceOf(denied)}')`,
    );
  }

  /** @throws RegistryError unless the caller may alter the cluster's configs */
  async requireAdmin(caller: Caller): Promise<void> {
    if (await this.#isUnrestricted(caller)) return;
    const request = { includeClusterAuthorizedOperations: true };
    const response = await caller.admin.request(DESCRIBE_CLUSTER, () => request);
    if (response.errorCode !== ErrorCode.NONE)
      throw responseError('describe the cluster', response.errorCode);
    if (!includes(response.clusterAuthorizedOperations, 'ALTER_CONFIGS'))
      throw registryError('FORBIDDEN', 'User is denied operation ALTER_CONFIGS or DESCRIBE on the cluster');
  }

  /** Returns the items whose subject the caller may read. */
  async readable<T>(caller: Caller, items: readonly T[], subjectOf: (item: T) => string): Promise<T[]> {
    const allowed = await this.#allowed(caller, 'DESCRIBE', items.map(subjectOf));
    return items.filter((item) => allowed(subjectOf(item)));
  }

  async #allowed(
    caller: Caller,
    operation: SubjectOperation,
    subjects: readonly string[],
  ): Promise<(subject: string) => boolean> {
    if (subjects.length === 0 || (await this.#isUnrestricted(caller))) return () => true;
    const operations = await caller.shared(createAclCache).operationsOn(new Set(subjects.map(resourceOf)));
    return (subject) => includes(operations.get(resourceOf(subject)) ?? NO_OPERATIONS, operation);
  }

  /** A cluster without an authorizer has no ACLs, so its schemas stay readable while it is down. */
  async #isUnrestricted(caller: Caller): Promise<boolean> {
    const { clock } = this.#lifetime;
    if (this.#hasAuthorizer) return false;
    if (this.#unrestrictedAtMs === null) await this.#probe(caller);
    else if (clock.monotonicMs() - this.#unrestrictedAtMs >= ACL_CACHE_MS) {
      await this.#lifetime.within(PROBE_WAIT_MS, this.#probe(caller)).catch((error: unknown) => {
        if (!(error instanceof ClientError && error.retriable)) throw error;
      });
      this.#unrestrictedAtMs = clock.monotonicMs();
    }
    return !this.#hasAuthorizer;
  }

  #probe(caller: Caller): Promise<void> {
    const probe =
      this.#probes.get(caller) ?? this.#describeAcls(caller).finally(() => this.#probes.delete(caller));
    this.#probes.set(caller, probe);
    return probe;
  }

  async #describeAcls({ admin }: Caller): Promise<void> {
    try {
      await describeAcls(admin, { resourceType: ResourceType.CLUSTER });
      this.#hasAuthorizer = true;
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.errorCode === ErrorCode.SECURITY_DISABLED)
        this.#unrestrictedAtMs = this.#lifetime.clock.monotonicMs();
      else if (error.errorCode === ErrorCode.CLUSTER_AUTHORIZATION_FAILED) this.#hasAuthorizer = true;
      else throw error;
    }
  }
}

/** One caller's authorized operations by topic. All entries expire together. */
class AclCache {
  readonly #caller: Caller;
  #operations = new Map<string, number>();
  #expiryMs = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  async operationsOn(topics: ReadonlySet<string>): Promise<ReadonlyMap<string, number>> {
    const nowMs = this.#caller.ports.clock.monotonicMs();
    if (nowMs >= this.#expiryMs || this.#operations.size > MAX_CACHED_TOPICS) {
      this.#operations = new Map();
      this.#expiryMs = nowMs + ACL_CACHE_MS;
    }
    const operations = this.#operations;
    const missing = [...topics].filter((name) => !operations.has(name));
    for (let start = 0; start < missing.length; start += MAX_TOPICS_PER_REQUEST) {
      // Brokers report the operations even for a topic that does not exist.
      const response = await this.#caller.admin.request(METADATA, () => ({
        topics: missing.slice(start, start + MAX_TOPICS_PER_REQUEST).map((name) => ({ name })),
        allowAutoTopicCreation: false,
        includeTopicAuthorizedOperations: true,
      }));
      for (const { name, topicAuthorizedOperations } of response.topics)
        if (name !== null) operations.set(name, topicAuthorizedOperations);
    }
    return operations;
  }

  close(): void {
    this.#operations = new Map();
  }
}

function createAclCache(caller: Caller): AclCache {
  return new AclCache(caller);
}

function includes(operations: number, operation: SubjectOperation): boolean {
  return (operations & (1 << AclOperation[operation])) !== 0;
}
