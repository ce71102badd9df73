import {
  LATEST_METADATA_VERSION,
  METADATA_VERSION_FEATURE,
  MINIMUM_METADATA_VERSION,
} from './metadata-version.ts';

/** Supported levels and defaults of a feature, matching Kafka 4.4. */
export interface FeatureDescription {
  readonly name: string;
  /** Inclusive range of supported levels. A minimum of 0 means that the feature can be disabled. */
  readonly minLevel: number;
  readonly maxLevel: number;
  /**
   * For each level from 1, the lowest `metadata.version` at which a new cluster gets that level by default.
   * Empty for `metadata.version` and `kraft.version`, whose defaults follow other rules.
   */
  readonly defaultSince: readonly number[];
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
    defaultSince: [],
    requiredMetadataVersion: MINIMUM_METADATA_VERSION,
  },
  { ...optionalFeature(ELR_FEATURE, [26]), requiredMetadataVersion: 23 },
  optionalFeature('group.version', [22]),
  optionalFeature('share.version', [28, 31]),
  optionalFeature('streams.version', [29]),
  optionalFeature('transaction.version', [24, 24]),
];

/** All features that a node advertises, including `kraft.version`. */
export const ADVERTISED_FEATURES: readonly FeatureDescription[] = [
  ...SUPPORTED_FEATURES,
  {
    name: KRAFT_VERSION_FEATURE,
    minLevel: 0,
    maxLevel: 1,
    defaultSince: [],
    requiredMetadataVersion: MINIMUM_METADATA_VERSION,
  },
];

/**
 * Identifies a controller as Odradek in its registration, which has no product name. It is not a feature that
 * can be finalized. Kafka stores unknown features of a controller and otherwise ignores them.
 */
export const PRODUCT_MARKER = { name: 'odradek.controller', minLevel: 0, maxLevel: 0 } as const;

/** Marks the registration of a broker that reports its logs for elections (ADR 49). It is never finalized. */
export const LOG_REPORTS_MARKER = { name: 'odradek.log.reports', minLevel: 0, maxLevel: 0 } as const;

/** Marks the registration of a controller that treats machines as failure domains (ADR 64). */
export const MACHINES_MARKER = { name: 'odradek.machines', minLevel: 0, maxLevel: 0 } as const;

/** Marks the registration of a broker or controller that supports mirrors (ADR 70). */
export const MIRRORS_MARKER = { name: 'odradek.mirrors', minLevel: 0, maxLevel: 0 } as const;

/** Marks the registration of a broker that reports its disks, or a controller with a balancer (ADR 71). */
export const BALANCER_MARKER = { name: 'odradek.balancer', minLevel: 0, maxLevel: 0 } as const;

/** The registration of a broker or controller. */
export interface FeatureList {
  readonly features: readonly { readonly name: string }[];
}

export function hasMarker(node: FeatureList | undefined, marker: { readonly name: string }): boolean {
  return node?.features.some(({ name }) => name === marker.name) === true;
}

/** Looks up any advertised feature, including `kraft.version`. */
export function supportedFeature(name: string): FeatureDescription | undefined {
  return ADVERTISED_FEATURES.find((feature) => feature.name === name);
}

/** Describes a feature that can be disabled and has one level for each entry of `defaultSince`. */
function optionalFeature(name: string, defaultSince: readonly number[]): FeatureDescription {
  return {
    name,
    minLevel: 0,
    maxLevel: defaultSince.length,
    defaultSince,
    requiredMetadataVersion: MINIMUM_METADATA_VERSION,
  };
}
