/** Runs a broker in this process. */
import { Random } from '../../base/random.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { entropy } from '../../io/node/entropy.ts';
import { createPorts, type Ports } from '../../io/node/ports.ts';
import { saveCodeCache } from '../../io/process/code-cache.ts';
import { killOnHungExit } from '../../io/process/hung-exit.ts';
import { trimMemoryWhenIdle } from '../../io/process/idle-memory.ts';
import { tuneV8 } from '../../io/process/v8-flags.ts';
import { deprioritizeV8Threads } from '../../io/process/v8-threads.ts';
import { Broker, type BrokerOptions } from '../../node/broker.ts';
import type { RunningBroker } from './serve.ts';

export interface StartOptions
  extends Pick<
    BrokerOptions,
    'config' | 'logger' | 'isOwnerReady' | 'onDirectoriesOpened' | 'wereFormatted'
  > {
  readonly signal: AbortSignal;
}

export function createNodePorts(config: BrokerConfig): Ports {
  return createPorts({ prefer: config.get('odradek.io') === 'portable' ? 'portable' : 'addon' });
}

/** Starts a broker that owns `ports` and closes them when it shuts down. */
export async function startBroker(ports: Ports, options: StartOptions): Promise<RunningBroker> {
  if (ports.reason !== null)
    options.logger.warn('Native addon is unavailable; falling back to slower Node.js I/O', {
      event: 'node.native_addon_unavailable',
      reason: ports.reason,
    });
  deprioritizeV8Threads();
  const storageFailure = Promise.withResolvers<Error>();
  const broker = await Broker.start({
    ...options,
    ports: { ...ports, random: new Random(...entropy(3)) },
    onStorageLost: storageFailure.resolve,
  });
  killOnHungExit(() => broker.hasHungDiskCalls);
  trimMemoryWhenIdle();
  saveCodeCache(tuneV8);
  return {
    addresses: broker.addresses,
    controllerAddresses: broker.controllerAddresses,
    adminAddress: broker.adminAddress,
    storageLost: storageFailure.promise,
    prepareShutdown: (scope) => broker.prepareShutdown(scope),
    async close() {
      await broker.close();
      await new Promise<void>((done) => ports.network.shutdown(done));
      if (!broker.hasHungDiskCalls) await new Promise<void>((done) => ports.disk.close(done));
    },
  };
}
