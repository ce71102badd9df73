/** Comparison cases for broker configs and feature updates. */
import { isIoThreadConfig, KAFKA_THREAD_COUNTS } from '../../../src/config/thread-counts.ts';
import { kafkaBrokerConfigs } from '../../../src/config/tables/broker.ts';
import {
  UPDATE_FEATURES,
  BROKER,
  DELETE,
  APPEND,
  SUBTRACT,
  type AdminCase,
  type Operation,
  alter,
  replace,
  describe,
  dryRun,
} from './admin-requests.ts';

const SOCKET_CONFIGS = [
  'queued.max.requests',
  'socket.listen.backlog.size',
  'socket.receive.buffer.bytes',
  'socket.send.buffer.bytes',
];

/** The `upgradeType` of a plain upgrade in UpdateFeatures. */
const UPGRADE = 1;

/**
 * Broker config values. Each is sent in its own validate-only IncrementalAlterConfigs and AlterConfigs
 * requests.
 */
const BROKER_SETTINGS: readonly Operation[] = [
  ['log.retention.ms', '1000000'],
  ['log.retention.ms', '0'],
  ['log.retention.ms', 'x'],
  ['log.retention.hours', '5'],
  ['log.segment.bytes', '10'],
  ['log.segment.bytes', '2000000'],
  ['log.roll.ms', '0'],
  ['log.roll.ms', '5000'],
  ['log.roll.jitter.ms', '-1'],
  ['log.cleanup.policy', ''],
  ['log.cleanup.policy', 'compact'],
  ['log.cleanup.policy', 'delete,delete'],
  ['log.flush.interval.ms', '100'],
  ['log.local.retention.ms', '999999999999'],
  ['log.local.retention.bytes', '5'],
  ['log.retention.bytes', '5'],
  ['log.message.timestamp.type', 'Now'],
  ['message.max.bytes', '-5'],
  ['compression.type', 'gzip'],
  ['compression.type', 'none'],
  ['log.cleaner.threads', '0'],
  ['log.cleaner.threads', '2'],
  ['log.cleaner.threads', '3'],
  ['log.cleaner.dedupe.buffer.size', '1000'],
  ['log.cleaner.dedupe.buffer.size', '5000000'],
  ['log.cleaner.io.buffer.size', '-1'],
  ['log.cleaner.io.buffer.load.factor', '0.5'],
  ['log.cleaner.backoff.ms', '100'],
  ['num.io.threads', '0'],
  ['num.io.threads', '3'],
  ['num.io.threads', '4'],
  ['num.io.threads', '16'],
  ['num.io.threads', '17'],
  ['num.io.threads', '1000'],
  ['num.network.threads', '1'],
  ['num.network.threads', '6'],
  ['num.network.threads', '7'],
  ['num.replica.fetchers', '2'],
  ['num.replica.fetchers', '3'],
  ['num.recovery.threads.per.data.dir', '4'],
  ['num.recovery.threads.per.data.dir', '5'],
  ['background.threads', '20'],
  ['background.threads', '21'],
  ['background.threads', '4'],
  ['remote.log.reader.threads', '21'],
  ['remote.log.reader.threads', '11'],
  ['remote.log.manager.copier.thread.pool.size', '21'],
  ['remote.log.manager.follower.thread.pool.size', '1'],
  ['remote.log.manager.follower.thread.pool.size', '5'],
  ['remote.log.manager.expiration.thread.pool.size', '4'],
  ['listeners', 'x'],
  ['listeners', ''],
  ['listener.security.protocol.map', 'x'],
  ['advertised.listeners', 'x'],
  ['remote.log.index.file.cache.total.size.bytes', '0'],
  ['remote.fetch.max.wait.ms', '0'],
  ['remote.fetch.max.wait.ms', '10'],
  ['num.partitions', '7'],
  ['node.id', '7'],
  ['broker.id', '1'],
  ['broker.rack', 'x'],
  ['log.dirs', '/tmp'],
  ['controller.quorum.voters', ''],
  ['auto.create.topics.enable', 'false'],
  ['min.insync.replicas', '2'],
  ['min.insync.replicas', '0'],
  ['unclean.leader.election.enable', 'true'],
  ['max.connections', '0'],
  ['max.connections', '50000'],
  ['max.connections.per.ip', '0'],
  ['max.connections.per.ip', '500'],
  ['max.connections.per.ip.overrides', '127.0.0.1:500'],
  ['max.connections.per.ip.overrides', 'x'],
  ['max.connections.per.ip.overrides', '127.0.0.1:y'],
  ['max.connection.creation.rate', '0'],
  ['max.connection.creation.rate', '5000'],
  ['producer.id.expiration.ms', '0'],
  ['producer.id.expiration.ms', '5000'],
  ['transaction.partition.verification.enable', 'false'],
  ['leader.replication.throttled.rate', '1000'],
  ['leader.replication.throttled.rate', '-1'],
  ['follower.replication.throttled.rate', 'x'],
  ['replica.alter.log.dirs.io.max.bytes.per.second', '1000000'],
  ['ssl.truststore.type', 'JKS'],
  ['ssl.truststore.location', '/x'],
  ['ssl.keystore.password', 'hunter2'],
  ['ssl.cipher.suites', 'x'],
  ['ssl.client.auth', 'none'],
  ['sasl.enabled.mechanisms', 'PLAIN'],
  ['sasl.jaas.config', 'secret'],
  ['principal.builder.class', 'x'],
  ['listener.name.plaintext.ssl.keystore.password', 'hunter2'],
  ['listener.name.internal.ssl.truststore.type', 'JKS'],
  ['listener.name.internal.ssl.keystore.password', 'hunter2'],
  ['listener.name.external.ssl.keystore.location', '/x'],
  ['listener.name.plaintext.max.connections', '500'],
  ['listener.name.plaintext.max.connections', '0'],
  ['listener.name.plaintext.max.connections', 'x'],
  ['listener.name.plaintext.num.network.threads', '6'],
  ['listener.name.plaintext.num.network.threads', '7'],
  ['listener.name.plaintext.max.connection.creation.rate', '500'],
  ['listener.name.plaintext.sasl.enabled.mechanisms', 'PLAIN'],
  ['listener.name.plaintext.connections.max.reauth.ms', '5'],
  ['listener.name.internal.plain.sasl.jaas.config', 'secret'],
  ['listener.name.internal.log.retention.ms', '5'],
  ['listener.name.internal.num.partitions', '5'],
  ['listener.name.internal.own.thing', '5'],
  ['some.plugin.password', 'hunter2'],
  ['some.plugin.thing', 'x'],
  ['metric.reporters', ''],
  ['metric.reporters', 'no.such.Class'],
  ['config.providers', 'x'],
  ['retention.ms', '5'],
  ['log.retention.ms', ''],
  ['', 'x'],
];

