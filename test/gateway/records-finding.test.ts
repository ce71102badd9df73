import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import * as fc from 'fast-check';
import { partitionForKey } from '../../src/client/producer/partitioner.ts';
import { ExportEvent, LatestRecord, type Omission } from '../../src/gateway/api/records/model.ts';
import { MAX_PAGE_RESPONSE_BYTES } from '../../src/gateway/api/records/page.ts';
import { ProduceResponse } from '../../src/gateway/api/records/produce/model.ts';
import { Broker } from '../../src/index.ts';
import { MAX_QUEUED_BYTES } from '../../src/topic-data/scan/partition-scan.ts';
import { RangeScan, SHORT_READ_QUEUED_BYTES } from '../../src/topic-data/scan/range-scan.ts';
import { planScan } from '../../src/topic-data/scan/read-plan.ts';
import { jsonClient, startTestGateway } from '../harness/gateway/in-process.ts';
import { idOf, RecordsFixture, valuesOf, WAIT } from '../harness/gateway/records.ts';
import { IS_FULL } from '../harness/rounds.ts';
import { reservePorts } from '../harness/system/port-reservation.ts';
import { eventually } from '../harness/wait.ts';

const broker = await Broker.start({ settings: { 'transaction.state.log.num.partitions': 1 } });
const fixture = await RecordsFixture.start(broker.bootstrapServers, true);
const { api } = fixture;

after(async () => {
  await fixture.close();
  await broker.close();
});

const filter = (expression: string): string => `filter=${encodeURIComponent(expression)}`;
const iso = (timeMs: number): string => new Date(timeMs).toISOString();
const counts = (omitted: readonly Omission[]): string =>
  omitted.map(({ reason, count }) => `${count} ${reason}`).join();
const latest = (topic: string, key: string): Promise<LatestRecord> =>
  api.ok(LatestRecord, `GET /topics/${topic}/records/latest?key=${encodeURIComponent(key)}`);
const exported = async (topic: string, query: string): Promise<string> =>
  await (await fetch(fixture.url(topic, `/export?${query}`))).text();

async function register(subject: string, schemaType: string, schema: string): Promise<void> {
  const response = await jsonClient(fixture.gateway.registryUrl)('POST', `/subjects/${subject}/versions`, {
    schemaType,
    schema,
  });
  assert.equal(response.status, 200);
}

async function produceWithSchema(
  topic: string,
  part: 'key' | 'value',
  texts: readonly string[],
): Promise<void> {
  const records = texts.map((data) => ({
    value: 'v',
    [part]: { encoding: 'schema', data, logicalTypes: true },
  }));
  await api.ok(ProduceResponse, `POST /topics/${topic}/records`, { records });
}

async function createAvroTopic(topic: string): Promise<void> {
  await fixture.createTopic(topic, 1);
  const fields = [
    { name: 'amount', type: { type: 'bytes', logicalType: 'decimal', precision: 30, scale: 2 } },
    { name: 'note', type: ['null', 'string'] },
  ];
  await register(`${topic}-value`, 'AVRO', JSON.stringify({ type: 'record', name: 'Order', fields }));
  await produceWithSchema(topic, 'value', [
    '{"amount":99.90,"note":null}',
    '{"amount":100000000000000000.01,"note":"=1+1"}',
  ]);
}

/** Follows the cursors to the end. */
async function searchAll(topic: string, query: string): Promise<(string | undefined)[]> {
  const values = [];
  for (let cursor: string | null = ''; cursor !== null;) {
    const { matches, end } = await fixture.search(topic, cursor === '' ? query : `${query}&cursor=${cursor}`);
    assert.equal(end.error, null);
    values.push(...valuesOf(matches));
    cursor = end.cursor;
  }
  return values;
}

