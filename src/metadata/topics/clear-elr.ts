import type { ClusterImage, ControllerRegistration } from '../cluster/cluster-image.ts';
import { METADATA_VERSION_FEATURE } from '../features/metadata-version.ts';
import { ELR_FEATURE, PRODUCT_MARKER } from '../features/supported-features.ts';

/**
 * Returns the amount by which a ClearElrRecord bumps the epoch of each partition it changes. A node must
 * derive the same epoch as the controller that wrote the record, or the controller rejects its AlterPartition
 * requests forever.
 *
 * Kafka's controller adds 1. Released versions of Odradek add 0, and the current version never writes the
 * record. The record does not identify its writer, so the result is a guess while both Kafka and a released
 * version are registered. See docs/guides/recovery.md for the repair procedure.
 */
export function clearElrEpochBump(controllers: Iterable<ControllerRegistration>): number {
  return [...controllers].every(isOdradek) ? 0 : 1;
}

/**
 * Whether reporting a replica's directory may clear the partition's ELR. This is the case if the active
 * controller is Apache Kafka, whose AssignReplicasToDirs handler clears the ELR without electing a leader
 * from it.
 * @param activeId id of the active controller. If it is -1 or not registered, any registered Kafka controller
 * counts.
 */
export function directoryReportClearsElr({ controllers }: ClusterImage, activeId: number): boolean {
  const active = controllers.get(activeId);
  return !(active === undefined ? [...controllers.values()] : [active]).every(isOdradek);
}

/**
 * Released versions of Odradek register without `PRODUCT_MARKER`, but they list `metadata.version` and the
 * ELR feature first, whereas Kafka uses hash order. A snapshot written by Kafka reorders the features, so a
 * released version in such a snapshot is mistaken for Kafka.
 */
function isOdradek({ features }: ControllerRegistration): boolean {
  if (features.some(({ name }) => name === PRODUCT_MARKER.name)) return true;
  return features[0]?.name === METADATA_VERSION_FEATURE && features[1]?.name === ELR_FEATURE;
}
