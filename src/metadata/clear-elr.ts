import type { ClusterImage, ControllerRegistration } from './cluster-image.ts';
import { METADATA_VERSION_FEATURE } from './metadata-version.ts';
import { ELR_FEATURE, PRODUCT_MARKER } from './supported-features.ts';

/**
 * What a ClearElrRecord adds to the epoch of a partition that it changes. A node must derive the same epoch
 * as the controller that wrote the record, or the controller rejects its AlterPartition requests forever.
 *
 * Kafka's controller adds 1. Released versions of Odradek add 0, and the current one never writes the record.
 * The record does not name its writer, so the result is a guess while both Kafka and a released version are
 * registered. docs/recovery.md describes the repair.
 */
export function clearElrEpochBump(controllers: Iterable<ControllerRegistration>): number {
  return [...controllers].every(isOdradek) ? 0 : 1;
}

/**
 * True if the active controller is Apache Kafka's, whose AssignReplicasToDirs ignores eligible leader
 * replicas: it clears the partition's ELR and elects no leader from it.
 * @param activeId -1 while it is unknown; every registered controller counts then
 */
export function directoryReportClearsElr({ controllers }: ClusterImage, activeId: number): boolean {
  const active = controllers.get(activeId);
  return !(active === undefined ? [...controllers.values()] : [active]).every(isOdradek);
}

/**
 * Released versions register without the marker. They list these two features first, whereas Kafka uses hash
 * order. Kafka's snapshots reorder every registration, so in one of those a released version counts as Kafka.
 */
function isOdradek({ features }: ControllerRegistration): boolean {
  if (features.some(({ name }) => name === PRODUCT_MARKER.name)) return true;
  return features[0]?.name === METADATA_VERSION_FEATURE && features[1]?.name === ELR_FEATURE;
}
