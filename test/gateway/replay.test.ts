import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { ShareConsumer } from '../../src/client/consumer/share/share-consumer.ts';
import { ProduceResponse } from '../../src/gateway/api/records/produce/model.ts';
import {
  ReplayEvent,
  ReplayPreview,
  ReplayReport,
  type ReplayRequestInput,
} from '../../src/gateway/api/replay/model.ts';
import { createProducerPool, MAX_PRODUCERS } from '../../src/gateway/api/records/produce/producer-pool.ts';
import { Caller } from '../../src/gateway/auth/caller.ts';
import { Broker } from '../../src/index.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { closePorts } from '../../src/embedded/node-ports.ts';
import { springHeaders, textHeaders } from '../harness/dead-letters.ts';
import { startRestricted } from '../harness/gateway/api-calls.ts';
import { jsonClient } from '../harness/gateway/in-process.ts';
import { RecordsFixture, valuesOf, WAIT } from '../harness/gateway/records.ts';
import { eventually } from '../harness/wait.ts';

const broker = await Broker.start({
  settings: {
    'offsets.topic.num.partitions': 1,
    'share.coordinator.state.topic.num.partitions': 1,
    'group.share.min.heartbeat.interval.ms': 50,
    'group.share.heartbeat.interval.ms': 50,
  },
});
const fixture = await RecordsFixture.start(broker.bootstrapServers, true);
after(async () => {
  await fixture.close();
  await broker.close();
});

const TRACE = { key: 'trace', value: Buffer.of(0xff, 0) };
const numbers = (count: number): string[] => Array.from({ length: count }, (_, i) => String(i));

function post(path: string, body: unknown): Promise<Response> {
  const headers = { 'content-type': 'application/json' };
  return fetch(`${fixture.gateway.url}api/v1/${path}`, {
    method: 'POST',
    headers,
    body: JSON.stringify(body),
  });
}

async function lastLine(path: string, request: ReplayRequestInput): Promise<unknown> {
  const response = await post(path, request);
  const text = await response.text();
  assert.equal(response.status, 200, text);
  return JSON.parse(text.trimEnd().split('\n').at(-1) ?? '');
}

const preview = async (request: ReplayRequestInput): Promise<ReplayPreview> =>
  ReplayPreview.parse(await lastLine('replays/preview', request));
const run = async (request: ReplayRequestInput): Promise<ReplayReport> =>
  ReplayReport.parse(await lastLine('replays', request));

function resume(
  request: ReplayRequestInput,
  { cursor }: Pick<ReplayReport, 'cursor'>,
): Promise<ReplayReport> {
  return run({ ...request, cursor: cursor ?? assert.fail('no cursor') });
}

async function createWith(topic: string, values: readonly string[]): Promise<void> {
  await fixture.createTopic(topic, 1);
  await fixture.write(
    topic,
    values.map((value) => ({ value })),
  );
}

async function valuesIn(topic: string): Promise<(string | undefined)[]> {
  return valuesOf(await fixture.readAll(topic, 'limit=1000'));
}

async function exportOf(topic: string, query = ''): Promise<Buffer> {
  return Buffer.from(await (await fetch(fixture.url(topic, `/export?${query}`))).arrayBuffer());
}

/** The partitions, offsets, timestamps and bytes of a topic. */
async function contentOf(topic: string): Promise<string> {
  return (await exportOf(topic)).toString().replaceAll(`"topic":"${topic}",`, '');
}

function problemsOf({ problems }: Pick<ReplayReport, 'problems'>): string[] {
  return problems.map(({ kind, startOffset, endOffset }) => `${kind} ${startOffset}-${endOffset}`);
}

