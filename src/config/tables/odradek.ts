import { boolean, int, list, string } from '../definition.ts';
import { atLeast, between, nonEmptyString, oneOf, orExactly } from '../validation/value-rules.ts';

/** Odradek-specific configs. All names start with `odradek.`. */
export const odradekConfigs = {
  'odradek.admin.host': string({
    default: '127.0.0.1',
    rule: nonEmptyString,
    importance: 'MEDIUM',
    doc: 'Address that the admin HTTP server binds to.',
  }),
  'odradek.admin.port': int({
    default: -1,
    rule: orExactly(-1, between(0, 65535)),
    importance: 'MEDIUM',
    doc:
      'Port of the admin HTTP server (/metrics and the health probes); -1 disables the server and 0 ' +
      'selects a free port.',
  }),
  'odradek.admin.metrics.max.series': int({
    default: 10_000,
    rule: atLeast(0),
    importance: 'LOW',
    doc:
      'Maximum number of series of each per-topic, per-partition or per-group metric. The remaining gauges are ' +
      'combined into one series whose labels are "(other)", and the remaining counters and offsets are omitted. ' +
      'Also the maximum number of series that clients push.',
  }),
  'odradek.auto.format': boolean({
    default: false,
    importance: 'MEDIUM',
    doc:
      'Whether empty data directories are formatted at startup. If false, an unformatted directory is ' +
      'rejected because it may be a disk that failed to mount.',
  }),
  'odradek.cluster.id': string({
    default: null,
    rule: nonEmptyString,
    importance: 'MEDIUM',
    doc:
      'Cluster id to write when formatting and to require of existing directories. If unset, the ' +
      'existing id is used or a random id is generated.',
  }),
  'odradek.ignored.plugins': list({
    default: '',
    importance: 'LOW',
    doc:
      'Java plugin settings, such as principal.builder.class, that this node may ignore. Any other ' +
      'configured plugin fails --check, and also fails startup if ACLs depend on it.',
  }),
  'odradek.io': string({
    default: 'addon',
    rule: oneOf('addon', 'portable'),
    importance: 'LOW',
    doc:
      'I/O implementation for sockets, files and checksums: addon uses the native addon if it loads; ' +
      'portable uses plain Node.js.',
  }),
  'odradek.log.format': string({
    default: 'auto',
    rule: oneOf('auto', 'human', 'json'),
    importance: 'LOW',
    doc: 'Log output format; auto selects human on a terminal and json otherwise.',
  }),
  'odradek.log.level': string({
    default: 'info',
    rule: oneOf('debug', 'info', 'warn', 'error'),
    importance: 'LOW',
    doc: 'Minimum level of log messages to write.',
  }),
};
