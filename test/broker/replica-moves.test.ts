import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { isEvent } from '../harness/logged-events.ts';
import { AlterReplicaLogDirs, DeleteTopics, DescribeLogDirs, IncrementalAlterConfigs } from './apis.ts';
import { batchOf, Bench } from './records.ts';
import { type VirtualTestWorld, virtualWorld } from './worlds.ts';
import { expectErrors } from '../harness/error-guard.ts';

const isDirectoryOffline = isEvent(
  'log_dir.failed',
  'log_dir.open_failed',
  'broker.log_dir_offline',
  'controller.log_dir_offline',
);

const SETTINGS = { 'log.dirs': '/data/a,/data/b', 'metadata.log.dir': '/metadata' };
const HEX = '0123456789abcdef0123456789abcdef';

function testWithDisk(title: string, run: (world: VirtualTestWorld) => Promise<void>): void {
  test(title, { timeout: 60_000 }, async () => {
    const world = virtualWorld();
    await run(world);
    await world.end();
  });
}

async function move(bench: Bench, path: string, topic = 't', partition = 0): Promise<ErrorCode> {
  const answer = await bench.world.wait(
    bench.client.call(AlterReplicaLogDirs, 2, {
      dirs: [{ path, topics: [{ name: topic, partitions: [partition] }] }],
    }),
  );
  return answer.results[0]?.partitions[0]?.errorCode as ErrorCode;
}

/**
 * Returns the directory of each replica, such as `/data/a`. A future replica is listed as `/data/a future
 * LAG`.
 */
async function places(bench: Bench): Promise<string[]> {
  const { results } = await bench.world.wait(bench.client.call(DescribeLogDirs, 4, { topics: null }));
  return results.flatMap(({ logDir, topics }) =>
    topics.flatMap(({ partitions }) =>
      partitions.map(({ isFutureKey, offsetLag }) =>
        isFutureKey ? `${logDir} future ${offsetLag}` : logDir,
      ),
    ),
  );
}

async function fill(bench: Bench, count: number, from = 0): Promise<string[]> {
  const values = Array.from({ length: count }, (_, i) => `${from + i} ${'z'.repeat(2_000)}`);
  for (const value of values) await bench.produce('t', batchOf([value]));
  return values;
}

function names(world: VirtualTestWorld, directory: string): string[] {
  return world.disk
    .list(directory)
    .map(({ name }) => name)
    .filter((name) => name.startsWith('t-'));
}

function other(place: string | undefined): string {
  return place === '/data/a' ? '/data/b' : '/data/a';
}

testWithDisk('a replica moves to another directory while it serves reads and writes', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t', 1, { 'segment.bytes': '1048576' });
  const values = await fill(bench, 800);
  const [from] = await places(bench);
  const to = other(from);
  assert.equal(await move(bench, to), ErrorCode.NONE);
  values.push(...(await fill(bench, 100, 800)));
  await world.pass(2000);
  assert.deepEqual(await places(bench), [to]);
  values.push(...(await fill(bench, 10, 900)));
  assert.deepEqual(await bench.readAll('t'), values);
  bench.broker.checkInvariants();
  assert.deepEqual(names(world, to), ['t-0']);
  assert.ok(
    names(world, from as string).every((name) => name.endsWith('-delete')),
    'the original log is marked for deletion',
  );
  await world.pass(70_000);
  assert.deepEqual(names(world, from as string), []);
  await bench.restart(SETTINGS);
  assert.deepEqual(await places(bench), [to]);
  assert.deepEqual(await bench.readAll('t'), values);
  assert.equal((await bench.produce('t', batchOf(['more']))).baseOffset, 910);
});

testWithDisk('a move is throttled by its quota and can be canceled while throttled', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t', 1, { 'segment.bytes': '1048576' });
  const values = await fill(bench, 2000);
  const name = 'replica.alter.log.dirs.io.max.bytes.per.second';
  const limit = async (rate: string): Promise<void> => {
    const configs = [{ name, configOperation: 0, value: rate }];
    const resources = [{ resourceType: 4, resourceName: '', configs }];
    await world.wait(bench.client.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false }));
  };
  // 4 MB at 400 KB/s.
  await limit('400000');
  const [from] = await places(bench);
  const to = other(from);
  assert.equal(await move(bench, to), ErrorCode.NONE);
  await world.pass(7000);
  assert.equal((await places(bench)).length, 2, 'the move is still in progress');
  await world.pass(5000);
  assert.deepEqual(await places(bench), [to]);
  assert.equal(await move(bench, from as string), ErrorCode.NONE);
  await world.pass(1000);
  assert.equal(await move(bench, to), ErrorCode.NONE);
  assert.deepEqual(await places(bench), [to]);
  await limit('100000000');
  assert.equal(await move(bench, from as string), ErrorCode.NONE);
  await world.pass(2000);
  assert.deepEqual(await places(bench), [from]);
  assert.deepEqual(await bench.readAll('t'), values);
});

