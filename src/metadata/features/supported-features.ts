import {
  LATEST_METADATA_VERSION,
  METADATA_VERSION_FEATURE,
  MINIMUM_METADATA_VERSION,
} from './metadata-version.ts';

/** Supported levels and defaults of a feature, matching Kafka 4.2 (docs/formats.md §31). */
export interface FeatureDescription {
  readonly name: string;
  /** Inclusive range of supported levels. A minimum of 0 means that the feature can be disabled. */
  readonly minLevel: number;
  readonly maxLevel: number;
  /** Default level for a new cluster at the latest `metadata.version`. */
  readonly defaultLevel: number;
  /**
   * Lowest `metadata.version` at which `defaultLevel` applies. Below it, the feature is disabled by default.
   */
  readonly defaultSince: number;
  /** Lowest `metadata.version` at which a level above 0 may be finalized. */
  readonly requiredMetadataVersion: number;
}

/** Enables eligible leader replicas (KIP-966). */
export const ELR_FEATURE = 'eligible.leader.replicas.version';

/**
 * Enables dynamic voter changes (KIP-853). Its level is set by a Raft control record, never by a
 * FeatureLevelRecord.
 */
export const KRAFT_VERSION_FEATURE = 'kraft.version';

/**
 * Supported features whose levels are stored in metadata records, with `metadata.version` first. Excludes
 * `kraft.version`.
 */
export const SUPPORTED_FEATURES: readonly FeatureDescription[] = [
  {
    name: METADATA_VERSION_FEATURE,
    minLevel: MINIMUM_METADATA_VERSION,
    maxLevel: LATEST_METADATA_VERSION,
    defaultLevel: LATEST_METADATA_VERSION,
    defaultSince: MINIMUM_METADATA_VERSION,
    requiredMetadataVersion: MINIMUM_METADATA_VERSION,
  },
  optionalFeature(ELR_FEATURE, { maxLevel: 1, defaultSince: 26, requiredMetadataVersion: 23 }),
  optionalFeature('group.version', { maxLevel: 1, defaultSince: 22 }),
  optionalFeature('share.version', { maxLevel: 1, defaultSince: 28 }),
  optionalFeature('streams.version', { maxLevel: 1, defaultSince: 29 }),
  optionalFeature('transaction.version', { maxLevel: 2, defaultSince: 24 }),
];

/** All features that a node advertises, including `kraft.version`. */
export const ADVERTISED_FEATURES: readonly FeatureDescription[] = [
  ...SUPPORTED_FEATURES,
  {
    name: KRAFT_VERSION_FEATURE,
    minLevel: 0,
    maxLevel: 1,
    defaultLevel: 0,
    defaultSince: MINIMUM_METADATA_VERSION,
    requiredMetadataVersion: MINIMUM_METADATA_VERSION,
  },
];

/**
 * Identifies a controller as Odradek in its registration, which has no product name. It is not a feature that
 * can be finalized. Kafka stores unknown features of a controller and otherwise ignores them.
 */
export const PRODUCT_MARKER = { name: 'odradek.controller', minLevel: 0, maxLevel: 0 } as const;

/** Looks up any advertised feature, including `kraft.version`. */
export function supportedFeature(name: string): FeatureDescription | undefined {
  return ADVERTISED_FEATURES.find((feature) => feature.name === name);
}

/** Describes a feature that can be disabled and defaults to its highest level. */
function optionalFeature(
  name: string,
  levels: {
    readonly maxLevel: number;
    readonly defaultSince: number;
    readonly requiredMetadataVersion?: number;
  },
): FeatureDescription {
  return {
    name,
    minLevel: 0,
    defaultLevel: levels.maxLevel,
    requiredMetadataVersion: MINIMUM_METADATA_VERSION,
    ...levels,
  };
}
