import type { ConfigReader } from './config-reader.ts';
import { nearestName } from '../base/nearest-name.ts';

const JAVA_PACKAGE = 'org.apache.kafka.common.replica';
/** The selector that directs consumers to a replica in their own rack. */
export const RACK_AWARE_SELECTOR = `${JAVA_PACKAGE}.RackAwareReplicaSelector`;

/** The built-in replica selectors, by Kafka class name (KIP-392). */
const SELECTORS: ReadonlyMap<string, 'rack' | 'leader'> = new Map([
  [RACK_AWARE_SELECTOR, 'rack'],
  [`${JAVA_PACKAGE}.LeaderSelector`, 'leader'],
  ['', 'leader'],
]);

/** Whether consumers are directed to a replica in their own rack. */
export function usesRackAwareSelector(config: ConfigReader): boolean {
  return SELECTORS.get(selectorName(config)) === 'rack';
}

/** Returns why the configured selector is unsupported, or null if it is supported. */
export function selectorProblem(config: ConfigReader): string | null {
  const name = selectorName(config);
  if (SELECTORS.has(name)) return null;
  const nearest = nearestName(name, [RACK_AWARE_SELECTOR]);
  const hint = nearest === null ? '' : ` (did you mean ${nearest}?)`;
  return `unknown selector${hint}; Odradek does not load Java classes; allowed: ${RACK_AWARE_SELECTOR}, or an empty value`;
}

function selectorName(config: ConfigReader): string {
  return (config.get('replica.selector.class') ?? '').trim();
}
