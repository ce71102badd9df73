import { BrokerError } from '../../base/broker-error.ts';
import { type MetadataRecord, metadataRecord } from '../metadata-record.ts';
import {
  LATEST_METADATA_VERSION,
  METADATA_VERSION_FEATURE,
  type MetadataVersion,
  MINIMUM_METADATA_VERSION,
} from './metadata-version.ts';
import { releaseOf } from './releases.ts';
import {
  ADVERTISED_FEATURES,
  type FeatureDescription,
  KRAFT_VERSION_FEATURE,
  supportedFeature,
} from './supported-features.ts';

/** Requested feature levels for a new cluster. */
export interface InitialFeatureOptions {
  /** Determines the defaults of all other features. Defaults to the latest version. */
  readonly metadataVersion?: MetadataVersion;
  /** Overrides by feature name, which may include `metadata.version`. */
  readonly levels?: ReadonlyMap<string, number>;
  /**
   * Whether the voters are stored in the metadata log (kraft.version 1) instead of the static configuration.
   */
  readonly hasDynamicQuorum: boolean;
}

/** Levels of all features by name, `metadata.version` first and the others in alphabetical order. */
export type FeatureLevels = ReadonlyMap<string, number>;

/**
 * Returns the feature levels for a new cluster, following the rules of Kafka's `format` command.
 * @throws BrokerError `FEATURE_INVALID` if a level is unsupported or conflicts with another setting
 */
export function initialFeatureLevels(options: InitialFeatureOptions): FeatureLevels {
  const { levels: overrides = new Map<string, number>(), hasDynamicQuorum } = options;
  const metadataVersion = checkedMetadataVersion(
    overrides.get(METADATA_VERSION_FEATURE) ?? options.metadataVersion ?? LATEST_METADATA_VERSION,
  );
  for (const name of overrides.keys()) {
    if (supportedFeature(name) !== undefined) continue;
    const names = ADVERTISED_FEATURES.map((feature) => feature.name).sort();
    throw invalid(`unknown feature ${name}; allowed: ${names.join(', ')}`);
  }
  const levels = new Map([[METADATA_VERSION_FEATURE, metadataVersion]]);
  const others = ADVERTISED_FEATURES.filter(({ name }) => name !== METADATA_VERSION_FEATURE);
  for (const feature of others.sort((a, b) => (a.name < b.name ? -1 : 1))) {
    const level = overrides.get(feature.name) ?? defaultLevel(feature, metadataVersion, hasDynamicQuorum);
    checkLevel(feature, level, metadataVersion);
    levels.set(feature.name, level);
  }
  checkKraftVersion(levels.get(KRAFT_VERSION_FEATURE) ?? 0, hasDynamicQuorum);
  return levels;
}

/**
 * Returns the records that `format` writes to `bootstrap.checkpoint`. Disabled features are omitted, as is
 * `kraft.version`, which is stored in a Raft control record.
 */
export function featureLevelRecords(levels: FeatureLevels): MetadataRecord[] {
  return [...levels]
    .filter(([name, featureLevel]) => name !== KRAFT_VERSION_FEATURE && featureLevel > 0)
    .map(([name, featureLevel]) => metadataRecord('FeatureLevelRecord', { name, featureLevel }));
}

function defaultLevel(
  feature: FeatureDescription,
  metadataVersion: MetadataVersion,
  hasDynamicQuorum: boolean,
): number {
  if (feature.name === KRAFT_VERSION_FEATURE) return hasDynamicQuorum ? 1 : 0;
  return feature.defaultSince.findLastIndex((since) => metadataVersion >= since) + 1;
}

function checkedMetadataVersion(level: number): MetadataVersion {
  if (releaseOf(level) !== null) return level;
  throw invalid(
    `${METADATA_VERSION_FEATURE} ${level} is not supported; allowed: ${MINIMUM_METADATA_VERSION} (${releaseOf(MINIMUM_METADATA_VERSION)}) to ${LATEST_METADATA_VERSION} (${releaseOf(LATEST_METADATA_VERSION)})`,
  );
}

function checkLevel(feature: FeatureDescription, level: number, metadataVersion: MetadataVersion): void {
  const { name, minLevel, maxLevel, requiredMetadataVersion } = feature;
  if (!Number.isInteger(level) || level < minLevel || level > maxLevel)
    throw invalid(`${name} ${level} is not supported; allowed: ${minLevel} to ${maxLevel}`);
  if (level > 0 && metadataVersion < requiredMetadataVersion)
    throw invalid(
      `${name} ${level} requires ` +
        `${METADATA_VERSION_FEATURE} ${requiredMetadataVersion} (${releaseOf(requiredMetadataVersion)}) or ` +
        'later',
    );
}

function checkKraftVersion(level: number, hasDynamicQuorum: boolean): void {
  if (level === 0 && hasDynamicQuorum)
    throw invalid(
      `${KRAFT_VERSION_FEATURE} 0 requires controller.quorum.voters, which is not set; set it or omit ` +
        'the feature',
    );
  if (level > 0 && !hasDynamicQuorum)
    throw invalid(
      `${KRAFT_VERSION_FEATURE} ${level} stores the voters in the metadata log and conflicts with ` +
        'controller.quorum.voters; remove that setting or omit the feature',
    );
}

function invalid(message: string): BrokerError {
  return new BrokerError('FEATURE_INVALID', message);
}
