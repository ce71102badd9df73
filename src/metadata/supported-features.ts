import {
  LATEST_METADATA_VERSION,
  METADATA_VERSION_FEATURE,
  MINIMUM_METADATA_VERSION,
} from './metadata-version.ts';

/** A feature as this version knows it. Source: formats §31 and the table of features of Kafka 4.2. */
export interface FeatureDescription {
  readonly name: string;
  /** Lowest and highest level supported, both inclusive; 0 means that the feature can be off. */
  readonly minLevel: number;
  readonly maxLevel: number;
  /** Level that a new cluster of the latest `metadata.version` gets. */
  readonly defaultLevel: number;
  /** Lowest `metadata.version` whose new clusters get that level; the feature is off below it. */
  readonly defaultSince: number;
  /** Lowest `metadata.version` at which a level above 0 may be finalized. */
  readonly neededMetadataVersion: number;
}

/** Eligible leader replicas are kept (KIP-966). */
export const ELR_FEATURE = 'eligible.leader.replicas.version';

/**
 * Whether voters may change (KIP-853). A control record of the quorum raises it, never a FeatureLevelRecord.
 */
export const KRAFT_VERSION_FEATURE = 'kraft.version';

/**
 * The features this version supports whose levels are metadata, `metadata.version` first; `kraft.version` is
 * not among them.
 */
export const SUPPORTED_FEATURES: readonly FeatureDescription[] = [
  {
    name: METADATA_VERSION_FEATURE,
    minLevel: MINIMUM_METADATA_VERSION,
    maxLevel: LATEST_METADATA_VERSION,
    defaultLevel: LATEST_METADATA_VERSION,
    defaultSince: MINIMUM_METADATA_VERSION,
    neededMetadataVersion: MINIMUM_METADATA_VERSION,
  },
  optional(ELR_FEATURE, { maxLevel: 1, defaultSince: 26, neededMetadataVersion: 23 }),
  optional('group.version', { maxLevel: 1, defaultSince: 22 }),
  optional('share.version', { maxLevel: 1, defaultSince: 28 }),
  optional('streams.version', { maxLevel: 1, defaultSince: 29 }),
  optional('transaction.version', { maxLevel: 2, defaultSince: 24 }),
];

/** All features this version supports, as a node tells them: those of the metadata, and `kraft.version`. */
export const ADVERTISED_FEATURES: readonly FeatureDescription[] = [
  ...SUPPORTED_FEATURES,
  {
    name: KRAFT_VERSION_FEATURE,
    minLevel: 0,
    maxLevel: 1,
    defaultLevel: 0,
    defaultSince: MINIMUM_METADATA_VERSION,
    neededMetadataVersion: MINIMUM_METADATA_VERSION,
  },
];

/**
 * Identifies a controller as Odradek in its registration, which has no product name. It is not a feature that
 * can be finalized. Kafka stores unknown features of a controller and otherwise ignores them.
 */
export const PRODUCT_MARKER = { name: 'odradek.controller', minLevel: 0, maxLevel: 0 } as const;

/** The description of a feature, `kraft.version` too, or undefined. */
export function supportedFeature(name: string): FeatureDescription | undefined {
  return ADVERTISED_FEATURES.find((feature) => feature.name === name);
}

/** A feature that can be off; a new cluster gets its highest level. */
function optional(
  name: string,
  levels: {
    readonly maxLevel: number;
    readonly defaultSince: number;
    readonly neededMetadataVersion?: number;
  },
): FeatureDescription {
  return {
    name,
    minLevel: 0,
    defaultLevel: levels.maxLevel,
    neededMetadataVersion: MINIMUM_METADATA_VERSION,
    ...levels,
  };
}
