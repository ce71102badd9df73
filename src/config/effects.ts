/**
 * Settings that are read and checked but do nothing in this version. The start warns of those that are set,
 * and docs/configuration.md marks them. tools/tidy/effects.test.ts holds this table against the sources: what
 * comes to be read leaves it.
 */
import type { BrokerConfigName } from './broker-configs.ts';
import type { Settings } from './settings.ts';
import { warnOfUnsignedTokens } from './unsigned-tokens.ts';
import type { GroupConfigName } from './tables/group.ts';
import type { TopicConfigName } from './tables/topic.ts';

/** Settings that have no effect for one reason. */
interface Ineffective<Name extends string> {
  /** A phrase to follow "no effect: ". */
  readonly why: string;
  readonly names: readonly Name[];
  /** Beginnings of names, for parts that are missing as a whole. */
  readonly prefixes?: readonly string[];
}

const NO_SHARE_GROUPS = 'this version has no share groups';
const NO_STREAMS_GROUPS = 'this version has no streams groups';
const NO_TIERED_STORAGE = 'this version has no tiered storage';
const NO_CLIENT_METRICS = 'this version takes no metrics of clients';

/** Broker settings without effect. */
const BROKERS: readonly Ineffective<BrokerConfigName>[] = [
  {
    why: 'Odradek does not load Java classes',
    names: [
      'alter.config.policy.class.name',
      'client.quota.callback.class',
      'create.topic.policy.class.name',
      'kafka.metrics.reporters',
      'metric.reporters',
      'principal.builder.class',
    ],
  },
  {
    why: 'one thread does this work',
    names: [
      'background.threads',
      'group.coordinator.threads',
      'num.io.threads',
      'num.network.threads',
      'num.replica.alter.log.dirs.threads',
    ],
  },
  {
    why: 'delayed operations are removed when they complete',
    names: [
      'delete.records.purgatory.purge.interval.requests',
      'fetch.purgatory.purge.interval.requests',
      'producer.purgatory.purge.interval.requests',
    ],
  },
  {
    why: 'metrics are counted since the start',
    names: [
      'controller.performance.always.log.threshold.ms',
      'controller.performance.sample.period.ms',
      'kafka.metrics.polling.interval.secs',
      'metrics.num.samples',
      'metrics.recording.level',
      'metrics.sample.window.ms',
    ],
  },
  { why: NO_CLIENT_METRICS, names: ['telemetry.max.bytes'] },
  {
    why: 'this version does not act on it',
    names: [
      'controller.socket.timeout.ms',
      'early.start.listeners',
      'internal.metadata.max.batch.size.in.bytes',
      'internal.metadata.max.fetch.size.in.bytes',
      'replica.socket.receive.buffer.bytes',
      'server.max.startup.time.ms',
      'unstable.api.versions.enable',
      'unstable.feature.versions.enable',
    ],
  },
  {
    why: 'this version has no transactions of two phases',
    names: ['transaction.two.phase.commit.enable'],
  },
  { why: NO_SHARE_GROUPS, names: [], prefixes: ['group.share.', 'share.'] },
  { why: NO_STREAMS_GROUPS, names: [], prefixes: ['group.streams.'] },
  {
    why: NO_TIERED_STORAGE,
    names: [],
    prefixes: [
      'log.local.retention.',
      'remote.fetch.',
      'remote.list.offsets.',
      'remote.log.index.',
      'remote.log.manager.',
      'remote.log.metadata.',
      'remote.log.reader.',
      'remote.log.storage.manager.',
    ],
  },
  {
    why: 'there are no Java implementations to choose from',
    names: [
      'security.providers',
      'ssl.engine.factory.class',
      'ssl.keymanager.algorithm',
      'ssl.provider',
      'ssl.secure.random.implementation',
      'ssl.trustmanager.algorithm',
    ],
  },
  {
    why: 'Odradek does not load Java classes',
    names: ['sasl.client.callback.handler.class', 'sasl.login.class'],
  },
  { why: 'this version has no Kerberos', names: [], prefixes: ['sasl.kerberos.'] },
  {
    why: 'expired tokens are removed within a minute',
    names: ['delegation.token.expiry.check.interval.ms'],
  },
  {
    why: 'metadata is written at once, and what comes during a flush shares the next',
    names: ['controller.quorum.append.linger.ms'],
  },
];

