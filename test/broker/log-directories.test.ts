import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { isEvent } from '../harness/logged-events.ts';
import { DeleteTopics, DescribeLogDirs } from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { type VirtualTestEnv, createVirtualEnv } from './helpers/test-env.ts';
import { expectErrors } from '../harness/error-guard.ts';

const DIRECTORIES = ['/data/a', '/data/b', '/data/c'];
const SETTINGS = { 'log.dirs': DIRECTORIES.join(','), 'metadata.log.dir': '/metadata' };

function testInVirtualEnv(title: string, run: (env: VirtualTestEnv) => Promise<void>): void {
  test(title, { timeout: 60_000 }, async () => {
    const env = createVirtualEnv();
    await run(env);
    await env.end();
  });
}

/** Returns the partitions of topic `t` by log directory, or null for an offline directory. */
async function partitionsByDirectory(harness: BrokerHarness): Promise<Map<string, number[] | null>> {
  const { errorCode, results } = await harness.env.wait(
    harness.client.call(DescribeLogDirs, 4, { topics: null }),
  );
  assert.equal(errorCode, ErrorCode.NONE);
  return new Map(
    results.map((result) => {
      if (result.errorCode === ErrorCode.KAFKA_STORAGE_ERROR) return [result.logDir, null];
      const [topic] = result.topics;
      return [
        result.logDir,
        (topic?.partitions ?? []).map(({ partitionIndex }) => partitionIndex).sort((a, b) => a - b),
      ];
    }),
  );
}

async function leaders(harness: BrokerHarness): Promise<Map<number, number>> {
  const { topics } = await harness.metadata(['t']);
  return new Map(topics[0]?.partitions.map(({ partitionIndex, leaderId }) => [partitionIndex, leaderId]));
}

testInVirtualEnv(
  'new logs go to the directory with the fewest logs, as DescribeLogDirs reports',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t', 6);
    const placement = await partitionsByDirectory(harness);
    assert.deepEqual([...placement.keys()], DIRECTORIES);
    for (const partitions of placement.values()) assert.equal(partitions?.length, 2);
    await harness.produce('t', batchOf(['some bytes']), { partition: 3 });
    const response = await env.wait(
      harness.client.call(DescribeLogDirs, 2, { topics: [{ topic: 't', partitions: [3, 99] }] }),
    );
    const described = response.results.flatMap(({ topics }) =>
      topics.flatMap(({ partitions }) => partitions),
    );
    assert.deepEqual(
      described.map(({ partitionIndex, offsetLag, isFutureKey }) => [partitionIndex, offsetLag, isFutureKey]),
      [[3, 0, false]],
    );
    // A batch header alone has 61 bytes.
    assert.ok((described[0]?.partitionSize ?? 0) > 60);
  },
);

