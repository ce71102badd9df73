import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Cli } from '../../harness/clients/cli.ts';
import { NodeCluster } from '../../harness/cluster/node-cluster.ts';
import type { NodeProgram } from '../../harness/cluster/node-program.ts';
import { eventually, retryUntilPasses } from '../../harness/wait.ts';

/** Disables automatic leader rebalancing and fences killed brokers quickly. */
const SETTINGS = {
  'auto.leader.rebalance.enable': 'false',
  'broker.heartbeat.interval.ms': '500',
  'broker.session.timeout.ms': '3000',
};
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };

/** A partition in the JSON output of `topics describe`. */
interface Partition {
  readonly topic: string;
  readonly partition: number;
  readonly leader: number | null;
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
  readonly elr: readonly number[];
  readonly lastKnownElr: readonly number[];
}

/**
 * Kills and restarts brokers, checks the partition filters of `topics describe` along the way, and runs
 * preferred and unclean elections with `topics elect-leaders`.
 */
export async function electLeadersByCommand(t: TestContext, program: NodeProgram): Promise<void> {
  const cluster = await NodeCluster.start(t, {
    voters: 'configured',
    settings: SETTINGS,
    nodes: [
      { id: 1, roles: 'controller', program },
      { id: 2, roles: 'broker', program },
      { id: 3, roles: 'broker', program },
      { id: 4, roles: 'broker', program },
    ],
  });
  const cli = new Cli(cluster.bootstrap);
  const createArgs = ['topics', 'create', 'safe', '-p', '3', '-r', '3', '-c', 'min.insync.replicas=2'];
  await eventually('three brokers are registered', () => cli.text(createArgs), WAIT);
  await checkReplicaFilters(cluster, cli);
  await checkPreferredElection(cluster, cli);
  await checkUncleanElection(cluster, cli);
}

async function matchingPartitions(cli: Cli, filter: string): Promise<Partition[]> {
  return (await cli.json(['topics', 'describe', filter])) as Partition[];
}

/** Waits until exactly `count` partitions match the filter and returns them. */
async function waitForMatching(cli: Cli, filter: string, count: number): Promise<Partition[]> {
  return await eventually(
    `${count} partitions match ${filter}`,
    async () => {
      const found = await matchingPartitions(cli, filter);
      return found.length === count ? found : null;
    },
    WAIT,
  );
}

async function checkReplicaFilters(cluster: NodeCluster, cli: Cli): Promise<void> {
  assert.deepEqual(await matchingPartitions(cli, '--under-replicated'), []);
  assert.deepEqual(await matchingPartitions(cli, '--at-min-isr'), []);
  await cluster.node(4).process.kill();
  for (const { replicas, isr } of await waitForMatching(cli, '--under-replicated', 3))
    assert.deepEqual(
      isr,
      replicas.filter((id) => id !== 4),
    );
  // The command may reach any broker, and each one applies the metadata change independently.
  await waitForMatching(cli, '--at-min-isr', 3);
  await waitForMatching(cli, '--under-min-isr', 0);
  await cluster.node(3).process.kill();
  for (const { leader, isr, elr } of await waitForMatching(cli, '--under-min-isr', 3))
    assert.deepEqual([leader, isr, elr], [2, [2], [3]]);
  await waitForMatching(cli, '--at-min-isr', 0);
  await waitForMatching(cli, '--unavailable', 0);
  const table = await cli.text(['topics', 'describe', '--under-min-isr', '--unavailable']);
  assert.match(table, /^TOPIC +PARTITION +LEADER +REPLICAS +IN SYNC +MIN IN SYNC +ELR\n/);
  assert.match(table, /^safe +2 +2 +\S+ +2 +2 +3$/m);
}

async function checkPreferredElection(cluster: NodeCluster, cli: Cli): Promise<void> {
  const rejected = await cli.failure(['topics', 'elect-leaders', 'safe']);
  assert.equal(rejected.code, 1);
  assert.match(rejected.stderr, /^odradek: elect a leader for safe:\d: PREFERRED_LEADER_NOT_AVAILABLE: ./m);
  await cluster.start([3, 4]);
  await waitForMatching(cli, '--under-replicated', 0);
  const elected = await cli.text(['topics', 'elect-leaders', 'safe']);
  const pattern =
    /^Elected the preferred leader for safe:\d,\d\.\nThe preferred replica is already the leader for safe:\d\.\n$/;
  assert.match(elected, pattern);
  await retryUntilPasses(async () => {
    const [topic] = (await cli.json(['topics', 'describe', 'safe'])) as { partitions: Partition[] }[];
    assert.equal(topic?.partitions.length, 3);
    for (const { leader, replicas } of topic.partitions) assert.equal(leader, replicas[0]);
  });
  assert.deepEqual(await cli.json(['topics', 'elect-leaders', '--all']), []);
  assert.equal(
    await cli.text(['topics', 'elect-leaders', 'safe:1,2']),
    'The preferred replica is already the leader for safe:1,2.\n',
  );
}

async function checkUncleanElection(cluster: NodeCluster, cli: Cli): Promise<void> {
  await cli.text(['topics', 'create', 'risky', '-p', '1', '-r', '2']);
  const [created] = await retryUntilPasses(
    async () => (await cli.json(['topics', 'describe', 'risky'])) as { partitions: Partition[] }[],
  );
  const [leader = -1, follower = -1] = created?.partitions[0]?.replicas ?? [];
  await cluster.node(follower).process.kill();
  await eventually(
    'the follower leaves the ISR',
    async () => (await matchingPartitions(cli, '--under-replicated')).some(({ topic }) => topic === 'risky'),
    WAIT,
  );
  await cluster.node(leader).process.kill();
  await cluster.start([follower]);
  const [offline] = await waitForMatching(cli, '--unavailable', 1);
  const expected = { topic: 'risky', leader: null, isr: [], elr: [leader] };
  assert.deepEqual({ ...offline, ...expected }, offline);
  // Apache Kafka lists only the last leader. Odradek adds the other replicas that a recovery would wait for.
  assert.equal(offline?.lastKnownElr[0], leader);
  const unconfirmed = await cli.failure(['topics', 'elect-leaders', '--unclean', 'risky']);
  assert.equal(unconfirmed.code, 2);
  assert.match(unconfirmed.stderr, /may lose acknowledged records\? .*--yes/);
  assert.equal(
    await cli.text(['topics', 'elect-leaders', '--unclean', '--all', '--yes']),
    'Elected a leader for risky:0.\n',
  );
  await retryUntilPasses(async () => {
    const [partition] = (await matchingPartitions(cli, '--under-replicated')).filter(
      ({ topic }) => topic === 'risky',
    );
    assert.deepEqual([partition?.leader, partition?.isr], [follower, [follower]]);
  });
}
