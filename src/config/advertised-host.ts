import type { NodeListeners } from './listener-config.ts';

/**
 * Builds a configuration that advertises the canonical host name. The DNS lookup is skipped unless a listener
 * advertises the local host name.
 * @param createConfig builds the configuration for a host name
 * @param names the local host name and a function that resolves it to the canonical name
 */
export async function configureForHost<Config extends { readonly listeners: NodeListeners }>(
  createConfig: (hostName: string) => Config,
  names: { readonly local: string; readonly canonical: (name: string) => Promise<string> },
): Promise<Config> {
  const config = createConfig(names.local);
  const { advertised, advertisedController } = config.listeners;
  if (![...advertised, ...advertisedController].some(({ host }) => host === names.local)) return config;
  const canonical = await names.canonical(names.local);
  return canonical === names.local ? config : createConfig(canonical);
}
