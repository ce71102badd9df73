/**
 * Configs that are parsed and validated but have no effect in this version. Setting one logs a warning at
 * startup, and configuration.md marks them. tools/tidy/config-usage.test.ts checks this table against
 * the source code, so remove an entry once the config is implemented.
 */
import type { BrokerConfigName } from '../tables/broker.ts';
import type { Settings } from '../settings.ts';
import { unsignedTokenWarnings } from './unsigned-tokens.ts';
import type { GroupConfigName } from '../tables/group.ts';

/** A set of configs that have no effect for the same reason. */
interface IgnoredConfigs<Name extends string> {
  /** Phrased to follow "no effect: ". */
  readonly reason: string;
  readonly names: readonly Name[];
  /** Name prefixes, for features that are missing entirely. */
  readonly prefixes?: readonly string[];
}

const SINGLE_THREAD = 'this work runs on a single thread';
const NO_WARMUP_TASKS = 'the sticky assignor creates no warmup tasks';

const IGNORED_BROKER_CONFIGS: readonly IgnoredConfigs<BrokerConfigName>[] = [
  {
    reason: 'Odradek does not load Java classes',
    names: [
      'client.quota.callback.class',
      'group.share.dlq.manager.class.name',
      'group.share.persister.class.name',
      'group.streams.topology.description.plugin.class',
      'kafka.metrics.reporters',
      'metric.reporters',
      'principal.builder.class',
    ],
  },
  {
    reason: 'Odradek does not load Java classes; use "odradek policies" instead',
    names: ['alter.config.policy.class.name', 'create.topic.policy.class.name'],
  },
  {
    reason: SINGLE_THREAD,
    names: [
      'background.threads',
      'group.consumer.assignor.offload.enable',
      'group.coordinator.background.threads',
      'group.coordinator.threads',
      'group.share.assignor.offload.enable',
      'group.streams.assignor.offload.enable',
      'num.replica.alter.log.dirs.threads',
      'share.coordinator.threads',
    ],
  },
  {
    reason: 'coordinators do not cache write buffers',
    names: ['group.coordinator.cached.buffer.max.bytes', 'share.coordinator.cached.buffer.max.bytes'],
  },
  {
    reason: 'delayed operations are removed when they complete',
    names: [
      'delete.records.purgatory.purge.interval.requests',
      'fetch.purgatory.purge.interval.requests',
      'producer.purgatory.purge.interval.requests',
      'share.fetch.purgatory.purge.interval.requests',
    ],
  },
  {
    reason: 'metrics are cumulative since startup',
    names: [
      'controller.performance.always.log.threshold.ms',
      'controller.performance.sample.period.ms',
      'kafka.metrics.polling.interval.secs',
      'metrics.num.samples',
      'metrics.recording.level',
      'metrics.sample.window.ms',
    ],
  },
  {
    reason: 'not implemented in this version',
    names: [
      'controller.socket.timeout.ms',
      'early.start.listeners',
      'internal.metadata.max.batch.size.in.bytes',
      'internal.metadata.max.fetch.size.in.bytes',
      'remote.log.manager.task.retry.jitter',
      'replica.socket.receive.buffer.bytes',
      'server.max.startup.time.ms',
      'unstable.api.versions.enable',
      'unstable.feature.versions.enable',
    ],
  },
  {
    reason: 'two-phase commit is not supported',
    names: ['transaction.two.phase.commit.enable'],
  },
  { reason: 'the feature share.version enables share groups', names: ['group.share.enable'] },
  {
    reason: NO_WARMUP_TASKS,
    names: ['group.streams.max.warmup.replicas', 'group.streams.num.warmup.replicas'],
  },
  {
    reason: 'tiered storage is built in',
    names: [
      'remote.log.metadata.custom.metadata.max.bytes',
      'remote.log.metadata.manager.class.path',
      'remote.log.storage.manager.class.path',
    ],
  },
  { reason: 'odradek.remote.cache.bytes limits the cache', names: [], prefixes: ['remote.log.index.'] },
  {
    reason: 'the copier, expiration and follower pool sizes replace it',
    names: ['remote.log.manager.thread.pool.size'],
  },
  {
    reason: 'Java security providers are not used',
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
    reason: 'Odradek does not load Java classes',
    names: ['sasl.client.callback.handler.class', 'sasl.login.class'],
  },
  {
    reason: 'Odradek logs in with a keytab itself, and does not renew ticket caches',
    names: ['sasl.kerberos.kinit.cmd'],
  },
  {
    reason: 'expired tokens are removed within a minute',
    names: ['delegation.token.expiry.check.interval.ms'],
  },
  {
    reason: 'metadata is written immediately, and records that arrive during a flush share the next flush',
    names: ['controller.quorum.append.linger.ms'],
  },
];

