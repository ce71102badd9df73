import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { isEvent } from '../harness/logged-events.ts';
import { variants } from '../harness/rounds.ts';
import {
  AlterReplicaLogDirs,
  DeleteTopics,
  DescribeLogDirs,
  IncrementalAlterConfigs,
} from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { type VirtualTestEnv, createVirtualEnv } from './helpers/test-env.ts';
import { expectErrors } from '../harness/error-guard.ts';

const isDirectoryOffline = isEvent(
  'log_dir.failed',
  'log_dir.open_failed',
  'broker.log_dir_offline',
  'controller.log_dir_offline',
);

const SETTINGS = { 'log.dirs': '/data/a,/data/b', 'metadata.log.dir': '/metadata' };
const UNIQUE_ID = '0123456789abcdef0123456789abcdef';

function testInVirtualEnv(title: string, run: (env: VirtualTestEnv) => Promise<void>): void {
  test(title, { timeout: 60_000 }, async () => {
    const env = createVirtualEnv();
    await run(env);
    await env.end();
  });
}

async function move(harness: BrokerHarness, path: string, topic = 't', partition = 0): Promise<ErrorCode> {
  const response = await harness.env.wait(
    harness.client.call(AlterReplicaLogDirs, 2, {
      dirs: [{ path, topics: [{ name: topic, partitions: [partition] }] }],
    }),
  );
  return response.results[0]?.partitions[0]?.errorCode as ErrorCode;
}

/**
 * Returns the directory of each replica, such as `/data/a`. A future replica is listed as `/data/a future
 * LAG`.
 */
async function replicaLocations(harness: BrokerHarness): Promise<string[]> {
  const { results } = await harness.env.wait(harness.client.call(DescribeLogDirs, 4, { topics: null }));
  return results.flatMap(({ logDir, topics }) =>
    topics.flatMap(({ partitions }) =>
      partitions.map(({ isFutureKey, offsetLag }) =>
        isFutureKey ? `${logDir} future ${offsetLag}` : logDir,
      ),
    ),
  );
}

async function produceValues(harness: BrokerHarness, count: number, from = 0): Promise<string[]> {
  const values = Array.from({ length: count }, (_, i) => `${from + i} ${'z'.repeat(2_000)}`);
  for (const value of values) await harness.produce('t', batchOf([value]));
  return values;
}

function logNames(env: VirtualTestEnv, directory: string): string[] {
  return env.disk
    .list(directory)
    .map(({ name }) => name)
    .filter((name) => name.startsWith('t-'));
}

function otherDirectory(directory: string | undefined): string {
  return directory === '/data/a' ? '/data/b' : '/data/a';
}

testInVirtualEnv('a replica moves to another directory while it serves reads and writes', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t', 1, { 'segment.bytes': '1048576' });
  const values = await produceValues(harness, 800);
  const [from] = await replicaLocations(harness);
  const to = otherDirectory(from);
  assert.equal(await move(harness, to), ErrorCode.NONE);
  values.push(...(await produceValues(harness, 100, 800)));
  await env.advance(2000);
  assert.deepEqual(await replicaLocations(harness), [to]);
  values.push(...(await produceValues(harness, 10, 900)));
  assert.deepEqual(await harness.readAll('t'), values);
  harness.broker.checkInvariants();
  assert.deepEqual(logNames(env, to), ['t-0']);
  assert.ok(
    logNames(env, from as string).every((name) => name.endsWith('-delete')),
    'the original log is marked for deletion',
  );
  // Longer than the default file.delete.delay.ms.
  await env.advance(70_000);
  assert.deepEqual(logNames(env, from as string), []);
  await harness.restart(SETTINGS);
  assert.deepEqual(await replicaLocations(harness), [to]);
  assert.deepEqual(await harness.readAll('t'), values);
  assert.equal((await harness.produce('t', batchOf(['more']))).baseOffset, 910);
});

