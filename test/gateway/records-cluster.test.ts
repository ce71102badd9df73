import assert from 'node:assert/strict';
import { after, before, test, type TestContext } from 'node:test';
import { z } from 'zod';
import { REPLAY_TOPIC } from '../../src/base/replay-topic.ts';
import { type AclBinding, AclPattern, createAcls, deleteAcls } from '../../src/client/admin/acls.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { Empty } from '../../src/gateway/api/common.ts';
import { SkipPreview } from '../../src/gateway/api/groups/model.ts';
import { ProduceResponse } from '../../src/gateway/api/records/produce/model.ts';
import { ReplayReport } from '../../src/gateway/api/replay/model.ts';
import { Broker, type Cluster } from '../../src/index.ts';
import { operationByName } from '../../src/security/acl/acl-names.ts';
import { RangeScan } from '../../src/topic-data/scan/range-scan.ts';
import { planScan, type ScanQuery } from '../../src/topic-data/scan/read-plan.ts';
import { ApiCalls } from '../harness/gateway/api-calls.ts';
import { GroupMembers } from '../harness/gateway/group-members.ts';
import { basicAuth, startTestGateway } from '../harness/gateway/in-process.ts';
import { idOf, RecordsFixture, TailClient, valuesOf, WAIT } from '../harness/gateway/records.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { eventually } from '../harness/wait.ts';

let cluster: Cluster;
let fixture: RecordsFixture;

before(async () => {
  cluster = await Broker.startCluster({
    nodes: 3,
    settings: { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 },
  });
  fixture = await RecordsFixture.start(cluster.bootstrapServers);
});

after(async () => {
  await fixture.close();
  await cluster.close();
});

const inEachPartition = (value: string): { partition: number; value: string }[] =>
  [0, 1, 2].map((partition) => ({ partition, value }));

/** Reads `count` records. The returned function reads the rest, and returns their number and the errors. */
async function pauseScan(
  t: TestContext,
  topic: string,
  query: ScanQuery,
  count: number,
): Promise<() => Promise<(number | string)[]>> {
  const reader = await fixture.openReader(t, topic);
  const scan = new RangeScan(reader, await planScan(reader, query), null, { maxRecords: 1 });
  const records = scan.records();
  for (let read = 0; read < count;) if ((await records.next()).value !== null) read++;
  return async () => {
    let rest = 0;
    for await (const record of records) if (record !== null) rest++;
    return [rest, ...Array.from(scan.errors.values(), ({ reason }) => reason)];
  };
}

test('a tail starts at the end, filters, finds new partitions and resumes from its last event', async () => {
  await fixture.createTopic('live', 3);
  await fixture.write('live', inEachPartition('wanted but old'));
  const url = fixture.url('live', '/tail?q=wanted');
  let lastEventId: string;
  {
    await using tail = await TailClient.open(url);
    await fixture.write('live', [...inEachPartition('other'), ...inEachPartition('wanted')]);
    await tail.untilCount(3);
    await fixture.admin.createPartitions(['live'], 4);
    await tail.until('it has 4 partitions', (event) => event.type === 'status' && event.partitions === 4);
    await fixture.write('live', [{ partition: 3, value: 'wanted' }], fixture.producer());
    await tail.untilCount(4);
    assert.deepEqual(tail.records.map(idOf).sort(), ['0@2', '1@2', '2@2', '3@0']);
    lastEventId = tail.lastEventId;
  }
  const missed = await fixture.write('live', inEachPartition('wanted while away'));
  await using resumed = await TailClient.open(url, { 'last-event-id': lastEventId });
  await resumed.untilCount(3);
  assert.deepEqual(resumed.records.map(idOf).sort(), missed);

  await fixture.admin.deleteTopics(['live']);
  const end = await resumed.until('it ends', ({ type }) => type === 'end');
  assert.equal(end.type === 'end' && end.error.code, 'UNKNOWN_TOPIC_OR_PARTITION');
});

test('a tail does not fetch ahead of a client that is not reading', async () => {
  await fixture.createTopic('slow', 1);
  const count = 3000;
  await fixture.write('slow', Array(count).fill({ value: 's'.repeat(16_000) }));
  await using stalled = await TailClient.open(fixture.url('slow', '/tail?from=beginning'));
  await using fast = await TailClient.open(fixture.url('slow', '/tail?from=beginning'));
  await fast.untilCount(count);
  assert.ok(fast.records.every(({ offset }, i) => offset === String(i)));
  // Records that the stalled tail had buffered would still be delivered after their deletion.
  await fixture.admin.deleteRecords([{ topic: 'slow', partition: 0, offset: count - 1 }]);
  await stalled.until('it reaches the end', () => stalled.records.at(-1)?.offset === String(count - 1));
  assert.ok(stalled.records.length < count / 2);
});

