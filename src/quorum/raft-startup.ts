import { BrokerError } from '../base/broker-error.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import type { Disk } from '../io/disk.ts';
import { BOOTSTRAP_FILE, BOOTSTRAP_SNAPSHOT_FILE } from '../log/directory/file-names.ts';
import { DEFAULT_LOG_CONFIG, type LogConfig } from '../log/log-config.ts';
import type { LogDirectory } from '../log/directory/log-directory.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import type { MetadataSnapshotStore, SnapshotId } from './snapshots/snapshot-store.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { ElectionState } from '../raft/election-state.ts';
import type { RaftOptions, RaftInitialState } from '../raft/raft-api.ts';
import type { RaftMachine } from '../raft/raft-machine.ts';
import type { QuorumInfo } from '../raft/voter-history.ts';
import { type Endpoint, type Voter, VoterSet } from '../raft/voter-set.ts';
import { readRequiredEndOffset } from './commit-checkpoint.ts';
import { readFlushedOffset } from './flush-checkpoint.ts';
import { validateLastEpoch } from './last-epoch.ts';
import { parseQuorumState, QUORUM_STATE_FILE } from './quorum-state-file.ts';
import { readSnapshotPreamble } from './snapshots/snapshot-format.ts';
import { summarizeLog } from './raft-log.ts';
import type { RaftTransport } from './raft-transport.ts';

export interface QuorumOptions {
  readonly environment: LogEnvironment;
  readonly config: BrokerConfig;
  /**
   * The directory that holds the metadata log. The caller owns the directory; the Raft client owns the log.
   */
  readonly directory: LogDirectory;
  /** This node's controller endpoints. Defaults to those in `advertised.listeners` and `listeners`. */
  readonly endpoints?: readonly Endpoint[];
  /** Omitted for a single-node quorum. */
  readonly quorum?: QuorumMembership;
  /**
   * Called, possibly more than once, when this node can no longer apply metadata. The owner must stop the
   * node.
   */
  readonly onFailed?: (error: BrokerError) => void;
  /** Called asynchronously when the quorum's leader or epoch changes. */
  readonly onLeaderChange?: () => void;
}

/** Describes the other members of the quorum and how to reach them. */
export interface QuorumMembership {
  readonly transport: RaftTransport;
  /** The static voters, or empty for a dynamic quorum. */
  readonly voters: readonly Voter[];
  /** The endpoints on which this node accepts Raft requests. */
  readonly endpoints: readonly Endpoint[];
  readonly listenerName: string;
  readonly bootstrapServers: readonly { readonly host: string; readonly port: number }[];
  /** False for a broker-only node. */
  readonly canBecomeVoter: boolean;
}

/**
 * Retention is disabled, because the metadata log may be deleted only where a snapshot covers it. The Raft
 * client flushes it explicitly.
 */
export function metadataLogConfig(config: BrokerConfig): LogConfig {
  return {
    ...DEFAULT_LOG_CONFIG,
    segmentBytes:
      config.get('internal.metadata.log.segment.bytes') ?? config.get('metadata.log.segment.bytes'),
    segmentMs: config.get('metadata.log.segment.ms'),
    retentionMs: -1,
    retentionBytes: -1,
  };
}

/**
 * Converts the error that took the metadata log offline to `DISK_FAILED`, unless it already is a
 * `BrokerError`.
 */
export function metadataLogFailure({ directory }: QuorumOptions, cause: Error): BrokerError {
  if (cause instanceof BrokerError) return cause;
  const message = `the metadata log in ${directory.path} failed: ${cause.message}`;
  return new BrokerError('DISK_FAILED', message, { cause });
}

export function quorumStatePath(log: PartitionLog): string {
  return `${log.path}/${QUORUM_STATE_FILE}`;
}

/**
 * Reads `quorum-state`, or returns null if it does not exist.
 * @throws BrokerError if the file is corrupt, or lists other voters although this node has no quorum
 * configured
 */
