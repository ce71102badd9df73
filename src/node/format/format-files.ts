/**
 * The files of a formatted log directory (formats §13, §16), those of Apache Kafka's StorageTool:
 *
 *     bootstrap.checkpoint    the first records of the cluster
 *     __cluster_metadata-0/00000000000000000000-0000000000.checkpoint
 *                             the first voters, where the log has them; beside the metadata log only
 *     meta.properties         whose directory it is; a directory without it is not formatted
 */
import type { Compute } from '../../io/compute.ts';
import { formatBootstrap } from '../../controller-server/metadata-bootstrap.ts';
import { BOOTSTRAP_FILE, META_PROPERTIES_FILE, METADATA_LOG_DIRECTORY } from '../../log/file-names.ts';
import { formatMetaProperties } from '../../log/meta-properties.ts';
import { snapshotFileName } from '../../quorum/metadata-snapshot-store.ts';
import { featureLevelRecords, type FeatureLevels } from '../../metadata/initial-features.ts';
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import { KRAFT_VERSION_FEATURE } from '../../metadata/supported-features.ts';
import { snapshotBatches } from '../../quorum/snapshot-format.ts';
import type { VoterEntry } from '../../records/control-records.ts';

/** What a cluster begins with. */
export interface ClusterContent {
  readonly levels: FeatureLevels;
  /** Metadata records besides the levels. */
  readonly records: readonly MetadataRecord[];
  /** The first voters; null where the log does not have them. */
  readonly voters: readonly VoterEntry[] | null;
}

/** The identity of a log directory that is formatted. */
export interface NewDirectory {
  readonly clusterId: string;
  readonly nodeId: number;
  readonly directoryId: string;
  /** True for the directory of the metadata log. */
  readonly hasMetadataLog: boolean;
}

/** A file to be written; its name may begin with a directory. */
export interface NewFile {
  readonly name: string;
  readonly content: Buffer;
}

/** The files of a log directory in the order in which they are to be written. */
export function filesOf(
  directory: NewDirectory,
  { levels, records, voters }: ClusterContent,
  { compute, nowMs }: { readonly compute: Compute; readonly nowMs: number },
): NewFile[] {
  const bootstrap = formatBootstrap([...featureLevelRecords(levels), ...records], nowMs, compute);
  const files: NewFile[] = [{ name: BOOTSTRAP_FILE, content: bootstrap }];
  if (directory.hasMetadataLog && voters !== null) {
    const kraftVersion = levels.get(KRAFT_VERSION_FEATURE) ?? 0;
    const preamble = { lastContainedLogTimestampMs: nowMs, kraftVersion, voters };
    files.push({
      name: `${METADATA_LOG_DIRECTORY}/${snapshotFileName({ endOffset: 0, epoch: 0 })}`,
      content: Buffer.concat([...snapshotBatches(preamble, [], { epoch: 0, nowMs }, compute)]),
    });
  }
  files.push({ name: META_PROPERTIES_FILE, content: Buffer.from(formatMetaProperties(directory)) });
  return files;
}
