/** Matches clients against the client metrics subscriptions in the metadata. */
import type { RE2JS } from 're2js';
import { translateJavaRegex } from '../../../base/java-regex.ts';
import { parseConfigValue } from '../../../config/definition.ts';
import { clientMetricsConfigs } from '../../../config/tables/client-metrics.ts';
import { compileBoundedPattern } from '../../../base/bounded-pattern.ts';
import {
  type ConfigEntries,
  ConfigResourceType,
  ConfigurationsImage,
  parseConfigResourceKey,
} from '../../../metadata/configs/configurations-image.ts';

/** The values that `match` patterns test, by attribute name. */
export type ClientAttributes = ReadonlyMap<string, string>;

/** The union of the subscriptions that match a client. */
export interface RequestedMetrics {
  /** Name prefixes, or only `*`. Empty if the client should push nothing. */
  readonly prefixes: readonly string[];
  readonly pushIntervalMs: number;
}

interface Subscription extends RequestedMetrics {
  readonly entries: ConfigEntries;
  /** By attribute name. Null if a pattern cannot be evaluated in linear time. */
  readonly patterns: ReadonlyMap<string, RE2JS> | null;
}

const ALL_METRICS = '*';
/** Also the longest interval in effect, because Kafka takes the minimum with the default. */
const DEFAULT_PUSH_INTERVAL_MS = 300_000;
/** A longer attribute matches no pattern. Together with `PATTERN_BOUNDS`, this bounds the matching time. */
export const MAX_ATTRIBUTE_LENGTH = 1024;
const PATTERN_BOUNDS = { maxLength: 32_768, maxProgramSize: 4000 };

export class Subscriptions {
  #configs = ConfigurationsImage.EMPTY;
  #byName = new Map<string, Subscription>();
  #version = 0;

  /** Increases whenever `update` finds a changed subscription. */
  get version(): number {
    return this.#version;
  }

  get size(): number {
    return this.#byName.size;
  }

  /** The names of the subscriptions that match no client because of their patterns. */
  unusable(): string[] {
    return [...this.#byName].filter(([, { patterns }]) => patterns === null).map(([name]) => name);
  }

  update(configs: ConfigurationsImage): void {
    if (configs === this.#configs) return;
    this.#configs = configs;
    const previous = this.#byName;
    let unchanged = 0;
    this.#byName = new Map();
    for (const [key, entries] of configs.resources) {
      const { type, name } = parseConfigResourceKey(key);
      if (type !== ConfigResourceType.CLIENT_METRICS) continue;
      const known = previous.get(name);
      if (known?.entries === entries) unchanged++;
      this.#byName.set(name, known?.entries === entries ? known : parseSubscription(entries));
    }
    if (unchanged !== previous.size || unchanged !== this.#byName.size) this.#version++;
  }

  resolve(attributes: ClientAttributes): RequestedMetrics {
    const matching = [...this.#byName.values()].filter((candidate) => matches(candidate, attributes));
    const prefixes = new Set(matching.flatMap((subscription) => subscription.prefixes));
    return {
      prefixes: prefixes.has(ALL_METRICS) ? [ALL_METRICS] : [...prefixes],
      pushIntervalMs: matching.reduce(
        (shortestMs, { pushIntervalMs }) => Math.min(shortestMs, pushIntervalMs),
        DEFAULT_PUSH_INTERVAL_MS,
      ),
    };
  }
}

function matches({ patterns }: Subscription, attributes: ClientAttributes): boolean {
  if (patterns === null) return false;
  return [...patterns].every(([attribute, pattern]) => {
    const value = attributes.get(attribute);
    return value !== undefined && value.length <= MAX_ATTRIBUTE_LENGTH && pattern.matches(value);
  });
}

function parseSubscription(entries: ConfigEntries): Subscription {
  const read = (name: keyof typeof clientMetricsConfigs): unknown => {
    const text = entries.get(name);
    return text === undefined ? undefined : parseConfigValue(clientMetricsConfigs[name], text).typed?.value;
  };
  return {
    entries,
    prefixes: (read('metrics') ?? []) as readonly string[],
    pushIntervalMs: Number(read('interval.ms') ?? DEFAULT_PUSH_INTERVAL_MS),
    patterns: compilePatterns((read('match') ?? []) as readonly string[]),
  };
}

/** As in Kafka, the last pattern of an attribute replaces earlier ones. */
function compilePatterns(criteria: readonly string[]): Subscription['patterns'] {
  const patterns = new Map<string, RE2JS>();
  for (const criterion of criteria) {
    const [attribute = '', regex = ''] = criterion.split('=');
    const pattern = compileLinear(regex.trim());
    if (pattern === null) return null;
    patterns.set(attribute.trim(), pattern);
  }
  return patterns;
}

/** Clients choose the input, so there is no fallback to a backtracking engine. */
function compileLinear(javaRegex: string): RE2JS | null {
  let source: string | null;
  try {
    source = translateJavaRegex(javaRegex).re2;
  } catch {
    return null;
  }
  const pattern = source === null ? null : compileBoundedPattern(source, PATTERN_BOUNDS);
  return typeof pattern === 'string' ? null : pattern;
}
