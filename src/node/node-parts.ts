import type { BrokerLifecycle } from '../broker/cluster/broker-lifecycle.ts';
import type { Backup } from '../broker/mirroring/backup/backup.ts';
import type { Mirrors } from '../broker/mirroring/mirrors.ts';
import type { Partitions } from '../broker/replicas/partitions.ts';
import type { ReplicaMoves } from '../broker/replicas/replica-moves.ts';
import type { Replication } from '../broker/replicas/replication.ts';
import type { TieredStorage } from '../broker/tiering/tiered-storage.ts';
import type { HttpListener } from '../io/http.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import type { LogManager } from '../log/log-manager.ts';
import type { BoundListener, RequestServer } from '../server/request-server.ts';
import type { NodeStorage } from './node-storage.ts';
import type { QuorumMember } from './quorum-member.ts';
import type { RequestHandling } from './startup/request-handling.ts';
import type { StorageWatch } from './storage-watch.ts';

export type NodeState = 'starting' | 'serving' | 'stopping' | 'stopped';

/**
 * The components of a node, shared by its startup, shutdown and health checks. A component is null until
 * startup has opened it. A dedicated controller never opens the broker components.
 */
export class NodeParts {
  state: NodeState = 'starting';
  storage: NodeStorage | null = null;
  directories: LogDirectory[] = [];
  admin: HttpListener | null = null;
  quorumMember: QuorumMember | null = null;
  logs: LogManager | null = null;
  replication: Replication | null = null;
  partitions: Partitions | null = null;
  moves: ReplicaMoves | null = null;
  /** Null if tiered storage is disabled. */
  tiering: TieredStorage | null = null;
  /** Null if tiered storage or its backup is disabled. */
  backup: Backup | null = null;
  mirrors: Mirrors | null = null;
  server: RequestServer | null = null;
  listeners: readonly BoundListener[] = [];
  apis: RequestHandling | null = null;
  lifecycle: BrokerLifecycle | null = null;
  storageWatch: StorageWatch | null = null;

  /** Empty until the directories are open. */
  get clusterId(): string {
    return this.directories[0]?.clusterId ?? '';
  }
}
