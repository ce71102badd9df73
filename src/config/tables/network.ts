import { int, list, long, string } from '../definition.ts';
import { atLeast } from '../validation/value-rules.ts';

/** Configs for listeners, sockets and connections. */
export const networkConfigs = {
  'advertised.listeners': list({
    default: null,
    nonEmpty: true,
    importance: 'HIGH',
    doc: 'Addresses advertised to clients and other brokers, as NAME://host:port; defaults to listeners.',
  }),
  'connection.failed.authentication.delay.ms': int({
    default: 100,
    rule: atLeast(0),
    importance: 'LOW',
    doc: 'Delay before closing a connection that failed authentication, which slows down brute-force attacks.',
  }),
  'connections.max.idle.ms': long({
    default: 600_000,
    importance: 'MEDIUM',
    doc: 'Idle time after which a connection is closed; a negative value disables the timeout.',
  }),
  'listener.security.protocol.map': string({
    default: 'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    importance: 'LOW',
    updateMode: 'per-broker',
    doc: 'Security protocol of each listener name, as NAME:PROTOCOL.',
  }),
  listeners: list({
    default: 'PLAINTEXT://:9092',
    nonEmpty: true,
    importance: 'HIGH',
    updateMode: 'per-broker',
    doc: 'Addresses to listen on, as NAME://host:port; an empty host binds to all interfaces.',
  }),
  'max.connection.creation.rate': int({
    default: 2_147_483_647,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum number of new connections per second.',
  }),
  'max.connections': int({
    default: 2_147_483_647,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum number of open connections.',
  }),
  'max.connections.per.ip': int({
    default: 2_147_483_647,
    rule: atLeast(0),
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Maximum number of open connections from one IP address.',
  }),
  'max.connections.per.ip.overrides': string({
    default: '',
    importance: 'MEDIUM',
    updateMode: 'cluster-wide',
    doc: 'Per-address overrides of max.connections.per.ip, as a comma-separated list of address:count.',
  }),
  'num.network.threads': int({
    default: 0,
    rule: atLeast(0),
    importance: 'HIGH',
    updateMode: 'cluster-wide',
    doc:
      'Maximum number of threads, shared by all listeners, that receive large requests and send large ' +
      'responses; with 0, the main thread does. Defaults to half of the available cores, at most 8, and to ' +
      '0 with fewer than four cores or in an embedded broker.',
  }),
  'queued.max.request.bytes': long({
    default: -1,
    importance: 'MEDIUM',
    doc: 'Total size of queued requests at which the broker stops reading more; -1 uses the memory budget.',
  }),
  'queued.max.requests': int({
    default: 2_147_483_647,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Number of queued requests at which the broker stops reading more.',
  }),
  'socket.listen.backlog.size': int({
    default: 511,
    rule: atLeast(1),
    importance: 'MEDIUM',
    doc: 'Maximum number of connections waiting to be accepted.',
  }),
  'socket.receive.buffer.bytes': int({
    default: -1,
    importance: 'HIGH',
    doc: 'Receive buffer size for client connections; -1 uses the OS default.',
  }),
  'socket.request.max.bytes': int({
    default: 104_857_600,
    rule: atLeast(1),
    importance: 'HIGH',
    doc: 'Maximum request size; a larger request closes the connection.',
  }),
  'socket.send.buffer.bytes': int({
    default: -1,
    importance: 'HIGH',
    doc: 'Send buffer size for client connections; -1 uses the OS default.',
  }),
};