test('searches beyond the limit get a 429 until a client disconnects', async () => {
  await fixture.createTopic('busy', 1);
  await fixture.write('busy', Array(2000).fill({ value: 'b'.repeat(16_000) }));
  const url = fixture.url('busy', '/search?q=b&limit=10000');
  const unread = await Promise.all(Array.from({ length: 8 }, () => fetch(url)));
  await fixture.api.fails(/^429 /, 'GET /topics/busy/records/search?q=none');
  assert.equal((await fixture.page('busy', 'limit=1')).records.length, 1);
  for (const response of unread) await response.body?.cancel();
  const isAdmitted = async (): Promise<boolean> =>
    (await fixture.gateway.api('GET', '/topics/busy/records/search?q=b&limit=1')).status === 200;
  await eventually('the searches are cancelled', isAdmitted, WAIT);
});

test('reads continue after a leader change, and report an offline partition until it returns', async (t) => {
  await fixture.createTopic('replicated', 3, {}, 3);
  await fixture.createTopic('single', 3);
  await fixture.write('replicated', inEachPartition('before'));
  await fixture.write('single', inEachPartition('only'));
  const firstPage = await fixture.page('replicated', 'limit=2');
  await using tail = await TailClient.open(fixture.url('replicated', '/tail'));
  await using singleTail = await TailClient.open(fixture.url('single', '/tail'));
  const finishScan = await pauseScan(t, 'replicated', { order: 'newest-first' }, 0);
  const [single] = await fixture.admin.describeTopics(['single']);
  const node = cluster.nodes.find(({ nodeId }) => nodeId === single?.partitions[1]?.leader) ?? assert.fail();
  await node.stop();
  assert.deepEqual(await finishScan(), [3]);

  const body = { records: inEachPartition('after') };
  assert.equal((await fixture.api.ok(ProduceResponse, 'POST /topics/replicated/records', body)).failed, 0);
  await tail.untilCount(3);
  assert.deepEqual(tail.records.map(idOf).sort(), ['0@1', '1@1', '2@1']);
  const pages = await fixture.pages('replicated', firstPage, 'next');
  const ids = pages.flatMap(({ records }) => records.map(idOf));
  assert.deepEqual(ids.sort(), ['0@0', '0@1', '1@0', '1@1', '2@0', '2@1']);
  assert.deepEqual(
    pages.flatMap(({ omitted }) => omitted),
    [],
  );

  const partial = await fixture.page('single', 'from=end');
  assert.deepEqual(partial.records.map(idOf).sort(), ['0@0', '2@0']);
  assert.deepEqual(
    partial.errors.map(({ partition }) => partition),
    [1],
  );
  await singleTail.until(
    'it reports the partition',
    (event) => event.type === 'status' && event.errors.length === 1,
  );
  await node.start();
  await fixture.write('single', [{ partition: 1, value: 'back' }]);
  await singleTail.untilCount(1);
  assert.deepEqual(valuesOf(singleTail.records), ['back']);
  assert.deepEqual(valuesOf((await fixture.page('single', `cursor=${partial.next}`)).records), [
    'back',
    'only',
  ]);
});

test('a copy writes each record once while its leaders, including that of its position, and its coordinator change', async () => {
  for (const topic of ['moving', 'moved']) await fixture.createTopic(topic, 3, {}, 3);
  const records = Array.from({ length: 900 }, (_, i) => ({ partition: i % 3, value: String(i) }));
  await fixture.write('moving', records);
  const copy = async (options = {}): Promise<ReplayReport> => {
    const request = { range: { topic: 'moving' }, to: 'moved', ...options };
    const lines = await fixture.api.ok(z.string(), 'POST /replays', request);
    return ReplayReport.parse(JSON.parse(lines.trimEnd().split('\n').at(-1) ?? ''));
  };
  // Each node leads a partition of both topics. It is killed while a request to it is on the way.
  for (const [api, topic, filter] of [
    ['EndTxn', '__transaction_state', {}],
    ['Produce', REPLAY_TOPIC, { topic: REPLAY_TOPIC }],
  ] as const) {
    cluster.failNext(api, { ...filter, includeInternal: true, delayMs: 1 });
    const held = cluster.failNext(api, { ...filter, includeInternal: true, delayMs: 500 });
    const report = copy({ recordsPerSecond: 600, again: true });
    await eventually(`a ${api} request is held`, () => held.struck > 0, WAIT);
    const leader = (await fixture.admin.describeTopics([topic]))[0]?.partitions[0]?.leader;
    const node = cluster.nodes.find(({ nodeId }) => nodeId === leader) ?? assert.fail();
    await node.kill();
    assert.partialDeepStrictEqual(await report, { outcome: 'complete', written: 900 });
    await node.start();
    await eventually(
      'the node is in sync again',
      async () =>
        (await fixture.admin.describeTopics([topic, REPLAY_TOPIC, 'moved'])).every(({ partitions }) =>
          partitions.every(({ isr }) => isr.length === 3),
        ),
      WAIT,
    );
  }
  assert.partialDeepStrictEqual(await copy(), { written: 0, writtenEarlier: 900 });
  assert.deepEqual(
    (await cluster.records('moved')).map(({ partition, value }) => ({ partition, value: String(value) })),
    [...records, ...records].sort((a, b) => a.partition - b.partition),
  );
});

