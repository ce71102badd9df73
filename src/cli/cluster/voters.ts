import { isValidUuid } from '../../base/uuid.ts';
import {
  isSilent,
  addVoter,
  type ControllerEndpoint,
  describeQuorum,
  formatEndpoint,
  parseEndpoint,
  type QuorumDescription,
  type QuorumReplica,
  removeVoter,
  type VoterKey,
} from '../../client/admin/quorum-admin.ts';
import { type ConnectionFlags, UsageError, parseInteger } from '../command-options.ts';
import { withSession, type Session } from '../session.ts';
import { pluralize } from '../../base/units.ts';
import { findControllers, hasAutoJoinEnabled } from './controllers.ts';
import { PreconditionError } from './precondition-error.ts';

export interface AddControllerFlags extends ConnectionFlags {
  readonly directoryId?: string;
  readonly endpoint?: readonly string[];
  readonly dryRun?: boolean;
}

export interface RemoveControllerFlags extends ConnectionFlags {
  readonly force?: boolean;
  readonly dryRun?: boolean;
}

/** Implements `odradek cluster add-controller`. */
export async function addControllers(nodes: readonly string[], flags: AddControllerFlags): Promise<void> {
  const ids = parseNodeIds(nodes);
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
  const explicitEndpoints = endpoint.map((text) => {
    const parsed = parseEndpoint(text);
    if (parsed !== null) return parsed;
    throw new UsageError(
      `invalid --endpoint "${text}": expected NAME://host:port, for example CONTROLLER://localhost:9093`,
    );
  });
  await withSession(flags, async (session) => {
    const added = [];
    for (const id of ids) {
      const quorum = await describeQuorum(session.admin);
      const voter = { nodeId: id, directoryId: directoryId ?? findObserver(quorum, id).directoryId };
      const endpoints =
        explicitEndpoints.length > 0 ? explicitEndpoints : await registeredEndpoints(session, quorum, id);
      if (flags.dryRun !== true) await addVoter(session.admin, voter, endpoints);
      added.push({ ...voter, endpoints: endpoints.map(formatEndpoint) });
    }
    await printVoterChanges(session, flags.dryRun === true ? 'Would add' : 'Added', added);
  });
}

/** Implements `odradek cluster remove-controller`. */
export async function removeControllers(
  nodes: readonly string[],
  flags: RemoveControllerFlags,
): Promise<void> {
  const ids = parseNodeIds(nodes);
  await withSession(flags, async (session) => {
    const removed = [];
    for (const id of ids) {
      const quorum = await describeQuorum(session.admin);
      const voter = voterToRemove(quorum, id);
      if (flags.force !== true) {
        checkMajorityRemains(quorum, voter);
        await checkAutoJoinDisabled(session, quorum, voter);
      }
      if (flags.dryRun !== true) await removeVoter(session.admin, voter);
      removed.push({ nodeId: id, directoryId: voter.directoryId });
    }
    await printVoterChanges(session, flags.dryRun === true ? 'Would remove' : 'Removed', removed);
  });
}

function parseNodeIds(args: readonly string[]): number[] {
  return [...new Set(args.map((text) => parseInteger('node', text)))];
}

async function printVoterChanges(
  session: Session,
  action: string,
  changes: readonly VoterKey[],
): Promise<void> {
  const { replicas } = await describeQuorum(session.admin);
  const voters = votersOf(replicas).map(({ nodeId }) => nodeId);
  if (session.json) {
    session.out(JSON.stringify({ changes, voters }, null, 2));
    return;
  }
  for (const { nodeId, directoryId } of changes)
    session.out(`${action} controller ${nodeId} with directory ${directoryId}.`);
  session.out(`The quorum has ${pluralize(voters.length, 'voter')}: ${voters.join(', ')}.`);
}

function votersOf(replicas: readonly QuorumReplica[]): QuorumReplica[] {
  return replicas.filter(({ role }) => role !== 'observer').sort((a, b) => a.nodeId - b.nodeId);
}

/**
 * Finds the observer with this node ID. After a node's directory is replaced the old replica remains listed
 * for a while, so the most recent fetcher wins.
 */
function findObserver({ replicas }: QuorumDescription, id: number): QuorumReplica {
  if (votersOf(replicas).some(({ nodeId }) => nodeId === id))
    throw new PreconditionError(`controller ${id} is already a voter`);
  const [latest] = replicas
    .filter(({ nodeId }) => nodeId === id)
    .sort((a, b) => (b.lastFetchMs ?? 0) - (a.lastFetchMs ?? 0));
  if (latest !== undefined) return latest;
  throw new PreconditionError(
    `node ${id} is not an observer of the quorum; start it with controller.quorum.bootstrap.servers ` +
      'set, then retry',
  );
}

async function registeredEndpoints(
  session: Session,
  quorum: QuorumDescription,
  id: number,
): Promise<readonly ControllerEndpoint[]> {
  const endpoints = (await findControllers(session, quorum)).get(id);
  if (endpoints !== undefined) return endpoints;
  throw new PreconditionError(
    `node ${id} is not registered as a controller; add "controller" to its process.roles, or specify ` +
      '--endpoint',
  );
}

function voterToRemove({ replicas }: QuorumDescription, id: number): QuorumReplica {
  const voters = votersOf(replicas);
  const voter = voters.find(({ nodeId }) => nodeId === id);
  const ids = voters.map(({ nodeId }) => nodeId).join(', ');
  if (voter === undefined)
    throw new PreconditionError(`controller ${id} is not a voter; current voters: ${ids}`);
  if (voters.length === 1)
    throw new PreconditionError(
      `cannot remove controller ${id} because it is the only voter; add another controller first`,
    );
  return voter;
}

/** @throws PreconditionError unless a majority of the remaining voters is running */
function checkMajorityRemains(quorum: QuorumDescription, removed: QuorumReplica): void {
  const remaining = votersOf(quorum.replicas).filter((voter) => voter !== removed);
  const silent = remaining.filter((voter) => isSilent(voter, quorum)).map(({ nodeId }) => nodeId);
  const running = remaining.length - silent.length;
  if (running * 2 > remaining.length) return;
  throw new PreconditionError(
    `removing controller ${removed.nodeId} would leave only ${running} of ${remaining.length} voters ` +
      `running, which is not a majority; start or remove controller ${silent.join(' and ')} first, or ` +
      'use --force',
  );
}

/** @throws PreconditionError if the controller would immediately rejoin the quorum */
async function checkAutoJoinDisabled(
  session: Session,
  quorum: QuorumDescription,
  voter: QuorumReplica,
): Promise<void> {
  // A stopped controller cannot rejoin.
  if (isSilent(voter, quorum) || !(await hasAutoJoinEnabled(session, quorum, voter.nodeId))) return;
  throw new PreconditionError(
    `controller ${voter.nodeId} has controller.quorum.auto.join.enable=true and would rejoin the ` +
      'quorum; stop it or restart it with auto-join disabled, or use --force',
  );
}
