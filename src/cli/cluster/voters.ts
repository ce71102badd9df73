import { isValidUuid } from '../../base/uuid.ts';
import {
  addVoter,
  type ControllerEndpoint,
  describeQuorum,
  formatEndpoint,
  parseEndpoint,
  type QuorumDescription,
  type QuorumReplica,
  removeVoter,
  type VoterKey,
} from '../../client/quorum-admin.ts';
import { type ConnectionFlags, UsageError, wholeNumber } from '../command-options.ts';
import { inSession, type Session } from '../session.ts';
import { counted } from '../table.ts';
import { findControllers, joinsByItself } from './controllers.ts';
import { isSilent } from './nodes.ts';
import { Refusal } from './refusal.ts';

export interface AddFlags extends ConnectionFlags {
  readonly directoryId?: string;
  readonly endpoint?: readonly string[];
  readonly dryRun?: boolean;
}

export interface RemoveFlags extends ConnectionFlags {
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

/** Implements `odradek cluster add-controller`. */
export async function addControllers(nodes: readonly string[], flags: AddFlags): Promise<void> {
  const ids = nodeIds(nodes);
  const { directoryId, endpoint = [] } = flags;
  if (ids.length > 1 && (directoryId !== undefined || endpoint.length > 0))
    throw new UsageError(
      '--directory-id and --endpoint apply to a single controller; add controllers one at a time',
    );
  if (directoryId !== undefined && !isValidUuid(directoryId))
    throw new UsageError(
      `invalid --directory-id "${directoryId}": use the directory.id value from the controller's ` +
        'meta.properties',
    );
  const given = endpoint.map((text) => {
    const parsed = parseEndpoint(text);
    if (parsed !== null) return parsed;
    throw new UsageError(
      `invalid --endpoint "${text}": expected NAME://host:port, for example CONTROLLER://localhost:9093`,
    );
  });
  await inSession(flags, async (session) => {
    const added = [];
    for (const id of ids) {
      const quorum = await describeQuorum(session.admin);
      const voter = { nodeId: id, directoryId: directoryId ?? newVoter(quorum, id).directoryId };
      const endpoints = given.length > 0 ? given : await endpointsOf(session, quorum, id);
      if (flags.dryRun !== true) await addVoter(session.admin, voter, endpoints);
      added.push({ ...voter, endpoints: endpoints.map(formatEndpoint) });
    }
    await report(session, flags.dryRun === true ? 'Would add' : 'Added', added);
  });
}

/** Implements `odradek cluster remove-controller`. */
export async function removeControllers(nodes: readonly string[], flags: RemoveFlags): Promise<void> {
  const ids = nodeIds(nodes);
  await inSession(flags, async (session) => {
    const removed = [];
    for (const id of ids) {
      const quorum = await describeQuorum(session.admin);
      const voter = voterToRemove(quorum, id);
      if (flags.force !== true) {
        refuseLoss(quorum, voter);
        await refuseReturning(session, quorum, voter);
      }
      if (flags.dryRun !== true) await removeVoter(session.admin, voter);
      removed.push({ nodeId: id, directoryId: voter.directoryId });
    }
    await report(session, flags.dryRun === true ? 'Would remove' : 'Removed', removed);
  });
}

function nodeIds(texts: readonly string[]): number[] {
  return [...new Set(texts.map((text) => wholeNumber('node', text)))];
}

async function report(session: Session, done: string, changes: readonly VoterKey[]): Promise<void> {
  const { replicas } = await describeQuorum(session.admin);
  const voters = votersOf(replicas).map(({ nodeId }) => nodeId);
  if (session.json) {
    session.out(JSON.stringify({ changes, voters }, null, 2));
    return;
  }
  for (const { nodeId, directoryId } of changes)
    session.out(`${done} controller ${nodeId} with directory ${directoryId}.`);
  session.out(`The quorum has ${counted(voters.length, 'voter')}: ${voters.join(', ')}.`);
}

function votersOf(replicas: readonly QuorumReplica[]): QuorumReplica[] {
  return replicas.filter(({ role }) => role !== 'observer').sort((a, b) => a.nodeId - b.nodeId);
}

/**
 * Finds the observer with this node ID. After a node's directory is replaced the old replica remains listed
 * for a while, so the most recent fetcher wins.
 */
function newVoter({ replicas }: QuorumDescription, id: number): QuorumReplica {
  if (votersOf(replicas).some(({ nodeId }) => nodeId === id))
    throw new Refusal(`controller ${id} is already a voter`);
  const [latest] = replicas
    .filter(({ nodeId }) => nodeId === id)
    .sort((a, b) => (b.lastFetchMs ?? 0) - (a.lastFetchMs ?? 0));
  if (latest !== undefined) return latest;
  throw new Refusal(
    `node ${id} is not an observer of the quorum; start it with controller.quorum.bootstrap.servers ` +
      'set, then retry',
  );
}

async function endpointsOf(
  session: Session,
  quorum: QuorumDescription,
  id: number,
): Promise<readonly ControllerEndpoint[]> {
  const endpoints = (await findControllers(session, quorum)).get(id);
  if (endpoints !== undefined) return endpoints;
  throw new Refusal(
    `node ${id} is not registered as a controller; add "controller" to its process.roles, or specify ` +
      '--endpoint',
  );
}

function voterToRemove({ replicas }: QuorumDescription, id: number): QuorumReplica {
  const voters = votersOf(replicas);
  const voter = voters.find(({ nodeId }) => nodeId === id);
  const ids = voters.map(({ nodeId }) => nodeId).join(', ');
  if (voter === undefined) throw new Refusal(`controller ${id} is not a voter; current voters: ${ids}`);
  if (voters.length === 1)
    throw new Refusal(
      `cannot remove controller ${id} because it is the only voter; add another controller first`,
    );
  return voter;
}

/** @throws PreconditionError unless a majority of the remaining voters is running */
function refuseLoss(quorum: QuorumDescription, removed: QuorumReplica): void {
  const left = votersOf(quorum.replicas).filter((voter) => voter !== removed);
  const silent = left.filter((voter) => isSilent(voter, quorum)).map(({ nodeId }) => nodeId);
  const running = left.length - silent.length;
  if (running * 2 > left.length) return;
  throw new Refusal(
    `removing controller ${removed.nodeId} would leave only ${running} of ${left.length} voters ` +
      `running, which is not a majority; start or remove controller ${silent.join(' and ')} first, or ` +
      'use --force',
  );
}

/** @throws PreconditionError if the controller would immediately rejoin the quorum */
async function refuseReturning(
  session: Session,
  quorum: QuorumDescription,
  voter: QuorumReplica,
): Promise<void> {
  if (isSilent(voter, quorum) || !(await joinsByItself(session, quorum, voter.nodeId))) return;
  throw new Refusal(
    `controller ${voter.nodeId} has controller.quorum.auto.join.enable=true and would rejoin the ` +
      'quorum; stop it or restart it with auto-join disabled, or use --force',
  );
}