test('a filtered copy into the same topic writes the committed records of its preview', async () => {
  await createWith('loop', ['{"n":1}', '{"n":2}', '{"n":3}']);
  const producer = fixture.producer({ transactionalId: 'loop' });
  await producer.begin();
  await fixture.write('loop', [{ value: '{"n":4}' }], producer);
  await producer.abort();
  await producer.begin();
  await fixture.write('loop', [{ value: '{"n":5}' }], producer);
  const request = { range: { topic: 'loop', filter: 'value.n > 1' }, to: 'loop' };
  const previewed = await preview(request);
  assert.deepEqual(previewed.destinations, [{ topic: 'loop', records: 2 }]);
  assert.deepEqual(
    [previewed.samples[0]?.value?.data, previewed.omitted[0]?.reason],
    ['{"n":2}', 'open-transaction'],
  );
  await producer.commit();
  await eventually('the commit is visible', async () => (await valuesIn('loop')).length === 4, WAIT);

  const { outcome, cursor, ranges } = await resume(request, previewed);
  assert.deepEqual([outcome, cursor], ['complete', null]);
  assert.deepEqual(ranges, [{ topic: 'loop', partition: 0, startOffset: '7', endOffset: '9', records: 2 }]);
  assert.deepEqual(
    await valuesIn('loop'),
    [1, 2, 3, 5, 2, 3].map((n) => `{"n":${n}}`),
  );
});

test('a stopped copy reports what it wrote, and resumes without gaps or duplicates', async () => {
  await createWith('long', numbers(3000));
  await fixture.createTopic('long-copy', 1);
  const request = { range: { topic: 'long', since: '1' }, to: 'long-copy' };
  const { body } = await post('replays', { ...request, recordsPerSecond: 20 });
  let streamId = '';
  let event: ReplayEvent | undefined;
  for await (const line of createInterface(Readable.from(body ?? []))) {
    event = ReplayEvent.parse(JSON.parse(line));
    if (event.type === 'started') streamId = event.streamId;
    if (event.type === 'progress' && event.records > 0) await post(`streams/${streamId}/stop`, {});
  }
  const report = ReplayReport.parse(event);
  assert.equal(report.outcome, 'canceled');
  assert.deepEqual(await valuesIn('long-copy'), numbers(report.written));
  // A relative start time has moved on by now.
  await resume({ ...request, range: { topic: 'long', since: String(Date.now()) } }, report);
  assert.equal(await contentOf('long-copy'), await contentOf('long'));
  await fixture.api.fails(/^409 .*truncated/, 'POST /replays', { ...request, cursor: `${report.cursor}0` });
  await fixture.api.fails(/^409 SOURCE_CHANGED/, 'POST /replays', {
    range: { topic: 'long-copy' },
    to: 'long',
    cursor: report.cursor,
  });
});

test('after a lost connection, the last progress event has the written offsets and a cursor', async () => {
  await createWith('dropped', ['x'.repeat(1000), ...numbers(500)]);
  await fixture.createTopic('dropped-head', 1, { 'max.message.bytes': '500' });
  await fixture.createTopic('dropped-tail', 1);
  const range = { topic: 'dropped' };
  const { body } = await post('replays', { range, to: 'dropped-head', recordsPerSecond: 20 });
  const stream = Readable.from(body ?? []);
  let last: ReplayEvent | undefined;
  for await (const line of createInterface(stream)) {
    last = ReplayEvent.parse(JSON.parse(line));
    if (last.type === 'progress' && last.records > 0) break;
  }
  stream.destroy();
  assert.ok(last?.type === 'progress');
  const { records, ranges, failed } = last;
  assert.deepEqual([failed, ranges.length, ranges[0]?.endOffset], [1, 1, String(records)]);
  await resume({ range, to: 'dropped-tail' }, last);
  assert.deepEqual((await valuesIn('dropped-head')).slice(0, records), numbers(records));
  assert.deepEqual(await valuesIn('dropped-tail'), ['x'.repeat(1000), ...numbers(500).slice(records)]);
});

test('a progress event follows every window of writes', async () => {
  await createWith('fast', numbers(9000));
  const lines = await (await post('replays', { range: { topic: 'fast' }, to: 'fast' })).text();
  let reported = 0;
  for (const line of lines.trimEnd().split('\n')) {
    const event = ReplayEvent.parse(JSON.parse(line));
    if (event.type === 'started') continue;
    const written = event.type === 'report' ? event.written : event.records;
    assert.ok(written - reported <= 2000, `${written} follows ${reported}`);
    reported = written;
  }
  assert.equal(reported, 9000);
});