testInVirtualEnv(
  'a failed directory takes only its own partitions offline, and they return after a restart',
  async (env) => {
    expectErrors('log_dir.failed', 'broker.log_dir_offline');
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t', 6, { 'flush.messages': '1' });
    for (let partition = 0; partition < 6; partition++) {
      assert.equal(
        (await harness.produce('t', batchOf(['before']), { partition })).errorCode,
        ErrorCode.NONE,
      );
    }
    const lost = (await partitionsByDirectory(harness)).get('/data/b') ?? [];
    assert.equal(lost.length, 2);
    // Give the broker time to report its directory assignments to the controller.
    await env.advance(3000);
    const clearFault = env.disk.faults.add({ operation: 'flush', pathPrefix: '/data/b' });
    const [first] = lost as [number, number];
    const rejected = await harness.produce('t', batchOf(['lost']), { partition: first });
    assert.equal(rejected.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    await env.advance(3000);
    assert.equal((await partitionsByDirectory(harness)).get('/data/b'), null);
    const offline = (await harness.metadata(['t'])).topics[0]?.partitions.filter(
      ({ offlineReplicas }) => offlineReplicas.length > 0,
    );
    assert.deepEqual(offline?.map(({ partitionIndex }) => partitionIndex).sort(), lost);
    for (const [partition, leaderId] of await leaders(harness)) {
      assert.equal(leaderId, lost.includes(partition) ? -1 : 1, `partition ${partition}`);
      const { errorCode } = await harness.produce('t', batchOf(['after']), { partition });
      if (lost.includes(partition)) assert.notEqual(errorCode, ErrorCode.NONE);
      else assert.equal(errorCode, ErrorCode.NONE);
    }
    assert.equal(harness.env.lines.filter(isEvent('log_dir.failed')).length, 1);
    clearFault();
    await harness.restart(SETTINGS);
    await env.advance(1000);
    for (const [partition, leaderId] of await leaders(harness)) {
      assert.equal(leaderId, 1, `partition ${partition}`);
      assert.equal((await harness.readAll('t', partition))[0], 'before');
    }
  },
);

testInVirtualEnv(
  'partitions lose their leader even if their directory fails before the controller knows the assignment',
  async (env) => {
    expectErrors('log_dir.failed', 'broker.log_dir_offline');
    const harness = await BrokerHarness.open(env, SETTINGS);
    const clearFault = env.disk.faults.add({ operation: 'flush', pathPrefix: '/data/c/t-' });
    await harness.createTopic('t', 3, { 'flush.messages': '1' });
    const sent = [0, 1, 2].map((partition) => harness.sendProduce('t', batchOf(['x']), { partition }));
    await env.wait(Promise.all(sent));
    await env.advance(5000);
    assert.equal((await partitionsByDirectory(harness)).get('/data/c'), null);
    assert.deepEqual(
      [...(await leaders(harness)).values()].sort((a, b) => a - b),
      [-1, 1, 1],
    );
    clearFault();
  },
);

testInVirtualEnv('a log that belongs to no topic is renamed as a stray', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t', 3);
  await env.wait(harness.broker.close());
  const directory = DIRECTORIES.find((path) => env.disk.exists(`${path}/t-0`)) as string;
  env.disk.rename(`${directory}/t-0`, `${directory}/gone-0`);
  await harness.startNewBroker(SETTINGS);
  const names = env.disk.list(directory).map(({ name }) => name);
  assert.ok(!names.includes('gone-0'));
  assert.ok(
    names.some((name) => /^gone-0\.[0-9a-f]{32}-stray$/.test(name)),
    names.join(' '),
  );
  assert.equal((await leaders(harness)).get(0), 1, 'the partition gets a new, empty log');
  await harness.restart(SETTINGS);
  assert.ok(
    env.disk.list(directory).some(({ name }) => name.endsWith('-stray')),
    'the stray log is kept',
  );
});

testInVirtualEnv(
  'startup fails if two directories have the same ID, and the error names both',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    await env.wait(harness.broker.close());
    const text = env.disk.readFile('/data/a/meta.properties');
    await env.wait(
      new Promise<void>((resolve) => env.disk.replaceFile('/data/b/meta.properties', text, () => resolve())),
    );
    await assert.rejects(env.start(SETTINGS), /\/data\/a and \/data\/b have the same directory id/);
  },
);

testInVirtualEnv('startup fails if a partition has two logs, and the error names both paths', async (env) => {
  const harness = await BrokerHarness.open(env, SETTINGS);
  await harness.createTopic('t');
  await env.wait(harness.broker.close());
  const directory = DIRECTORIES.find((path) => env.disk.exists(`${path}/t-0`)) as string;
  const other = DIRECTORIES.find((path) => path !== directory) as string;
  env.disk.makeDirectory(`${other}/t-0`);
  const partitionMetadata = env.disk.readFile(`${directory}/t-0/partition.metadata`);
  await env.wait(
    new Promise((done) => env.disk.replaceFile(`${other}/t-0/partition.metadata`, partitionMetadata, done)),
  );
  await assert.rejects(env.start(SETTINGS), (error: Error) => {
    assert.match(error.message, /t-0 and .*t-0 are logs of the same partition/);
    return true;
  });
});

testInVirtualEnv(
  'when a removed directory is added again, its old log of a recreated topic becomes a stray',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t');
    await harness.produce('t', batchOf(['old']));
    const removedDirectory = DIRECTORIES.find((path) => env.disk.exists(`${path}/t-0`)) as string;
    await harness.restart({
      ...SETTINGS,
      'log.dirs': DIRECTORIES.filter((path) => path !== removedDirectory).join(','),
    });
    await env.wait(harness.client.call(DeleteTopics, 5, { topicNames: ['t'], topics: [], timeoutMs: 5000 }));
    await harness.createTopic('t');
    await harness.produce('t', batchOf(['new']));
    await harness.restart(SETTINGS);
    assert.deepEqual(await harness.readAll('t'), ['new']);
    assert.ok(env.disk.list(removedDirectory).some(({ name }) => name.endsWith('-stray')));
  },
);