/**
 * Configs that one case sets and then describes. All are valid both per broker and cluster-wide. The network
 * thread count is omitted because lowering it makes Kafka close connections.
 */
const DESCRIBED_SETTINGS: readonly Operation[] = [
  ['log.retention.ms', '01000000'],
  ['log.cleanup.policy', 'compact'],
  ['log.cleaner.io.buffer.load.factor', '0.50'],
  ['max.connections', '50000'],
  ['message.max.bytes', '500000'],
  ['leader.replication.throttled.rate', '1000'],
  ['some.plugin.password', 'hunter2'],
  ['listener.name.plaintext.max.connections', '5000'],
];

/** Static configs whose values differ between the two brokers under comparison. */
const INSTANCE_SPECIFIC_CONFIGS: ReadonlySet<string> = new Set([
  'advertised.listeners',
  'controller.quorum.voters',
  'group.initial.rebalance.delay.ms',
  'listener.security.protocol.map',
  'listeners',
  'log.dir',
  'log.dirs',
]);

function brokerCases(): Record<string, AdminCase> {
  const cases: Record<string, AdminCase> = {};
  for (const [scope, name] of [
    ['all brokers', ''],
    ['one broker', '1'],
  ] as const) {
    for (const [config, value] of BROKER_SETTINGS) {
      cases[`${scope}: ${config}=${value}`] = () => [
        dryRun(alter(BROKER, name, [config, value])),
        dryRun(replace([BROKER, name, [[config, value], ...requiredConfigs(name)]])),
      ];
    }
    cases[`${scope}: described`] = () => [
      alter(BROKER, name, ...DESCRIBED_SETTINGS),
      describe(
        BROKER,
        name,
        DESCRIBED_SETTINGS.map(([config]) => config),
      ),
      replace([BROKER, name, requiredConfigs(name)]),
    ];
    cases[`${scope}: duplicate config`] = () => [
      alter(BROKER, name, ['log.retention.ms', '1000000'], ['log.retention.ms', '2000000']),
    ];
    cases[`${scope}: a null value`] = () => [alter(BROKER, name, ['log.retention.ms', null])];
    cases[`${scope}: an unknown operation`] = () => [alter(BROKER, name, ['log.retention.ms', '1000000', 9])];
    cases[`${scope}: APPEND and SUBTRACT`] = () => [
      alter(BROKER, name, ['log.cleanup.policy', 'compact', APPEND]),
      describe(BROKER, name, ['log.cleanup.policy']),
      alter(BROKER, name, ['log.cleanup.policy', 'delete,compact', SUBTRACT]),
      alter(BROKER, name, ['log.retention.ms', '1', APPEND]),
      replace([BROKER, name, requiredConfigs(name)]),
    ];
    cases[`${scope}: DELETE of an unset config`] = () => [
      alter(BROKER, name, ['log.retention.ms', null, DELETE]),
      alter(BROKER, name, ['node.id', null, DELETE]),
      alter(BROKER, name, ['no.such', null, DELETE]),
      alter(BROKER, name, ['min.insync.replicas', null, DELETE]),
    ];
  }
  return cases;
}

