import type { ClientKind } from '../../protocol/extensions/client-traffic.ts';
import type { Requester } from '../../security/authorizer.ts';
import type { ConnectionInfo } from '../request-context.ts';

/** The client IDs of connections between brokers: a purpose and a node ID. */
const BROKER_CLIENT_ID =
  /^(replica-fetcher|transaction-(markers|verification)|share-[a-z-]+|consumer-lag)-\d/;
const CONSOLE_CLIENT_IDS: readonly string[] = ['odradek-gateway', 'odradek-schema-registry', 'odradek-top'];

/** Views omit replication by default, so a client ID alone is not enough to be classified as such. */
export function clientKind(
  connection: ConnectionInfo,
  clientId: string,
  canActAsBroker: (requester: Requester) => boolean,
): ClientKind {
  if (connection.awaitsAuthentication === true && connection.isAuthenticated !== true)
    return 'unauthenticated';
  if (connection.isReplica || (BROKER_CLIENT_ID.test(clientId) && canActAsBroker({ connection, clientId })))
    return 'replication';
  return CONSOLE_CLIENT_IDS.includes(clientId) ? 'console' : 'application';
}