testInVirtualEnv('a new, empty directory is formatted and receives new logs', async (env) => {
  const harness = await BrokerHarness.open(env, { ...SETTINGS, 'log.dirs': '/data/a,/data/b' });
  await harness.createTopic('t', 2);
  await harness.produce('t', batchOf(['old']));
  await harness.restart(SETTINGS);
  await harness.createTopic('u', 1);
  assert.ok(env.disk.exists('/data/c/u-0'), 'the new directory has the fewest logs');
  assert.deepEqual(await harness.readAll('t'), ['old']);
});

for (const [description, fault] of [
  ['whose logs cannot be read', { operation: 'read', pathPrefix: '/data/b/t-' }],
  ['that cannot be opened', { operation: 'open', pathPrefix: '/data/b/' }],
  ['that cannot be listed', { operation: 'list', pathPrefix: '/data/b' }],
] as const) {
  testInVirtualEnv(
    `a directory ${description} at startup goes offline, and its partitions are not recreated elsewhere`,
    async (env) => {
      expectErrors('log_dir.failed', 'broker.log_dir_offline', 'replica.offline', 'log_dir.open_failed');
      const harness = await BrokerHarness.open(env, SETTINGS);
      await harness.createTopic('t', 6);
      for (let partition = 0; partition < 6; partition++)
        await harness.produce('t', batchOf(['before']), { partition });
      const lost = (await partitionsByDirectory(harness)).get('/data/b') ?? [];
      await env.advance(3000);
      await env.wait(harness.broker.close());
      const clearFault = env.disk.faults.add(fault);
      await harness.startNewBroker(SETTINGS);
      await env.advance(3000);
      for (const [partition, leaderId] of await leaders(harness)) {
        const isLost = lost.includes(partition);
        assert.equal(leaderId, isLost ? -1 : 1, `partition ${partition}`);
        const { errorCode } = await harness.produce('t', batchOf(['after']), { partition });
        assert.equal(errorCode === ErrorCode.NONE, !isLost, `partition ${partition}: ${errorCode}`);
      }
      clearFault();
      await harness.restart(SETTINGS);
      await env.advance(3000);
      for (const [partition, leaderId] of await leaders(harness)) {
        assert.equal(leaderId, 1, `partition ${partition}`);
        const values = await harness.readAll('t', partition);
        assert.deepEqual(
          values,
          lost.includes(partition) ? ['before'] : ['before', 'after'],
          `partition ${partition}`,
        );
      }
    },
  );
}

testInVirtualEnv(
  'running out of file descriptors either fails startup or delays partitions until some are free',
  async (env) => {
    const harness = await BrokerHarness.open(env, SETTINGS);
    await harness.createTopic('t', 6);
    for (let partition = 0; partition < 6; partition++)
      await harness.produce('t', batchOf(['before']), { partition });
    await env.wait(harness.broker.close());
    const clearOpenFault = env.disk.faults.add({
      operation: 'open',
      pathPrefix: '/data/b/',
      code: 'EMFILE',
    });
    await assert.rejects(env.start(SETTINGS), /EMFILE: too many open files/);
    clearOpenFault();
    // After the next clean shutdown, the logs are loaded lazily.
    await harness.startNewBroker(SETTINGS);
    await env.wait(harness.broker.close());
    const clearFault = env.disk.faults.add({ operation: 'read', pathPrefix: '/data/b/t-', code: 'ENFILE' });
    await harness.startNewBroker(SETTINGS);
    await env.advance(3000);
    clearFault();
    await env.advance(3000);
    for (let partition = 0; partition < 6; partition++)
      assert.deepEqual(await harness.readAll('t', partition), ['before']);
    harness.broker.checkInvariants();
  },
);