testInVirtualEnv(
  'a move is throttled by its quota, can be canceled while throttled, and speeds up if the quota is raised',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t', 1, { 'segment.bytes': '1048576' });
    const values = await produceValues(harness, 2000);
    const name = 'replica.alter.log.dirs.io.max.bytes.per.second';
    const setQuota = async (rate: string): Promise<void> => {
      const configs = [{ name, configOperation: ConfigOperationType.SET, value: rate }];
      const resources = [{ resourceType: ConfigResourceType.BROKER, resourceName: '', configs }];
      await env.wait(harness.client.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false }));
    };
    // The log holds about 4 MB, so at 400 KB/s the move takes about 10 s.
    await setQuota('400000');
    const [from] = await replicaLocations(harness);
    const to = otherDirectory(from);
    assert.equal(await move(harness, to), ErrorCode.NONE);
    await env.advance(7000);
    assert.equal((await replicaLocations(harness)).length, 2, 'the move is still in progress');
    await env.advance(5000);
    assert.deepEqual(await replicaLocations(harness), [to]);
    assert.equal(await move(harness, from as string), ErrorCode.NONE);
    await env.advance(1000);
    assert.equal(await move(harness, to), ErrorCode.NONE);
    assert.deepEqual(await replicaLocations(harness), [to]);
    await setQuota('100000000');
    assert.equal(await move(harness, from as string), ErrorCode.NONE);
    await env.advance(2000);
    assert.deepEqual(await replicaLocations(harness), [from]);
    assert.deepEqual(await harness.readAll('t'), values);
  },
);

testInVirtualEnv('producer state survives a move', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  const batch = (sequence: number) =>
    batchOf([`${sequence}`], { producerId: 7, producerEpoch: 0, baseSequence: sequence });
  for (let i = 0; i < 3; i++) assert.equal((await harness.produce('t', batch(i))).baseOffset, i);
  const [from] = await replicaLocations(harness);
  assert.equal(await move(harness, otherDirectory(from)), ErrorCode.NONE);
  await env.advance(1000);
  assert.deepEqual(await replicaLocations(harness), [otherDirectory(from)]);
  assert.equal((await harness.produce('t', batch(2))).baseOffset, 2, 'the retry is detected as a duplicate');
  assert.equal((await harness.produce('t', batch(3))).baseOffset, 3);
});

testInVirtualEnv(
  'moving a replica and immediately moving it back leaves one complete replica',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t');
    const values = await produceValues(harness, 50);
    const [from] = await replicaLocations(harness);
    const responses = await env.wait(
      Promise.all(
        [otherDirectory(from), from as string].map((path) =>
          harness.client.call(AlterReplicaLogDirs, 2, {
            dirs: [{ path, topics: [{ name: 't', partitions: [0] }] }],
          }),
        ),
      ),
    );
    for (const { results } of responses) assert.equal(results[0]?.partitions[0]?.errorCode, ErrorCode.NONE);
    await env.advance(3000);
    const locations = await replicaLocations(harness);
    assert.equal(locations.length, 1);
    assert.deepEqual(await harness.readAll('t'), values);
  },
);

testInVirtualEnv("invalid moves are rejected with Kafka's error codes", async (env) => {
  expectErrors('log_dir.failed', 'broker.log_dir_offline', 'replica.move_failed');
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  assert.equal(await move(harness, '/elsewhere'), ErrorCode.LOG_DIR_NOT_FOUND);
  assert.equal(await move(harness, '/data/a', 'none'), ErrorCode.REPLICA_NOT_AVAILABLE);
  // With this topic name, the name of the future replica's directory would be too long.
  assert.equal(await move(harness, '/data/a', 'n'.repeat(230)), ErrorCode.INVALID_TOPIC_EXCEPTION);
  const [current] = await replicaLocations(harness);
  env.disk.faults.add({ operation: 'append', pathPrefix: `${otherDirectory(current)}/`, code: 'EIO' });
  await produceValues(harness, 3);
  assert.equal(await move(harness, otherDirectory(current)), ErrorCode.NONE);
  await env.advance(2000);
  assert.deepEqual(
    await replicaLocations(harness),
    [current],
    'a failed move leaves the replica in its directory',
  );
  assert.equal((await harness.readAll('t')).length, 3);
});

