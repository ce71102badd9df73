/** The brokers that are in maintenance or being drained. */
import { type ConfigEntries, ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import type { MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { DRAIN_CONFIG, MAINTENANCE_CONFIG, parseBrokerList } from '../../placement/balancer-status.ts';

export function clusterDefaults({ configs }: MetadataImage): ConfigEntries {
  return configs.of(ConfigResourceType.BROKER, '');
}

export function brokersInMaintenance(image: MetadataImage): number[] {
  return listedBrokers(image, MAINTENANCE_CONFIG);
}

export function drainingBrokers(image: MetadataImage): number[] {
  return listedBrokers(image, DRAIN_CONFIG);
}

/** Returns the record, if any, that removes brokers from one of the two lists. */
export function unlistBrokers(
  image: MetadataImage,
  name: string,
  ids: ReadonlySet<number>,
): MetadataRecord[] {
  const listed = listedBrokers(image, name);
  const remaining = listed.filter((id) => !ids.has(id));
  if (remaining.length === listed.length) return [];
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: '' };
  return [metadataRecord('ConfigRecord', { ...resource, name, value: remaining.join() || null })];
}

function listedBrokers(image: MetadataImage, name: string): number[] {
  return parseBrokerList(clusterDefaults(image).get(name) ?? '');
}
