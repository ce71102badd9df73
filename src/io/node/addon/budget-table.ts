import { assert } from '../../../base/assert.ts';
import { DEFAULT_STALL_MS, type ReceiveBudget } from '../../network.ts';
import { BUDGET_FIELDS, type SharedMemory } from './layout.ts';

/** Indexes into a budget's cell; must match `enum budget_field` in native/net/layout.h. */
const Field = { MAX_BYTES: 0, USED_BYTES: 1, PRIORITY: 2, STALL_MS: 3, MAX_FRAMES: 4, CONGESTED: 5 } as const;

interface Entry {
  readonly budget: ReceiveBudget;
  readonly index: number;
  readonly cell: Float64Array;
  references: number;
  /** The native side's usage as of the last update. */
  usedBytes: number;
}

/**
 * Tracks the receive budgets in use. Each has a cell, a small array shared with the native side, that holds
 * its limits and usage. The TLS network may charge memory to the same budgets.
 */
export class BudgetTable {
  readonly #cells: Float64Array[];
  readonly #register: (cell: Float64Array) => number;
  readonly #entries = new Map<ReceiveBudget, Entry>();
  /** Outlives the entries, because requests can be pending after their connections have closed. */
  readonly #congested = new WeakSet<ReceiveBudget>();
  readonly #free: number[] = [];

  /** @param register passes a new cell to the native side and returns its index */
  constructor(memory: SharedMemory, register: (cell: Float64Array) => number) {
    this.#register = register;
    this.#cells = memory.budgets;
  }

  /**
   * Returns the index of the budget's cell, which stays valid until every `acquire` is matched by a
   * `release`.
   */
  acquire(budget: ReceiveBudget): number {
    let entry = this.#entries.get(budget);
    if (entry === undefined) {
      const index = this.#free.pop() ?? this.#addCell();
      const cell = this.#cells[index] as Float64Array;
      entry = { budget, index, cell, references: 0, usedBytes: 0 };
      this.#entries.set(budget, entry);
      cell[Field.USED_BYTES] = 0;
      cell[Field.PRIORITY] = budget.highPriority === true ? 1 : 0;
      cell[Field.STALL_MS] = budget.stallMs ?? DEFAULT_STALL_MS;
      cell[Field.MAX_FRAMES] = budget.maxFrames ?? Number.POSITIVE_INFINITY;
      cell[Field.CONGESTED] = this.#congested.has(budget) ? 1 : 0;
      this.#update(entry);
    }
    entry.references++;
    return entry.index;
  }

  /** Returns the cell index of an acquired budget. */
  indexOf(budget: ReceiveBudget): number {
    const entry = this.#entries.get(budget);
    assert(entry !== undefined, 'budget has not been acquired');
    return entry.index;
  }

  release(budget: ReceiveBudget): void {
    const entry = this.#entries.get(budget);
    assert(entry !== undefined, 'budget released more often than acquired');
    this.#update(entry);
    if (--entry.references > 0) return;
    budget.usedBytes -= entry.usedBytes;
    this.#entries.delete(budget);
    this.#free.push(entry.index);
  }

  setCongested(budget: ReceiveBudget, isCongested: boolean): void {
    if (isCongested) this.#congested.add(budget);
    else this.#congested.delete(budget);
    const entry = this.#entries.get(budget);
    if (entry !== undefined) entry.cell[Field.CONGESTED] = isCongested ? 1 : 0;
  }

  /** Copies native usage into each budget, and reduces the native limit by what other networks are using. */
  update(): void {
    for (const entry of this.#entries.values()) this.#update(entry);
  }

  #addCell(): number {
    const cell = new Float64Array(new ArrayBuffer(BUDGET_FIELDS * Float64Array.BYTES_PER_ELEMENT));
    const index = this.#register(cell);
    this.#cells[index] = cell;
    return index;
  }

  #update(entry: Entry): void {
    const { budget } = entry;
    const usedBytes = entry.cell[Field.USED_BYTES] as number;
    budget.usedBytes += usedBytes - entry.usedBytes;
    entry.usedBytes = usedBytes;
    entry.cell[Field.MAX_BYTES] = budget.maxBytes - (budget.usedBytes - usedBytes);
  }
}
