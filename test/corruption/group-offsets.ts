import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import {
  ConsumerGroupHeartbeat as BEAT,
  FindCoordinator as FIND,
  OffsetCommit as COMMIT,
  OffsetFetch as FETCH,
} from '../broker/helpers/apis.ts';
import type { BrokerHarness } from '../broker/helpers/broker-harness.ts';
import type { Dataset, Outcome } from './dataset.ts';

const GROUPS = ['one', 'two'] as const;
/** Commits per group in each half. */
const COMMITS = 5;
/** The last offset that the first group commits. */
export const LAST_COMMIT = 1000 + 2 * COMMITS - 1;
/** Spaced out so that segments roll between commits. */
const COMMIT_EVERY_MS = 400;
/** Maximum attempts while the coordinator is loading. */
const MAX_TRIES = 20;
const RETRY_MS = 50;
/** Errors returned by a coordinator that is loading or unavailable. */
const LOADING_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
]);

/**
 * Committed offsets in `__consumer_offsets`. A group must get its latest offset, unless the broker reports
 * data loss.
 */
export class GroupOffsets implements Dataset {
  readonly topic = '__consumer_offsets';
  readonly isCompacted = true;
  /** The committed offsets of each group, oldest first. */
  readonly #committed = new Map<string, number[]>(GROUPS.map((group) => [group, []]));

  async write(harness: BrokerHarness, half: number): Promise<void> {
    const { env, client } = harness;
    // The first FindCoordinator creates `__consumer_offsets`.
    await env.wait(client.call(FIND, 4, { keyType: 0, coordinatorKeys: [...GROUPS] }));
    for (let n = half * COMMITS; n < (half + 1) * COMMITS; n++) {
      for (const [i, group] of GROUPS.entries()) await this.#commit(harness, group, 1000 * (i + 1) + n);
      await env.advance(COMMIT_EVERY_MS);
    }
    // Join a separate group, so that the log also contains group metadata records.
    const joined = await env.wait(
      client.call(BEAT, 1, {
        groupId: 'members',
        memberId: `m${half}`,
        memberEpoch: 0,
        rebalanceTimeoutMs: 60_000,
        subscribedTopicNames: ['plain'],
        topicPartitions: [],
      }),
    );
    assert.equal(joined.errorCode, ErrorCode.NONE, joined.errorMessage ?? '');
  }

  async #commit(harness: BrokerHarness, group: string, committedOffset: number): Promise<void> {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }];
    for (let tries = 0; ; tries++) {
      const response = await harness.env.wait(
        harness.client.call(COMMIT, 8, {
          groupId: group,
          memberId: '',
          topics: [{ name: 'plain', partitions }],
        }),
      );
      const errorCode = response.topics[0]?.partitions[0]?.errorCode ?? -1;
      if (errorCode === ErrorCode.NONE) break;
      assert.ok(
        LOADING_ERRORS.has(errorCode) && tries < MAX_TRIES,
        `commit ${committedOffset}: error ${errorCode}`,
      );
      await harness.env.advance(RETRY_MS);
    }
    this.#committed.get(group)?.push(committedOffset);
  }

  async check(harness: BrokerHarness): Promise<Outcome> {
    let outcome: Outcome = 'complete';
    for (const [group, offsets] of this.#committed) {
      const fetched = await fetchCommittedOffset(harness, group);
      if (fetched === offsets.at(-1)) continue;
      assert.ok(
        fetched < 0 || offsets.includes(fetched),
        `${group} received offset ${fetched}, which it never committed`,
      );
      outcome = 'incomplete';
    }
    return outcome;
  }
}

/** Returns the group's committed offset, or -1 if there is none or the coordinator is unavailable. */
async function fetchCommittedOffset(harness: BrokerHarness, groupId: string): Promise<number> {
  for (let tries = 0; tries < MAX_TRIES; tries++) {
    const response = await harness.env.wait(
      harness.client.call(FETCH, 8, {
        groups: [{ groupId, topics: [{ name: 'plain', partitionIndexes: [0] }] }],
        requireStable: true,
      }),
    );
    const [group] = response.groups;
    if (group?.errorCode === ErrorCode.NONE) return Number(group.topics[0]?.partitions[0]?.committedOffset);
    assert.ok(LOADING_ERRORS.has(group?.errorCode ?? -1), `offsets of ${groupId}: error ${group?.errorCode}`);
    await harness.env.advance(RETRY_MS);
  }
  return -1;
}
