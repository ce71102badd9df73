import { BrokerError } from '../base/broker-error.ts';
import { configureForHost } from '../config/advertised-host.ts';
import { BrokerConfig } from '../config/broker-config.ts';
import { mountedConfigFile } from '../config/container.ts';
import { withoutSingleNodeDefaults } from '../config/development.ts';
import { jaasFileOf } from '../config/jaas-file.ts';
import { isClusterMember } from '../config/quorum-rules.ts';
import type { Settings } from '../config/settings.ts';
import { type ConfigFlags, gatherSettings } from '../config/sources.ts';
import { canonicalHostName } from '../io/node/canonical-host.ts';
import { hasSoleVoter, isFormatted, isOwnHost } from '../io/node/host-info.ts';
import { environment, hostName, readSmallFile, workingDirectory } from '../io/node/process.ts';
import { providerSources } from '../io/node/provider-sources.ts';

/**
 * The settings of the node that a command line describes: those of a file or the development profile, with
 * the environment and the flags over them.
 * @param option `--config`; without it, the container image uses a file that is mounted where Kafka's does
 * @throws BrokerError `CONFIG_INVALID`, `CONFIG_UNREADABLE`
 */
export function readNodeSettings(option: string | undefined, flags: ConfigFlags): Settings {
  const providers = providerSources();
  const path = option ?? mountedConfigFile(providers);
  const file = path === undefined ? null : { name: path, content: readConfigFile(path) };
  return gatherSettings({ file, environment: environment(), flags, providers });
}

/** What settings mean on this machine. @throws BrokerError `CONFIG_INVALID` */
export async function configOf(settings: Settings): Promise<BrokerConfig> {
  const providers = providerSources();
  const host = { workingDirectory: workingDirectory(), providers, jaasFile: jaasFileOf(providers) };
  const make = (name: string) => new BrokerConfig(settings, { ...host, hostName: name });
  return await configureForHost(make, { own: hostName(), canonical: canonicalHostName });
}

/**
 * As `configOf`, but a member of a cluster gets no single-node defaults. @throws BrokerError `CONFIG_INVALID`
 */
export async function startupConfigOf(settings: Settings): Promise<BrokerConfig> {
  const config = await configOf(settings);
  const inCluster = withoutSingleNodeDefaults(settings);
  if (inCluster.size === settings.size) return config;
  const isMember = await isClusterMember(config, { isFormatted, hasSoleVoter, isOwnHost });
  return isMember ? await configOf(inCluster) : config;
}

/** `readNodeSettings` and `configOf` in one. @throws BrokerError as they do */
export async function readNodeConfig(path: string | undefined, flags: ConfigFlags): Promise<BrokerConfig> {
  return await configOf(readNodeSettings(path, flags));
}

function readConfigFile(path: string): Buffer {
  try {
    return readSmallFile(path);
  } catch (cause) {
    throw new BrokerError('CONFIG_UNREADABLE', `Cannot read the configuration ${path} (--config)`, { cause });
  }
}
