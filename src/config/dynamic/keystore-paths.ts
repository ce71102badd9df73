/** Restricts the keystore and truststore files that a dynamic config can point a listener to. */
import { posix } from 'node:path';
import { normalizePath } from '../../base/paths.ts';

const STORE_LOCATION_CONFIGS = ['ssl.keystore.location', 'ssl.truststore.location'] as const;

export type StoreLocationConfig = (typeof STORE_LOCATION_CONFIGS)[number];

/** The subset of `BrokerConfig` that reads per-listener values. */
interface ListenerReader {
  getForListener(listenerName: string, name: StoreLocationConfig): string | null;
}

export function isStoreLocationConfig(name: string): name is StoreLocationConfig {
  return STORE_LOCATION_CONFIGS.some((known) => known === name);
}

/**
 * Whether a client may point a listener at `path`. The file must be in the same directory as the listener's
 * statically configured keystore or truststore, so that clients cannot make the node read arbitrary files.
 */
export function isAllowedStorePath(
  staticConfig: ListenerReader,
  listenerName: string,
  path: string,
): boolean {
  const directory = directoryOf(path);
  return STORE_LOCATION_CONFIGS.some((name) => {
    const staticPath = staticConfig.getForListener(listenerName, name);
    return staticPath !== null && directoryOf(staticPath) === directory;
  });
}

/**
 * Returns an error message for the client if `next` names a file that the listener may not use, or null
 * otherwise. Paths that are unchanged from `current` are not checked.
 */
export function storePathProblem(
  listenerName: string,
  { staticConfig, current, next }: Readonly<Record<'staticConfig' | 'current' | 'next', ListenerReader>>,
): string | null {
  for (const name of STORE_LOCATION_CONFIGS) {
    const path = next.getForListener(listenerName, name);
    if (path === null || path === current.getForListener(listenerName, name)) continue;
    if (isAllowedStorePath(staticConfig, listenerName, path)) continue;
    return (
      `listener.name.${listenerName.toLowerCase()}.${name} must be in the same directory as the ` +
      'statically configured keystore or truststore'
    );
  }
  return null;
}

function directoryOf(path: string): string {
  return posix.dirname(normalizePath(path));
}
