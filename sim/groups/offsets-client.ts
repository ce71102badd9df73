import { ErrorCode } from '../../src/base/errors.ts';
import type { OffsetCommitResponse } from '../../src/protocol/messages/offset-commit.ts';
import type { OffsetFetchResponse } from '../../src/protocol/messages/offset-fetch.ts';
import type { ActorClient } from '../actors/actor-client.ts';
import { OFFSET_COMMIT, OFFSET_FETCH } from './calls.ts';
import { splitPartition } from './consumer-protocol.ts';
import type { CommittedValue, GroupRequest, GroupOutcome, GroupPartition } from './group-events.ts';
import type { GroupTopics } from './group-topics.ts';
import { type GroupLedger, outcomeOf, toCommittedValue } from './ledger.ts';

const FIRST_COMMIT_VERSION_WITH_TOPIC_IDS = 10;
const FIRST_BATCH_FETCH_VERSION = 8;
const FIRST_REQUIRE_STABLE_VERSION = 7;
const FIRST_FETCH_VERSION_WITH_TOPIC_IDS = 10;

/** The identity under which offsets are committed or fetched. */
export interface OffsetsCaller {
  readonly group: string;
  readonly actor: string;
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly generation: number;
}

/** Commits and fetches offsets over an actor's connection, and reports the results to the checkers. */
export class OffsetsClient {
  readonly #ledger: GroupLedger;
  readonly #topics: GroupTopics;

  constructor(ledger: GroupLedger, topics: GroupTopics) {
    this.#ledger = ledger;
    this.#topics = topics;
  }

  /**
   * Commits unique offsets and returns whether the request was sent. The response handler runs through
   * `deliver`. `done` receives the first partition error, `NONE` if there is none, or null if the connection
   * was lost.
   */
  commit(
    client: ActorClient,
    caller: OffsetsCaller,
    options: {
      readonly partitions: readonly GroupPartition[];
      readonly maxVersion: number;
    },
    deliver: (work: () => void) => void,
    done: (errorCode: ErrorCode | null) => void,
  ): boolean {
    const offsets = options.partitions.map((partition) => ({
      partition,
      ...splitPartition(partition),
      ...this.#ledger.nextOffset(caller.actor),
    }));
    let request: GroupRequest | null = null;
    const sent = client.send(
      OFFSET_COMMIT,
      (version) => ({
        groupId: caller.group,
        memberId: caller.memberId,
        generationIdOrMemberEpoch: caller.generation,
        groupInstanceId: caller.instanceId,
        topics: [...Map.groupBy(offsets, ({ topic }) => topic)].map(([topic, entries]) => ({
          ...(version < FIRST_COMMIT_VERSION_WITH_TOPIC_IDS
            ? { name: topic }
            : { topicId: this.#topics.idOf(topic) }),
          partitions: entries.map(({ index, offset, metadata }) => ({
            partitionIndex: index,
            committedOffset: offset,
            committedMetadata: metadata,
          })),
        })),
      }),
      { maxVersion: options.maxVersion },
      (response) => {
        const sentRequest = request as GroupRequest;
        deliver(() => {
          const { outcomes, errorCode } = this.#parseCommitResponse(response, sentRequest);
          this.#ledger.recordResponse(sentRequest, errorCode, {
            partitions: outcomes,
            generation: caller.generation,
          });
          done(errorCode);
        });
      },
    );
    if (!sent) return false;
    const values = new Map<GroupPartition, CommittedValue>();
    for (const { partition, offset, metadata } of offsets)
      values.set(partition, toCommittedValue(offset, metadata) as CommittedValue);
    request = this.#ledger.recordRequest({ api: 'commit', ...caller, values });
    return true;
  }

  #parseCommitResponse(response: OffsetCommitResponse | null, request: GroupRequest) {
    const outcomes = new Map<GroupPartition, GroupOutcome>();
    for (const partition of request.values.keys()) outcomes.set(partition, 'unknown');
    if (response === null) return { outcomes, errorCode: null };
    let firstError: ErrorCode = ErrorCode.NONE;
    for (const { name, topicId, partitions } of response.topics) {
      for (const { partitionIndex, errorCode } of partitions) {
        // If the topic was deleted or recreated in the meantime, its ID no longer resolves, so the outcome
        // stays unknown.
        const topic = name === '' ? this.#topics.nameOf(topicId) : name;
        const partition = `${topic}-${partitionIndex}`;
        if (request.values.has(partition)) outcomes.set(partition, outcomeOf(errorCode));
        if (firstError === ErrorCode.NONE) firstError = errorCode;
      }
    }
    return { outcomes, errorCode: firstError };
  }

  /**
   * Fetches committed offsets and returns whether the request was sent. `done` receives the offsets, or null
   * after an error or a lost connection.
   */
  fetch(
    client: ActorClient,
    caller: OffsetsCaller,
    options: {
      readonly partitions: readonly GroupPartition[];
      readonly maxVersion: number;
      readonly requireStable: boolean;
    },
    deliver: (work: () => void) => void,
    done: (found: ReadonlyMap<GroupPartition, CommittedValue | null> | null) => void,
  ): boolean {
    let request: GroupRequest | null = null;
    const byTopic = [...Map.groupBy(options.partitions.map(splitPartition), ({ topic }) => topic)];
    const sent = client.send(
      OFFSET_FETCH,
      (version) => {
        const topics = byTopic.map(([topic, entries]) => ({
          ...(version < FIRST_FETCH_VERSION_WITH_TOPIC_IDS
            ? { name: topic }
            : { topicId: this.#topics.idOf(topic) }),
          partitionIndexes: entries.map(({ index }) => index),
        }));
        const { group: groupId } = caller;
        return {
          ...(version < FIRST_BATCH_FETCH_VERSION
            ? { groupId, topics: topics as { name: string; partitionIndexes: number[] }[] }
            : { groups: [{ groupId, topics }] }),
          ...(version < FIRST_REQUIRE_STABLE_VERSION ? {} : { requireStable: options.requireStable }),
        };
      },
      { maxVersion: options.maxVersion },
      (response) => {
        const sentRequest = request as GroupRequest;
        deliver(() => {
          const { found, errorCode } = this.#parseFetchResponse(response);
          this.#ledger.recordResponse(sentRequest, errorCode, { found });
          done(errorCode === ErrorCode.NONE ? found : null);
        });
      },
    );
    if (sent) request = this.#ledger.recordRequest({ api: 'fetch', ...caller });
    return sent;
  }

  #parseFetchResponse(response: OffsetFetchResponse | null) {
    const found = new Map<GroupPartition, CommittedValue | null>();
    if (response === null) return { found, errorCode: null };
    const [group] = response.groups;
    let errorCode: ErrorCode = group?.errorCode ?? response.errorCode;
    const topics = group?.topics.map(({ name, topicId, partitions }) => ({
      name: name === '' ? this.#topics.nameOf(topicId) : name,
      partitions,
    }));
    for (const { name, partitions } of topics ?? response.topics) {
      for (const partition of partitions) {
        if (partition.errorCode === ErrorCode.NONE && name !== '') {
          const value = toCommittedValue(partition.committedOffset, partition.metadata);
          found.set(`${name}-${partition.partitionIndex}`, value);
        } else if (errorCode === ErrorCode.NONE) errorCode = partition.errorCode;
      }
    }
    // A response with any error is not used as a read of any partition.
    if (errorCode !== ErrorCode.NONE) found.clear();
    return { found, errorCode };
  }
}