/** Broker cases that are not generated from `BROKER_SETTINGS`. */
const OTHER_CASES: Readonly<Record<string, AdminCase>> = {
  'nonexistent brokers': () =>
    ['9', '-1', 'x', ' 1', '99999999999'].flatMap((name) => [
      alter(BROKER, name, ['log.retention.ms', '1000000']),
      alter(BROKER, name),
      describe(BROKER, name, ['log.retention.ms']),
    ]),
  'a broker ID with a sign or a leading zero': () => [
    alter(BROKER, '01', ['log.retention.ms', '1000000']),
    alter(BROKER, '+1', ['log.retention.ms', '1000000']),
  ],
  'APPEND to an unknown config': () => [alter(BROKER, '', ['no.such', '1', APPEND])],
  'interdependent configs': () => [
    alter(BROKER, '', ['log.local.retention.ms', '1000'], ['log.retention.ms', '500']),
    alter(BROKER, '', ['log.cleaner.threads', '2'], ['log.cleaner.dedupe.buffer.size', '2000000']),
    alter(BROKER, '', ['log.cleaner.threads', '2'], ['log.cleaner.dedupe.buffer.size', '4000000']),
    alter(BROKER, '1', ['log.cleaner.threads', '4']),
    replace([BROKER, '', requiredConfigs('')], [BROKER, '1', []]),
  ],
  'synonyms of per-broker and cluster-wide configs': () => [
    alter(
      BROKER,
      '',
      ['log.retention.hours', '5'],
      ['log.flush.interval.ms', '700'],
      ['log.roll.ms', '800000'],
    ),
    alter(BROKER, '1', ['log.retention.ms', '6000000']),
    describe(BROKER, '1', [
      'log.retention.ms',
      'log.retention.minutes',
      'log.retention.hours',
      'log.flush.interval.ms',
      'log.roll.hours',
      'log.roll.ms',
    ]),
    describe(BROKER, ''),
    replace([BROKER, '', requiredConfigs('')], [BROKER, '1', []]),
  ],
};

/**
 * Configs that AlterConfigs must retain. With eligible leader replicas enabled, the cluster-wide
 * `min.insync.replicas` cannot be removed.
 */
function requiredConfigs(name: string): readonly Operation[] {
  return name === '' ? [['min.insync.replicas', '1']] : [];
}

/** Cases that change cluster-wide state and must run sequentially. */
export const CLUSTER_CASES: Readonly<Record<string, AdminCase>> = {
  'one broker: all configs after startup': () => [
    describe(
      BROKER,
      '1',
      Object.keys(kafkaBrokerConfigs).filter(
        (name) =>
          !INSTANCE_SPECIFIC_CONFIGS.has(name) && !isIoThreadConfig(name) && !SOCKET_CONFIGS.includes(name),
      ),
    ),
  ],
  'one broker: socket configs after startup': () => [describe(BROKER, '1', SOCKET_CONFIGS)],
  'one broker: thread counts after startup': () => [describe(BROKER, '1', Object.keys(KAFKA_THREAD_COUNTS))],
  'UpdateFeatures: one feature twice': () => [
    [
      UPDATE_FEATURES,
      1,
      {
        timeoutMs: 1_000,
        validateOnly: true,
        featureUpdates: [
          { feature: 'group.version', maxVersionLevel: 1, upgradeType: UPGRADE },
          { feature: 'group.version', maxVersionLevel: 1, upgradeType: UPGRADE },
        ],
      },
    ],
  ],
  ...brokerCases(),
  ...OTHER_CASES,
};
