/** Implements `odradek start --topics`. */
import { ErrorCode } from '../../base/errors.ts';
import { Admin, type NewTopic } from '../../client/admin/admin.ts';
import type { ClientPorts } from '../../client/cluster.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { clusterListener, type HostNode } from '../../gateway/host/node-gateway-config.ts';
import { UsageError } from '../command-options.ts';
import { createSecurity } from '../profile/client-properties.ts';
import { CLIENT_ID } from '../session.ts';

const TIMEOUT_MS = 15_000;

/**
 * Creates the topics that do not exist yet, with the nodes' inter-broker credentials.
 * @throws BrokerError or ClientError
 */
export async function createInitialTopics(
  ports: ClientPorts,
  config: BrokerConfig,
  nodes: readonly HostNode[],
  topics: readonly NewTopic[],
): Promise<void> {
  if (config.listeners.broker.length === 0) throw new UsageError('--topics requires the broker role');
  const { properties, ...addresses } = clusterListener(config, nodes, config.listeners.interBrokerName ?? '');
  const security = createSecurity(properties, '--topics');
  const admin = new Admin(ports, { ...addresses, security, clientId: CLIENT_ID, timeoutMs: TIMEOUT_MS });
  try {
    for (const { error } of await admin.createTopics(topics))
      if (error !== null && error.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS) throw error;
  } finally {
    admin.close();
  }
}