test('pages, searches and exports place late records where they were appended, in both directions', async () => {
  await fixture.createTopic('late', 3);
  const records: { partition: number; timestampMs: number; value: string }[] = [];
  for (let i = 0; i < 300; i++) {
    records.push({ partition: i % 3, timestampMs: 1e9 + 10_000 * i, value: `${i}` });
    // The longer run exceeds a backward window.
    for (let late = { 150: 200, 299: 1 }[i] ?? 0; late > 0; late--)
      records.push({ partition: i % 3, timestampMs: late, value: `late ${i}.${late}` });
  }
  await fixture.write('late', records, fixture.producer({ batchBytes: 300 }));
  const all = records.map(({ value }) => value);
  assert.deepEqual(valuesOf(await fixture.readAll('late', 'limit=70')), all);
  assert.deepEqual(valuesOf(await fixture.readAll('late', 'from=end&limit=70')), all.toReversed());
  assert.deepEqual(
    await searchAll('late', 'q=9&limit=40'),
    all.filter((value) => value.includes('9')),
  );
  assert.deepEqual(await searchAll('late', 'order=newest-first&limit=170'), all.toReversed());
  assert.deepEqual(await searchAll('late', 'maxScanBytes=2500&limit=1000'), all);
  const column = async (order: string): Promise<string[]> =>
    (await exported('late', `format=csv&field=value&order=${order}`))
      .replaceAll('"', '')
      .split('\r\n')
      .slice(1, -1);
  assert.deepEqual(await column('oldest-first'), all);
  assert.deepEqual(
    await column('by-partition'),
    records.toSorted((a, b) => a.partition - b.partition).map(({ value }) => value),
  );

  const range = `since=${iso(1e9 + 1_490_000)}&until=${iso(1e9 + 1_520_000)}&limit=2`;
  assert.deepEqual(await searchAll('late', range), ['149', '150', '151']);
  assert.deepEqual(await searchAll('late', `${range}&order=newest-first`), ['151', '150', '149']);
  assert.deepEqual(await searchAll('late', `until=${iso(2)}`), ['late 150.1', 'late 299.1']);
});

test('the time of a transaction marker does not affect the newest-first order', async () => {
  await fixture.createTopic('event-time', 2);
  const producer = fixture.producer({ transactionalId: 'event-time' });
  const records = Array.from({ length: 300 }, (_, i) => ({
    partition: i % 2,
    timestampMs: 10_000 * i,
    value: `${i}`,
  }));
  for (const transaction of [0, 20, 60, 100, 140].map((at, i, all) => records.slice(at, all[i + 1]))) {
    await producer.begin();
    await fixture.write('event-time', transaction, producer);
    await producer.commit();
  }
  assert.deepEqual(
    await searchAll('event-time', 'order=newest-first&limit=200&isolation=read_uncommitted'),
    records.map(({ value }) => value).reverse(),
  );
});

test('late, future and aborted records never hide a record or change the latest for a key', async () => {
  const futureMs = Date.now() + 3_000_000;
  const record = fc.record({
    partition: fc.nat(2),
    key: fc.constantFrom('a', 'b', 'c'),
    timestampMs: fc.oneof(
      { weight: 30, arbitrary: fc.nat(1e6) },
      fc.nat(1e4).map((ms) => futureMs + ms),
    ),
  });
  const transaction = fc.tuple(fc.array(record, { minLength: 20, maxLength: 90, size: 'max' }), fc.nat(3));
  const producer = fixture.producer({ transactionalId: 'disorder', batchBytes: 200 });
  for (let seed = 0; seed < (IS_FULL ? 30 : 1); seed++) {
    const topic = `disorder-${seed}`;
    await fixture.createTopic(topic, 3, { 'index.interval.bytes': '100' });
    const written = [];
    const transactions = await fc.sample(fc.noBias(transaction), { seed, numRuns: 8 });
    for (const [i, [drafts, outcome]] of transactions.entries()) {
      // Event time advances, but stays far behind the time of the markers.
      const records = drafts.map((r, j) => ({
        ...r,
        timestampMs: r.timestampMs + i * 5e4,
        value: `${r.partition}/${i}/${j}`,
      }));
      await producer.begin();
      await fixture.write(topic, records, producer);
      await (outcome === 0 ? producer.abort() : producer.commit());
      if (outcome !== 0) written.push(...records);
    }
    await eventually(
      'the markers are written',
      async () => (await fixture.page(topic, 'limit=1')).omitted.length === 0,
      WAIT,
    );
    const logs = [...Map.groupBy(written, ({ partition }) => partition).values()];
    const isBeforeEnd = ({ timestampMs }: { timestampMs: number }): boolean => timestampMs < 2e6;
    const selections = {
      '': written,
      [`&since=${iso(5e5)}&until=${iso(2e6)}`]: written.filter((r) => r.timestampMs >= 5e5 && isBeforeEnd(r)),
      [`&endTimestamp=${iso(2e6)}`]: logs.flatMap((log) =>
        log.filter((_, i) => log.slice(0, i + 1).every(isBeforeEnd)),
      ),
    };
    const byPartition = (values: (string | undefined)[]): unknown =>
      Map.groupBy(values, (value) => value?.[0]);
    for (const [query, records] of Object.entries(selections)) {
      const expected = byPartition(records.map(({ value }) => value));
      assert.deepEqual(byPartition(await searchAll(topic, `limit=130${query}`)), expected, topic + query);
      const backward = await searchAll(topic, `limit=130&order=newest-first${query}`);
      assert.deepEqual(byPartition(backward.reverse()), expected, topic + query);
    }
    for (const key of ['a', 'b', 'c']) {
      const candidates = logs.flatMap((log) => log.findLast((r) => r.key === key) ?? []);
      const [expected] = candidates.sort((a, b) => b.timestampMs - a.timestampMs);
      const found = await latest(topic, key);
      assert.deepEqual([found.record?.value?.data, found.isComplete], [expected?.value, true], topic);
    }
  }
});

