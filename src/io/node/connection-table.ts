import type { ConnectionId } from '../network.ts';
import { processDescriptorBudget } from './descriptor-budget.ts';

/** The connections of a network, each of which counts against the process's descriptor budget. */
export class ConnectionTable<C> {
  readonly #byId = new Map<ConnectionId, C>();
  readonly #budget = processDescriptorBudget();

  get size(): number {
    return this.#byId.size;
  }

  get(id: ConnectionId): C | undefined {
    return this.#byId.get(id);
  }

  values(): IterableIterator<C> {
    return this.#byId.values();
  }

  set(id: ConnectionId, connection: C): void {
    if (!this.#byId.has(id)) this.#budget.addConnection();
    this.#byId.set(id, connection);
  }

  delete(id: ConnectionId): boolean {
    const existed = this.#byId.delete(id);
    if (existed) this.#budget.removeConnection();
    return existed;
  }
}
