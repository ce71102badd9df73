import { isReservedDirectoryId, isValidUuid, type Uuid } from '../../base/uuid.ts';
import type { VoterEntry } from '../../records/control-records.ts';

/** An initial voter of a dynamic quorum (KIP-853). */
export interface InitialVoter {
  readonly nodeId: number;
  /** The address advertised to the other voters. An IPv6 address has no brackets. */
  readonly host: string;
  readonly port: number;
  /** Id of the voter's metadata log directory. */
  readonly directoryId: Uuid;
}

/** Command-line syntax of a voter. */
export const VOTER_SYNTAX = 'id@host:port:directory-id';

const VOTER_PATTERN = /^(\d{1,10})@(?:\[([^\]]+)\]|([^:[\]]+)):(\d{1,5}):([^:]*)$/;
const MAX_NODE_ID = 0x7fffffff;

/** Parses a comma-separated list of voters. Returns an error message if the list is invalid. */
export function parseInitialVoters(text: string): InitialVoter[] | string {
  const voters: InitialVoter[] = [];
  const entries = text.split(',').map((part) => part.trim());
  for (const part of entries.filter((entry) => entry !== '')) {
    const [, id, bracketed, plain, port, directoryId = ''] = VOTER_PATTERN.exec(part) ?? [];
    const nodeId = Number(id);
    if (id === undefined || nodeId > MAX_NODE_ID || Number(port) > 65_535)
      return `"${part}" does not match ${VOTER_SYNTAX}`;
    if (!isValidUuid(directoryId) || isReservedDirectoryId(directoryId))
      return `invalid directory id "${directoryId}" for node ${nodeId}; generate one with odradek random-uuid`;
    if (voters.some((voter) => voter.nodeId === nodeId)) return `duplicate node id ${nodeId}`;
    if (voters.some((voter) => voter.directoryId === directoryId))
      return `duplicate directory id ${directoryId}; each node needs a unique id`;
    voters.push({ nodeId, host: bracketed ?? plain ?? '', port: Number(port), directoryId });
  }
  return voters.length === 0 ? `no voters specified; expected ${VOTER_SYNTAX}` : voters;
}

/** Formats a voter in the syntax that `parseInitialVoters` accepts. */
export function formatVoter({ nodeId, host, port, directoryId }: InitialVoter): string {
  return `${nodeId}@${host.includes(':') ? `[${host}]` : host}:${port}:${directoryId}`;
}

/**
 * Converts voters to their metadata log representation. Each is assumed to support kraft.version 0 and 1
 * until it reports its own range.
 * @param listenerName the listener that the addresses belong to
 */
export function voterEntries(voters: readonly InitialVoter[], listenerName: string): VoterEntry[] {
  return voters.map(({ nodeId, host, port, directoryId }) => ({
    voterId: nodeId,
    voterDirectoryId: directoryId,
    endpoints: [{ name: listenerName, host, port }],
    minSupportedVersion: 0,
    maxSupportedVersion: 1,
  }));
}