/** Configs of topics without effect. */
const TOPICS: readonly Ineffective<TopicConfigName>[] = [
  {
    why: NO_TIERED_STORAGE,
    names: [],
    prefixes: ['local.retention.', 'remote.log.'],
  },
];

/** Configs of groups without effect. */
const GROUPS: readonly Ineffective<GroupConfigName>[] = [
  { why: NO_SHARE_GROUPS, names: [], prefixes: ['share.'] },
  { why: NO_STREAMS_GROUPS, names: [], prefixes: ['streams.'] },
];

/** Tables of configs without effect, by what they configure. */
const INEFFECTIVE = {
  broker: BROKERS,
  topic: TOPICS,
  group: GROUPS,
  quota: [],
  clientMetrics: [{ why: NO_CLIENT_METRICS, names: [], prefixes: [''] }],
} as const satisfies Readonly<Record<string, readonly Ineffective<string>[]>>;

/** What a config can be one of. */
export type ConfigKind = keyof typeof INEFFECTIVE;

/** Why a config has no effect; null for one that acts. */
export function whyIneffective(kind: ConfigKind, name: string): string | null {
  const reasons: readonly Ineffective<string>[] = INEFFECTIVE[kind];
  const found = reasons.find(
    ({ names, prefixes = [] }) => names.includes(name) || prefixes.some((prefix) => name.startsWith(prefix)),
  );
  return found?.why ?? null;
}

/**
 * Values that ask for nothing but what this version does anyway: they are in the files that come with Kafka.
 */
const HARMLESS: ReadonlyMap<string, string> = new Map([
  ['share.coordinator.state.topic.min.isr', '1'],
  ['share.coordinator.state.topic.replication.factor', '1'],
]);

/**
 * One line for each reason for which settings of a broker have no effect, and those of
 * `warnOfUnsignedTokens`.
 * @param isDefault true for a setting without a value, or with its default
 */
export function warnOfIneffective(settings: Settings, isDefault: (name: string) => boolean): string[] {
  const byReason = new Map<string, string[]>();
  for (const [name, setting] of settings) {
    const why = whyIneffective('broker', name);
    if (why === null || isDefault(name) || setting.text.trim() === HARMLESS.get(name)) continue;
    byReason.set(why, [...(byReason.get(why) ?? []), `${name} (${setting.origin})`]);
  }
  const lines = [...byReason].map(
    ([why, names]) => `${names.join(', ')} ${names.length === 1 ? 'has' : 'have'} no effect: ${why}`,
  );
  return [...lines, ...warnOfHandlers(settings), ...warnOfUnsignedTokens(settings)];
}

/** Classes that check what clients log in with; those for OAUTHBEARER are known by name. */
function warnOfHandlers(settings: Settings): string[] {
  return [...settings]
    .filter(
      ([name, { text }]) =>
        name.endsWith('sasl.server.callback.handler.class') &&
        !name.includes('.oauthbearer.') &&
        !text.trim().startsWith('org.apache.kafka.common.security.oauthbearer.'),
    )
    .map(([name, { origin }]) => `${name} (${origin}) has no effect: Odradek does not load Java classes`);
}

/** Settings that Kafka changes while a broker runs, and this version only at its start. */
export const FIXED_WHILE_RUNNING: ReadonlySet<string> = new Set<BrokerConfigName>([
  'config.providers',
  'listener.security.protocol.map',
  'listeners',
  'sasl.enabled.mechanisms',
  'sasl.jaas.config',
  'sasl.login.refresh.buffer.seconds',
  'sasl.login.refresh.min.period.seconds',
  'sasl.login.refresh.window.factor',
  'sasl.login.refresh.window.jitter',
  'sasl.mechanism.inter.broker.protocol',
]);
