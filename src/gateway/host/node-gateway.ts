import type { Logger } from '../../base/logger.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import type { Clock } from '../../io/clock.ts';
import { GatewayProcess } from './gateway-process.ts';
import { type HostNode, nodeGatewayConfig } from './node-gateway-config.ts';

/**
 * Starts the console and the schema registry for a node or a local cluster.
 * @param config the settings that the nodes share
 * @throws BrokerError
 */
export async function startNodeGateway(
  config: BrokerConfig,
  nodes: readonly HostNode[],
  clock: Clock,
  logger: Logger,
): Promise<GatewayProcess> {
  return await GatewayProcess.start(nodeGatewayConfig(config, nodes), clock, logger);
}