test('a timestamp in the future does not hold back its partition', async () => {
  await fixture.createTopic('future', 2);
  const times = [1, 2, Date.now() + 3_000_000, 4, 5, 6];
  await fixture.write(
    'future',
    times.map((timestampMs, i) => ({ partition: i % 2, timestampMs, value: `${i}` })),
  );
  assert.equal((await searchAll('future', '')).join(''), '021345');
});

test('a newest-first cursor keeps its range when records are appended', async () => {
  await fixture.createTopic('growing', 1);
  const records = ['a', 'b', 'c', 'd'].map((value) => ({ value }));
  await fixture.write('growing', records);
  const { end } = await fixture.search('growing', 'last=3&order=newest-first&limit=1');
  await fixture.write('growing', records);
  assert.deepEqual(valuesOf((await fixture.search('growing', `cursor=${end.cursor}`)).matches), ['c', 'b']);
  assert.deepEqual(valuesOf((await fixture.page('growing', `cursor=${end.cursor}`)).records), [
    'c',
    'b',
    'a',
  ]);
});

test('a merge stays within its memory when one record per partition exceeds it, and reports deletions', async (t) => {
  const [topic, partitions, value] = ['wide', 30, Buffer.alloc(900_000)];
  await fixture.createTopic(topic, partitions);
  const producer = fixture.producer({ compression: 3 });
  const ids: string[] = [];
  for (const round of [0, 1]) {
    const records = Array.from({ length: partitions }, (_, i) => ({
      partition: (i * 7) % partitions,
      timestampMs: 100 * round + i,
      value,
    }));
    ids.push(...(await fixture.write(topic, records, producer)));
  }
  const reader = await fixture.openReader(t, topic);
  const plans = [await planScan(reader, {}), await planScan(reader, { order: 'newest-first' })];
  await fixture.admin.deleteRecords([{ topic, partition: 0, offset: 1 }]);
  for (const plan of plans) {
    const maxQueuedBytes = plan.cursor.readsBackward ? SHORT_READ_QUEUED_BYTES : MAX_QUEUED_BYTES;
    const scan = new RangeScan(reader, plan, null, { maxQueuedBytes });
    const found: string[] = [];
    for await (const record of scan.records()) {
      assert.ok(scan.queuedBytes < maxQueuedBytes + 1_000_000);
      if (record !== null) found.push(`${record.partition}@${record.offset}`);
    }
    assert.deepEqual(plan.cursor.readsBackward ? found.reverse() : found, ids.slice(1));
    assert.deepEqual(
      [scan.isComplete, scan.scannedRecords, scan.omissions.get('deleted')?.count],
      [true, 59, 1],
    );
  }
});

test("a batch that exceeds its partition's share of the memory is fetched at most twice", async (t) => {
  await fixture.createTopic('skewed', 30);
  const records = Array.from({ length: 6000 }, (_, i) => ({
    partition: Math.min(i, 29),
    value: 'v'.repeat(99),
  }));
  await fixture.write('skewed', records, fixture.producer({ batchBytes: 1_000_000 }));
  const reader = await fixture.openReader(t, 'skewed');
  const scan = new RangeScan(reader, await planScan(reader, {}), null);
  let count = 0;
  for await (const record of scan.records()) if (record !== null) count++;
  assert.equal(count, records.length);
  assert.ok(scan.fetchedBytes < 2.5 * scan.scannedBytes);
});

