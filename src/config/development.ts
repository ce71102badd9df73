import { BrokerConfig, type HostInfo } from './broker-config.ts';
import { type ProviderSources, resolveVariables } from './providers.ts';
import { DEVELOPMENT_ORIGIN, overlay, type Settings, settingsFrom } from './settings.ts';

/** The part of the development profile that is unsafe for a member of a cluster. */
const SINGLE_NODE_DEFAULTS: Readonly<Record<string, string>> = {
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'group.initial.rebalance.delay.ms': '0',
};

/**
 * What a start without `--config` takes in place of a file: one node that is broker and controller, reachable
 * from this machine only, with its data below the working directory. It has no listener for controllers,
 * since it is its quorum alone.
 */
export const DEVELOPMENT_PROFILE: Readonly<Record<string, string>> = {
  'process.roles': 'broker,controller',
  'node.id': '1',
  listeners: 'PLAINTEXT://127.0.0.1:9092',
  'controller.listener.names': 'CONTROLLER',
  'log.dir': 'odradek-data',
  ...SINGLE_NODE_DEFAULTS,
  'odradek.auto.format': 'true',
};

/**
 * The development profile as the lowest layer; `above` it lies what users gave, which may name this node in
 * the former way.
 */
export function developmentSettings(above: Settings): Settings {
  const settings = new Map(settingsFrom(DEVELOPMENT_PROFILE, DEVELOPMENT_ORIGIN));
  if (above.has('broker.id') && !above.has('node.id')) settings.delete('node.id');
  return settings;
}

/** The settings for a member of a cluster, where Kafka's defaults replace the single-node ones. */
export function withoutSingleNodeDefaults(settings: Settings): Settings {
  return new Map(
    [...settings].filter(
      ([name, { text, origin }]) => origin !== DEVELOPMENT_ORIGIN || text !== SINGLE_NODE_DEFAULTS[name],
    ),
  );
}

/**
 * A development configuration with `overrides` over it, for embedding and tests: nothing is read from the
 * environment but what `providers` are asked for. @throws BrokerError `CONFIG_INVALID`
 */
export function developmentConfig(
  overrides: Readonly<Record<string, string>>,
  hostInfo: HostInfo,
  providers?: ProviderSources,
): BrokerConfig {
  const written = settingsFrom(overrides, 'given');
  const given = providers === undefined ? written : resolveVariables(written, providers);
  return new BrokerConfig(overlay(developmentSettings(given), given), { ...hostInfo, providers });
}