testWithDisk('producer state survives a move', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  const batch = (sequence: number) =>
    batchOf([`${sequence}`], { producerId: 7, producerEpoch: 0, baseSequence: sequence });
  for (let i = 0; i < 3; i++) assert.equal((await bench.produce('t', batch(i))).baseOffset, i);
  const [from] = await places(bench);
  assert.equal(await move(bench, other(from)), ErrorCode.NONE);
  await world.pass(1000);
  assert.deepEqual(await places(bench), [other(from)]);
  assert.equal((await bench.produce('t', batch(2))).baseOffset, 2, 'the retry is detected as a duplicate');
  assert.equal((await bench.produce('t', batch(3))).baseOffset, 3);
});

testWithDisk('requesting the current directory cancels a move', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  const values = await fill(bench, 50);
  const [from] = await places(bench);
  const answers = await world.wait(
    Promise.all(
      [other(from), from as string].map((path) =>
        bench.client.call(AlterReplicaLogDirs, 2, {
          dirs: [{ path, topics: [{ name: 't', partitions: [0] }] }],
        }),
      ),
    ),
  );
  for (const { results } of answers) assert.equal(results[0]?.partitions[0]?.errorCode, ErrorCode.NONE);
  await world.pass(3000);
  const left = await places(bench);
  assert.equal(left.length, 1);
  assert.deepEqual(await bench.readAll('t'), values);
});

testWithDisk("invalid moves are rejected with Kafka's error codes", async (world) => {
  expectErrors('log_dir.failed', 'broker.log_dir_offline', 'replica.move_failed');
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  assert.equal(await move(bench, '/elsewhere'), ErrorCode.LOG_DIR_NOT_FOUND);
  assert.equal(await move(bench, '/data/a', 'none'), ErrorCode.REPLICA_NOT_AVAILABLE);
  assert.equal(await move(bench, '/data/a', 'n'.repeat(230)), ErrorCode.INVALID_TOPIC_EXCEPTION);
  const [at] = await places(bench);
  world.disk.faults.add({ operation: 'append', pathPrefix: `${other(at)}/`, code: 'EIO' });
  await fill(bench, 3);
  assert.equal(await move(bench, other(at)), ErrorCode.NONE);
  await world.pass(2000);
  assert.deepEqual(await places(bench), [at], 'a failed move leaves the replica in its directory');
  assert.equal((await bench.readAll('t')).length, 3);
});

testWithDisk('a replica is created in the directory that was requested before it existed', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  for (const [topic, path] of [
    ['one', '/data/b'],
    ['two', '/data/b'],
    ['three', '/data/b'],
  ] as const) {
    assert.equal(await move(bench, path, topic), ErrorCode.REPLICA_NOT_AVAILABLE);
    await bench.createTopic(topic);
  }
  assert.deepEqual(await places(bench), ['/data/b', '/data/b', '/data/b']);
});

testWithDisk('a move interrupted between its two renames is completed at startup', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  const values = await fill(bench, 20);
  const [from] = await places(bench);
  const to = other(from);
  await world.wait(bench.broker.close());
  world.disk.rename(`${from}/t-0`, `${to}/t-0.${HEX}-future`);
  world.disk.makeDirectory(`${from}/t-0.${HEX}-delete`);
  await bench.startAgain(SETTINGS);
  assert.deepEqual(await places(bench), [to]);
  assert.deepEqual(await bench.readAll('t'), values);
  assert.equal((await bench.produce('t', batchOf(['more']))).baseOffset, 20);
});

testWithDisk('an incomplete future replica is copied again after a restart', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  const values = await fill(bench, 20);
  const [from] = await places(bench);
  const to = other(from);
  await world.wait(bench.broker.close());
  world.disk.makeDirectory(`${to}/t-0.${HEX}-future`);
  await bench.startAgain(SETTINGS);
  await world.pass(2000);
  assert.deepEqual(await places(bench), [to]);
  assert.deepEqual(await bench.readAll('t'), values);
});