export function readElectionState(
  disk: Disk,
  log: PartitionLog,
  options: QuorumOptions,
): ElectionState | null {
  const path = quorumStatePath(log);
  if (!disk.exists(path)) return null;
  const election = parseQuorumState(disk.readFile(path).toString(), path);
  if (options.quorum?.canBecomeVoter === true && election.voterIds.length !== 1)
    validateLastEpoch(log, election.epoch);
  if (options.quorum !== undefined) return election;
  const otherVoterIds = election.voterIds.filter((id) => id !== options.config.nodeId);
  if (otherVoterIds.length > 0) {
    throw new BrokerError(
      'METADATA_UNSUPPORTED',
      `${path} lists other voters (${otherVoterIds.join(', ')}), but this node is configured as a single-node ` +
        'quorum',
    );
  }
  return election;
}

/** @throws BrokerError if this node is configured as a single-node quorum but is not the only voter */
export function validateSingleNodeQuorum(
  machine: RaftMachine,
  log: PartitionLog,
  options: QuorumOptions,
): void {
  if (options.quorum !== undefined) return;
  const { nodeId } = options.config;
  const otherVoterIds = machine.voters.ids.filter((id) => id !== nodeId);
  if (otherVoterIds.length > 0) {
    throw new BrokerError(
      'METADATA_UNSUPPORTED',
      `${log.path} lists other voters (${otherVoterIds.join(', ')}), but this node is configured as a ` +
        'single-node quorum',
    );
  }
  if (machine.isVoter) return;
  throw new BrokerError(
    'METADATA_UNSUPPORTED',
    `${log.path} lists voter ${nodeId} with a directory ID other than ` +
      `${options.directory.directoryId}: this directory does not belong to the quorum`,
  );
}

/** @throws BrokerError if this node is the only voter of its quorum but lacks the controller role */
export function validateOnlyVoterIsController(
  machine: RaftMachine,
  election: ElectionState | null,
  { config, quorum, directory }: QuorumOptions,
): void {
  if (quorum === undefined || quorum.canBecomeVoter) return;
  const { nodeId } = config;
  // Static voters are recorded in `quorum-state`, and dynamic voters in the log.
  const isOnlyStaticVoter = election?.voterIds.length === 1 && election.voterIds[0] === nodeId;
  if (!isOnlyStaticVoter && !machine.voters.isOnlyVoter({ id: nodeId, directoryId: directory.directoryId }))
    return;
  const problem =
    `node ${nodeId} is the only controller of its cluster: use broker,controller, or replace it with ` +
    'another controller first (odradek cluster add-controller and remove-controller)';
  throw new BrokerError('CONFIG_INVALID', config.formatProblem('process.roles', problem));
}

export function buildRaftOptions(options: QuorumOptions, election: ElectionState | null): RaftOptions {
  const { config, directory, environment, quorum } = options;
  const { nodeId } = config;
  const listenerName = quorum?.listenerName ?? config.controllerListenerNames[0] ?? '';
  const endpoints: readonly Endpoint[] =
    quorum?.endpoints ??
    options.endpoints ??
    config.listeners.advertisedController.map(({ listenerName: name, host, port }) => ({ name, host, port }));
  const localVoter = {
    voterId: nodeId,
    voterDirectoryId: ZERO_UUID,
    endpoints,
    minSupportedVersion: 0,
    maxSupportedVersion: 0,
  };
  return {
    nodeId,
    directoryId: directory.directoryId,
    clusterId: directory.clusterId,
    canBecomeVoter: quorum?.canBecomeVoter ?? true,
    autoJoin: config.get('controller.quorum.auto.join.enable'),
    endpoints,
    listenerName,
    configuredVoters: new VoterSet(
      isImplicitOnlyVoter(options, election) ? [localVoter] : (quorum?.voters ?? []),
    ),
    bootstrapServers: quorum?.bootstrapServers ?? [],
    fetchMaxBytes: config.get('controller.quorum.fetch.max.bytes'),
    fetchSnapshotMaxBytes: config.get('controller.quorum.fetch.snapshot.max.bytes'),
    timeouts: {
      electionTimeoutMs: config.get('controller.quorum.election.timeout.ms'),
      electionBackoffMaxMs: config.get('controller.quorum.election.backoff.max.ms'),
      fetchTimeoutMs: config.get('controller.quorum.fetch.timeout.ms'),
      requestTimeoutMs: config.get('controller.quorum.request.timeout.ms'),
      retryBackoffMs: config.get('controller.quorum.retry.backoff.ms'),
    },
    random: environment.random.fork(),
  };
}

