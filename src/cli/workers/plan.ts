import type { BrokerConfig } from '../../config/broker-config.ts';
import { checkWorkers, resolveWorkerCount, workerSettings } from '../../config/sources/workers.ts';
import { freePorts } from '../../io/node/free-ports.ts';
import { createPorts } from '../../io/node/ports.ts';
import { availableCores } from '../../io/process/host-info.ts';
import { existingWorkerCount } from '../../node/worker-directories.ts';
import { resolveConfig } from '../start/node-config.ts';

/**
 * Returns the workers of a node, or null if it has only one and therefore needs no supervisor.
 * @throws BrokerError `CONFIG_INVALID`
 */
export async function planWorkers(config: BrokerConfig): Promise<BrokerConfig[] | null> {
  const { disk, memoryLimits } = createPorts({ prefer: 'portable', background: true });
  const memoryBytes = memoryLimits.processBytes;
  const existingWorkers = existingWorkerCount(disk, config);
  const count = resolveWorkerCount(config, { cores: availableCores(), memoryBytes, existingWorkers });
  if (count === 1) return null;
  const freePort = async (): Promise<number> => (await freePorts(1))[0] ?? 0;
  const workers: BrokerConfig[] = [];
  for (const settings of await workerSettings({ config, count, memoryBytes, freePort }))
    workers.push(await resolveConfig(settings));
  checkWorkers(config, workers);
  return workers;
}