testInVirtualEnv(
  'a log that cannot be created on a full disk is created once space is freed',
  async (env) => {
    expectErrors('replica.offline');
    const harness = await BrokerHarness.open(env);
    const clearFault = env.disk.faults.add({
      operation: 'makeDirectory',
      code: 'ENOSPC',
      pathPrefix: '/data/late-',
    });
    await harness.createTopic('late', 3);
    await env.advance(5000);
    const rejected = await harness.produce('late', batchOf(['too early']), { partition: 1 });
    assert.equal(rejected.errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    clearFault();
    await env.advance(1500);
    for (let partition = 0; partition < 3; partition++)
      assert.equal(
        (await harness.produce('late', batchOf(['in time']), { partition })).errorCode,
        ErrorCode.NONE,
      );
    assert.equal(env.lines.filter(isEvent('replica.offline')).length, 3);
    harness.broker.checkInvariants();
  },
);

testInVirtualEnv('errors about a full disk are rate-limited', async (env) => {
  expectErrors('log.append_failed');
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 3);
  await harness.produce('t', batchOf(['before']));
  const clearFault = env.disk.faults.add({ operation: 'append', code: 'ENOSPC', pathPrefix: '/data/t-0' });
  for (let i = 0; i < 50; i++)
    assert.equal((await harness.produce('t', batchOf([`${i}`]))).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  const logged = env.lines.filter(isEvent('log.append_failed'));
  assert.ok(logged.length > 0 && logged.length <= 10, `${logged.length} lines`);
  clearFault();
  assert.equal((await harness.produce('t', batchOf(['after']))).errorCode, ErrorCode.NONE);
  assert.deepEqual(await harness.readAll('t'), ['before', 'after']);
});

testInVirtualEnv(
  'a partition whose directory is deleted externally rejects writes without affecting others',
  async (env) => {
    expectErrors('log.offline');
    const harness = await BrokerHarness.open(env, { 'log.dirs': '/data' });
    await harness.createTopic('t', 2);
    for (let partition = 0; partition < 2; partition++)
      assert.equal(
        (await harness.produce('t', batchOf(['before']), { partition })).errorCode,
        ErrorCode.NONE,
      );
    env.disk.removeTree('/data/t-0');
    await harness.produce('t', batchOf(['lost with it']));
    await env.advance(10_000);
    assert.equal((await harness.produce('t', batchOf(['nowhere']))).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
    assert.equal(
      (await harness.produce('t', batchOf(['after']), { partition: 1 })).errorCode,
      ErrorCode.NONE,
    );
    await harness.restart();
    assert.deepEqual(await harness.readAll('t', 1), ['before', 'after']);
  },
);

testInVirtualEnv(
  'a log that was moved to a now unreadable directory is not recreated in its assigned directory',
  async (env) => {
    expectErrors('log_dir.failed', 'broker.log_dir_offline', 'replica.offline');
    const settings = { ...SETTINGS, 'log.dirs': '/data/a,/data/b' };
    const harness = await BrokerHarness.open(env, settings);
    await harness.createTopic('t', 2);
    for (const partition of [0, 1]) await harness.produce('t', batchOf(['before']), { partition });
    await env.advance(3000);
    await env.wait(harness.broker.close());
    // Simulate a move that the broker did not report to the controller before it stopped.
    const [moved, other] = env.disk.exists('/data/a/t-0') ? [0, 1] : [1, 0];
    env.disk.rename(`/data/a/t-${moved}`, `/data/b/t-${moved}`);
    const clearFault = env.disk.faults.add({ operation: 'list', pathPrefix: '/data/b' });
    await harness.startNewBroker(settings);
    await env.advance(3000);
    assert.deepEqual([...(await leaders(harness)).values()], [-1, -1]);
    assert.equal(env.disk.exists(`/data/a/t-${moved}`), false);
    clearFault();
    await harness.restart(settings);
    await env.advance(3000);
    for (const partition of [moved, other])
      assert.deepEqual(await harness.readAll('t', partition), ['before']);
  },
);

testInVirtualEnv('log creation falls back to another directory if the first one fails', async (env) => {
  expectErrors('log_dir.failed', 'broker.log_dir_offline');
  const harness = await BrokerHarness.open(env, SETTINGS);
  const clearFault = env.disk.faults.add({ operation: 'makeDirectory', pathPrefix: '/data/b/' });
  await harness.createTopic('t', 6);
  for (let partition = 0; partition < 6; partition++)
    assert.equal((await harness.produce('t', batchOf(['taken']), { partition })).errorCode, ErrorCode.NONE);
  assert.equal((await partitionsByDirectory(harness)).get('/data/b'), null);
  clearFault();
  await harness.restart(SETTINGS);
  for (let partition = 0; partition < 6; partition++)
    assert.deepEqual(await harness.readAll('t', partition), ['taken']);
});