/**
 * Whether this node is the only voter without being configured as one, as in a development cluster. Other
 * nodes learn the voters from the config, the log or a bootstrap server.
 */
function isImplicitOnlyVoter(options: QuorumOptions, election: ElectionState | null): boolean {
  const { config, quorum, environment, directory } = options;
  if (quorum === undefined) return true;
  if (quorum.voters.length > 0 || !quorum.canBecomeVoter) return false;
  if (quorum.bootstrapServers.length === 0) return true;
  // A directory with a bootstrap file or snapshot was formatted explicitly. Unless it was formatted with
  // voters, the node must wait to be added to the quorum.
  const isUnformatted = ![BOOTSTRAP_FILE, BOOTSTRAP_SNAPSHOT_FILE].some((name) =>
    environment.disk.exists(`${directory.path}/${name}`),
  );
  if (isUnformatted && config.get('odradek.auto.format')) return true;
  // True if this node was already the only voter before the restart.
  return election?.voterIds.length === 1 && election.voterIds[0] === config.nodeId;
}

/**
 * Builds the machine's initial state. `loadedEndOffset` is the end offset of the loaded snapshot, or 0 if
 * there is none. `controlRecords` are the control records in the log after that offset.
 * @throws BrokerError, DiskError if a snapshot cannot be read
 */
export function buildInitialState(
  environment: LogEnvironment,
  log: PartitionLog,
  store: MetadataSnapshotStore,
  recovered: {
    readonly election: ElectionState | null;
    readonly loadedEndOffset: number;
    readonly controlRecords: RaftInitialState['controlRecords'];
  },
): RaftInitialState {
  const { election, loadedEndOffset, controlRecords } = recovered;
  const snapshots = store.ids
    // A snapshot beyond the log end was fetched but never installed.
    .filter(({ endOffset }) => endOffset <= log.logEndOffset)
    .map((id) => ({ id, sizeBytes: store.sizeOf(id) }));
  const loaded = snapshots.find(({ id }) => id.endOffset === loadedEndOffset);
  const flushedOffset = readFlushedOffset(environment.disk, log.path);
  return {
    election,
    hasLostState: flushedOffset > log.logEndOffset || (flushedOffset > 0 && election === null),
    committedOffset: readRequiredEndOffset(environment.disk, log.path),
    log: summarizeLog(log, snapshots),
    snapshot:
      loaded === undefined
        ? null
        : { id: loaded.id, quorumInfo: readSnapshotQuorumInfo(environment, store, loaded.id) },
    controlRecords,
  };
}

/** Reads the kraft.version and voter set from a snapshot. */
function readSnapshotQuorumInfo(
  environment: LogEnvironment,
  store: MetadataSnapshotStore,
  id: SnapshotId,
): QuorumInfo {
  const reader = store.openReader(id);
  try {
    const { kraftVersion, voters } = readSnapshotPreamble(
      {
        path: store.pathOf(id),
        sizeBytes: reader.sizeBytes,
        read: (position, target, lengthBytes) => reader.read(position, target, lengthBytes),
      },
      environment.compute,
    );
    return { kraftVersion, voters: voters === null ? null : new VoterSet(voters) };
  } finally {
    reader.close();
  }
}