test('resuming retries the failed records and not those with an unknown outcome', async () => {
  // The first is rejected before it is sent, and the second by the broker.
  const large = ['x'.repeat(1000), 'y'.repeat(432)] as const;
  await createWith('mixed', ['a', large[0], 'b', large[1], 'c']);
  await fixture.createTopic('narrow', 1, { 'max.message.bytes': '500' });
  await fixture.createTopic('wide', 1);
  const request = { range: { topic: 'mixed' }, to: 'narrow' };
  const first = await run(request);
  assert.deepEqual(
    [first.outcome, first.written, ...problemsOf(first)],
    ['failed', 3, 'failed 1-2', 'failed 3-4'],
  );
  await resume({ ...request, to: 'wide' }, await resume(request, first));
  assert.deepEqual([await valuesIn('narrow'), await valuesIn('wide')], [['a', 'b', 'c'], large]);

  broker.failNext('Produce', { topic: 'wide', disconnect: 'after' });
  broker.failNext('Produce', { topic: 'wide', error: 'TOPIC_AUTHORIZATION_FAILED' });
  const lost = await run({ range: { topic: 'mixed', endOffset: '1' }, to: 'wide' });
  assert.deepEqual([lost.outcome, lost.cursor, ...problemsOf(lost)], ['failed', null, 'unknown 0-1']);
  assert.deepEqual(await valuesIn('wide'), [...large, 'a']);
});

test('a resend keeps the bytes of the parts that are not edited', async () => {
  await fixture.createTopic('resent', 3);
  await fixture.write('resent', [
    { partition: 2, key: Buffer.of(0xfe), value: 'old', headers: [TRACE, TRACE], timestampMs: 5 },
  ]);
  const record = { topic: 'resent', partition: 2, offset: '0', value: 'new' };
  await run({ record: { ...record, headers: [{ index: 1 }, { key: 'added', value: null }] } });
  const [original, resent] = await fixture.readAll('resent', 'partition=2');
  assert.deepEqual([resent?.key, resent?.value?.data], [original?.key, 'new']);
  assert.deepEqual(resent?.headers, [original?.headers[1], { key: 'added', value: null }]);
  assert.notEqual(resent?.timestamp, '5');
  await fixture.api.fails(/^404 RECORD_NOT_FOUND/, 'POST /replays', { record: { ...record, offset: '9' } });
  await fixture.api.fails(/^400 .*no header 2/, 'POST /replays', {
    record: { ...record, headers: [{ index: 2 }] },
  });
});

test('every export format imports with the original bytes', async () => {
  await fixture.createTopic('exported', 2);
  const decimal = { type: 'bytes', logicalType: 'decimal', precision: 20, scale: 2 };
  const register = (part: string, body: object): Promise<unknown> =>
    jsonClient(fixture.gateway.registryUrl)('POST', `/subjects/exported-${part}/versions`, body);
  await register('value', { schema: JSON.stringify(['null', decimal]) });
  await register('key', {
    schemaType: 'PROTOBUF',
    schema: 'syntax = "proto3"; message A { int64 id = 1; } message B { int64 id = 2; }',
  });
  const key = { encoding: 'schema', data: '{"id":"9007199254740993"}', messageName: 'B' };
  // The bytes of 0.53 are the digit 5.
  const records = ['123456789012345678.90', '0.53', 'null'].map((data) => ({
    key,
    value: { encoding: 'schema', data, logicalTypes: true },
  }));
  await fixture.api.ok(ProduceResponse, 'POST /topics/exported/records', { records });
  const storedKey = (await broker.records('exported'))[0]?.key ?? assert.fail();
  // The schema has no field 15.
  await fixture.write('exported', [{ key: Buffer.concat([storedKey, Buffer.of(0x78, 1)]), value: null }]);
  const plain = [null, '', '=1+1', "'=1", '-5', 'a,"b"\r\n\nc ', '{"n":1.0}', 'é', Buffer.of(0xff)];
  await fixture.write(
    'exported',
    plain.map((value, i) => ({ partition: i % 2, key: value, value, headers: [TRACE] })),
  );
  for (const [i, format] of [
    'raw',
    'jsonl',
    'csv',
    'jsonl&logicalTypes=true',
    'csv&logicalTypes=true',
    'csv&keyFormat=hex',
  ].entries()) {
    const to = `imported-${i}`;
    await fixture.createTopic(to, 2);
    const report = await run({
      file: {
        base64: (await exportOf('exported', `format=${format}`)).toString('base64'),
        logicalTypes: false,
      },
      to,
    });
    assert.equal(report.written, 13);
    assert.equal(await contentOf(to), await contentOf('exported'), format);
  }
  const { warnings } = await preview({
    file: { base64: btoa('value,timestamp\n1,1767225600') },
    to: 'exported',
  });
  assert.match(JSON.stringify(warnings), /in seconds.*has a value schema/);
});

