/**
 * A secured three-node cluster, and a snapshot of the state that its clients can read: metadata, records,
 * transactions, credentials, ACLs and quotas.
 */
import { createHash } from 'node:crypto';
import { type AclBinding, describeAcls } from '../../src/client/admin/acls.ts';
import { Admin, type AdminOptions } from '../../src/client/admin/admin.ts';
import { type ClientQuotas, describeClientQuotas } from '../../src/client/admin/client-quotas.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { describeFeatures } from '../../src/client/admin/cluster-description.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { describeScramUsers, type ScramUserInfo } from '../../src/client/admin/scram-users.ts';
import { TransactionAdmin } from '../../src/client/admin/transaction-admin.ts';
import { type ClusterOwner, NodeCluster } from '../harness/cluster/node-cluster.ts';
import type { NodeProgram } from '../harness/cluster/node-program.ts';
import { addSaslListeners, type ScramCredentials } from '../harness/cluster/sasl-listeners.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually } from '../harness/wait.ts';

/** The topic that transactions write to. */
export const LEDGER = { name: 'ledger', numPartitions: 3 } as const;
/** The group whose offsets transactions commit. */
export const LEDGER_GROUP = 'bookkeepers';
/** A user who may read and write the ledger. */
export const ANNA: ScramCredentials = { mechanism: 'SCRAM-SHA-512', username: 'anna', password: 'anna-2' };
/** A wildcard ACL allows this user all operations, but a DENY ACL forbids writes to the ledger. */
export const BERT: ScramCredentials = { mechanism: 'SCRAM-SHA-256', username: 'bert', password: 'bert-1' };

const NODE_IDS = [1, 2, 3];
const MAX_INT = '2147483647';
const CENTURY_MS = String(100 * 365 * 86_400_000);
const WAIT = { timeoutMs: 30_000, intervalMs: 50 };

/** Expiration is disabled, so the archived data stays valid regardless of its age. */
const SETTINGS = {
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'transaction.state.log.min.isr': '2',
  'broker.heartbeat.interval.ms': '200',
  'broker.session.timeout.ms': '2000',
  'log.retention.ms': '-1',
  'offsets.retention.minutes': MAX_INT,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': MAX_INT,
  'transaction.remove.expired.transaction.cleanup.interval.ms': MAX_INT,
  'metadata.log.max.record.bytes.between.snapshots': '3000',
  'delegation.token.secret.key': 'released',
  'delegation.token.max.lifetime.ms': CENTURY_MS,
  'delegation.token.expiry.time.ms': CENTURY_MS,
};

/** The cluster state visible to clients. */
export interface SecuredContent {
  readonly clusterId: string | null;
  readonly features: Readonly<Record<string, number>>;
  readonly topics: Readonly<Record<string, { readonly id: string; readonly replicas: readonly string[] }>>;
  /** One `offset key hash` line per ledger record, by partition. */
  readonly committed: readonly (readonly string[])[];
  readonly uncommitted: readonly (readonly string[])[];
  /** `state producerId:epoch partitions` by transactional ID. */
  readonly transactions: Readonly<Record<string, string>>;
  readonly groupOffsets: readonly number[];
  readonly users: readonly ScramUserInfo[];
  readonly acls: readonly AclBinding[];
  readonly quotas: readonly ClientQuotas[];
}

/** The JSON fixture stored with a cluster's archive. */
export interface ReleasedCluster {
  readonly content: SecuredContent;
  /** A delegation token that `ANNA` owns. */
  readonly token: ScramCredentials;
}

/** Three nodes with SASL and ACLs. Their clients are closed when the owner is cleaned up. */
export class SecuredCluster {
  readonly nodes: NodeCluster;
  readonly saslBootstrap: readonly string[];
  readonly ports: ClientPorts;
  /** Client options for a super user. */
  readonly options: AdminOptions;
  readonly admin: Admin;
  readonly #owner: ClusterOwner;

  private constructor(owner: ClusterOwner, nodes: NodeCluster, saslBootstrap: readonly string[]) {
    const { ports, close } = realPorts();
    this.#owner = owner;
    this.nodes = nodes;
    this.saslBootstrap = saslBootstrap;
    this.ports = ports;
    this.options = { bootstrap: nodes.bootstrap.split(',') };
    this.admin = this.closeWithCluster(new Admin(ports, this.options));
    owner.after(close);
  }

  /** Configures nodes with their data in `root/ID/data`, without formatting or starting them. */
  static async prepare(owner: ClusterOwner, program: NodeProgram, root: string): Promise<SecuredCluster> {
    const nodes = await NodeCluster.prepare(owner, {
      voters: 'configured',
      directory: root,
      settings: SETTINGS,
      nodes: NODE_IDS.map((id) => ({ id, roles: 'broker,controller', program })),
    });
    return new SecuredCluster(owner, nodes, await addSaslListeners(nodes));
  }

