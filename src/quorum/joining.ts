import type { Steps } from '../base/steps.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { MetadataPublication } from '../metadata/metadata-loader.ts';
import { type MetadataReplayer, replaySnapshot } from './metadata-replay.ts';
import type { MetadataSnapshots, SnapshotContent } from './metadata-snapshots.ts';
import { RaftClient, type RaftClientListener } from './raft-client.ts';
import { quorumRecordsOf } from './raft-records.ts';
import {
  type QuorumOptions,
  raftOptions,
  raftStart,
  readElection,
  refuseLoneVoter,
  refuseOthers,
} from './raft-start.ts';
import { WriteOutage } from './write-outage.ts';

export interface JoiningOptions {
  readonly options: QuorumOptions;
  readonly log: PartitionLog;
  readonly snapshots: MetadataSnapshots;
  /** Must be empty. Holds the latest snapshot after joining. */
  readonly state: MetadataReplayer;
  readonly listener: RaftClientListener;
  /** Whether the node has been stopped. */
  readonly isOver: () => boolean;
}

/** A Raft client that has not been started yet, and the snapshot that was loaded, if any. */
export interface Joined {
  readonly node: RaftClient;
  readonly loaded: MetadataPublication | null;
}

/**
 * Recovers the election state, snapshot and voter history from disk and creates the Raft client. Returns null
 * if the node is stopped in the meantime.
 * @throws BrokerError, DiskError
 */
export function* joinQuorum(joining: JoiningOptions): Steps<Joined | null> {
  const { options, log, snapshots, state, listener, isOver } = joining;
  const { environment, directory, quorum } = options;
  yield (resume) => log.whenIdle(resume);
  if (isOver()) return null;
  const election = readElection(environment.disk, log, options);
  const loaded = yield* replaySnapshot(log, snapshots, state, true);
  if (isOver()) return null;
  const { store } = snapshots;
  const loadedEndOffset = state.nextOffset;
  const controlRecords = yield* quorumRecordsOf(log, loadedEndOffset, environment.compute);
  if (isOver()) return null;
  const node = new RaftClient({
    environment,
    log,
    store,
    transport: quorum?.transport ?? null,
    raft: raftOptions(options, election),
    start: raftStart(environment, log, store, { election, loadedEndOffset, controlRecords }),
    listener,
    outage: new WriteOutage(options),
    onDiskError: (error) => directory.fail(error),
  });
  try {
    refuseLoneVoter(node.machine, election, options);
    refuseOthers(node.machine, log, options);
  } catch (error) {
    node.close();
    throw error;
  }
  return { node, loaded };
}

/**
 * Returns the content for a snapshot of the published metadata, or null if a snapshot cannot be taken now.
 */
export function snapshotContent(
  published: MetadataPublication | null,
  node: RaftClient | null,
): SnapshotContent | null {
  if (published === null || published.inTransaction) return null;
  const { image } = published;
  const facts = node?.machine.quorumAt(image.provenance.offset + 1);
  return { image, kraftVersion: facts?.kraftVersion ?? 0, voters: facts?.voters?.voters ?? null };
}
