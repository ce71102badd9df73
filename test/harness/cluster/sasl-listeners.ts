/** SASL and ACLs for the nodes of a `NodeCluster`. */
import { nodeSecurityPorts } from '../../../src/io/node/security-ports.ts';
import type { PeerSecurity } from '../../../src/security/peer-security.ts';
import { saslClientFromProperties } from '../../../src/security/sasl/client-from-properties.ts';
import { freePort } from '../temporary.ts';
import type { NodeCluster } from './node-cluster.ts';

/**
 * A PLAIN user without ACLs. librdkafka before 2.6.1 needs it, because brokers reject the SCRAM exchange of
 * those versions.
 */
export const PLAIN_USER = { username: 'app', password: 'app-secret' } as const;

const PLAIN_MODULE = 'org.apache.kafka.common.security.plain.PlainLoginModule required';
const SCRAM_MODULE = 'org.apache.kafka.common.security.scram.ScramLoginModule required';
const NODE_JAAS = `${PLAIN_MODULE} username="node" password="node-secret" user_node="node-secret"`;

const SETTINGS = {
  'listener.security.protocol.map': 'PLAINTEXT:PLAINTEXT,SASL:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'sasl.mechanism.controller.protocol': 'PLAIN',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.sasl.sasl.enabled.mechanisms': 'PLAIN,SCRAM-SHA-256,SCRAM-SHA-512',
  'listener.name.sasl.plain.sasl.jaas.config': `${NODE_JAAS} user_${PLAIN_USER.username}="${PLAIN_USER.password}";`,
  'listener.name.sasl.scram-sha-256.sasl.jaas.config': `${SCRAM_MODULE};`,
  'listener.name.sasl.scram-sha-512.sasl.jaas.config': `${SCRAM_MODULE};`,
  'listener.name.controller.plain.sasl.jaas.config': `${NODE_JAAS};`,
  'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users': 'User:node;User:ANONYMOUS',
};

/** A SCRAM user or a delegation token. */
export interface ScramCredentials {
  readonly mechanism: string;
  readonly username: string;
  readonly password: string;
  readonly isToken?: boolean;
}

/**
 * Reconfigures a cluster that has not started: nodes authenticate to each other, and each broker gets a SASL
 * listener on which ACLs apply. Clients of the PLAINTEXT listener are super users.
 * @returns the addresses of the SASL listeners
 */
export async function addSaslListeners(cluster: NodeCluster): Promise<string[]> {
  const addresses: string[] = [];
  for (const node of cluster.nodes) {
    const { host, port, properties } = node.spec;
    if (port === null) {
      node.configure(SETTINGS);
      continue;
    }
    const address = `${host}:${await freePort()}`;
    addresses.push(address);
    const listeners = `${properties['listeners']},SASL://${address}`;
    node.configure({ ...SETTINGS, listeners, 'inter.broker.listener.name': 'SASL' });
  }
  return addresses;
}

/** Returns the Java client properties for the credentials. */
export function scramProperties(credentials: ScramCredentials): Record<string, string> {
  const { mechanism, username, password, isToken = false } = credentials;
  const token = isToken ? ' tokenauth="true"' : '';
  return {
    'security.protocol': 'SASL_PLAINTEXT',
    'sasl.mechanism': mechanism,
    'sasl.jaas.config': `${SCRAM_MODULE} username="${username}" password="${password}"${token};`,
  };
}

/** Returns the built-in client's security settings for the credentials. */
export function scramSecurity(credentials: ScramCredentials): PeerSecurity {
  return {
    tls: null,
    createSaslClient: saslClientFromProperties(
      nodeSecurityPorts,
      new Map(Object.entries(scramProperties(credentials))),
    ),
  };
}
