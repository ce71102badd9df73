/** Events reported by group clients. They are the only input to the group checkers. */

/** A partition, formatted as `topic-partition`. */
export type GroupPartition = string;

/** A committed offset, formatted as `offset:metadata`. Every commit in a run has a unique value. */
export type CommittedValue = string;

/** The kind of request sent to the coordinator. */
export type GroupApi =
  | 'join'
  | 'sync'
  | 'heartbeat'
  | 'consumer-heartbeat'
  | 'commit'
  | 'fetch'
  | 'leave'
  | 'delete-group'
  | 'delete-offsets'
  | 'delete-topic';

/** A request that a client has sent. `seq` totally orders all requests and responses in a run. */
export interface GroupRequest {
  readonly seq: number;
  readonly atMs: number;
  readonly api: GroupApi;
  readonly group: string;
  /** The member incarnation or other client that sent the request. */
  readonly actor: string;
  readonly memberId: string;
  readonly instanceId: string | null;
  /** Generation or member epoch. Negative if there is none. */
  readonly generation: number;
  /** The offsets being committed or deleted. */
  readonly values: ReadonlyMap<GroupPartition, CommittedValue>;
}

/**
 * What the client can conclude from a response: the request took effect, it never will, or the outcome is
 * unknown.
 */
export type GroupOutcome = 'accepted' | 'rejected' | 'unknown';

/** An action or observation of a group client. */
export type GroupEvent =
  | { readonly kind: 'group-request'; readonly request: GroupRequest }
  | {
      readonly kind: 'group-response';
      readonly request: GroupRequest;
      readonly seq: number;
      readonly atMs: number;
      readonly outcome: GroupOutcome;
      /** Error name, for display only. */
      readonly error: string;
      /**
       * How long membership is guaranteed, measured from the request. 0 if the response guarantees nothing.
       */
      readonly guaranteedMembershipMs: number;
      /**
       * The generation or member epoch in the response. For an API whose response has none, the one that the
       * request used, or -1.
       */
      readonly generation: number;
      /** The member ID in the response, or else the one in the request. */
      readonly memberId: string;
      /**
       * The member's new assignment from SyncGroup or ConsumerGroupHeartbeat, or null if the member did not
       * apply one.
       */
      readonly assigned: readonly GroupPartition[] | null;
      /** A commit's outcome for each partition. */
      readonly partitions: ReadonlyMap<GroupPartition, GroupOutcome>;
      /** A fetch's result for each partition, or null if no offset is committed. */
      readonly found: ReadonlyMap<GroupPartition, CommittedValue | null>;
    }
  /** A member revoked these partitions. Null means all of them. */
  | {
      readonly kind: 'revoked';
      readonly group: string;
      readonly actor: string;
      readonly partitions: readonly GroupPartition[] | null;
    }
  /** The broker has started, so any state that was not in its logs is lost. */
  | { readonly kind: 'broker-started'; readonly seq: number };

/** Formats an event as a trace line. */
export function describeGroupEvent(event: GroupEvent): string {
  switch (event.kind) {
    case 'group-request': {
      const { seq, api, group, actor, memberId, generation, values } = event.request;
      return (
        `#${seq} ${actor} sends ${api} to ${group}: member ${memberId || 'none'}, generation ` +
        `${generation}${formatValues(values)}`
      );
    }
    case 'group-response': {
      const { request, outcome, error, generation, memberId, assigned, found } = event;
      const assignment = assigned === null ? '' : ` assigned ${assigned.join(' ') || 'nothing'}`;
      return (
        `#${event.seq} ${request.actor} receives response to #${request.seq} ${request.api}: ${outcome} ${error}, ` +
        `member ${memberId}, generation ${generation}${assignment}${formatValues(found)}`
      );
    }
    case 'revoked':
      return `${event.actor} in ${event.group} revokes ${event.partitions?.join(' ') ?? 'all'}`;
    case 'broker-started':
      return `#${event.seq} broker started`;
  }
}

function formatValues(values: ReadonlyMap<GroupPartition, CommittedValue | null>): string {
  return values.size === 0
    ? ''
    : ` ${[...values].map(([partition, value]) => `${partition}=${value ?? 'nothing'}`).join(' ')}`;
}
