/**
 * Finds the position of a replay in the cluster. A replay commits its position as a group's offsets in the
 * same transaction as its records. The group is named after what the replay reads and writes, so the same
 * request finds it again from any machine. That name is also the transactional ID, so a run fences any other.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { REPLAY_GROUP_PREFIX } from '../../../base/replay-groups.ts';
import { pluralize } from '../../../base/units.ts';
import { OFFSET_FETCH_MAX_VERSION } from '../../../client/admin/group-admin.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../client/admin/transaction-admin.ts';
import { ClientError, responseError } from '../../../client/client-error.ts';
import type { Cluster } from '../../../client/cluster.ts';
import { CoordinatorClient, primaryErrorCode } from '../../../client/coordinator-client.ts';
import { LIST_GROUPS, OFFSET_FETCH } from '../../../client/group-apis.ts';
import type { Secrets } from '../../../io/secrets.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import type { ReplayCursor } from './cursor.ts';
import { nameFlag, type ReplayChoices } from './options.ts';
import { decodePosition, type DescribedPosition, shorten } from './position-format.ts';
import { countOffsets, joinRanges, subtractRanges } from './ranges.ts';
import type {
  ReplayIdentity,
  ReplayPosition,
  ReplaySource,
  SourceRange,
  StoredPosition,
  TimeRange,
} from './source.ts';

const ROUTE_DIGITS = 12;
const SELECTION_DIGITS = 16;
const MAX_CONCURRENT_FETCHES = 50;

const AUTHORIZATION_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  ErrorCode.GROUP_AUTHORIZATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]);

interface PositionClients {
  readonly cluster: Cluster;
  readonly secrets: Secrets;
  readonly timeoutMs: number;
}

export class Positions {
  readonly #secrets: Secrets;
  readonly #options: ReplayChoices;
  readonly #groups: CoordinatorClient;
  readonly #transactions: CoordinatorClient;

  constructor(clients: PositionClients, options: ReplayChoices) {
    this.#secrets = clients.secrets;
    this.#options = options;
    this.#groups = new CoordinatorClient(clients.cluster, clients.timeoutMs);
    this.#transactions = new CoordinatorClient(clients.cluster, clients.timeoutMs, 'transactional id');
  }

  /** Returns null if the user has chosen to write without transactions. This fences no run. */
  async find(identity: ReplayIdentity, cursor: ReplayCursor | null): Promise<ReplayPosition | null> {
    if (this.#options.atLeastOnce === true) return null;
    const groupId =
      this.#prefixOf(identity) + this.#digest([identity.to, identity.selection], SELECTION_DIGITS);
    const [to, filter] = [identity.to, identity.filter].map((value) =>
      value === undefined ? undefined : this.#digest(value, SELECTION_DIGITS),
    );
    try {
      // This fails without permission or a coordinator, so that a preview already says so.
      await this.#transactions.find(groupId);
      const latest = await this.#fetch(identity, groupId, false);
      // An interrupted `again` is continued, so that repeating a command is always safe.
      const isAgain = this.#options.again === true && latest?.isRead === true;
      // A run that found nothing may have decoded the records wrongly, and there is nothing to repeat.
      const startsOver = isAgain || (latest?.written === 0 && latest.remaining.length === 0);
      const generation = cursor?.generation ?? (latest?.generation ?? 0) + Number(startsOver);
      return {
        identity,
        scope: { to, filter },
        groupId,
        generation,
        stored: ofGeneration(latest, generation),
      };
    } catch (error) {
      throw this.explain(error, identity);
    }
  }

  /**
   * Refuses a replay if only the user can tell whether its records are wanted a second time.
   * @throws TopicDataError
   */
  async requireNoRepetition({ position, ranges, times = {} }: ReplaySource): Promise<void> {
    const { again, cursor } = this.#options;
    if (position === null || again === true) return;
    const { identity, stored } = position;
    if (stored === null) return await this.#requireNoOverlap(position, ranges, times);
    // Succeeding without a write would defeat a deliberate repetition, such as a rollback to an earlier file.
    if (identity.followsSource || stored.remaining.length > 0 || cursor !== undefined) return;
    throw new TopicDataError(
      'conflict',
      'ALREADY_REPLAYED',
      `This replay has already written its ${pluralize(stored.written, 'record')} (group ${position.groupId}); ` +
        `use ${nameFlag(this.#options, 'again')} to write a second copy`,
    );
  }

  async #requireNoOverlap(
    position: ReplayPosition,
    ranges: readonly SourceRange[],
    times: TimeRange,
  ): Promise<void> {
    const { identity } = position;
    const prefix = this.#prefixOf(identity);
    const responses = await this.#groups.sendToAll(LIST_GROUPS, { statesFilter: [], typesFilter: [] });
    const groupIds = [...responses.values()]
      .flatMap(({ groups }) => groups.map(({ groupId }) => groupId))
      .filter((groupId) => groupId.startsWith(prefix) && groupId !== position.groupId);
    const check = async (groupId: string): Promise<void> => {
      const other = decodePosition(await this.#fetchMetadata(identity, groupId, false));
      if (other === null || !mayRepeat(position, times, other)) return;
      const handled = subtractRanges(other.selected, other.remaining);
      if (countOffsets(subtractRanges(ranges, handled)) === countOffsets(ranges)) return;
      const [code, article, remedy] =
        other.remaining.length > 0
          ? ['UNFINISHED_REPLAY', 'An unfinished', 'run that one again to finish it, or use']
          : ['OVERLAPPING_REPLAY', 'An earlier', 'select only the records that you want, and use'];
      throw new TopicDataError(
        'conflict',
        code,
        `${article} replay of ${other.description} has written ${pluralize(other.written, 'record')}, which ` +
          `this one may repeat (group ${groupId}); ${remedy} ${nameFlag(this.#options, 'again')} to write anyway`,
      );
    };
    while (groupIds.length > 0) await Promise.all(groupIds.splice(0, MAX_CONCURRENT_FETCHES).map(check));
  }

  /** Returns the final result of all earlier runs. They must have been fenced. */
  async fetchStable({ identity, groupId, generation }: ReplayPosition): Promise<StoredPosition | null> {
    return ofGeneration(await this.#fetch(identity, groupId, true), generation);
  }

  /** Waits until the last commit is visible to consumers. It stays committed even if this gives up. */
  async awaitMarkers({ groupId }: ReplayPosition): Promise<void> {
    try {
      await this.#transactions.send(groupId, {
        call: DESCRIBE_TRANSACTIONS,
        buildRequest: () => ({ transactionalIds: [groupId] }),
        errorCodeOf: ({ transactionStates: [state] }) =>
          state?.transactionState === 'PrepareCommit'
            ? ErrorCode.CONCURRENT_TRANSACTIONS
            : (state?.errorCode ?? ErrorCode.NONE),
      });
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
    }
  }

  /** Adds the remedy to an error of reading or committing a position. */
  explain(error: unknown, { topic }: ReplayIdentity): unknown {
    if (!(error instanceof ClientError)) return error;
    const { reason, errorCode, message } = error;
    const needs = AUTHORIZATION_ERRORS.has(errorCode)
      ? `Write on the transactional IDs and Read on the groups with the prefix ${REPLAY_GROUP_PREFIX}, and ` +
        `Read on topic ${topic}`
      : errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE && 'a transaction and a group coordinator';
    if (needs === false) return error;
    const remedy = `use ${nameFlag(this.#options, 'atLeastOnce')} to write without transactions`;
    return new ClientError(reason, `${message}. Writing each record once needs ${needs}; ${remedy}`, error);
  }

  #prefixOf({ groupPrefix, route }: ReplayIdentity): string {
    return `${groupPrefix}${this.#digest(route, ROUTE_DIGITS)}-`;
  }

  #digest(value: unknown, digits: number): string {
    const hash = this.#secrets.hash('sha256', Buffer.from(JSON.stringify(value)));
    return hash.toString('hex').slice(0, digits);
  }

  async #fetch(
    identity: ReplayIdentity,
    groupId: string,
    isStable: boolean,
  ): Promise<DescribedPosition | null> {
    const metadata = await this.#fetchMetadata(identity, groupId, isStable);
    const position = decodePosition(metadata);
    if (position !== null || metadata.size === 0) return position;
    throw new TopicDataError(
      'conflict',
      'POSITION_MODIFIED',
      `The offsets of group ${groupId} were modified, so it is unknown which records this replay has ` +
        'written; delete the group to start over',
    );
  }

  /** The request names the partitions, because otherwise it would miss a first commit that is pending. */
  async #fetchMetadata(
    { topic, partitionCount }: ReplayIdentity,
    groupId: string,
    requireStable: boolean,
  ): Promise<Map<number, string>> {
    const topics = [{ name: topic, partitionIndexes: Array.from({ length: partitionCount }, (_, i) => i) }];
    const response = await this.#groups.send(groupId, {
      call: OFFSET_FETCH,
      // Version 8 replaced the single group with a list of groups (KIP-709).
      buildRequest: (version) =>
        version >= 8
          ? { groups: [{ groupId, topics }], requireStable }
          : { groupId, topics, groups: [], requireStable },
      errorCodeOf: (each) =>
        (each.groups[0] ?? each).errorCode || primaryErrorCode((each.groups[0] ?? each).topics),
      maxVersion: OFFSET_FETCH_MAX_VERSION,
      retriableErrors: [ErrorCode.UNSTABLE_OFFSET_COMMIT],
    });
    const group = response.groups[0] ?? response;
    const errorCode = group.errorCode || primaryErrorCode(group.topics);
    if (errorCode !== ErrorCode.NONE) throw responseError(`fetch offsets of group ${groupId}`, errorCode);
    const committed = group.topics[0]?.partitions.filter(({ committedOffset }) => committedOffset >= 0) ?? [];
    return new Map(committed.map(({ partitionIndex, metadata }) => [partitionIndex, metadata ?? '']));
  }
}

