import type { Steps } from '../base/steps.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import { type MetadataReplayer, replaySnapshot } from './metadata-replay.ts';
import type { MetadataSnapshots, SnapshotContent } from './snapshots/metadata-snapshots.ts';
import { RaftClient, type RaftClientListener } from './raft-client.ts';
import { scanQuorumRecords } from './raft-records.ts';
import {
  type QuorumOptions,
  buildRaftOptions,
  buildInitialState,
  readElectionState,
  validateOnlyVoterIsController,
  validateSingleNodeQuorum,
} from './raft-startup.ts';
import { WriteOutageMonitor } from './write-outage-monitor.ts';

export interface JoinQuorumOptions {
  readonly options: QuorumOptions;
  readonly log: PartitionLog;
  readonly snapshots: MetadataSnapshots;
  /** Must be empty. Holds the latest snapshot after joining. */
  readonly state: MetadataReplayer;
  readonly listener: RaftClientListener;
  /** Whether the node has been stopped. */
  readonly isStopped: () => boolean;
}

/** A Raft client that has not been started yet, and the snapshot that was loaded, if any. */
export interface JoinQuorumResult {
  readonly raftClient: RaftClient;
  readonly loadedSnapshot: MetadataPublication | null;
}

/**
 * Recovers the election state, snapshot and voter history from disk and creates the Raft client. Returns null
 * if the node is stopped in the meantime.
 * @throws BrokerError, DiskError
 */
export function* joinQuorum(joinOptions: JoinQuorumOptions): Steps<JoinQuorumResult | null> {
  const { options, log, snapshots, state, listener, isStopped } = joinOptions;
  const { environment, directory, quorum } = options;
  // Wait for any disk operations that loading the log started.
  yield (resume) => log.whenIdle(resume);
  if (isStopped()) return null;
  const election = readElectionState(environment.disk, log, options);
  const loadedSnapshot = yield* replaySnapshot(log, snapshots, state, true);
  if (isStopped()) return null;
  const { store } = snapshots;
  const loadedEndOffset = state.nextOffset;
  const controlRecords = yield* scanQuorumRecords(log, loadedEndOffset, environment.compute);
  if (isStopped()) return null;
  const raftClient = new RaftClient({
    environment,
    log,
    store,
    transport: quorum?.transport ?? null,
    raft: buildRaftOptions(options, election),
    initialState: buildInitialState(environment, log, store, { election, loadedEndOffset, controlRecords }),
    snapshotTimestampMs: loadedSnapshot?.image.provenance.timestampMs ?? -1,
    listener,
    outageMonitor: new WriteOutageMonitor(options),
    onDiskError: (error) => directory.fail(error),
  });
  try {
    validateOnlyVoterIsController(raftClient.machine, election, options);
    validateSingleNodeQuorum(raftClient.machine, log, options);
  } catch (error) {
    raftClient.close();
    throw error;
  }
  return { raftClient, loadedSnapshot };
}

/**
 * Returns the content for a snapshot of the published metadata, or null if nothing has been published yet or
 * a metadata transaction is open.
 */
export function snapshotContent(
  published: MetadataPublication | null,
  raftClient: RaftClient | null,
): SnapshotContent | null {
  if (published === null || published.inTransaction) return null;
  const { image } = published;
  const quorumInfo = raftClient?.machine.quorumInfoAt(image.provenance.offset + 1);
  return { image, kraftVersion: quorumInfo?.kraftVersion ?? 0, voters: quorumInfo?.voters?.voters ?? null };
}
