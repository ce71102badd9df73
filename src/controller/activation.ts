import { ConfigResourceType } from '../metadata/configs/configurations-image.ts';
import { featureLevelRecords, initialFeatureLevels } from '../metadata/features/initial-features.ts';
import { type MetadataRecord, metadataRecord } from '../metadata/metadata-record.ts';
import {
  METADATA_VERSION_FEATURE,
  type MetadataVersion,
  hasTransactions,
} from '../metadata/features/metadata-version.ts';
import { ELR_FEATURE } from '../metadata/features/supported-features.ts';
import { MIN_INSYNC_REPLICAS } from './configs/config-rules.ts';

/** Default bootstrap records for a new cluster, with every feature at its latest level. */
export function bootstrapRecords(): MetadataRecord[] {
  return featureLevelRecords(initialFeatureLevels({ hasDynamicQuorum: false }));
}

/**
 * Returns the first records of a new cluster. If the metadata version supports transactions, the bootstrap
 * records are wrapped in one, so that a partially written bootstrap is treated as an empty log. With ELR
 * enabled, a cluster-level `min.insync.replicas` is added so that all nodes use the same value.
 */
export function initialClusterRecords(
  bootstrap: readonly MetadataRecord[],
  staticMinInsyncReplicas: number,
): MetadataRecord[] {
  const records = [...bootstrap];
  if (levelIn(bootstrap, ELR_FEATURE) > 0) {
    records.push(
      metadataRecord('ConfigRecord', {
        resourceType: ConfigResourceType.BROKER,
        resourceName: '',
        name: MIN_INSYNC_REPLICAS,
        value: String(staticMinInsyncReplicas),
      }),
    );
  }
  const version: MetadataVersion = levelIn(bootstrap, METADATA_VERSION_FEATURE);
  if (!hasTransactions(version)) return records;
  return [
    metadataRecord('BeginTransactionRecord', { name: 'Bootstrap records' }),
    ...records,
    metadataRecord('EndTransactionRecord', {}),
  ];
}

/** Aborts a metadata transaction left open by the previous controller. */
export function abortRecord(): MetadataRecord {
  return metadataRecord('AbortTransactionRecord', { reason: 'Controller failover' });
}

/** Returns the last level that `records` set for the feature, or 0 if they set none. */
function levelIn(records: readonly MetadataRecord[], name: string): number {
  let level = 0;
  for (const record of records) {
    if (record.type === 'FeatureLevelRecord' && record.value.name === name) level = record.value.featureLevel;
  }
  return level;
}
