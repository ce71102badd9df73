import type { Logger } from '../base/logger.ts';
import {
  type ClusterEvent,
  clusterEvents,
  CLUSTER_EVENTS,
  type MetadataChange,
} from '../controller/cluster-events.ts';
import type { ControllerRequest } from '../controller/controller-request.ts';
import { type ControllerApis } from '../metadata/channel/controller-apis.ts';
import { ApiKey, apiByKey } from '../protocol/api-keys.ts';
import { formatKey, replicaKeyOf, type VoterSet } from '../raft/voter-set.ts';

/** If a change has more events of one kind than this, they are logged as a single summary line. */
const MAX_LINES_PER_KIND = 10;
/** Number of examples in a summary line. */
const MAX_EXAMPLES = 5;

/** Why the controller made a change. */
export interface ChangeCause {
  readonly reason: string;
  /** Whether the change was caused by a broker's shutdown request. */
  readonly isShutdown: boolean;
}

/** Logs the cluster changes made by the active controller, with their causes. */
export class EventLog {
  readonly #logger: Logger;
  #voters: { readonly epoch: number; readonly set: VoterSet } | null = null;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  /** Logs the events of a committed change. */
  logCommitted(change: MetadataChange & ChangeCause): void {
    const { reason } = change;
    const kinds = new Map<ClusterEvent['event'], { count: number; readonly first: ClusterEvent[] }>();
    for (const event of clusterEvents(change)) {
      const kind = kinds.get(event.event) ?? { count: 0, first: [] };
      kinds.set(event.event, kind);
      if (++kind.count <= MAX_LINES_PER_KIND) kind.first.push(event);
    }
    for (const [event, { count, first }] of kinds) {
      // The first field of an event identifies its subject, such as the partition or broker.
      const examples = first.slice(0, MAX_EXAMPLES).map(({ fields }) => Object.values(fields)[0]);
      const summary = { count, examples: examples.join() };
      const lines = count > MAX_LINES_PER_KIND ? [summary] : first.map(({ fields }) => fields);
      const { level, message } = CLUSTER_EVENTS[event];
      for (const fields of lines) this.#logger[level](message, { event, ...fields, reason });
    }
  }

  /** Logs the voters added or removed since the previous call in the same leader epoch. */
  observeVoters(epoch: number, set: VoterSet): void {
    const previous = this.#voters;
    if (previous?.set === set && previous.epoch === epoch) return;
    this.#voters = { epoch, set };
    if (previous?.epoch !== epoch) return;
    const voters = set.ids.join();
    for (const voter of votersOnlyIn(set, previous.set))
      this.#logger.info('Voter added', { event: 'quorum.voter_added', voter, voters });
    for (const voter of votersOnlyIn(previous.set, set))
      this.#logger.info('Voter removed', { event: 'quorum.voter_removed', voter, voters });
  }
}

/** Describes a request as the cause of the changes that it produces. */
export function causeOf({ apiKey, body }: ControllerRequest): ChangeCause {
  if (apiKey === ApiKey.BROKER_HEARTBEAT) {
    const heartbeat = body as ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request'];
    return { reason: heartbeatReason(heartbeat), isShutdown: heartbeat.wantShutDown };
  }
  if ('mirrorCommand' in body && body.mirrorCommand) return { reason: 'mirror command', isShutdown: false };
  const isFromBroker = 'brokerId' in body && apiKey !== ApiKey.UNREGISTER_BROKER;
  const sender = isFromBroker ? ` from broker ${body.brokerId}` : '';
  return { reason: `${apiByKey(apiKey)?.name} request${sender}`, isShutdown: false };
}

function heartbeatReason(heartbeat: ControllerApis[typeof ApiKey.BROKER_HEARTBEAT]['request']): string {
  const { brokerId, wantShutDown, wantFence, offlineLogDirs } = heartbeat;
  if (wantShutDown) return `controlled shutdown of broker ${brokerId}`;
  if (wantFence) return `broker ${brokerId} asked to be fenced`;
  return `heartbeat from broker ${brokerId}${offlineLogDirs.length > 0 ? ' with offline log directories' : ''}`;
}

function votersOnlyIn(set: VoterSet, other: VoterSet): string[] {
  return set.voters
    .filter(({ voterId }) => other.get(voterId) === null)
    .map((voter) => formatKey(replicaKeyOf(voter)));
}
