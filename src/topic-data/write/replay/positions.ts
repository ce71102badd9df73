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
import { claimsOf, continuesAgain, findOverlap, findPredecessor } from './ownership.ts';
import { decodePosition, type DescribedPosition, encodePosition } from './position-format.ts';
import { type PositionClients, PositionTopic, type PositionValues } from './position-topic.ts';
import type { History, ReplayIdentity, ReplayPosition, ReplaySource, StoredPosition } from './source.ts';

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
    const { atLeastOnce, catchUp } = this.#options;
    if (atLeastOnce === true && catchUp === true) {
      const message = `${nameFlag(this.#options, 'catchUp')} needs a position, which ${nameFlag(this.#options, 'atLeastOnce')} does not store`;
      throw new TopicDataError('invalid', 'INVALID_REQUEST', message);
    }
    if (atLeastOnce === true) return null;
    const prefix = this.#prefixOf(identity.route);
    const id = prefix + this.#digest([identity.to, identity.selection], SELECTION_DIGITS);
    if (cursor?.replay !== undefined && !id.endsWith(cursor.replay)) {
      const message = 'The cursor belongs to a replay with another selection or destination';
      throw new TopicDataError('conflict', 'SOURCE_CHANGED', message);
    }
    const [to, filter, decoding] = [identity.to, identity.filter, identity.decoding].map((value) =>
      value === undefined ? undefined : this.#digest(value, SELECTION_DIGITS),
    );
    const values = await this.#requireAccess(id)
      .then(() => this.#topic.read(prefix))
      .catch((error: unknown) => {
        throw this.explain(error);
      });
    const latest = this.#decode(values, id);
    this.#others = othersOf(values, id);
    const isAgain = this.#options.again === true;
    const startsOver = isAgain && latest !== null && !continuesAgain(latest);
    const generation = cursor?.generation ?? (latest?.generation ?? 0) + Number(startsOver);
    const stored = continuedBy({ generation, decoding }, latest);
    const claimed = latest === null ? [] : claimsOf(latest);
    return {
      identity,
      scope: { to, filter, fingerprint: identity.fingerprint?.sample },
      id,
      generation,
      isAgain,
      decoding,
      claimed,
      stored,
    };
  }

  /** Returns the samples of the files that were imported on a route. */
  async findSamples(route: ReplayIdentity['route']): Promise<(readonly number[])[]> {
    if (this.#options.atLeastOnce === true) return [];
    const values = await this.#topic.read(this.#prefixOf(route)).catch((error: unknown) => {
      throw this.explain(error);
    });
    return othersOf(values, '').map(({ scope }) => scope.fingerprint ?? []);
  }

  /**
   * Refuses a replay if only the user can tell whether its records are wanted a second time.
   * @throws TopicDataError
   */
  requireNoRepetition(source: ReplaySource): void {
    const { position, ranges } = source;
    const { again, catchUp, cursor } = this.#options;
    if (position === null || again === true) return;
    if (catchUp === true && position.stored === null) this.#requireNoPredecessor(position, source);
    this.#requireNoOverlap(position, source, this.#others);
    const { identity, stored } = position;
    // Succeeding without a write would defeat a deliberate repetition, such as a rollback to an earlier file.
    if (stored === null || identity.followsSource || ranges.length > 0 || cursor !== undefined) return;
    throw new TopicDataError(
      'conflict',
      'ALREADY_REPLAYED',
      `This replay has already written its ${pluralize(stored.written, 'record')}; use ` +
        `${nameFlag(this.#options, 'again')} to write a second copy`,
    );
  }

  /**
   * Fences all earlier runs, and returns their final result. It leaves a transaction open that has `claim`.
   * Of two replays that overlap, the one whose claim is later in the topic sees the other and is refused.
   */
  async takeOver(
    producer: Producer,
    source: ReplaySource,
    position: ReplayPosition,
    claim: StoredPosition,
  ): Promise<{ readonly stored: StoredPosition | null; readonly history: History | undefined }> {
    const { id } = position;
    await this.#topic.create();
    await producer.begin();
    // A former leader could report an outdated end offset, but it cannot acknowledge a record.
    const offset = await this.send(producer, position, claim);
    const values = await this.#topic.read(id.slice(0, -SELECTION_DIGITS), offset < 0 ? undefined : offset);
    this.#requireNoOverlap(position, source, othersOf(values, id));
    const latest = this.#decode(values, id);
    return { stored: continuedBy(position, latest), history: latest?.history };
  }

  /** Adds the position to the producer's open transaction, and returns its offset. */
  async send(producer: Producer, position: ReplayPosition, next: StoredPosition): Promise<number> {
    const value = encodePosition(position, next);
    return (await producer.send({ topic: REPLAY_TOPIC, partition: 0, key: position.id, value })).offset;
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

  /** A job whose options change, as a computed start does, becomes a new replay, which cannot catch up. */
  #requireNoPredecessor(position: ReplayPosition, source: ReplaySource): void {
    const other = findPredecessor(position, source, this.#others);
    if (other === undefined) return;
    throw new TopicDataError(
      'conflict',
      'NOTHING_TO_CATCH_UP',
      `Only the same options continue the earlier replay (${other.conditions}), so this one may miss records that ` +
        'it has not written yet. Keep repeating the earlier one, or to start a new replay without those records, ' +
        `run this one once without ${nameFlag(this.#options, 'catchUp')}`,
    );
  }

  #requireNoOverlap(
    position: ReplayPosition,
    source: ReplaySource,
    others: readonly DescribedPosition[],
  ): void {
    const { identity, stored } = position;
    if (this.#options.again === true || (stored !== null && this.#options.catchUp === true)) return;
    const other = findOverlap(position, source, others);
    if (other === undefined) return;
    const again = nameFlag(this.#options, 'again');
    const description = identity.name + (other.conditions === undefined ? '' : ` (${other.conditions})`);
    const [code, article, remedy] =
      other.remaining.length > 0
        ? [
            'UNFINISHED_REPLAY',
            'An unfinished',
            `run that one again to finish it, or use ${again} to write anyway`,
          ]
        : [
            'OVERLAPPING_REPLAY',
            'An earlier',
            `leave those out, or use ${again} to write them a second time`,
          ];
    const verb =
      other.written === 0 ? 'has selected records' : `has written ${pluralize(other.written, 'record')}`;
    throw new TopicDataError(
      'conflict',
      code,
      `${article} replay of ${description} ${verb}, which this one may repeat; ` +
        (stored === null || identity.fingerprint !== undefined
          ? remedy
          : `use ${nameFlag(this.#options, 'catchUp')} to continue anyway`),
    );
  }

  #prefixOf(route: ReplayIdentity['route']): string {
    return `${ID_PREFIX}${this.#digest(route, ROUTE_DIGITS)}-`;
  }

  #digest(value: unknown, digits: number): string {
    const hash = this.#secrets.hash('sha256', Buffer.from(JSON.stringify(value)));
    return hash.toString('hex').slice(0, digits);
  }

  #decode({ committed }: PositionValues, id: string): StoredPosition | null {
    const value = committed.get(id);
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

export function replayChanged(): TopicDataError {
  return new TopicDataError(
    'conflict',
    'REPLAY_CHANGED',
    'Another run has changed this replay since its preview; preview it again',
  );
}

function othersOf({ committed, pending }: PositionValues, id: string): DescribedPosition[] {
  return [...committed, ...pending].flatMap(
    ([key, value]) => (key === id ? null : decodePosition(value)) ?? [],
  );
}

/** Returns the position that a run continues from, or null if it starts over. */
function continuedBy(
  { generation, decoding }: Pick<ReplayPosition, 'generation' | 'decoding'>,
  latest: StoredPosition | null,
): StoredPosition | null {
  if (latest !== null && latest.generation > generation) throw replayChanged();
  if (latest?.generation !== generation) return null;
  // A filter that found nothing may have decoded the records wrongly, and there is nothing to repeat.
  const isReevaluated = latest.written === 0 && latest.decoding !== decoding;
  return isReevaluated ? { ...latest, remaining: [], skipped: latest.selected } : latest;
}