testWithDisk('a topic deleted during a move leaves no files behind', async (world) => {
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  await fill(bench, 50);
  const [from] = await places(bench);
  assert.equal(await move(bench, other(from)), ErrorCode.NONE);
  await world.wait(bench.client.call(DeleteTopics, 4, { topicNames: ['t'], timeoutMs: 1000 }));
  await world.pass(80_000);
  for (const directory of ['/data/a', '/data/b']) assert.deepEqual(names(world, directory), []);
});

testWithDisk('a failed rename leaves the replica in its original directory', async (world) => {
  expectErrors('replica.move_failed', 'log_dir.failed', 'broker.log_dir_offline');
  const bench = await Bench.open(world, SETTINGS);
  await bench.createTopic('t');
  const values = await fill(bench, 20);
  const [from] = await places(bench);
  const to = other(from);
  world.disk.faults.add({ operation: 'rename', pathPrefix: `${to}/t-0.`, code: 'EIO' });
  assert.equal(await move(bench, to), ErrorCode.NONE);
  await world.pass(2000);
  assert.deepEqual(await places(bench), [from]);
  assert.deepEqual(names(world, from as string), ['t-0']);
  assert.deepEqual(await bench.readAll('t'), values);
  assert.equal((await bench.produce('t', batchOf(['more']))).baseOffset, 20);
});

test('a crash at any point during a move loses no records, and the move completes after restart', {
  timeout: 120_000,
}, async () => {
  for (const power of [false, true]) {
    for (let moment = 0; moment < 40; moment++) {
      const world = virtualWorld();
      const bench = await Bench.open(world, SETTINGS);
      await bench.createTopic('t', 1, { 'flush.messages': '1' });
      const values = await fill(bench, 10);
      const [from] = await places(bench);
      assert.equal(await move(bench, other(from)), ErrorCode.NONE);
      await world.pass(moment / 2);
      world.kill();
      if (power) world.disk.crash('power');
      await bench.startAgain(SETTINGS);
      await world.pass(3000);
      const where = await places(bench);
      const what = `step ${moment}, ${power ? 'power' : 'process'} crash`;
      assert.equal(where.length, 1, what);
      assert.deepEqual(await bench.readAll('t'), values, what);
      assert.equal((await bench.produce('t', batchOf(['more']))).baseOffset, 10, what);
      if (!power) assert.deepEqual(where, [other(from)], what);
      await world.end();
    }
  }
});

for (const operation of ['open', 'flushDirectory'] as const) {
  testWithDisk(
    `a move waits or fails safely when ${operation} runs out of file descriptors`,
    async (world) => {
      expectErrors('replica.move_failed');
      const bench = await Bench.open(world, SETTINGS);
      await bench.createTopic('t');
      const values = await fill(bench, 20);
      for (let round = 0; round < 12; round++) {
        const [from] = await places(bench);
        const to = other(from);
        const code = round % 2 === 0 ? 'EMFILE' : 'ENFILE';
        const lift = world.disk.faults.add({ operation, pathPrefix: '/data', code, probability: 0.2 });
        await move(bench, to);
        await world.pass(5000);
        lift();
        await world.pass(2000);
        const [place] = await places(bench);
        assert.ok(place === from || place === to, place);
        values.push(`round ${round}`);
        const { errorCode } = await bench.produce('t', batchOf([`round ${round}`]));
        assert.equal(errorCode, ErrorCode.NONE);
        assert.deepEqual(await bench.readAll('t'), values);
        bench.broker.checkInvariants();
      }
      assert.ok(!world.lines.some(isDirectoryOffline));
    },
  );
}

test('a replica redirected at any point during a move ends up in the last requested directory', {
  timeout: 120_000,
}, async () => {
  for (let moment = 0; moment < 90; moment++) {
    const world = virtualWorld();
    const bench = await Bench.open(world, SETTINGS);
    await bench.createTopic('t');
    const values = await fill(bench, 10);
    const [from] = await places(bench);
    assert.equal(await move(bench, other(from)), ErrorCode.NONE);
    await world.pass((moment >> 1) / 5);
    const ways = moment % 2 === 0 ? [from] : [from, other(from)];
    const answers = ways.map((path) =>
      bench.client.call(AlterReplicaLogDirs, 2, {
        dirs: [{ path: path as string, topics: [{ name: 't', partitions: [0] }] }],
      }),
    );
    for (const { results } of await world.wait(Promise.all(answers)))
      assert.equal(results[0]?.partitions[0]?.errorCode, ErrorCode.NONE);
    await world.pass(3000);
    assert.deepEqual(await places(bench), [ways.at(-1)], `step ${moment}`);
    assert.deepEqual(await bench.readAll('t'), values);
    assert.ok(!world.lines.some(isDirectoryOffline));
    await world.end();
  }
});
