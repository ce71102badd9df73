import { NO_PARTITIONS, type Partitions } from '../modern/partitions.ts';

/** An immutable member of a share group. */
export interface ShareMember {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly previousMemberEpoch: number;
  readonly rackId: string | null;
  readonly clientId: string;
  /** Includes the leading slash of Java's `InetAddress.toString()`. */
  readonly clientHost: string;
  /** Sorted, without duplicates. */
  readonly subscribedTopicNames: readonly string[];
  readonly assigned: Partitions;
}

export function createShareMember(memberId: string): ShareMember {
  return {
    memberId,
    memberEpoch: 0,
    previousMemberEpoch: -1,
    rackId: null,
    clientId: '',
    clientHost: '',
    subscribedTopicNames: [],
    assigned: NO_PARTITIONS,
  };
}
