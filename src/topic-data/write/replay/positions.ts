/**
 * Finds the position of a replay in the cluster. A replay commits its position to a compacted topic in the
 * same transaction as its records. The key is a digest of what the replay reads and writes, so the same
 * request finds it again from any machine. That key is also the transactional ID, so a run fences any other.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { REPLAY_TOPIC } from '../../../base/replay-topic.ts';
import { pluralize } from '../../../base/units.ts';
import { isAllowedOnTopic, type Operation } from '../../../client/admin/safety/authorization.ts';
import { DESCRIBE_TRANSACTIONS } from '../../../client/admin/transaction-admin.ts';
import { ClientError, responseError } from '../../../client/client-error.ts';
import { CoordinatorClient } from '../../../client/coordinator-client.ts';
import type { Producer } from '../../../client/producer/producer.ts';
import type { Secrets } from '../../../io/secrets.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import type { ReplayCursor } from './cursor.ts';
import { nameFlag, type ReplayChoices } from './options.ts';
import { decodePosition, type DescribedPosition, encodePosition } from './position-format.ts';
import { type PositionClients, PositionTopic } from './position-topic.ts';
import { intersectRanges, joinRanges, subtractRanges } from './ranges.ts';
import type {
  ReplayIdentity,
  ReplayPosition,
  ReplaySource,
  SourceRange,
  StoredPosition,
  TimeRange,
} from './source.ts';

const ID_PREFIX = 'odradek-replay-';
const ROUTE_DIGITS = 12;
const SELECTION_DIGITS = 16;

const AUTHORIZATION_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]);

export class Positions {
  readonly #clients: PositionClients;
  readonly #secrets: Secrets;
  readonly #options: ReplayChoices;
  readonly #topic: PositionTopic;
  readonly #transactions: CoordinatorClient;
  /** The other replays with the route that was last looked up. */
  #others: readonly DescribedPosition[] = [];

  constructor(clients: PositionClients, secrets: Secrets, options: ReplayChoices) {
    this.#clients = clients;
    this.#secrets = secrets;
    this.#options = options;
    this.#topic = new PositionTopic(clients);
    this.#transactions = new CoordinatorClient(clients.cluster, clients.timeoutMs, 'transactional id');
  }

  /** Returns null if the user has chosen to write without transactions. This changes and fences nothing. */
  async find(identity: ReplayIdentity, cursor: ReplayCursor | null): Promise<ReplayPosition | null> {
    if (this.#options.atLeastOnce === true) return null;
    const prefix = `${ID_PREFIX}${this.#digest(identity.route, ROUTE_DIGITS)}-`;
    const id = prefix + this.#digest([identity.to, identity.selection], SELECTION_DIGITS);
    const [to, filter, fileName] = [identity.to, identity.filter, identity.fileName].map((value) =>
      value === undefined ? undefined : this.#digest(value, SELECTION_DIGITS),
    );
    const values = await this.#requireAccess(id)
      .then(() => this.#topic.read(prefix))
      .catch((error: unknown) => {
        throw this.explain(error);
      });
    const latest = this.#decode(values, id);
    values.delete(id);
    this.#others = [...values.values()].flatMap((value) => decodePosition(value) ?? []);
    // An interrupted `again` is continued, so that repeating a command is always safe.
    const isAgain = this.#options.again === true && latest?.isRead === true;
    // A run that found nothing may have decoded the records wrongly, and there is nothing to repeat.
    const startsOver = isAgain || (latest?.written === 0 && latest.remaining.length === 0);
    const generation = cursor?.generation ?? (latest?.generation ?? 0) + Number(startsOver);
    return {
      identity,
      scope: { to, filter, fileName },
      id,
      generation,
      stored: ofGeneration(latest, generation),
    };
  }

  /**
   * Refuses a replay if only the user can tell whether its records are wanted a second time.
   * @throws TopicDataError
   */
  requireNoRepetition({ position, ranges, times = {} }: ReplaySource): void {
    const { again, cursor } = this.#options;
    if (position === null || again === true) return;
    const { identity, stored } = position;
    const override = nameFlag(this.#options, 'again');
    for (const other of this.#others) {
      if (!mayRepeat(position, times, other)) continue;
      const handled = subtractRanges(other.selected, [...other.remaining, ...other.skipped]);
      const overlaps = (own: readonly SourceRange[]): boolean => intersectRanges(own, handled).length > 0;
      // If the earlier runs overlap too, the user has accepted that.
      if (!overlaps(ranges) || overlaps(stored?.selected ?? [])) continue;
      const [code, article, remedy] =
        other.remaining.length > 0
          ? ['UNFINISHED_REPLAY', 'An unfinished', 'run that one again to finish it, or use']
          : ['OVERLAPPING_REPLAY', 'An earlier', 'select only the records that you want, and use'];
      const description = identity.name + (other.conditions === undefined ? '' : ` (${other.conditions})`);
      throw new TopicDataError(
        'conflict',
        code,
        `${article} replay of ${description} has written ${pluralize(other.written, 'record')}, which this one ` +
          `may repeat; ${remedy} ${override} to write anyway`,
      );
    }
    // Succeeding without a write would defeat a deliberate repetition, such as a rollback to an earlier file.
    if (stored === null || identity.followsSource || ranges.length > 0 || cursor !== undefined) return;
    throw new TopicDataError(
      'conflict',
      'ALREADY_REPLAYED',
      `This replay has already written its ${pluralize(stored.written, 'record')}; use ${override} to write a second copy`,
    );
  }

  /** Fences all earlier runs, and returns their final result. */
  async takeOver(producer: Producer, { id, generation }: ReplayPosition): Promise<StoredPosition | null> {
    await this.#topic.create();
    await producer.begin();
    // A former leader could report an outdated end offset, but it cannot acknowledge a record.
    const { offset } = await producer.send({
      topic: REPLAY_TOPIC,
      partition: 0,
      key: ID_PREFIX,
      value: null,
    });
    await producer.abort();
    return ofGeneration(
      this.#decode(await this.#topic.read(id, offset < 0 ? undefined : offset), id),
      generation,
    );
  }

  /** Adds the position to the producer's open transaction. */
  async send(producer: Producer, position: ReplayPosition, next: StoredPosition): Promise<void> {
    const value = encodePosition(position, next);
    await producer.send({ topic: REPLAY_TOPIC, partition: 0, key: position.id, value });
  }

  /** Waits until the last commit is visible to consumers. It stays committed even if this gives up. */
  async awaitMarkers({ id }: ReplayPosition): Promise<void> {
    try {
      await this.#transactions.send(id, {
        call: DESCRIBE_TRANSACTIONS,
        buildRequest: () => ({ transactionalIds: [id] }),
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
  explain(error: unknown): unknown {
    if (!(error instanceof ClientError)) return error;
    const { reason, errorCode, message } = error;
    const needs = AUTHORIZATION_ERRORS.has(errorCode)
      ? `Write on the transactional IDs with the prefix ${ID_PREFIX}, and Create, Read and Write on topic ${REPLAY_TOPIC}`
      : errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE && 'a transaction coordinator';
    if (needs === false) return error;
    const remedy = `use ${nameFlag(this.#options, 'atLeastOnce')} to write without transactions`;
    return new ClientError(reason, `${message}. Writing each record once needs ${needs}; ${remedy}`, error);
  }

  /** Fails without a permission or a coordinator, so that a preview already says so. */
  async #requireAccess(id: string): Promise<void> {
    await this.#transactions.find(id);
    const needed: Operation[] = (await this.#topic.exists())
      ? ['READ', 'WRITE']
      : ['CREATE', 'READ', 'WRITE'];
    for (const operation of needed)
      if ((await isAllowedOnTopic(this.#clients.admin, operation, REPLAY_TOPIC)) === false)
        throw responseError(
          `${operation.toLowerCase()} topic ${REPLAY_TOPIC}`,
          ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        );
  }

  #digest(value: unknown, digits: number): string {
    const hash = this.#secrets.hash('sha256', Buffer.from(JSON.stringify(value)));
    return hash.toString('hex').slice(0, digits);
  }

  #decode(values: ReadonlyMap<string, string>, id: string): StoredPosition | null {
    const value = values.get(id);
    const position = value === undefined ? null : decodePosition(value);
    if (position !== null || value === undefined || this.#options.again === true) return position;
    throw new TopicDataError(
      'conflict',
      'POSITION_MODIFIED',
      `Another program has written the key ${id} of ${REPLAY_TOPIC}, so it is unknown which records this replay ` +
        `has written; use ${nameFlag(this.#options, 'again')} to start over`,
    );
  }
}

/** Returns what earlier runs have left over, and the part of `wanted` that follows what they selected. */
export function unwrittenRanges(
  position: Pick<ReplayPosition, 'identity' | 'stored'> | null,
  wanted: readonly SourceRange[],
): SourceRange[] {
  if (!position?.stored) return joinRanges(wanted);
  const { selected, remaining, skipped } = position.stored;
  const earlier = selected.map((range) => ({ ...range, startOffset: 0 }));
  return joinRanges([
    ...remaining,
    ...skipped,
    ...(position.identity.followsSource ? subtractRanges(wanted, earlier) : []),
  ]);
}

export function replayChanged(): TopicDataError {
  return new TopicDataError(
    'conflict',
    'REPLAY_CHANGED',
    'Another run has changed this replay since its preview; preview it again',
  );
}

/** Whether a replay may write a record of `other` again, given that their offsets overlap. */
function mayRepeat({ scope }: ReplayPosition, times: TimeRange, other: DescribedPosition): boolean {
  const differ = (name: keyof typeof scope): boolean =>
    scope[name] !== undefined && other.scope[name] !== undefined && scope[name] !== other.scope[name];
  const precedes = (a: TimeRange, b: TimeRange): boolean =>
    Number(a.until ?? Infinity) <= Number(b.since ?? 0);
  if (other.written === 0 || differ('to') || differ('fileName')) return false;
  // A changed filter or file probably continues an unfinished replay, but after a finished one it is new
  // work.
  if (other.remaining.length > 0) return true;
  if (scope.fileName !== undefined || differ('filter')) return false;
  return !precedes(times, other.times) && !precedes(other.times, times);
}

function ofGeneration(latest: StoredPosition | null, generation: number): StoredPosition | null {
  if (latest !== null && latest.generation > generation) throw replayChanged();
  return latest?.generation === generation ? latest : null;
}
