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

/** What a node joins its quorum with. */
export interface JoiningOptions {
  readonly options: QuorumOptions;
  readonly log: PartitionLog;
  readonly snapshots: MetadataSnapshots;
  /** Knows nothing yet; has the newest snapshot afterwards. */
  readonly state: MetadataReplayer;
  readonly listener: RaftClientListener;
  /** True once the node has stopped. */
  readonly isOver: () => boolean;
}

/** A member of the quorum that has not begun to take part, and the snapshot that was loaded. */
export interface Joined {
  readonly node: RaftClient;
  readonly loaded: MetadataPublication | null;
}

/**
 * Looks at what the node's files say, and makes a member of the quorum of it; null if it was stopped
 * meanwhile. @throws BrokerError, DiskError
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

/** What a snapshot of the published metadata has; null while there can be none. */
export function snapshotContent(
  published: MetadataPublication | null,
  node: RaftClient | null,
): SnapshotContent | null {
  if (published === null || published.inTransaction) return null;
  const { image } = published;
  const facts = node?.machine.quorumAt(image.provenance.offset + 1);
  return { image, kraftVersion: facts?.kraftVersion ?? 0, voters: facts?.voters?.voters ?? null };
}