test('an edit or import rejects an ambiguous decimal, and an edit warns if it changes other bytes', async () => {
  await fixture.createTopic('prices', 1);
  await jsonClient(fixture.gateway.registryUrl)('POST', '/subjects/prices-value/versions', {
    schema: JSON.stringify({ type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 }),
  });
  const value = (data: string) => ({ encoding: 'schema', data }) as const;
  await fixture.api.ok(ProduceResponse, 'POST /topics/prices/records', {
    records: ['\x01', '\0\x01'].map((bytes) => ({ value: value(JSON.stringify(bytes)) })),
  });
  const edit = (offset: string, data: string): ReplayRequestInput => ({
    record: { topic: 'prices', partition: 0, offset, value: value(data) },
  });
  await fixture.api.fails(/^422 .*a decimal or its bytes/, 'POST /replays', edit('0', '"12"'));
  await fixture.api.fails(/^400 .*Line 1, .*a decimal or its bytes/, 'POST /replays', {
    file: { base64: btoa('{"value":"12"}'), useLatestSchema: ['value'] },
    to: 'prices',
  });
  assert.deepEqual((await preview(edit('0', '12'))).warnings, []);
  assert.match(JSON.stringify((await preview(edit('1', '12'))).warnings), /different bytes/);
});

test('an invalid file, filter or cursor writes nothing', async () => {
  await fixture.createTopic('untouched', 1);
  const file = (line: string): object => ({ file: { base64: btoa(`{"value":"a"}\n${line}`) } });
  for (const [source, error] of [
    [file('{"value":oops}'), /^400 INVALID_FILE: Line 2, column 10: /],
    [file('{"valueSchemaId":999,"value":1}'), /^400 INVALID_FILE: Line 2, column 22: /],
    [file('{"value":"b","partition":1}'), /^400 INVALID_FILE: Line 2, .*no partition 1/],
    [file(`{"value":"b","timestampMs":${Date.now() * 1000}}`), /^400 INVALID_FILE: Line 2, .*after.max.ms/],
    [{ ...file(''), cursor: 'file-0,0:1-2' }, /^409 SOURCE_CHANGED/],
    [{ range: { topic: 'untouched', filter: 'value ==' } }, /^400 INVALID_FILTER/],
    [{ range: { topic: 'untouched', fliter: 'false' } }, /^400 INVALID_REQUEST/],
    [{}, /^400 .*exactly one/],
  ] as const)
    await fixture.api.fails(error, 'POST /replays', { ...source, to: 'untouched' });
  assert.deepEqual(await valuesIn('untouched'), []);
});

test('dead letters return to their source partition without their dead-letter headers', async () => {
  await fixture.createTopic('jobs', 3);
  await fixture.createTopic('dlq', 1);
  await fixture.write(
    'jobs',
    ['referenced', 'copied'].map((value) => ({ partition: 2, value, headers: [TRACE] })),
  );
  const source = { topic: 'jobs', partition: 2 };
  const share = (offset: number): ReturnType<typeof textHeaders> =>
    textHeaders('__dlq.errors.', { ...source, offset, group: 'workers' });
  await fixture.write('dlq', [
    { value: null, headers: share(0) },
    { value: 'copied', headers: share(1) },
    { value: 'only the copy', headers: share(100) },
    {
      value: 'connect',
      headers: [TRACE, ...textHeaders('__connect.errors.', { ...source, stage: 'TASK_PUT' })],
    },
    {
      value: 'spring',
      headers: [
        TRACE,
        ...springHeaders('kafka_dlt-', 'jobs', 2, 7),
        ...springHeaders('kafka_dlt-', 'jobs-retry-1000', 0, 1),
      ],
    },
    {
      value: 'retried',
      headers: [...springHeaders('kafka_', 'jobs', 2, 7), ...textHeaders('retry_topic-', { attempts: 4 })],
    },
    { value: null, headers: share(101) },
    { value: null, headers: share(0), timestampMs: 1 },
    { value: 'no source' },
    { value: 'internal', headers: textHeaders('__connect.errors.', { topic: '_schemas' }) },
    { value: 'late', headers: textHeaders('__streams.errors.', { topic: 'created-later' }) },
  ]);
  const request = { deadLetters: { topic: 'dlq' } };
  const previewed = await preview(request);
  assert.match(JSON.stringify(previewed.warnings), /no topic ID.*without headers.*same source offset/);
  const report = await resume(request, previewed);
  assert.deepEqual(problemsOf(report), [
    'failed 10-11',
    'skipped 6-7',
    'skipped 7-8',
    'skipped 8-9',
    'skipped 9-10',
  ]);
  assert.deepEqual([report.written, report.problems], [previewed.records, previewed.problems]);
  assert.deepEqual(report.warnings, previewed.warnings);
  await fixture.createTopic('created-later', 1);
  await resume(request, report);
  assert.deepEqual(await valuesIn('created-later'), ['late']);
  assert.deepEqual(
    (await fixture.readAll('jobs', 'partition=2&offset=2')).map(({ value, headers }) =>
      [value?.data, ...headers.map(({ key }) => key)].join(),
    ),
    ['referenced,trace', 'copied,trace', 'only the copy', 'connect,trace', 'spring,trace', 'retried'],
  );
});

