import type { ConfigReader } from './config-reader.ts';
import { nearestName } from './nearest.ts';

const PACKAGE = 'org.apache.kafka.common.replica';
/** The selector that directs consumers to a replica in their own rack. */
export const RACK_AWARE = `${PACKAGE}.RackAwareReplicaSelector`;

/** The built-in replica selectors, by Kafka class name (KIP-392). */
const SELECTORS: ReadonlyMap<string, 'rack' | 'leader'> = new Map([
  [RACK_AWARE, 'rack'],
  [`${PACKAGE}.LeaderSelector`, 'leader'],
  ['', 'leader'],
]);

/** Whether consumers are directed to a replica in their own rack. */
export function readsNearby(config: ConfigReader): boolean {
  return SELECTORS.get(nameOf(config)) === 'rack';
}

/** Returns why the configured selector is unsupported, or null if it is supported. */
export function selectorProblem(config: ConfigReader): string | null {
  const name = nameOf(config);
  if (SELECTORS.has(name)) return null;
  const nearest = nearestName(name, [RACK_AWARE]);
  const hint = nearest === null ? '' : ` (did you mean ${nearest}?)`;
  return `unknown selector${hint}; Odradek does not load Java classes; allowed: ${RACK_AWARE}, or an empty value`;
}

function nameOf(config: ConfigReader): string {
  return (config.get('replica.selector.class') ?? '').trim();
}
