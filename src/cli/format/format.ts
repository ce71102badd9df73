import type { BrokerConfig } from '../../config/broker-config.ts';
import { createPorts } from '../../io/node/ports.ts';
import { exit, lineSink } from '../../io/node/process.ts';
import type { FeatureLevels } from '../../metadata/initial-features.ts';
import { hasScramCredentials, METADATA_VERSION_FEATURE } from '../../metadata/metadata-version.ts';
import { releaseOf } from '../../metadata/releases.ts';
import { KRAFT_VERSION_FEATURE } from '../../metadata/supported-features.ts';
import { type FormatResult, formatNode } from '../../node/format/format-node.ts';
import { type InitialVoter, voterText } from '../../node/format/initial-voters.ts';
import { UsageError } from '../command-options.ts';
import { failureLines } from '../failure.ts';
import { readNodeConfig } from '../node-config.ts';
import type { FormatFlags } from './flags.ts';
import { levelsOf, votersOf } from './choices.ts';
import { scramRecord } from './scram.ts';

/** Formats the node's storage directories and exits. */
export async function format(flags: FormatFlags): Promise<void> {
  // Auto-formatting applies only to startup, and the development profile would otherwise enable it.
  const set = ['odradek.auto.format=false', ...(flags.set ?? [])];
  const config = await readNodeConfig(flags.config, { clusterId: flags.clusterId, set });
  const clusterId = config.clusterId.id;
  if (clusterId === null)
    throw new UsageError(
      '--cluster-id is required; generate one with "odradek random-uuid" and use it on every node',
    );
  const ports = createPorts({ background: true });
  const voters = votersOf(flags, config, ports.random);
  const levels = levelsOf(flags, config);
  const metadataVersion = levels.get(METADATA_VERSION_FEATURE) ?? 0;
  const records = await Promise.all((flags.addScram ?? []).map((text) => scramRecord(ports.secrets, text)));
  if (records.length > 0 && !hasScramCredentials(metadataVersion))
    throw new UsageError(
      '--add-scram requires release version 3.5 or later, but the selected version is ' +
        `${releaseOf(metadataVersion)}`,
    );
  const result = await formatNode({
    ports,
    config,
    clusterId,
    levels,
    records,
    ignoreFormatted: flags.ignoreFormatted ?? false,
    ...(voters === null ? {} : { voters }),
  });
  const err = lineSink('stderr');
  for (const failure of result.failures) for (const line of failureLines(failure)) err(line);
  const note = flags.initialControllers === undefined ? null : noteOf(config, voters ?? [], result);
  if (note !== null) err(`odradek: ${note}`);
  const out = lineSink('stdout');
  for (const line of reportOf(config, { clusterId, voters, levels }, result)) out(line);
  await new Promise<void>((done) => ports.disk.close(done));
  exit(0);
}

function reportOf(
  { nodeId }: BrokerConfig,
  cluster: {
    readonly clusterId: string;
    readonly voters: readonly InitialVoter[] | null;
    readonly levels: FeatureLevels;
  },
  { directories }: FormatResult,
): string[] {
  const { clusterId, voters, levels } = cluster;
  const lines = directories.map(({ path, directoryId, hasMetadataLog, isNew }) => {
    const id = directoryId === null ? '' : `, directory ID ${directoryId}`;
    return `${isNew ? 'Formatted' : 'Skipped already formatted directory'} ${path}${hasMetadataLog ? ' (metadata log)' : ''}${id}`;
  });
  if (directories.every(({ isNew }) => !isNew)) return lines;
  const metadataVersion = levels.get(METADATA_VERSION_FEATURE) ?? 0;
  lines.push(
    `Node ${nodeId} of cluster ${clusterId}, ${METADATA_VERSION_FEATURE} ${releaseOf(metadataVersion)}, ${KRAFT_VERSION_FEATURE} ${levels.get(KRAFT_VERSION_FEATURE)}`,
  );
  if (voters !== null) lines.push(`Initial voters: ${voters.map(voterText).join(',')}`);
  return lines;
}

/**
 * Returns a warning if `--initial-controllers` omits this controller or lists a different directory ID for
 * it.
 */
function noteOf(
  { nodeId, isController }: BrokerConfig,
  voters: readonly InitialVoter[],
  { directories }: FormatResult,
): string | null {
  const own = voters.find((voter) => voter.nodeId === nodeId);
  if (own === undefined)
    return isController
      ? `node ${nodeId} is not an initial voter; it will be an observer until it is added to the quorum`
      : null;
  const directory = directories.find(({ hasMetadataLog }) => hasMetadataLog);
  if (directory === undefined || directory.directoryId === own.directoryId) return null;
  return (
    `${directory.path} has directory ID ${directory.directoryId}, but --initial-controllers specifies ` +
    `${own.directoryId} for node ${nodeId}`
  );
}