testInVirtualEnv(
  'a replica is created in the directory that was requested before it existed',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    for (const [topic, path] of [
      ['one', '/data/b'],
      ['two', '/data/b'],
      ['three', '/data/b'],
    ] as const) {
      assert.equal(await move(harness, path, topic), ErrorCode.REPLICA_NOT_AVAILABLE);
      await harness.createTopic(topic);
    }
    assert.deepEqual(await replicaLocations(harness), ['/data/b', '/data/b', '/data/b']);
  },
);

testInVirtualEnv('a move interrupted between its two renames is completed at startup', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  const values = await produceValues(harness, 20);
  const [from] = await replicaLocations(harness);
  const to = otherDirectory(from);
  await env.wait(harness.broker.close());
  env.disk.rename(`${from}/t-0`, `${to}/t-0.${UNIQUE_ID}-future`);
  env.disk.makeDirectory(`${from}/t-0.${UNIQUE_ID}-delete`);
  await harness.startNewBroker(SETTINGS);
  assert.deepEqual(await replicaLocations(harness), [to]);
  assert.deepEqual(await harness.readAll('t'), values);
  assert.equal((await harness.produce('t', batchOf(['more']))).baseOffset, 20);
});

testInVirtualEnv('an incomplete future replica is copied again after a restart', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  const values = await produceValues(harness, 20);
  const [from] = await replicaLocations(harness);
  const to = otherDirectory(from);
  await env.wait(harness.broker.close());
  env.disk.makeDirectory(`${to}/t-0.${UNIQUE_ID}-future`);
  await harness.startNewBroker(SETTINGS);
  await env.advance(2000);
  assert.deepEqual(await replicaLocations(harness), [to]);
  assert.deepEqual(await harness.readAll('t'), values);
});

testInVirtualEnv('a log that is slow to load is described meanwhile, and its move resumes', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  await produceValues(harness, 20);
  const describe = async () => {
    const { results } = await env.wait(harness.client.call(DescribeLogDirs, 4, { topics: null }));
    return results.map(({ topics }) => topics);
  };
  const before = await describe();
  const [from] = await replicaLocations(harness);
  const to = otherDirectory(from);
  await env.wait(harness.broker.close());
  env.disk.makeDirectory(`${to}/t-0.${UNIQUE_ID}-future`);
  const lift = env.disk.faults.add({ operation: 'open', pathPrefix: `${from}/t-0/`, code: 'EMFILE' });
  await harness.startNewBroker(SETTINGS);
  assert.deepEqual(await describe(), before);
  assert.ok(env.lines.some(isEvent('log.load_postponed')));
  assert.equal(await move(harness, to), ErrorCode.REPLICA_NOT_AVAILABLE);
  lift();
  await env.advance(3000);
  assert.deepEqual(await replicaLocations(harness), [to]);
});

testInVirtualEnv('a topic deleted during a move leaves no files behind', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  await produceValues(harness, 50);
  const [from] = await replicaLocations(harness);
  assert.equal(await move(harness, otherDirectory(from)), ErrorCode.NONE);
  await env.wait(harness.client.call(DeleteTopics, 4, { topicNames: ['t'], timeoutMs: 1000 }));
  await env.advance(80_000);
  for (const directory of ['/data/a', '/data/b']) assert.deepEqual(logNames(env, directory), []);
});

testInVirtualEnv('a failed rename leaves the replica in its original directory', async (env) => {
  expectErrors('replica.move_failed', 'log_dir.failed', 'broker.log_dir_offline');
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  const values = await produceValues(harness, 20);
  const [from] = await replicaLocations(harness);
  const to = otherDirectory(from);
  env.disk.faults.add({ operation: 'rename', pathPrefix: `${to}/t-0.`, code: 'EIO' });
  assert.equal(await move(harness, to), ErrorCode.NONE);
  await env.advance(2000);
  assert.deepEqual(await replicaLocations(harness), [from]);
  assert.deepEqual(logNames(env, from as string), ['t-0']);
  assert.deepEqual(await harness.readAll('t'), values);
  assert.equal((await harness.produce('t', batchOf(['more']))).baseOffset, 20);
});