const IGNORED_GROUP_CONFIGS: readonly IgnoredConfigs<GroupConfigName>[] = [
  { reason: NO_WARMUP_TASKS, names: ['streams.num.warmup.replicas'] },
  {
    reason: SINGLE_THREAD,
    names: [
      'consumer.assignor.offload.enable',
      'share.assignor.offload.enable',
      'streams.assignor.offload.enable',
    ],
  },
];

const IGNORED_CONFIGS = {
  broker: IGNORED_BROKER_CONFIGS,
  topic: [],
  group: IGNORED_GROUP_CONFIGS,
  quota: [],
  clientMetrics: [],
} as const satisfies Readonly<Record<string, readonly IgnoredConfigs<string>[]>>;

/** The kind of resource that a config applies to. */
export type ConfigKind = keyof typeof IGNORED_CONFIGS;

/** Returns why a config has no effect, or null if it has an effect. */
export function ignoredReason(kind: ConfigKind, name: string): string | null {
  const reasons: readonly IgnoredConfigs<string>[] = IGNORED_CONFIGS[kind];
  const found = reasons.find(
    ({ names, prefixes = [] }) => names.includes(name) || prefixes.some((prefix) => name.startsWith(prefix)),
  );
  return found?.reason ?? null;
}

/**
 * Returns one warning per reason for broker settings that have no effect, followed by the warnings about
 * callback handlers and unsigned OAuth tokens.
 * @param isDefault whether a setting equals its default or has no parsed value; such settings cause no
 * warning
 */
export function ignoredConfigWarnings(settings: Settings, isDefault: (name: string) => boolean): string[] {
  const byReason = new Map<string, string[]>();
  for (const [name, setting] of settings) {
    const reason = ignoredReason('broker', name);
    if (reason === null || isDefault(name)) continue;
    byReason.set(reason, [...(byReason.get(reason) ?? []), `${name} (${setting.origin})`]);
  }
  const lines = [...byReason].map(
    ([reason, names]) => `${names.join(', ')} ${names.length === 1 ? 'has' : 'have'} no effect: ${reason}`,
  );
  return [...lines, ...callbackHandlerWarnings(settings), ...unsignedTokenWarnings(settings)];
}

/**
 * Warns that custom SASL server callback handlers have no effect. OAUTHBEARER handlers are exempt because
 * they are recognized by class name.
 */
function callbackHandlerWarnings(settings: Settings): string[] {
  return [...settings]
    .filter(
      ([name, { text }]) =>
        name.endsWith('sasl.server.callback.handler.class') &&
        !name.includes('.oauthbearer.') &&
        !text.trim().startsWith('org.apache.kafka.common.security.oauthbearer.'),
    )
    .map(([name, { origin }]) => `${name} (${origin}) has no effect: Odradek does not load Java classes`);
}

/** Configs that Kafka can update dynamically but this version reads only at startup. */
export const RESTART_REQUIRED_CONFIGS: ReadonlySet<string> = new Set<BrokerConfigName>([
  'config.providers',
  'listener.security.protocol.map',
  'listeners',
  'sasl.enabled.mechanisms',
  'sasl.jaas.config',
  'sasl.kerberos.min.time.before.relogin',
  'sasl.kerberos.principal.to.local.rules',
  'sasl.kerberos.service.name',
  'sasl.kerberos.ticket.renew.jitter',
  'sasl.kerberos.ticket.renew.window.factor',
  'sasl.login.refresh.buffer.seconds',
  'sasl.login.refresh.min.period.seconds',
  'sasl.login.refresh.window.factor',
  'sasl.login.refresh.window.jitter',
  'sasl.mechanism.inter.broker.protocol',
]);
