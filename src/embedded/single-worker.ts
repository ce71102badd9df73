import type { BrokerConfig } from '../config/broker-config.ts';
import { configError } from '../config/settings.ts';

/** @throws BrokerError `CONFIG_INVALID` if the configuration asks for worker processes */
export function requireSingleWorker(config: BrokerConfig): BrokerConfig {
  if (!config.needsSupervisor) return config;
  throw configError([
    config.formatProblem(
      'odradek.workers',
      'an embedded broker has one worker; use "odradek start --workers"',
    ),
  ]);
}
