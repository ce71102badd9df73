// Tests moving replicas between a broker's log directories under produce load, across leadership changes and
// broker crashes.
import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { ErrorCode } from '../../src/base/errors.ts';
import { AlterReplicaLogDirs } from '../broker/helpers/apis.ts';
import { AcknowledgedLoad } from '../harness/cluster/acknowledged-load.ts';
import type { DirectoryCluster, DirectoryName } from '../harness/cluster/directory-cluster.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { eventually } from '../harness/wait.ts';
import { startWithDirectories } from './jbod-cluster.ts';
import { CLUSTER_WAIT } from './odradek-cluster.ts';
import { IS_FULL } from '../harness/rounds.ts';

const IDS = [1, 2, 3];
const PARTITIONS = 4;

/** Asks a broker to move its replicas of the given partitions to a directory. */
async function move(
  cluster: DirectoryCluster,
  id: number,
  partitions: readonly number[],
  to: DirectoryName,
): Promise<void> {
  await withClient(cluster.nodes.node(id).process.port, async (client) => {
    const topics = [{ name: 'orders', partitions: [...partitions] }];
    const { results } = await client.call(AlterReplicaLogDirs, 2, {
      dirs: [{ path: cluster.pathOf(id, to), topics }],
    });
    for (const { errorCode } of results[0]?.partitions ?? []) assert.equal(errorCode, ErrorCode.NONE);
  });
}

function otherDirectory(name: DirectoryName | null): DirectoryName {
  return name === 'a' ? 'b' : 'a';
}

async function waitForMove(
  cluster: DirectoryCluster,
  id: number,
  partition: number,
  to: DirectoryName,
): Promise<void> {
  await eventually(
    `partition ${partition} of node ${id} is in directory ${to}`,
    () => cluster.directoryOnDisk(id, `orders-${partition}`) === to,
    CLUSTER_WAIT,
  );
}

async function startWithLoad(t: TestContext): Promise<{ cluster: DirectoryCluster; load: AcknowledgedLoad }> {
  const cluster = await startWithDirectories(t);
  await cluster.cli(1).text(['topics', 'create', 'orders', '--partitions', String(PARTITIONS)]);
  const { bootstrap } = cluster.nodes;
  const load = new AcknowledgedLoad({ bootstrap, topic: 'orders', partitions: PARTITIONS });
  t.after(() => load.close());
  await load.waitForMore(50);
  return { cluster, load };
}

test('replicas move between directories under load while brokers are killed and leaders change', async (t) => {
  const { cluster, load } = await startWithLoad(t);
  for (let round = 0; round < (IS_FULL ? 3 : 2); round++) {
    const moves = IDS.flatMap((id) =>
      Array.from({ length: PARTITIONS }, (_, partition) => {
        const to = otherDirectory(cluster.directoryOnDisk(id, `orders-${partition}`));
        return { id, partition, to };
      }),
    );
    await Promise.all(moves.map(({ id, partition, to }) => move(cluster, id, [partition], to)));
    const killedId = (round % 3) + 1;
    const other = (killedId % 3) + 1;
    await cluster.nodes.node(killedId).process.kill();
    await load.waitForMore(5);
    await cluster.nodes.start([killedId]);
    for (const { id, partition, to } of moves) await waitForMove(cluster, id, partition, to);
    await cluster.waitUntilAllInSync('orders');
    await cluster.cli(other).text(['topics', 'elect-leaders', 'orders']);
  }
  await cluster.waitUntilAssignmentsMatch('orders', IDS);
  t.diagnostic(`${await load.finish()} records`);
});

/**
 * The steps of a move at which the broker is killed, each with the pattern of the directory name that appears
 * at that step.
 */
const STEPS: readonly (readonly [step: string, RegExp])[] = [
  ['the future replica is created', /^orders-\d+\.[0-9a-f]+-future$/],
  ['the original replica is marked for deletion', /^orders-\d+\.[0-9a-f]+-delete$/],
];

test('a broker killed early or late in a move completes the move after it restarts', async (t) => {
  const { cluster, load } = await startWithLoad(t);
  for (const [step, pattern] of STEPS) {
    const [first] = await cluster.partitions('orders');
    const leader = first?.leader ?? 1;
    for (const id of [leader, (leader % 3) + 1]) {
      const to = otherDirectory(cluster.directoryOnDisk(id, 'orders-0'));
      const isAtStep = (): boolean =>
        (['a', 'b'] as const).some((name) =>
          readdirSync(cluster.pathOf(id, name)).some((entry) => pattern.test(entry)),
        );
      await eventually('the previous move is cleaned up', () => !isAtStep(), CLUSTER_WAIT);
      const { process } = cluster.nodes.node(id);
      // The request fails if the broker is killed before it responds.
      const moving = move(cluster, id, [0], to).catch(() => undefined);
      const deadlineMs = performance.now() + CLUSTER_WAIT.timeoutMs;
      // Poll on every event loop iteration, because the step may last only milliseconds.
      while (!isAtStep()) {
        assert.ok(performance.now() < deadlineMs, step);
        await nextIteration();
      }
      await process.kill();
      await moving;
      await load.waitForMore(5);
      await cluster.nodes.start([id]);
      await waitForMove(cluster, id, 0, to);
      await cluster.waitUntilAllInSync('orders');
      await cluster.waitUntilAssignmentsMatch('orders', [id]);
    }
  }
  t.diagnostic(`${await load.finish()} records`);
});

test('reassigning a replica to another broker during a move leaves no directories behind', async (t) => {
  const { cluster, load } = await startWithLoad(t);
  const reassign = (brokers: string) =>
    cluster.cli(1).text(['topics', 'reassign', 'orders', '--brokers', brokers, '-r', '2']);
  await reassign('1,2');
  const remainingLogs = (id: number) =>
    (['a', 'b'] as const).flatMap((name) =>
      readdirSync(cluster.pathOf(id, name)).filter((entry) => entry.startsWith('orders-')),
    );
  for (const [from, brokers] of [
    [1, '2,3'],
    [2, '1,3'],
  ] as const) {
    await load.waitForMore(10);
    const moves = [0, 1, 2, 3].map((partition) => {
      const to = otherDirectory(cluster.directoryOnDisk(from, `orders-${partition}`));
      return move(cluster, from, [partition], to);
    });
    await Promise.all([...moves, reassign(brokers)]);
    await eventually(
      `node ${from} has deleted its replicas`,
      () => remainingLogs(from).length === 0,
      CLUSTER_WAIT,
    );
    await cluster.waitUntilAssignmentsMatch('orders', brokers.split(',').map(Number));
  }
  t.diagnostic(`${await load.finish()} records`);
});
