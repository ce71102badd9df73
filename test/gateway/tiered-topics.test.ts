// Tests what the CLI, the HTTP API and the metrics show of tiered topics while the store works and fails.
import assert from 'node:assert/strict';
import { globSync, mkdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { TopicDetail, TopicList } from '../../src/gateway/api/topics/model.ts';
import { TopicActivityList } from '../../src/gateway/api/traffic/model.ts';
import { Broker } from '../../src/index.ts';
import { Cli } from '../harness/clients/cli.ts';
import { RecordsFixture, WAIT } from '../harness/gateway/records.ts';
import { freePort, temporaryDirectory } from '../harness/temporary.ts';
import { retryUntilPasses } from '../harness/wait.ts';

const TIERED = { 'remote.storage.enable': 'true', 'segment.bytes': '1048576', 'local.retention.bytes': '1' };
/** Each record gets a segment of its own. */
const VALUE = Buffer.alloc(600_000, 'x');
const WRITTEN_MS = Date.now() - 3_600_000;
const directory = temporaryDirectory('tiered-topics');
const store = join(directory.path, 'store');
let broker: Broker;
let fixture: RecordsFixture;
let cli: Cli;
let adminPort: number;

before(async () => {
  mkdirSync(store);
  adminPort = await freePort();
  const port = await freePort();
  broker = await Broker.start({
    port,
    settings: {
      'odradek.admin.port': adminPort,
      'odradek.remote.storage': store,
      'odradek.remote.cache.dir': join(directory.path, 'cache'),
      'rlmm.config.remote.log.metadata.topic.num.partitions': 1,
      'remote.log.manager.task.interval.ms': 100,
      'log.retention.check.interval.ms': 100,
      'remote.log.manager.fetch.quota.window.size.seconds': 3600,
      'log.initial.task.delay.ms': 0,
    },
  });
  cli = new Cli(`127.0.0.1:${port}`);
  fixture = await RecordsFixture.start(cli.bootstrap);
  await fixture.createTopic('plain', 1);
  await createTieredTopic('tiered');
});

after(async () => {
  await fixture.close();
  await broker.close();
  directory.remove();
});

test('the sizes equal those in the store, and other topics are shown as without tiering', async () => {
  const remoteBytes = globSync(`${store}/**/*.log`).reduce((sum, path) => sum + statSync(path).size, 0);
  const tiering = { localBytes: remoteBytes / 2, remoteBytes, uploadLagBytes: 0, hasProblem: false };
  assert.partialDeepStrictEqual(await cli.json(['topics', 'describe', 'tiered']), [
    { tiering, partitions: [{ earliest: 0, tiering: { ...tiering, localStartOffset: 2 } }] },
  ]);
  assert.match(
    await cli.text(['topics', 'list']),
    /^TOPIC.* LOCAL +REMOTE +UPLOAD LAG\nplain +1 +1 +- +- +-\ntiered +1 +1 +586\S* KiB +1\.1 MiB +0 B\n$/,
  );
  assert.match(await cli.text(['log-dirs', '-t', 'tiered']), /REMOTE\n +tiered .* 1\.1 MiB\n/);
  assert.doesNotMatch(await cli.text(['topics', 'list', 'plain', '--json']), /tiering/);
  const { topics } = await fixture.api.ok(TopicList, 'GET /topics');
  assert.deepEqual(
    topics.map((topic) => [topic.name, topic.isInternal, topic.tiering?.remoteBytes]),
    [
      ['__remote_log_metadata', true, undefined],
      ['plain', false, undefined],
      ['tiered', false, String(remoteBytes)],
    ],
  );
  assert.equal(await metric('remotelogsizebytes{topic="tiered"}'), remoteBytes);
});

test('kafka-get-offsets reports the boundaries of the tiers', async () => {
  const expected = { 'earliest-local': 2, 'latest-tiered': 1, 'earliest-pending-upload': 2 };
  for (const [time, offset] of Object.entries(expected))
    assert.equal(
      await cli.text(['kafka-get-offsets', '--topic', 'tiered', '--time', time]),
      `tiered:0:${offset}\n`,
    );
});

test('deleting the metadata topic is a risk', async () => {
  const { body } = await fixture.gateway.api('POST', '/topics/__remote_log_metadata/risks', {
    action: 'delete-topic',
  });
  assert.partialDeepStrictEqual(body, { risks: [{ code: 'REMOTE_METADATA_TOPIC' }] });
});

test('lag and last writes are dated without remote reads', async () => {
  await cli.text(['groups', 'reset-offsets', 'slow', '--topic', 'tiered', '--to-earliest', '--execute']);
  await retryUntilPasses(
    async () => assert.ok((await metric('backlog_seconds{consumergroup="slow",topic="tiered"}')) >= 3600),
    WAIT,
  );
  const { topics } = await fixture.api.ok(TopicActivityList, 'GET /traffic/topics');
  assert.partialDeepStrictEqual(topics, [{ name: 'tiered', lastWriteMs: WRITTEN_MS + 2 }]);
  assert.equal(await metric('remotefetchrequests_total'), 0);
});

test('a share group that starts at the end does not wait for remote records', async () => {
  const { stderr } = await cli.call(
    ['consume', 'tiered', '--share-group', 'new', '--idle-timeout', '100ms'],
    { expectCodes: [0] },
  );
  assert.match(stderr, /No records found/);
});

test('an unavailable store is reported, and never looks like the end of the data', async (t) => {
  await cli.text(['configs', 'alter', 'group', 'workers', '-c', 'share.auto.offset.reset=earliest']);
  renameSync(store, `${store}-away`);
  writeFileSync(store, '');
  t.after(() => {
    rmSync(store);
    renameSync(`${store}-away`, store);
  });
  await fixture.write('tiered', [{ value: VALUE }]);
  await retryUntilPasses(async () => {
    const { tiering } = await describeTiered();
    assert.ok(tiering?.hasProblem === true && Number(tiering.uploadLagBytes) > VALUE.length);
  }, WAIT);
  assert.match((await cli.call(['cluster', 'health'])).stdout, /cannot use the remote store for tiered:0/);
  assert.equal(await metric('failing_replicas{reason="store"}'), 1);
  await assertReadsFail('tiered', /cannot read from its disk or from remote storage/);
});

test('once the store is back, all records are read and the problem is cleared', async () => {
  for (const options of [['--share-group', 'workers', '--idle-timeout', '100ms'], [], ['--grep', 'x']])
    assert.equal(await cli.text(['consume', 'tiered', '-f', '%o ', ...options]), '0 1 2 3 ');
  await retryUntilPasses(
    async () =>
      assert.partialDeepStrictEqual((await describeTiered()).tiering, {
        uploadLagBytes: '0',
        hasProblem: false,
      }),
    WAIT,
  );
  assert.ok((await metric('remotefetchrequests_total')) > 0);
});

test('a throttled remote read, which returns neither records nor an error, is reported too', async () => {
  await cli.text([
    'configs',
    'alter',
    'broker',
    '1',
    '-c',
    'remote.log.manager.fetch.max.bytes.per.second=1',
  ]);
  await createTieredTopic('throttled');
  await assertReadsFail('throttled', /waiting for remote storage/);
});

async function createTieredTopic(topic: string): Promise<void> {
  await fixture.createTopic(topic, 1, TIERED);
  // The largest timestamp is in a remote segment.
  for (const offsetMs of [0, 2, 1])
    await fixture.write(topic, [{ value: VALUE, timestampMs: WRITTEN_MS + offsetMs }]);
  await retryUntilPasses(
    async () => assert.equal((await describeTiered(topic)).partitions[0]?.tiering?.localStartOffset, '2'),
    WAIT,
  );
}

async function assertReadsFail(topic: string, scanError: RegExp): Promise<void> {
  const timeout = /timed out waiting for remote storage/;
  const commands = [
    [`consume ${topic} --timeout 2s`, timeout],
    [`consume ${topic} --timeout 5s --group slow --from-beginning`, timeout],
    [`consume ${topic} --timeout 2s --grep x`, scanError],
    [`consume ${topic} --timeout 2s --since 2h`, /ListOffsets|list offsets/],
    [`consume ${topic} --timeout 5s --share-group workers --idle-timeout 100ms`, timeout],
    [`kafka-console-consumer --topic ${topic} --partition 0 --offset 0 --timeout-ms 2000`, timeout],
  ] as const;
  const [page, { status }] = await Promise.all([
    fixture.page(topic, 'offset=0&partition=0'),
    fixture.poll(topic, 'offset=0&partition=0'),
    ...commands.map(async ([line, expected]) => {
      const { stderr } = await cli.call(line.split(' '), { expectCodes: [1] });
      assert.match(stderr, expected);
      assert.doesNotMatch(stderr, /No records found/);
    }),
  ]);
  for (const { errors } of [page, status]) assert.match(JSON.stringify(errors), scanError);
  assert.match(await cli.text(['groups', 'list']), /^slow .*Empty/m);
}

function describeTiered(topic = 'tiered'): Promise<TopicDetail> {
  return fixture.api.ok(TopicDetail, `GET /topics/${topic}`);
}

/** Returns the value of the series that ends with `suffix`, or NaN. */
async function metric(suffix: string): Promise<number> {
  const page = await (await fetch(`http://127.0.0.1:${adminPort}/metrics`)).text();
  return Number(
    page
      .split('\n')
      .map((line) => line.split(' '))
      .find(([series]) => series?.endsWith(suffix))?.[1],
  );
}
