import { BrokerError } from '../base/broker-error.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import type { ElectionState } from '../raft/election-state.ts';

/** Stored in the metadata log directory. */
export const QUORUM_STATE_FILE = 'quorum-state';

const UUID_PATTERN = /^[\w-]{22}$/;

/**
 * Serializes `quorum-state` as one line of JSON with the fields in Kafka's order. Uses data version 1 for a
 * dynamic quorum (kraft.version 1), and otherwise version 0, which lists the static voters. See
 * formats.md §12.
 */
export function formatQuorumState(state: ElectionState): string {
  if (state.kraftVersion > 0) {
    return JSON.stringify({
      leaderId: state.leaderId,
      leaderEpoch: state.epoch,
      votedId: state.votedId,
      votedDirectoryId: state.votedDirectoryId,
      odradekRecovering: state.isRecovering,
      data_version: 1,
    });
  }
  return JSON.stringify({
    // `clusterId` and `appliedOffset` are unused, but are part of Kafka's format.
    clusterId: '',
    leaderId: state.leaderId,
    leaderEpoch: state.epoch,
    votedId: state.votedId,
    appliedOffset: 0,
    currentVoters: state.voterIds.map((voterId) => ({ voterId })),
    odradekRecovering: state.isRecovering,
    data_version: 0,
  });
}

/**
 * Parses either data version. `path` is used only in error messages.
 * @throws BrokerError `METADATA_CORRUPT`, or `METADATA_UNSUPPORTED` for a newer data version
 */
export function parseQuorumState(text: string, path: string): ElectionState {
  const corruptFileError = (): BrokerError =>
    new BrokerError('METADATA_CORRUPT', `${path} is not a valid quorum state file`);
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    throw corruptFileError();
  }
  if (typeof parsed !== 'object' || parsed === null) throw corruptFileError();
  const fields = parsed as Record<string, unknown>;
  const requireInteger = (value: unknown): number => {
    if (typeof value !== 'number' || !Number.isSafeInteger(value)) throw corruptFileError();
    return value;
  };
  const version = requireInteger(fields['data_version']);
  if (version < 0) throw corruptFileError();
  if (version > 1) {
    throw new BrokerError('METADATA_UNSUPPORTED', `${path} has unsupported data version ${version}`);
  }
  const epoch = requireInteger(fields['leaderEpoch']);
  const leaderId = requireInteger(fields['leaderId']);
  const votedId = requireInteger(fields['votedId']);
  if (epoch < 0 || leaderId < -1 || votedId < -1) throw corruptFileError();
  const directoryId = fields['votedDirectoryId'] ?? ZERO_UUID;
  if (typeof directoryId !== 'string' || !UUID_PATTERN.test(directoryId)) throw corruptFileError();
  const voters = fields['currentVoters'] ?? [];
  if (!Array.isArray(voters)) throw corruptFileError();
  return {
    epoch,
    leaderId,
    votedId,
    votedDirectoryId: directoryId,
    kraftVersion: version,
    ...(fields['odradekRecovering'] === true && { isRecovering: true }),
    voterIds: voters.map((voter: unknown) =>
      requireInteger((voter as Record<string, unknown> | null)?.['voterId']),
    ),
  };
}