  /** Registers a client to be closed with the cluster. */
  closeWithCluster<T extends { close(): void }>(client: T): T {
    this.#owner.after(() => Promise.resolve(client.close()));
    return client;
  }

  /** Waits until every partition has a leader and exactly `count` in-sync replicas. */
  async waitForIsrSize(count: number): Promise<void> {
    const isReached = async (): Promise<boolean> =>
      (await this.admin.describeTopics(null)).every(({ partitions }) =>
        partitions.every(({ leader, isr }) => leader >= 0 && isr.length === count),
      );
    await eventually(`every ISR has ${count} replicas`, isReached, WAIT);
  }

  async read(): Promise<SecuredContent> {
    const { admin } = this;
    const groups = this.closeWithCluster(new GroupAdmin(this.ports, this.options));
    const features = (await describeFeatures(admin)).filter(({ level }) => level > 0);
    const topics = (await admin.describeTopics(null)).map(({ name, topicId, partitions }) => {
      const replicas = partitions.map((partition) => partition.replicas.join(' '));
      return [name, { id: topicId, replicas }] as const;
    });
    return {
      clusterId: (await admin.describeCluster()).clusterId,
      features: Object.fromEntries(features.map(({ name, level }) => [name, level])),
      topics: Object.fromEntries(topics),
      committed: await this.records('read_committed'),
      uncommitted: await this.records('read_uncommitted'),
      transactions: await this.#transactions(),
      groupOffsets: (await groups.committedOffsets(LEDGER_GROUP)).map(({ offset }) => offset),
      users: sorted(await describeScramUsers(admin, [])),
      acls: sorted(await describeAcls(admin, {})),
      quotas: sorted(await describeClientQuotas(admin, {})),
    };
  }

  /**
   * Reads each ledger partition up to the last stable offset or the high watermark, depending on the
   * isolation level.
   */
  async records(isolationLevel: 'read_committed' | 'read_uncommitted'): Promise<string[][]> {
    const topic = LEDGER.name;
    const partitions = Array.from({ length: LEDGER.numPartitions }, (_, partition) => ({ topic, partition }));
    const transactions = this.closeWithCluster(new TransactionAdmin(this.ports, this.options));
    const producers = isolationLevel === 'read_committed' ? await transactions.producers(partitions) : [];
    // Timestamp -1 requests the latest offset.
    const latest = await this.admin.listOffsets(partitions.map((entry) => ({ ...entry, timestampMs: -1 })));
    // For read_committed, stop at the first offset of the earliest open transaction, which is the last stable
    // offset.
    const endOffsets = latest.map(({ offset }, partition) => {
      const open = producers.filter((entry) => entry.partition === partition);
      return Math.min(offset, ...open.flatMap(({ transactionStart }) => transactionStart ?? []));
    });
    const consumer = new Consumer(this.ports, { ...this.options, isolationLevel, maxWaitMs: 50 });
    this.closeWithCluster(consumer).assign(partitions.map((entry) => ({ ...entry, offset: 0 })));
    const lines: string[][] = partitions.map(() => []);
    const pollToEnd = async (): Promise<boolean> => {
      for (const { partition, records } of await consumer.fetch(100))
        for (const { offset, key, value } of records) {
          const hash = createHash('sha256').update(value ?? '');
          lines[partition]?.push(`${offset} ${String(key)} ${hash.digest('hex').slice(0, 8)}`);
        }
      return endOffsets.every((end, partition) => consumer.position(topic, partition) >= end);
    };
    await eventually(`${topic} is fully consumed`, pollToEnd, { ...WAIT, intervalMs: 0 });
    consumer.close();
    return lines;
  }

  async #transactions(): Promise<Record<string, string>> {
    const admin = this.closeWithCluster(new TransactionAdmin(this.ports, this.options));
    const summaries: Record<string, string> = {};
    for (const { transactionalId } of await admin.list()) {
      const { state, producerId, producerEpoch, partitions } = await admin.describe(transactionalId);
      const names = partitions.map(({ topic, partition }) => `${topic}-${partition}`).sort();
      summaries[transactionalId] = [state, `${producerId}:${producerEpoch}`, ...names].join(' ');
    }
    return summaries;
  }
}

function sorted<T>(items: readonly T[]): T[] {
  return items.toSorted((a, b) => (JSON.stringify(a) < JSON.stringify(b) ? -1 : 1));
}
