import { BrokerConfig, type HostInfo } from '../broker-config.ts';
import { type ProviderSources, resolveVariables } from './providers.ts';
import { DEVELOPMENT_ORIGIN, overlay, type Settings, settingsFrom } from '../settings.ts';

/** The part of the development profile that is unsafe in a multi-node cluster. */
const SINGLE_NODE_DEFAULTS: Readonly<Record<string, string>> = {
  'offsets.topic.replication.factor': '1',
  'transaction.state.log.replication.factor': '1',
  'transaction.state.log.min.isr': '1',
  'share.coordinator.state.topic.replication.factor': '1',
  'share.coordinator.state.topic.min.isr': '1',
  'group.initial.rebalance.delay.ms': '0',
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.consumer.assignment.interval.ms': '0',
  'group.share.assignment.interval.ms': '0',
  'group.streams.assignment.interval.ms': '0',
};

/**
 * The settings used when no `--config` file is given: a single combined broker and controller that listens on
 * loopback and stores its data under the working directory. It needs no controller listener because it is the
 * only voter.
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
 * Returns the development profile for use as the lowest layer. Its `node.id` is dropped if `userSettings`
 * identifies the node by the legacy `broker.id`.
 */
export function developmentSettings(userSettings: Settings): Settings {
  const settings = new Map(settingsFrom(DEVELOPMENT_PROFILE, DEVELOPMENT_ORIGIN));
  if (userSettings.has('broker.id') && !userSettings.has('node.id')) settings.delete('node.id');
  return settings;
}

/** Removes the single-node defaults so that a cluster member gets Kafka's defaults instead. */
export function withoutSingleNodeDefaults(settings: Settings): Settings {
  return new Map(
    [...settings].filter(
      ([name, { text, origin }]) => origin !== DEVELOPMENT_ORIGIN || text !== SINGLE_NODE_DEFAULTS[name],
    ),
  );
}

/**
 * Builds a development configuration with `overrides` applied, for embedded brokers and tests. The
 * environment is read only through `providers`.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function developmentConfig(
  overrides: Readonly<Record<string, string>>,
  hostInfo: HostInfo,
  providers?: ProviderSources,
): BrokerConfig {
  const unresolved = settingsFrom(overrides, 'given');
  const resolved = providers === undefined ? unresolved : resolveVariables(unresolved, providers);
  return new BrokerConfig(overlay(developmentSettings(resolved), resolved), { ...hostInfo, providers });
}