/** Returns a check to run after offset 1 was truncated and offset 0 was kept. */
async function previewReplaysAndSkips(topic: string) {
  const preview = async (source: object): Promise<object> => {
    const request = { ...source, to: topic };
    const { body } = await fixture.gateway.api('POST', '/replays/preview', request);
    return { ...request, cursor: /"cursor":"(.+?)"/.exec(body)?.[1] };
  };
  const previewsUpTo = async (offset: number): Promise<object[]> => [
    await preview({ range: { topic, endOffset: String(offset + 1) } }),
    await preview({ record: { topic, partition: 0, offset: String(offset) } }),
  ];
  const [keptReplays, lostReplays] = [await previewsUpTo(0), await previewsUpTo(1)];
  const previewSkip = async (groupId: string): Promise<object> => {
    const request = `POST /group/skip/preview?groupId=${groupId}`;
    return { skip: (await fixture.api.ok(SkipPreview, request, { topic, partition: 0 })).skip };
  };
  const [keptSkip, lostSkip] = [await previewSkip('kept'), await previewSkip('lost')];
  return async () => {
    for (const replay of lostReplays)
      await fixture.api.fails(/^409 SOURCE_CHANGED.*truncated to offset 1/, 'POST /replays', replay);
    for (const replay of keptReplays)
      assert.match(
        (await fixture.gateway.api('POST', '/replays/preview', replay)).body,
        /"preview","records":1,/,
      );
    await fixture.api.fails(/^409 RECORD_CHANGED/, 'POST /group/skip?groupId=lost', lostSkip);
    await fixture.api.ok(Empty, 'POST /group/skip?groupId=kept', keptSkip);
  };
}

async function checkDeadLetters(topic: string) {
  await fixture.createTopic('truncated-dlq', 1);
  const letters = [0, 1].map((offset) => ({
    value: null,
    headers: Object.entries({ topic, partition: 0, offset, 'leader.epoch': 0 }).map(([name, value]) => ({
      key: `__dlq.errors.${name}`,
      value: Buffer.from(String(value)),
    })),
  }));
  await fixture.write('truncated-dlq', letters, fixture.producer());
  const deadLetters = { topic: 'truncated-dlq' };
  assert.match(
    (await fixture.gateway.api('POST', '/replays/preview', { deadLetters, to: topic })).body,
    /"preview","records":1,.*was truncated, and another record has its offset/,
  );
}