test('a dead letter that names unrelated source topics needs a destination', async () => {
  for (const topic of ['carts', 'payments', 'payments-dlt']) await fixture.createTopic(topic, 3);
  const forwarded = springHeaders('kafka_dlt-', 'carts', 1, 7);
  await fixture.write(
    'payments-dlt',
    [
      [...forwarded, ...springHeaders('kafka_dlt-', 'payments', 2, 0)],
      [...forwarded, ...textHeaders('__connect.errors.', { topic: 'payments', partition: 2 })],
      [...springHeaders('kafka_dlt-', 'payments', 0, 3), ...springHeaders('kafka_dlt-', 'payments', 2, 4)],
      // Without `appendOriginalHeaders`, Spring leaves forwarded headers as they are.
      forwarded,
    ].map((headers, i) => ({ partition: 0, value: String(i), headers })),
  );
  const deadLetters = { topic: 'payments-dlt' };
  const previewed = await preview({ deadLetters });
  assert.deepEqual(problemsOf(previewed), ['skipped 0-2', 'skipped 3-4']);
  assert.match(JSON.stringify(previewed.problems), /name carts, but .* named after payments/);
  await run({ deadLetters: { ...deadLetters, endOffset: '3' }, to: 'payments' });
  assert.deepEqual(valuesOf(await fixture.readAll('payments', 'partition=2')), numbers(3));

  // A share group failed on a record that was a dead letter already.
  await fixture.createTopic('second-dlq', 1);
  const headers = textHeaders('__dlq.errors.', { topic: 'payments-dlt', partition: 0, offset: 3 });
  await fixture.write('second-dlq', [{ value: null, headers }]);
  const { samples } = await preview({ deadLetters: { topic: 'second-dlq' } });
  assert.equal(samples[0]?.headers.length, forwarded.length);
});

test('a Spring header in a shared dead-letter topic is checked against the record that it names', async () => {
  await createWith('upstream', ['order']);
  await fixture.createTopic('failures', 1);
  const headers = springHeaders('kafka_', 'upstream', 0, 0);
  await fixture.write('failures', [
    { value: 'invoice', headers },
    { value: 'order', headers },
  ]);
  const report = await run({ deadLetters: { topic: 'failures' } });
  assert.deepEqual(await valuesIn('upstream'), ['order', 'order']);
  assert.deepEqual(problemsOf(report), ['skipped 0-1']);
  assert.match(JSON.stringify(report.warnings), /Check that upstream is the source/);
  await fixture.createTopic('upstream.DLT', 1);
  await fixture.write('upstream.DLT', [
    { value: 'invoice', headers },
    { value: 'order', headers },
  ]);
  const { warnings } = await preview({ deadLetters: { topic: 'upstream.DLT' } });
  assert.match(JSON.stringify(warnings[0]), /original in upstream differs.*"records":1/);
});

