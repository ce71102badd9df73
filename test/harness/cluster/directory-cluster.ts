import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { UNASSIGNED_DIRECTORY } from '../../../src/metadata/cluster/directory-id.ts';
import { directoryOf } from '../../../src/metadata/topics/partition-registration.ts';
import { parseMetaProperties } from '../../../src/log/directory/meta-properties.ts';
import { Admin } from '../../../src/client/admin/admin.ts';
import type { PartitionInfo } from '../../../src/client/metadata-cache.ts';
import { Cli } from '../clients/cli.ts';
import { realPorts } from '../clients/real-ports.ts';
import { eventually } from '../wait.ts';
import { metadataOnDisk } from './metadata-on-disk.ts';
import { type ClusterOwner, type ClusterPlan, NodeCluster } from './node-cluster.ts';

/** Long enough for a broker session to expire and a replica to be copied. */
const WAIT = { timeoutMs: 40_000, intervalMs: 100 };

/** Log directories of each node, relative to the node's directory. */
const DIRECTORY_NAMES = ['a', 'b'] as const;
export type DirectoryName = (typeof DIRECTORY_NAMES)[number];

/**
 * A cluster whose nodes each have two log directories, `a` and `b`, and a separate metadata directory.
 * Compares the location of replicas on disk with the controller's directory assignments.
 */
export class DirectoryCluster {
  readonly nodes: NodeCluster;
  readonly admin: Admin;

  private constructor(nodes: NodeCluster, admin: Admin) {
    this.nodes = nodes;
    this.admin = admin;
  }

  /** Like `NodeCluster.prepare`; does not format the nodes. */
  static async prepare(t: ClusterOwner, plan: ClusterPlan): Promise<DirectoryCluster> {
    const nodes = await NodeCluster.prepare(t, plan);
    const { ports, close } = realPorts();
    const admin = new Admin(ports, { bootstrap: nodes.bootstrap.split(',') });
    t.after(async () => {
      admin.close();
      await close();
    });
    const cluster = new DirectoryCluster(nodes, admin);
    for (const { id } of cluster.nodes.nodes) cluster.useDirectories(id, DIRECTORY_NAMES);
    return cluster;
  }

  /** Sets the node's log directories, effective at its next start. */
  useDirectories(id: number, names: readonly DirectoryName[]): void {
    this.nodes.node(id).configure({
      'log.dirs': names.map((name) => this.pathOf(id, name)).join(','),
      'metadata.log.dir': this.metadataPath(id),
    });
  }

  pathOf(id: number, name: DirectoryName): string {
    return join(this.nodes.node(id).spec.directory, name);
  }

  metadataPath(id: number): string {
    return join(this.nodes.node(id).spec.directory, 'metadata');
  }

  /** Returns a CLI connected to the given broker. */
  cli(id: number): Cli {
    return new Cli(this.nodes.node(id).process.bootstrap);
  }

  /** Returns the topic's partitions, sorted by index. */
  async partitions(topic: string): Promise<readonly PartitionInfo[]> {
    const [found] = await this.admin.describeTopics([topic]);
    return (found?.partitions ?? []).toSorted((a, b) => a.partition - b.partition);
  }

  /** Waits until every replica of a topic is in sync. */
  async waitUntilAllInSync(topic: string): Promise<void> {
    await eventually(
      `all replicas of ${topic} are in sync`,
      async () => {
        const partitions = await this.partitions(topic);
        return (
          partitions.length > 0 && partitions.every(({ isr, replicas }) => isr.length === replicas.length)
        );
      },
      WAIT,
    );
  }

  /** Returns the directory that contains a partition's log (such as `orders-0`) on a node, or null. */
  directoryOnDisk(id: number, partition: string): DirectoryName | null {
    return DIRECTORY_NAMES.find((name) => existsSync(join(this.pathOf(id, name), partition))) ?? null;
  }

  /**
   * Returns the name of the directory that the metadata assigns to each of the topic's replicas on a node, by
   * partition. A replica without an assignment yields `unassigned`, and an unrecognized directory ID is
   * returned unchanged.
   * @param metadataNodeId the node whose metadata log is read.
   */
  assignedDirectories(id: number, topic: string, metadataNodeId = id): readonly string[] {
    const found = metadataOnDisk(this.metadataPath(metadataNodeId)).topics.byName(topic);
    const names = new Map(DIRECTORY_NAMES.map((name) => [this.#directoryId(id, name), name]));
    return [...(found?.partitions ?? [])]
      .toSorted(([a], [b]) => a - b)
      .map(([, partition]) => directoryOf(partition, id))
      .map((uuid) => (uuid === UNASSIGNED_DIRECTORY ? 'unassigned' : (names.get(uuid) ?? uuid)));
  }

  /** Waits until the directory assignments in the metadata match the replicas on disk. */
  async waitUntilAssignmentsMatch(
    topic: string,
    ids: readonly number[],
    metadataNodeId = ids[0] as number,
  ): Promise<void> {
    for (const id of ids)
      await eventually(
        `the directory assignments of node ${id} match its disk`,
        () => {
          const assignments = this.assignedDirectories(id, topic, metadataNodeId);
          return (
            assignments.length > 0 &&
            assignments.every((name, i) => name === this.directoryOnDisk(id, `${topic}-${i}`))
          );
        },
        WAIT,
      );
  }

  #directoryId(id: number, name: DirectoryName): string | null {
    const file = join(this.pathOf(id, name), 'meta.properties');
    return existsSync(file) ? parseMetaProperties(readFileSync(file, 'utf8')).directoryId : null;
  }
}
