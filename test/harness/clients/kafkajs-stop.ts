/**
 * Works around a race in kafkajs 2.2.4. If a consumer is stopped while it replaces its fetchers because its
 * set of leaders has changed, the new fetchers are never stopped and spin in the microtask queue forever.
 */
import { createRequire } from 'node:module';

interface Runner {
  readonly running: boolean;
  readonly fetchManager: { stop(): Promise<void> };
  fetch: (this: Runner, nodeId: string) => Promise<unknown>;
}

const { prototype } = createRequire(import.meta.url)('kafkajs/src/consumer/runner.js') as {
  readonly prototype: Runner;
};
const { fetch } = prototype;
prototype.fetch = function (nodeId) {
  if (!this.running) void this.fetchManager.stop();
  return fetch.call(this, nodeId);
};
