import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { rounds } from '../../test/harness/rounds.ts';
import { ErrorCode } from '../base/errors.ts';
import { Random } from '../base/random.ts';
import { createTopics } from '../controller/testing/controller-harness.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { CREATE_TOPICS_VERSION } from './testing/controller-machine.ts';
import { ANONYMOUS, type Member, QuorumHarness } from './testing/quorum-harness.ts';

/**
 * Set `ODRADEK_QUORUM_SEEDS` to change the number of seeds and `ODRADEK_QUORUM_SEED` to change the first
 * seed.
 */
const SEEDS = Number(process.env['ODRADEK_QUORUM_SEEDS'] ?? rounds(5));
const FIRST_SEED = Number(process.env['ODRADEK_QUORUM_SEED'] ?? 1);
/** Number of steps before all faults are healed. */
const STEPS = 250;
/** Small limits, so that snapshots are written and fetched frequently. */
const SMALL_LIMITS = {
  'metadata.log.max.record.bytes.between.snapshots': '2500',
  'internal.metadata.log.segment.bytes': '3000',
  'metadata.max.retention.bytes': '3000',
};

/** Asks the current leader to create a topic, and adds it to `acknowledged` if that succeeds. */
function requestTopic(quorum: QuorumHarness, name: string, acknowledged: Set<string>): void {
  const topics = createTopics([{ name, numPartitions: 2, replicationFactor: 1 }]);
  quorum.leader?.forward(ApiKey.CREATE_TOPICS, CREATE_TOPICS_VERSION, topics, ANONYMOUS, (code, response) => {
    if (code === ErrorCode.NONE && response?.topics[0]?.errorCode === ErrorCode.NONE) acknowledged.add(name);
  });
}

function injectFault(quorum: QuorumHarness, random: Random): void {
  const id = random.between(1, quorum.members.size);
  const { isUp } = quorum.members.get(id) as Member;
  const roll = random.below(12);
  if (roll >= 10) quorum.loopDelayMs.set(id, random.pick([0, 20, 300, 1_500]));
  else if (roll < 2) quorum.isolated.add(id);
  else if (roll < 5) quorum.isolated.clear();
  else if (roll < 7) {
    if (isUp) quorum.crash(id);
    else quorum.start(id);
  } else for (const memberId of quorum.members.keys()) quorum.start(memberId);
}

/** Returns the number of acknowledged topics. */
function runSeed(seed: number): number {
  // Three voters and one observer.
  const quorum = new QuorumHarness(seed, 4, 3, SMALL_LIMITS);
  const random = new Random(seed, 5);
  const acknowledged = new Set<string>();
  quorum.joinBroker();
  for (let i = 0; i < STEPS; i++) {
    if (random.chance(0.15)) injectFault(quorum, random);
    for (let j = random.below(4); j > 0; j--) requestTopic(quorum, `t${i}-${j}`, acknowledged);
    quorum.clock.runFor(random.below(random.chance(0.1) ? 4_000 : 60));
    for (const { controller } of quorum.members.values()) controller?.checkInvariants();
  }
  quorum.isolated.clear();
  quorum.loopDelayMs.clear();
  for (const id of quorum.members.keys()) quorum.start(id);
  quorum.createTopic('last');
  quorum.converge();
  const { image } = quorum.members.get(4) as Member;
  const names = new Set([...(image?.topics.all() ?? [])].map(({ name }) => name));
  assert.deepEqual(
    [...acknowledged].filter((name) => !names.has(name)),
    [],
    'acknowledged topics were lost',
  );
  return acknowledged.size;
}

test('controllers converge and keep every acknowledged topic through crashes, network partitions and snapshot fetches', () => {
  let acknowledged = 0;
  for (let seed = FIRST_SEED; seed < FIRST_SEED + SEEDS; seed++) {
    try {
      acknowledged += runSeed(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
  assert.ok(acknowledged > 30 * SEEDS, `only ${acknowledged} topics were created`);
});
