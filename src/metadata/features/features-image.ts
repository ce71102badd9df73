import { BrokerError } from '../../base/broker-error.ts';
import { PersistentMap } from '../../base/timeline/persistent-map.ts';
import type { FeatureLevelRecord } from '../../protocol/records/feature-level-record.ts';
import { type MetadataRecord, metadataRecord } from '../metadata-record.ts';
import {
  LATEST_METADATA_VERSION,
  METADATA_VERSION_FEATURE,
  MINIMUM_METADATA_VERSION,
  type MetadataVersion,
} from './metadata-version.ts';
import { KRAFT_VERSION_FEATURE } from './supported-features.ts';

/** Immutable view of the cluster's finalized features. */
export class FeaturesImage {
  static readonly EMPTY = new FeaturesImage(PersistentMap.empty());

  /** Non-zero levels by feature name, including `metadata.version` once it has been set. */
  readonly levels: PersistentMap<string, number>;

  constructor(levels: PersistentMap<string, number>) {
    this.levels = levels;
  }

  get metadataVersion(): MetadataVersion {
    return this.levels.get(METADATA_VERSION_FEATURE) ?? MINIMUM_METADATA_VERSION;
  }

  /** Returns 0 if the feature is not finalized. */
  level(name: string): number {
    return this.levels.get(name) ?? 0;
  }

  /** Yields `metadata.version` first, since it determines how the other records are read. */
  *toRecords(): IterableIterator<MetadataRecord> {
    const names = [...this.levels.keys()].filter((name) => name !== METADATA_VERSION_FEATURE).sort();
    if (this.levels.has(METADATA_VERSION_FEATURE)) names.unshift(METADATA_VERSION_FEATURE);
    for (const name of names) {
      yield metadataRecord('FeatureLevelRecord', { name, featureLevel: this.level(name) });
    }
  }
}

export class FeaturesDelta {
  /** New level by feature name; 0 if the feature is no longer finalized. */
  readonly changes = new Map<string, number>();
  readonly #image: FeaturesImage;

  constructor(image: FeaturesImage) {
    this.#image = image;
  }

  /** @throws BrokerError `METADATA_UNSUPPORTED` if `metadata.version` is outside the supported range */
  replay(record: Readonly<FeatureLevelRecord>): void {
    const { name, featureLevel } = record;
    // Some Kafka versions wrote this record, but the quorum's control records are authoritative
    // (KAFKA-18979).
    if (name === KRAFT_VERSION_FEATURE) return;
    if (
      name === METADATA_VERSION_FEATURE &&
      (featureLevel < MINIMUM_METADATA_VERSION || featureLevel > LATEST_METADATA_VERSION)
    ) {
      throw new BrokerError(
        'METADATA_UNSUPPORTED',
        `the cluster is at metadata.version ${featureLevel}; this version supports ${MINIMUM_METADATA_VERSION} to ${LATEST_METADATA_VERSION}`,
      );
    }
    this.changes.set(name, featureLevel);
  }

  /** The `metadata.version` level including the changes replayed so far. */
  get metadataVersion(): MetadataVersion {
    return this.changes.get(METADATA_VERSION_FEATURE) ?? this.#image.metadataVersion;
  }

  apply(): FeaturesImage {
    return new FeaturesImage(applyChanges(this.#image.levels, this.changes, (level) => level > 0));
  }
}

function applyChanges<K extends string, V>(
  map: PersistentMap<K, V>,
  changes: ReadonlyMap<K, V>,
  keep: (value: V) => boolean,
): PersistentMap<K, V> {
  const next = map.toMutable();
  for (const [key, value] of changes) {
    if (keep(value)) next.set(key, value);
    else next.delete(key);
  }
  return next.freeze();
}