test('a truncation fails running scans, and cursors report it and read the replacing records', async (t) => {
  const topic = 'truncated';
  await fixture.createTopic(topic, 1, { 'min.insync.replicas': '1' }, 2);
  const describe = async () =>
    (await fixture.admin.describeTopics([topic]))[0]?.partitions[0] ?? assert.fail();
  const [first, second] = (await describe()).replicas.map((id) =>
    cluster.nodes.find(({ nodeId }) => nodeId === id),
  );
  assert.ok(first !== undefined && second !== undefined);
  await fixture.write(topic, [{ value: 'kept' }]);
  const groups = new GroupMembers(cluster.bootstrapServers);
  t.after(() => groups.close());
  await groups.commit('kept', topic, [0]);
  await groups.commit('lost', topic, [1]);
  await second.stop();
  await fixture.write(topic, [{ value: 'lost' }, { value: 'lost' }]);
  const { cursor } = await fixture.poll(topic, '');
  const { next } = await fixture.page(topic);
  const { previous } = await fixture.page(topic, 'direction=backward');
  const forward = (await fixture.search(topic, 'limit=2')).end.cursor;
  const backward = (await fixture.search(topic, 'limit=1&order=newest-first')).end.cursor;
  const scans = [await pauseScan(t, topic, {}, 2), await pauseScan(t, topic, { order: 'newest-first' }, 1)];
  const checkPreviews = await previewReplaysAndSkips(topic);
  await first.kill();
  await second.start();
  const isElected = async (): Promise<boolean> => {
    await electLeaders(fixture.admin, 'unclean', [{ topic, partition: 0 }]);
    return (await describe()).leader === second.nodeId;
  };
  await eventually('the stale replica is the leader', isElected, WAIT);
  await fixture.write(
    topic,
    ['a', 'b', 'c'].map((value) => ({ value })),
    fixture.producer(),
  );
  const { records, status } = await fixture.poll(topic, `cursor=${cursor}`);
  assert.deepEqual(valuesOf(records), ['a', 'b', 'c']);
  assert.deepEqual(
    status.omitted.map(({ reason, offset, count }) => [reason, offset, count]),
    [['truncated', '1', 2]],
  );
  await checkPreviews();
  await checkDeadLetters(topic);
  for (const finish of scans) assert.deepEqual(await finish(), [0, 'LOG_TRUNCATED']);
  for (const [from, expected] of [
    [forward, 'a,b,c'],
    [backward, 'kept'],
  ]) {
    const { matches, end } = await fixture.search(topic, `cursor=${from}`);
    assert.deepEqual([valuesOf(matches).join(), end.omitted[0]?.reason], [expected, 'truncated']);
  }
  const page = await fixture.page(topic, `cursor=${next}`);
  assert.deepEqual([page.records, page.omitted], [records, status.omitted]);
  assert.deepEqual((await fixture.page(topic, `cursor=${page.next}`)).omitted, []);
  const newer = await fixture.page(topic, `cursor=${previous}`);
  assert.deepEqual([valuesOf(newer.records), newer.omitted], [['c', 'b', 'a'], status.omitted]);
  await first.start();
});

test('reading requires READ even on an empty topic, and revoking it ends a tail', async () => {
  const [plainPort, saslPort] = await reservePorts(2);
  await using _broker = await Broker.start({
    topics: ['guarded', 'writable'],
    settings: {
      listeners: `PLAINTEXT://127.0.0.1:${plainPort},SASL_PLAINTEXT://127.0.0.1:${saslPort}`,
      'sasl.enabled.mechanisms': 'PLAIN',
      'listener.name.sasl_plaintext.plain.sasl.jaas.config':
        'org.apache.kafka.common.security.plain.PlainLoginModule required user_reader="secret";',
      'authorizer.class.name': 'org.apache.kafka.metadata.authorizer.StandardAuthorizer',
      'super.users': 'User:ANONYMOUS',
    },
  });
  const superUser = await RecordsFixture.start(`127.0.0.1:${plainPort}`);
  const properties = { 'security.protocol': 'SASL_PLAINTEXT', 'sasl.mechanism': 'PLAIN' };
  const gateway = await startTestGateway({ bootstrap: `127.0.0.1:${saslPort}`, properties });
  const credentials = basicAuth('reader', 'secret');
  const api = new ApiCalls(gateway, credentials);
  try {
    const denied = /^403 TOPIC_AUTHORIZATION_FAILED/;
    await api.fails(denied, 'GET /topics/guarded/records');
    await createAcls(superUser.admin, [allow('guarded', 'describe'), allow('writable', 'write')]);
    const body = { records: [{ value: 'v' }] };
    await api.fails(denied, 'POST /topics/guarded/records', body);
    assert.equal((await api.ok(ProduceResponse, 'POST /topics/writable/records', body)).failed, 0);
    for (const topic of ['guarded', 'writable'])
      for (const route of ['', '/tail', '/search?q=v', '/export', '/latest?key=k', '/0/0', '/0/0/raw'])
        await api.fails(denied, `GET /topics/${topic}/records${route}`);

    await createAcls(superUser.admin, [allow('guarded', 'read')]);
    await using tail = await TailClient.open(`${gateway.url}api/v1/topics/guarded/records/tail`, credentials);
    await superUser.write('guarded', [{ value: 'allowed' }]);
    await tail.untilCount(1);
    await deleteAcls(superUser.admin, allow('guarded', 'read'));
    const end = await tail.until('it ends', ({ type }) => type === 'end');
    assert.equal(end.type === 'end' && end.error.code, 'TOPIC_AUTHORIZATION_FAILED');
  } finally {
    await gateway.close();
    await superUser.close();
  }
});

function allow(topic: string, operation: string): AclBinding {
  return {
    resourceType: 2,
    resourceName: topic,
    patternType: AclPattern.LITERAL,
    principal: 'User:reader',
    host: '*',
    operation: operationByName(operation) ?? assert.fail(operation),
    permission: 'allow',
  };
}