test("a share group's dead letter without a copy is not restored from a recreated topic", async (t) => {
  await createWith('queue', ['rejected']);
  await fixture.createTopic('dlq.queue', 1, { 'errors.deadletterqueue.group.enable': 'true' });
  const configs = { 'errors.deadletterqueue.topic.name': 'dlq.queue', 'share.auto.offset.reset': 'earliest' };
  await alterConfigs(
    fixture.admin,
    [{ type: ResourceType.GROUP, name: 'workers' }],
    Object.entries(configs).map(([name, value]) => ({ name, value, operation: ConfigOperation.SET })),
  );
  const ports = createPorts();
  t.after(() => closePorts(ports));
  const bootstrap = [broker.bootstrapServers];
  const consumer = new ShareConsumer(ports, { bootstrap, groupId: 'workers', topics: ['queue'] });
  for (const record of await consumer.poll(WAIT.timeoutMs)) consumer.acknowledge(record, 'reject');
  await consumer.close();
  await eventually('the dead letter arrives', async () => (await valuesIn('dlq.queue')).length > 0, WAIT);
  const request = { deadLetters: { topic: 'dlq.queue' } };
  const { samples, warnings } = await preview(request);
  assert.deepEqual([samples[0]?.value?.data, warnings], ['rejected', []]);

  await fixture.admin.deleteTopics(['queue']);
  await fixture.createTopic('queue', 1);
  await broker.produce('queue', 'unrelated');
  const { problems } = await run(request);
  assert.deepEqual(await valuesIn('queue'), ['unrelated']);
  assert.match(JSON.stringify(problems), /queue was recreated/);
});

test('a preview requires Read on the source and Write on the destination, and nothing else', async (t) => {
  const { api } = await startRestricted(
    t,
    ['in', 'out'],
    [
      ['topic', 'in', 'read'],
      ['topic', 'out', 'write'],
    ],
  );
  await api.fails(/^403 .*write to topic in/, 'POST /replays/preview', { range: { topic: 'in' }, to: 'in' });
  await api.fails(/^403 .*read topic out/, 'POST /replays/preview', { range: { topic: 'out' }, to: 'out' });
  await api.fails(/^404 RECORD_NOT_FOUND/, 'POST /replays/preview', {
    record: { topic: 'in', partition: 0, offset: '0' },
    to: 'out',
  });
});

test('a produce request splits its batches to fit max.message.bytes', async () => {
  await fixture.createTopic('small-batches', 1, { 'max.message.bytes': '300' });
  await fixture.api.ok(ProduceResponse, 'POST /topics/small-batches/records', {
    records: numbers(200).map((value) => ({ value })),
  });
  assert.deepEqual(await valuesIn('small-batches'), numbers(200));
});

test('a transaction whose batches are split commits each record once', async () => {
  await fixture.createTopic('split-transactions', 1, { 'max.message.bytes': '300' });
  const producer = fixture.producer({ transactionalId: 'split' });
  for (const end of ['abort', 'commit'] as const) {
    await producer.begin();
    await Promise.all(numbers(100).map((value) => producer.send({ topic: 'split-transactions', value })));
    await producer[end]();
  }
  await eventually(
    'the commit is visible',
    async () => (await valuesIn('split-transactions')).length > 0,
    WAIT,
  );
  assert.deepEqual(await valuesIn('split-transactions'), numbers(100));
});

test('a produce request that is queued or being retried is dropped when its client disconnects', async (t) => {
  await fixture.createTopic('abandoned', 1);
  const ports = createPorts();
  const caller = new Caller(null, ports, { bootstrap: [broker.bootstrapServers], retryBackoffMs: 60_000 });
  t.after(async () => {
    caller.close();
    await closePorts(ports);
  });
  const topic = (await caller.admin.describeTopics(['abandoned']))[0] ?? assert.fail();
  const fault = broker.failNext('Produce', {
    topic: 'abandoned',
    error: 'NOT_ENOUGH_REPLICAS',
    times: MAX_PRODUCERS,
  });
  const client = new AbortController();
  const send = (value: string, signal: AbortSignal): Promise<void> =>
    caller
      .shared(createProducerPool)
      .withProducer({ topic, compression: 0, sizeBytes: 1, signal }, async (producer) => {
        await producer.send({ topic: 'abandoned', value });
        return true;
      });
  const abandoned = numbers(MAX_PRODUCERS + 1).map((value) =>
    assert.rejects(send(value, client.signal), { code: 'CLOSED' }),
  );
  const kept = send('kept', t.signal);
  await eventually('every producer is busy', () => fault.struck === MAX_PRODUCERS, WAIT);
  client.abort();
  await Promise.all([...abandoned, kept]);
  assert.deepEqual(await valuesIn('abandoned'), ['kept']);
});
