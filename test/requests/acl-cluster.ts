/**
 * A secured two-node cluster in virtual time. Node 1 is a broker and the active controller; node 2 is a
 * broker that forwards to it.
 */
import assert from 'node:assert/strict';
import { STANDARD_AUTHORIZER } from '../../src/config/authorizer-config.ts';
import { API_KEYS, type ApiDescription } from '../../src/protocol/api-keys.ts';
import type { UntypedMessage } from '../../src/protocol/schema.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { Settings } from '../harness/cluster/virtual-node.ts';

/** The combined broker and controller node. */
export const CONTROLLER_NODE = 1;
/** The broker-only node. */
export const BROKER_NODE = 2;
export const NODES: readonly number[] = [CONTROLLER_NODE, BROKER_NODE];
/** The log directories of each node. */
export const LOG_DIRECTORIES: readonly string[] = ['/data', '/more'];

/** `admin` is a super user; `nobody` has no ACLs. */
export type User = 'admin' | 'nobody';

/** CLIENT and ADMIN require SASL. ADMIN and CONTROLLER are controller listeners. */
const PORTS = { CLIENT: 9092, CONTROLLER: 9093, INTERNAL: 9094, ADMIN: 9095 } as const;
export type ListenerName = keyof typeof PORTS;

const VOTER = {
  nodeId: CONTROLLER_NODE,
  host: 'n1',
  port: PORTS.CONTROLLER,
  directoryId: 'dm90ZXItZGlyZWN0b3J5MQ',
};
const PASSWORD = 'secret';
const JAAS = `org.apache.kafka.common.security.plain.PlainLoginModule required user_admin="${PASSWORD}" user_nobody="${PASSWORD}";`;
const SETTINGS = {
  'log.dirs': LOG_DIRECTORIES.join(),
  'listener.security.protocol.map':
    'CLIENT:SASL_PLAINTEXT,INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,ADMIN:SASL_PLAINTEXT',
  'inter.broker.listener.name': 'INTERNAL',
  'controller.listener.names': 'CONTROLLER,ADMIN',
  'sasl.enabled.mechanisms': 'PLAIN',
  'listener.name.client.plain.sasl.jaas.config': JAAS,
  'listener.name.admin.plain.sasl.jaas.config': JAAS,
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'super.users': 'User:ANONYMOUS;User:admin',
  'delegation.token.secret.key': 'key',
  'group.initial.rebalance.delay.ms': '0',
  'group.consumer.max.session.timeout.ms': '3600000',
  'group.consumer.session.timeout.ms': '3600000',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.num.partitions': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
};

/** Looks up an API by name, such as `CreateTopics`. */
export function apiByName(name: string): ApiDescription {
  const api = API_KEYS.find((candidate) => candidate.name === name);
  assert.ok(api !== undefined, `unknown API ${name}`);
  return api;
}

export class AclCluster extends VirtualBrokers {
  constructor(settings: Settings = {}, seed = 1) {
    super({
      brokers: NODES,
      controllers: [CONTROLLER_NODE],
      initialVoters: [VOTER],
      nodeSettings: (id) => ({ ...SETTINGS, listeners: listenersOf(id), ...settings }),
      seed,
    });
  }

  static override start(settings: Settings = {}): Promise<AclCluster> {
    return new AclCluster(settings).startAll();
  }

  /** Returns the log directory that holds a partition, such as `orders-0`, on a node. */
  directoryOf(nodeId: number, partition: string): string | undefined {
    return LOG_DIRECTORIES.find((path) => this.disk(nodeId).exists(`${path}/${partition}`));
  }

  /** Opens a connection and authenticates it if a user is given. */
  async connectAs(nodeId: number, user: User | null, listener: ListenerName = 'CLIENT'): Promise<TestClient> {
    const client = await this.connect(nodeId, PORTS[listener]);
    if (user === null) return client;
    await this.call(client, 'SaslHandshake', 1, { mechanism: 'PLAIN' });
    const authBytes = Buffer.from(`\0${user}\0${PASSWORD}`);
    assert.equal((await this.call(client, 'SaslAuthenticate', 1, { authBytes }))['errorCode'], 0);
    return client;
  }

  /** Sends a request and advances time until the response arrives. */
  call(client: TestClient, api: string, version: number, body: UntypedMessage): Promise<UntypedMessage> {
    return this.wait(client.call(apiByName(api), version, body));
  }
}

function listenersOf(nodeId: number): string {
  const names: ListenerName[] = ['CLIENT', 'INTERNAL'];
  if (nodeId === CONTROLLER_NODE) names.push('CONTROLLER', 'ADMIN');
  return names.map((name) => `${name}://n${nodeId}:${PORTS[name]}`).join(',');
}
