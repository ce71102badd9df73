/** The options of the `tiering` benchmark. */
import { isSelected, listOption, numberOf, settingsOf, valuesOf } from '../options.ts';

const PARTS = ['upload', 'read', 'tail', 'latency', 'heap'] as const;
/** The data is this many times larger than a broker's cache, so that reads reach the store. */
const DATA_TO_CACHE_RATIO = 4;

export const TIERING_OPTIONS = {
  ...listOption('parts', PARTS),
  '--megabytes=128|256|512|1024|2048|4096': /^--megabytes=(128|256|512|1024|2048|4096)$/,
  '--segments=1000000': /^--segments=[1-9]\d*000$/,
  '--max-warm-up=SECONDS': /^--max-warm-up=\d+$/,
  '--kafka-cache=memory|disk|none': /^--kafka-cache=(memory|disk|none)$/,
  '--set=NAME=VALUE': /^--set=[^=]+=/,
  '--kafka-set=NAME=VALUE': /^--kafka-set=[^=]+=/,
};

export interface TieringPlan {
  readonly includes: (part: (typeof PARTS)[number]) => boolean;
  readonly dataBytes: number;
  readonly cacheBytes: number;
  readonly segmentCount: number;
  readonly maxWarmUpSeconds: number;
  readonly kafkaCache: string;
  readonly settings: Readonly<Record<string, string>>;
  readonly kafkaSettings: Readonly<Record<string, string>>;
}

export function planOf(flags: readonly string[]): TieringPlan {
  const dataBytes = numberOf(flags, 'megabytes', 1024) * 2 ** 20;
  const cacheBytes = dataBytes / DATA_TO_CACHE_RATIO;
  return {
    includes: (part) => isSelected(flags, 'parts', part),
    dataBytes,
    cacheBytes,
    segmentCount: numberOf(flags, 'segments', 1_000_000),
    maxWarmUpSeconds: numberOf(flags, 'max-warm-up', 45),
    kafkaCache: valuesOf(flags, 'kafka-cache')[0] ?? 'memory',
    settings: { 'odradek.remote.cache.bytes': String(cacheBytes), ...settingsOf(flags) },
    kafkaSettings: settingsOf(flags, 'kafka-set'),
  };
}
