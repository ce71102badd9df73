import { int32, int64, message, string, structs, uuid, type MessageOf } from '../schema.ts';

/**
 * Contents of the `quorum-state` file, stored as JSON. Version 0 is for static quorums and version 1 for
 * dynamic quorums.
 */
export const QuorumStateData = message(
  { name: 'QuorumStateData', kind: 'data', versions: '0-1', flexible: '0+' },
  () => ({
    clusterId: string('0'),
    leaderId: int32('0+', { default: -1 }),
    leaderEpoch: int32('0+', { default: -1 }),
    votedId: int32('0+', { default: -1 }),
    votedDirectoryId: uuid('1+'),
    appliedOffset: int64('0'),
    currentVoters: structs('0', 'Voter', { voterId: int32('0') }, { nullable: '0' }),
  }),
);
export type QuorumStateData = MessageOf<typeof QuorumStateData>;
