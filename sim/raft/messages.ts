import type { RaftApiKey } from '../../src/raft/raft-api.ts';
import { ApiKey } from '../../src/protocol/api-keys.ts';
import type { CastVote } from './node.ts';

interface MessageBody {
  readonly topics?: readonly { readonly partitions: readonly Readonly<Record<string, unknown>>[] }[];
  readonly responses?: readonly { readonly partitions: readonly Readonly<Record<string, unknown>>[] }[];
}

/** Returns the sender's epoch as stated in a message, or null if the message has none. */
export function senderEpoch(apiKey: RaftApiKey, body: object): number | null {
  const partition = firstPartition(body);
  if (partition === null) return null;
  // The name of the epoch field differs between messages.
  if (apiKey === ApiKey.VOTE && 'replicaEpoch' in partition) return asNumber(partition['replicaEpoch']);
  if ('currentLeader' in partition) {
    return asNumber((partition['currentLeader'] as { readonly leaderEpoch: number }).leaderEpoch);
  }
  return asNumber(partition['leaderEpoch'] ?? partition['currentLeaderEpoch']);
}

/** Returns the vote that a Vote request asks for, or null for any other request. */
export function requestedVote(apiKey: RaftApiKey, body: object): CastVote | null {
  const partition = firstPartition(body);
  if (apiKey !== ApiKey.VOTE || partition === null || !('replicaEpoch' in partition)) return null;
  return {
    epoch: Number(partition['replicaEpoch']),
    candidateId: Number(partition['replicaId']),
    preVote: partition['preVote'] === true,
  };
}

/** Whether `body` is a successful Fetch response. */
export function isSuccessfulFetch(body: object): boolean {
  const partition = 'responses' in body ? firstPartition(body) : null;
  return partition?.['errorCode'] === 0;
}

function firstPartition(body: object): Readonly<Record<string, unknown>> | null {
  const { topics, responses } = body as MessageBody;
  return (topics ?? responses)?.[0]?.partitions[0] ?? null;
}

function asNumber(value: unknown): number | null {
  return typeof value === 'number' ? value : null;
}
