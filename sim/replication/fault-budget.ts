/** The part of a partition's latest metadata that the budget needs. */
export interface BudgetedPartition {
  readonly name: string;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly minInsyncReplicas: number;
}

/**
 * Limits unclean shutdowns in runs where a crash can lose unflushed data. Each partition tolerates
 * `min.insync.replicas - 1` of them until all its replicas are back in sync. Process kills are included,
 * because they cannot be distinguished from power failures afterwards and both remove the replica from the
 * ISR.
 */
export class FaultBudget {
  /** Unclean shutdowns charged to each partition. */
  readonly #spent = new Map<string, number>();
  /** Nodes that have not re-registered since their unclean shutdown. */
  readonly #unregistered = new Set<number>();

  /**
   * Charges an unclean shutdown of `node` to every partition that it hosts. Returns false, without charging,
   * if any of them has exhausted its budget.
   */
  trySpend(node: number, partitions: readonly BudgetedPartition[]): boolean {
    const hosted = partitions.filter(({ replicas }) => replicas.includes(node));
    const hasBudget = hosted.every(
      ({ name, minInsyncReplicas }) => (this.#spent.get(name) ?? 0) < minInsyncReplicas - 1,
    );
    if (!hasBudget) return false;
    for (const { name } of hosted) this.#spent.set(name, (this.#spent.get(name) ?? 0) + 1);
    this.#unregistered.add(node);
    return true;
  }

  /** Called when the controller has re-registered a node after its shutdown. */
  onReregistered(node: number): void {
    this.#unregistered.delete(node);
  }

  /**
   * Resets the budget of each partition whose replicas are all in the ISR and have re-registered since their
   * last unclean shutdown.
   */
  renew(partitions: readonly BudgetedPartition[]): void {
    for (const { name, replicas, isr } of partitions) {
      const isFullyInSync =
        isr.length === replicas.length && !replicas.some((node) => this.#unregistered.has(node));
      if (isFullyInSync) this.#spent.delete(name);
    }
  }
}