test('filters see Avro decimals and unions, and Protobuf int64, enums and defaults', async () => {
  await createAvroTopic('avro');
  await fixture.createTopic('proto', 1);
  await register(
    'proto-value',
    'PROTOBUF',
    'syntax = "proto3"; enum S { NEW = 0; FAILED = 1; } message M { int64 amount = 1; S status = 2; }',
  );
  await produceWithSchema('proto', 'value', ['{}', '{"amount":"9007199254740993","status":"FAILED"}']);
  for (const [topic, query, offsets] of [
    ['avro', filter('value.amount > 100 && value.note == "=1+1"'), '1'],
    ['avro', filter('value.amount <= 100000000000000000'), '0'],
    ['avro', 'logicalTypes=true&q="amount": 99.90', '0'],
    ['proto', filter('value.amount > 9007199254740992'), '1'],
    ['proto', filter('value.amount < 100 && value.status == "NEW"'), '0'],
    ['proto', 'logicalTypes=true&q="status": "NEW"', '0'],
    ['proto', 'q=FAILED', '1'],
  ] as const) {
    const { matches, end } = await fixture.search(topic, query);
    assert.deepEqual([matches.map(({ offset }) => offset).join(), end.omitted], [offsets, []], query);
  }
  assert.equal(
    await exported('avro', 'format=csv&field=value.amount&field=value.note'),
    "value.amount,value.note\r\n99.90,\r\n100000000000000000.01,'=1+1\r\n",
  );
  assert.match(
    await exported('avro', 'format=jsonl&logicalTypes=true&limit=1'),
    /"value":\{"amount":99.90,"note":null\}\}\n$/,
  );
});

test('every read says what it left out', async () => {
  await fixture.createTopic('partial', 1);
  const values = ['gone', 'gone', '{"n":2}', '{}', null, '{"n":"x"}', Buffer.from('00000003e700', 'hex')];
  await fixture.write(
    'partial',
    values.map((value) => ({ value })),
  );
  const { next } = await fixture.page('partial', 'limit=1');
  await fixture.admin.deleteRecords([{ topic: 'partial', partition: 0, offset: 2 }]);
  const producer = fixture.producer({ transactionalId: 'partial' });
  await producer.begin();
  await fixture.write('partial', [{ key: 'k', value: 'open' }], producer);

  assert.equal(
    counts((await fixture.page('partial', `cursor=${next}`)).omitted),
    '1 open-transaction,1 deleted',
  );
  assert.equal(counts((await fixture.page('partial', 'from=end')).omitted), '1 open-transaction');
  assert.equal(counts((await fixture.page('partial', 'isolation=read_uncommitted')).omitted), '');
  assert.equal((await latest('partial', 'k')).isComplete, false);
  await api.fails(/^404 .*open transaction/, 'GET /topics/partial/records/0/7');
  const file = await fetch(fixture.url('partial', '/export?offset=7'));
  assert.deepEqual([await file.text(), file.headers.get('odradek-omitted')], ['', 'open-transaction=1']);

  const query = filter('value.n > 1');
  const expected = '1 undecodable,2 missing-field,1 filter-error,1 open-transaction';
  assert.equal(counts((await fixture.search('partial', query)).end.omitted), expected);
  assert.equal(counts((await fixture.poll('partial', `from=beginning&${query}`)).status.omitted), expected);
  const lines = (await exported('partial', `${query}&onError=skip&events=true`)).trimEnd().split('\n');
  const end = ExportEvent.parse(JSON.parse(lines.at(-1) ?? ''));
  assert.deepEqual(end.type === 'end' && [end.records, end.error, counts(end.omitted)], [1, null, expected]);
  await api.fails(/^422 EXPORT_INCOMPLETE: .* offset 6 /, `GET /topics/partial/records/export?${query}`);
  await api.fails(/^422 .*No such field: typo/, 'POST /topics/partial/records/export', {
    filter: 'value.typo > 1',
    endOffset: '4',
  });
});

