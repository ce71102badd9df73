import type { ReadIsolation } from '../../../replication/partition-read.ts';

/**
 * Everything that the result of reading a partition depends on, other than the replica and the partition's
 * own fetch parameters. If any of it differs between two requests of a session, all partitions are read
 * again.
 */
export interface Fetcher {
  /** Identifies the peer address and the listener, which ACLs and redirects depend on. */
  readonly connectionId: number;
  /** Can change with reauthentication. */
  readonly principal: string;
  /** -1 for consumers. */
  readonly replicaId: number;
  /** -1 if the request has no broker epoch. */
  readonly brokerEpoch: number;
  /** True for a follower that has CLUSTER_ACTION. */
  readonly privileged: boolean;
  readonly usesTopicIds: boolean;
  readonly isolation: ReadIsolation;
  /** Whether the consumer may fetch from a follower (KIP-392). */
  readonly anyReplica: boolean;
  /** Empty unless the fetcher is a consumer that may be redirected to a follower in this rack. */
  readonly rack: string;
  /** The ACLs in the metadata image. Compared by identity. */
  readonly acls: object;
  /**
   * The broker registrations that matter: a follower's own, all of them for a consumer that may be
   * redirected, and otherwise none. Compared by identity.
   */
  readonly brokers: object | null;
}

export function isSameFetcher(a: Fetcher, b: Fetcher): boolean {
  return (
    a.connectionId === b.connectionId &&
    a.principal === b.principal &&
    a.replicaId === b.replicaId &&
    a.brokerEpoch === b.brokerEpoch &&
    a.privileged === b.privileged &&
    a.usesTopicIds === b.usesTopicIds &&
    a.isolation === b.isolation &&
    a.anyReplica === b.anyReplica &&
    a.rack === b.rack &&
    a.acls === b.acls &&
    a.brokers === b.brokers
  );
}
