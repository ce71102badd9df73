import { Admin } from '../../src/client/admin/admin.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientHost } from '../replication/client-host.ts';

export const OPERATION_TIMEOUT_MS = 3_000;

/** Runs administrative operations that may fail, at most one of each name at a time. */
export class Operator {
  protected readonly host: ClientHost;
  protected readonly admin: Admin;
  readonly #inFlight = new Set<string>();

  constructor(host: ClientHost) {
    this.host = host;
    this.admin = new Admin(host.ports, { ...host.options, timeoutMs: OPERATION_TIMEOUT_MS });
  }

  get isIdle(): boolean {
    return this.#inFlight.size === 0;
  }

  protected perform(name: string, operation: () => Promise<unknown>): void {
    if (this.#inFlight.has(name)) return;
    const { world } = this.host;
    const done = (outcome: string): void => {
      this.#inFlight.delete(name);
      world.note(`${this.host.name}: ${name}: ${outcome}`);
    };
    this.#inFlight.add(name);
    world.note(`${this.host.name}: ${name}`);
    operation().then(
      (result) => {
        world.cover(`${this.host.name} ${name}`);
        done(JSON.stringify(result ?? 'done'));
      },
      (error: Error) => (error instanceof ClientError ? done(error.message) : world.fail(error)),
    );
  }
}