test('an export that fails after its first chunk is aborted', async () => {
  await fixture.createTopic('aborted', 1);
  await fixture.write('aborted', [
    { value: `{"n":1,"pad":"${'x'.repeat(200_000)}"}` },
    { value: '{"n":"x"}' },
  ]);
  await assert.rejects(exported('aborted', `format=csv&${filter('value.n > 0')}`));
});

test('reads that need a schema fail while the registry is down', async (t) => {
  await createAvroTopic('outage');
  const [port] = await reservePorts(1);
  const gateway = await startTestGateway({
    bootstrap: broker.bootstrapServers,
    overrides: {
      externalRegistry: { url: `http://127.0.0.1:${port}`, inheritsCredentials: false },
    },
  });
  t.after(() => gateway.close());
  for (const query of ['q=note&onError=skip', 'format=csv']) {
    // Without events, the status depends on whether the failure precedes the first flush.
    const { body } = await gateway.api('GET', `/topics/outage/records/export?events=true&${query}`);
    assert.match(body, /"type":"end","records":0,"error":\{"code":"SCHEMA_REGISTRY/);
  }
  const search = await fetch(`${gateway.url}api/v1/topics/outage/records/search?q=note`);
  assert.match(await search.text(), /"reason":"error".*SCHEMA_REGISTRY/);
});

test('the latest record for a key is found in any partition, without reading older records', async () => {
  await fixture.createTopic('keyed', 3);
  const home = partitionForKey(Buffer.from('k'), 3);
  const other = (home + 1) % 3;
  await fixture.write(
    'keyed',
    Array(500).fill({ partition: other, key: 'noise', value: '', timestampMs: 1 }),
  );
  await fixture.write(
    'keyed',
    [20, 10].map((timestampMs) => ({ partition: home, key: 'k', value: `${timestampMs}`, timestampMs })),
  );
  const first = await latest('keyed', 'k');
  assert.deepEqual([first.record?.value?.data, first.isComplete, first.scannedRecords], ['10', true, 1]);

  const [tombstone] = await fixture.write('keyed', [
    { partition: other, key: 'k', value: null, timestampMs: 30 },
  ]);
  for (const count of [4, 7]) {
    const { record } = await latest('keyed', 'k');
    assert.deepEqual(record && [idOf(record), record.value], [tombstone, null]);
    await fixture.admin.createPartitions(['keyed'], count);
  }
  const absent = await latest('keyed', 'nois');
  assert.deepEqual([absent.record, absent.isComplete], [null, true]);
});

test('a key with a schema is found by value, whichever version encoded it', async () => {
  await fixture.createTopic('typed-keys', 3);
  const schema = { type: 'record', name: 'Key', fields: [{ name: 'id', type: 'long' }] };
  await register('typed-keys-key', 'AVRO', JSON.stringify(schema));
  await produceWithSchema('typed-keys', 'key', ['{"id":9007199254740993}', '{"id":9007199254740992}']);
  await register('typed-keys-key', 'AVRO', JSON.stringify({ ...schema, doc: 'Has another ID' }));
  assert.equal(
    (await latest('typed-keys', '{ "id": 9007199254740993 }')).record?.key?.data,
    '{"id":9007199254740993}',
  );
});

test('fields come from beyond the truncation, and a page is limited in bytes', async () => {
  await fixture.createTopic('cjk', 1);
  await fixture.write('cjk', Array(300).fill({ value: `{"text":"${'漢'.repeat(6000)}","total":12.50}` }));
  const { records, hasNext } = await fixture.page('cjk', 'limit=1000&field=value.total&field=value.none');
  assert.ok(hasNext && Buffer.byteLength(JSON.stringify(records)) <= MAX_PAGE_RESPONSE_BYTES);
  const [total, none] = records[0]?.fields ?? [];
  assert.deepEqual(
    [records[0]?.value?.isTruncated, total?.type, total?.text, none?.type],
    [true, 'number', '12.50', 'missing'],
  );
});

test('misspelled fields and invalid expressions are rejected', async () => {
  for (const route of ['query', 'search', 'export', 'tail'])
    await api.fails(/^400 .*partitions/, `POST /topics/any/records/${route}`, { partitions: [0] });
  await api.fails(/^400 INVALID_FILTER: .* line 1, column 5$/, 'POST /topics/any/records/export', {
    filter: 'key = 1',
  });
  await api.fails(/^400 INVALID_FIELD: .* column 1$/, 'GET /topics/any/records?field=total');
});
