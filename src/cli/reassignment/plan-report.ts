import { partitionKeyOf } from '../../base/partition-key.ts';
import type { BrokerDescription } from '../../client/admin/cluster-description.ts';
import { DiskUsage } from '../../client/admin/disk-usage.ts';
import type { ExplainedPlan } from '../../client/admin/reassignment-plan.ts';
import type { BrokerLoad, PartitionPlacement, PartitionState } from '../../placement/placement.ts';
import { formatTable } from '../output/table.ts';
import { formatBytes, pluralize } from '../../base/units.ts';
import type { Session } from '../session.ts';
import { hasWorkers, sortByMachine } from '../../client/machines.ts';

const FIRST_PROGRESS_MS = 2_000;
const PROGRESS_INTERVAL_MS = 10_000;

/** A replica that has to be copied to a broker. */
interface Copy {
  readonly partition: PartitionPlacement;
  readonly broker: number;
  readonly sizeBytes: number;
}

/** Describes a plan for a whole cluster, and its progress. Includes the reassignments in progress. */
export class PlanReport {
  readonly #plan: ExplainedPlan;
  readonly #usage: DiskUsage;
  readonly #copies: readonly Copy[];
  #nextProgressMs: number | null = null;

  constructor(before: readonly PartitionState[], plan: ExplainedPlan, usage: DiskUsage) {
    const planned = new Map(plan.moves.map((entry) => [partitionKeyOf(entry), entry]));
    this.#plan = plan;
    this.#usage = usage;
    this.#copies = before.flatMap((partition) =>
      (planned.get(partitionKeyOf(partition)) ?? partition).replicas
        .filter((id) => !partition.replicas.includes(id) || partition.adding?.includes(id))
        .map((broker) => ({ partition, broker, sizeBytes: usage.sizeBytes(partition) })),
    );
  }

  formatPartitions(): string[] {
    const rows = this.#plan.moves.map(({ topic, partition, before, replicas, reason }) => [
      topic,
      partition,
      formatSize(before.sizeBytes ?? null),
      before.replicas.join(),
      replicas.join(),
      reason,
    ]);
    return formatTable(['TOPIC', 'PARTITION', 'SIZE', 'FROM', 'TO', 'REASON'], rows);
  }

  formatBrokers(brokers: readonly BrokerDescription[]): string[] {
    const change = (broker: number, format: (load: BrokerLoad) => string | number): string =>
      [...this.#plan.loadsBefore, ...this.#plan.loadsAfter]
        .filter(({ id }) => id === broker)
        .map(format)
        .join(' -> ');
    // Workers share their disks, so a machine's free space is listed once.
    const listedMachines = new Set<number>();
    const rows = sortByMachine(brokers).map(({ nodeId, machineId = nodeId, rack }) => {
      const freeBytes = this.#usage.freeBytes(nodeId);
      const isShared = listedMachines.has(machineId);
      if (freeBytes !== null) listedMachines.add(machineId);
      return [
        nodeId,
        ...(hasWorkers(brokers) ? [machineId] : []),
        rack,
        change(nodeId, ({ replicaCount }) => replicaCount),
        change(nodeId, ({ leaderCount }) => leaderCount),
        change(nodeId, ({ sizeBytes }) => formatSize(sizeBytes)),
        formatBytes(totalBytes(this.#copies.filter(({ broker }) => broker === nodeId))),
        freeBytes === null ? null : isShared ? '(shared)' : formatBytes(freeBytes),
      ];
    });
    const machine = hasWorkers(brokers) ? ['MACHINE'] : [];
    return formatTable(
      ['BROKER', ...machine, 'RACK', 'REPLICAS', 'LEADERS', 'SIZE', 'INCOMING', 'FREE'],
      rows,
    );
  }

  /** Such as `3 replicas (1.5 GiB)`. */
  formatCopies(): string {
    return `${pluralize(this.#copies.length, 'replica')} (${formatBytes(totalBytes(this.#copies))})`;
  }

  /** Prints a progress line if one is due. */
  async reportProgress(session: Session, remainingPartitions: number): Promise<void> {
    const nowMs = session.ports.clock.monotonicMs();
    this.#nextProgressMs ??= nowMs + FIRST_PROGRESS_MS;
    if (nowMs < this.#nextProgressMs) return;
    this.#nextProgressMs = nowMs + PROGRESS_INTERVAL_MS;
    const usage = await DiskUsage.fetch(session.admin, session.ports.clock);
    // The partitions keep growing, so measure both sides again.
    const copies = this.#copies.map((copy) => ({ ...copy, sizeBytes: usage.sizeBytes(copy.partition) }));
    const copiedBytes = copies.reduce(
      (sum, copy) => sum + usage.replicaBytes(copy.partition, copy.broker),
      0,
    );
    session.note(
      `Copied ${formatBytes(copiedBytes)} of ${formatBytes(totalBytes(copies))}; ` +
        `${pluralize(remainingPartitions, 'partition')} remaining.`,
    );
  }
}

function totalBytes(copies: readonly Copy[]): number {
  return copies.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
}

function formatSize(sizeBytes: number | null): string {
  return sizeBytes === null ? '?' : formatBytes(sizeBytes);
}