/** Returns what earlier runs have left over, and the part of `wanted` that follows what they selected. */
export function unwrittenRanges(
  position: Pick<ReplayPosition, 'identity' | 'stored'> | null,
  wanted: readonly SourceRange[],
): SourceRange[] {
  if (!position?.stored) return joinRanges(wanted);
  const { selected, remaining } = position.stored;
  const earlier = selected.map((range) => ({ ...range, startOffset: 0 }));
  return joinRanges([
    ...remaining,
    ...(position.identity.followsSource ? subtractRanges(wanted, earlier) : []),
  ]);
}

/** A run that was killed has not reported what it skipped, so the next one does. */
export function unreportedSkips(stored: StoredPosition | null | undefined): number {
  return stored?.isRead === false ? stored.skipped : 0;
}

export function replayChanged(): TopicDataError {
  return new TopicDataError(
    'conflict',
    'REPLAY_CHANGED',
    'Another run has changed this replay since its preview; preview it again',
  );
}

/** Whether a replay may write a record of `other` again, given that their offsets overlap. */
function mayRepeat({ identity, scope }: ReplayPosition, times: TimeRange, other: DescribedPosition): boolean {
  const differ = (name: keyof typeof scope): boolean =>
    scope[name] !== undefined && other.scope[name] !== undefined && scope[name] !== other.scope[name];
  const precedes = (a: TimeRange, b: TimeRange): boolean =>
    Number(a.until ?? Infinity) <= Number(b.since ?? 0);
  if (other.written === 0 || differ('to')) return false;
  if (other.fileName !== (identity.fileName && shorten(identity.fileName))) return false;
  // A changed filter or file probably continues an unfinished replay, but after a finished one it is new
  // work.
  if (other.remaining.length > 0) return true;
  if (identity.fileName !== undefined || differ('filter')) return false;
  return !precedes(times, other.times) && !precedes(other.times, times);
}

function ofGeneration(latest: StoredPosition | null, generation: number): StoredPosition | null {
  if (latest !== null && latest.generation > generation) throw replayChanged();
  return latest?.generation === generation ? latest : null;
}
