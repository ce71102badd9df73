/**
 * The files of a formatted log directory, as written by the StorageTool of Apache Kafka 4.2. Later releases
 * read them too (formats.md §9, §11):
 * - `bootstrap.checkpoint`: the cluster's initial records
 * - `__cluster_metadata-0/00000000000000000000-0000000000.checkpoint`: the initial voters of a dynamic
 *   quorum, in the metadata log directory only
 * - `meta.properties`: the directory's identity; its presence marks the directory as formatted
 */
import type { Compute } from '../../io/compute.ts';
import { formatBootstrap } from '../../controller-server/metadata-bootstrap.ts';
import {
  BOOTSTRAP_FILE,
  BOOTSTRAP_SNAPSHOT_FILE,
  META_PROPERTIES_FILE,
} from '../../log/directory/file-names.ts';
import { formatMetaProperties } from '../../log/directory/meta-properties.ts';
import { featureLevelRecords, type FeatureLevels } from '../../metadata/features/initial-features.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { KRAFT_VERSION_FEATURE } from '../../metadata/features/supported-features.ts';
import { encodeSnapshotBatches } from '../../quorum/snapshots/snapshot-format.ts';
import type { VoterEntry } from '../../records/control-records.ts';

/** The initial metadata of a cluster. */
export interface InitialMetadata {
  readonly levels: FeatureLevels;
  /** Records in addition to the feature levels. */
  readonly records: readonly MetadataRecord[];
  /** Null unless the metadata log stores the initial voters. */
  readonly voters: readonly VoterEntry[] | null;
}

/** The identity of a log directory to be formatted. */
export interface NewDirectory {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly directoryId: string;
  readonly hasMetadataLog: boolean;
}

/** A file to write. `name` is relative to the log directory and may include a subdirectory. */
export interface NewFile {
  readonly name: string;
  readonly content: Buffer;
}

/** Returns the files of a log directory in the order in which they must be written. */
export function directoryFiles(
  directory: NewDirectory,
  { levels, records, voters }: InitialMetadata,
  { compute, nowMs }: { readonly compute: Compute; readonly nowMs: number },
): NewFile[] {
  const bootstrap = formatBootstrap([...featureLevelRecords(levels), ...records], nowMs, compute);
  const files: NewFile[] = [{ name: BOOTSTRAP_FILE, content: bootstrap }];
  if (directory.hasMetadataLog && voters !== null) {
    const kraftVersion = levels.get(KRAFT_VERSION_FEATURE) ?? 0;
    const preamble = { lastContainedLogTimestampMs: nowMs, kraftVersion, voters };
    files.push({
      name: BOOTSTRAP_SNAPSHOT_FILE,
      content: Buffer.concat([...encodeSnapshotBatches(preamble, [], { epoch: 0, nowMs }, compute)]),
    });
  }
  files.push({ name: META_PROPERTIES_FILE, content: Buffer.from(formatMetaProperties(directory)) });
  return files;
}