test('a crash at any point during a move loses no records, and the move still completes after a process crash', {
  timeout: 120_000,
}, async () => {
  for (const powerLoss of [false, true]) {
    for (const step of variants([...Array(40).keys()], Number(powerLoss))) {
      const env = createVirtualEnv();
      const harness = await BrokerHarness.open(env, SETTINGS);
      await harness.createTopic('t', 1, { 'flush.messages': '1' });
      const values = await produceValues(harness, 10);
      const [from] = await replicaLocations(harness);
      assert.equal(await move(harness, otherDirectory(from)), ErrorCode.NONE);
      await env.advance(step / 2);
      env.kill();
      if (powerLoss) env.disk.crash('power');
      await harness.startNewBroker(SETTINGS);
      await env.advance(3000);
      const locations = await replicaLocations(harness);
      const description = `step ${step}, ${powerLoss ? 'power' : 'process'} crash`;
      assert.equal(locations.length, 1, description);
      assert.deepEqual(await harness.readAll('t'), values, description);
      assert.equal((await harness.produce('t', batchOf(['more']))).baseOffset, 10, description);
      if (!powerLoss) assert.deepEqual(locations, [otherDirectory(from)], description);
      await env.end();
    }
  }
});

for (const operation of ['open', 'flushDirectory'] as const) {
  testInVirtualEnv(
    `a move waits or fails safely when ${operation} runs out of file descriptors`,
    async (env) => {
      expectErrors('replica.move_failed');
      const harness = await BrokerHarness.open(env, SETTINGS);
      await harness.createTopic('t');
      const values = await produceValues(harness, 20);
      for (let round = 0; round < 12; round++) {
        const [from] = await replicaLocations(harness);
        const to = otherDirectory(from);
        const code = round % 2 === 0 ? 'EMFILE' : 'ENFILE';
        const clearFault = env.disk.faults.add({ operation, pathPrefix: '/data', code, probability: 0.2 });
        await move(harness, to);
        await env.advance(5000);
        clearFault();
        await env.advance(2000);
        const [directory] = await replicaLocations(harness);
        assert.ok(directory === from || directory === to, directory);
        values.push(`round ${round}`);
        const { errorCode } = await harness.produce('t', batchOf([`round ${round}`]));
        assert.equal(errorCode, ErrorCode.NONE);
        assert.deepEqual(await harness.readAll('t'), values);
        harness.broker.checkInvariants();
      }
      assert.ok(!env.lines.some(isDirectoryOffline));
    },
  );
}

test('a replica redirected at any point during a move ends up in the last requested directory', {
  timeout: 120_000,
}, async () => {
  for (const step of variants([...Array(90).keys()])) {
    const env = createVirtualEnv();
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t');
    const values = await produceValues(harness, 10);
    const [from] = await replicaLocations(harness);
    assert.equal(await move(harness, otherDirectory(from)), ErrorCode.NONE);
    // Each delay is tested twice: the even step moves the replica back, and the odd step moves it back and
    // then away again.
    await env.advance((step >> 1) / 5);
    const destinations = step % 2 === 0 ? [from] : [from, otherDirectory(from)];
    const responses = destinations.map((path) =>
      harness.client.call(AlterReplicaLogDirs, 2, {
        dirs: [{ path: path as string, topics: [{ name: 't', partitions: [0] }] }],
      }),
    );
    for (const { results } of await env.wait(Promise.all(responses)))
      assert.equal(results[0]?.partitions[0]?.errorCode, ErrorCode.NONE);
    await env.advance(3000);
    assert.deepEqual(await replicaLocations(harness), [destinations.at(-1)], `step ${step}`);
    assert.deepEqual(await harness.readAll('t'), values);
    assert.ok(!env.lines.some(isDirectoryOffline));
    await env.end();
  }
});

testInVirtualEnv('a move resumes after a restart even if its destination has been cordoned', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  const values = await produceValues(harness, 20);
  const [from] = await replicaLocations(harness);
  const to = otherDirectory(from);
  await env.wait(harness.broker.close());
  env.disk.makeDirectory(`${to}/t-0.${UNIQUE_ID}-future`);
  await harness.startNewBroker({ ...SETTINGS, 'cordoned.log.dirs': to });
  await env.advance(2000);
  assert.deepEqual(await replicaLocations(harness), [to]);
  assert.deepEqual(await harness.readAll('t'), values);
});
