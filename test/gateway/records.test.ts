import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { parseJsonRecord } from '../../src/topic-data/write/file/json-record.ts';
import { TopicRecord } from '../../src/gateway/api/records/model.ts';
import { ProduceResponse } from '../../src/gateway/api/records/produce/model.ts';
import { Broker } from '../../src/index.ts';
import { jsonClient } from '../harness/gateway/in-process.ts';
import { idOf, LARGE_RECORDS, RecordsFixture, valuesOf } from '../harness/gateway/records.ts';

let broker: Broker;
let fixture: RecordsFixture;

before(async () => {
  broker = await Broker.start();
  fixture = await RecordsFixture.start(broker.bootstrapServers, true);
});

after(async () => {
  await fixture.close();
  await broker.close();
});

function produce(topic: string, records: readonly unknown[], compression?: string): Promise<ProduceResponse> {
  return fixture.api.ok(ProduceResponse, `POST /topics/${topic}/records`, { records, compression });
}

async function register(subject: string, schemaType: string, schema: string): Promise<number> {
  const registry = jsonClient(fixture.gateway.registryUrl);
  const { status, body } = await registry('POST', `/subjects/${subject}/versions`, { schemaType, schema });
  assert.equal(status, 200);
  return body.id as number;
}

test('payloads are detected, and null, empty, big integers and repeated headers are preserved', async () => {
  await fixture.createTopic('formats', 1);
  const json = '{"id": 9223372036854775807}';
  const headers = [
    { key: 'h', value: 'é' },
    { key: 'h', value: null },
    { key: '', value: { encoding: 'base64', data: '/wA=' } },
  ];
  await produce('formats', [
    { key: '', value: null, headers, timestamp: '12' },
    { value: { encoding: 'json', data: json } },
    { key: '{broken', value: { encoding: 'hex', data: 'FF 00' } },
  ]);
  const [first, second, third] = await fixture.readAll('formats');
  assert.deepEqual([first?.key?.data, first?.value, second?.key], ['', null, null]);
  assert.deepEqual([first?.timestamp, first?.timestampType], ['12', 'CreateTime']);
  assert.deepEqual(
    first?.headers.map(({ key, value }) => `${key}=${value?.data}`),
    ['h=é', 'h=undefined', '=/wA='],
  );
  assert.deepEqual([second?.value?.encoding, second?.value?.data], ['json', json]);
  assert.deepEqual(
    [third?.key?.encoding, third?.value?.encoding, third?.value?.sizeBytes],
    ['text', 'base64', 2],
  );

  const [forced] = await fixture.readAll('formats', 'offset=2&keyFormat=json&valueFormat=hex');
  assert.deepEqual([forced?.key?.data, forced?.key?.error], ['{broken', 'The data is not valid JSON']);
  assert.equal(forced?.value?.data, 'ff00');
  await fixture.api.fails(/^404 NULL_PAYLOAD/, 'GET /topics/formats/records/0/0/raw');
});

test('an object or array is produced as JSON with exact numbers, unless it names an encoding', async () => {
  await fixture.createTopic('nested', 1);
  const value = '{"id":9223372036854775807,"1":1.0,"data":"x","1":"a b"}';
  await fetch(`${fixture.gateway.url}api/v1/topics/nested/records`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: `{"records":[{"value":"text"},{"key":[1, 2],"value":${value}}]}`,
  });
  const stored = (await broker.records('nested')).map((record) => [String(record.key), String(record.value)]);
  assert.deepEqual(stored, [
    ['null', 'text'],
    ['[1,2]', value],
  ]);
  const misspelled = { records: [{ value: { encoding: 'base46', data: 'AA==' } }] };
  await fixture.api.fails(/^400 INVALID_REQUEST/, 'POST /topics/nested/records', misspelled);
});

test('LogAppendTime replaces the timestamp in results and records', async () => {
  await fixture.createTopic('appended', 1, { 'message.timestamp.type': 'LogAppendTime' });
  const { results } = await produce('appended', [{ value: 'v', timestamp: '5' }]);
  const [record] = await fixture.readAll('appended');
  assert.notEqual(record?.timestamp, '5');
  assert.deepEqual([record?.timestampType, record?.timestamp], ['LogAppendTime', results[0]?.timestamp]);
});

test('a 10 MB record is truncated in lists and complete everywhere else', async () => {
  await fixture.createTopic('huge', 1, LARGE_RECORDS);
  const value = `${'€'.repeat(3_500_000)}the end`;
  const headers = Array.from({ length: 101 }, () => ({ key: 'h', value: null }));
  await produce('huge', [{ value, headers }]);
  const [listed] = await fixture.readAll('huge');
  assert.equal(listed?.value?.data, '€'.repeat(5461));
  assert.deepEqual([listed.value.isTruncated, listed.value.sizeBytes], [true, 10_500_007]);
  assert.deepEqual([listed.headers.length, listed.areHeadersTruncated], [100, true]);
  const complete = await fixture.api.ok(TopicRecord, 'GET /topics/huge/records/0/0');
  assert.ok(complete.value?.data === value && !complete.value.isTruncated && complete.headers.length === 101);
  assert.ok((await (await fetch(fixture.url('huge', '/0/0/raw'))).text()) === value);
  assert.ok((await (await fetch(fixture.url('huge', '/export'))).text()).includes(value));
  assert.equal((await fixture.search('huge', 'q=the.e.d$&match=regex')).matches.length, 1);
  const { end } = await fixture.search('huge', 'q=.{200}the&match=regex');
  assert.deepEqual([end.reason, end.error?.code], ['error', 'PATTERN_TOO_COMPLEX']);
});

test('all three schema formats are produced, decoded and searched as JSON', async () => {
  await fixture.createTopic('typed', 1);
  const avro = '{"type":"record","name":"A","fields":[{"name":"id","type":"long"}]}';
  const ids = [
    await register('typed-value', 'AVRO', avro),
    await register('proto', 'PROTOBUF', 'syntax = "proto3"; message B { int32 count = 1; }'),
    await register('json', 'JSON', '{"type":"object"}'),
  ];
  await produce('typed', [
    { value: { encoding: 'schema', data: '{"id":9007199254740993}' } },
    { value: { encoding: 'schema', subject: 'proto', version: 1, messageName: 'B', data: '{"count":777}' } },
    { value: { encoding: 'schema', schemaId: ids[2], data: '{"a":1}' } },
  ]);
  const corrupt = [
    { value: { encoding: 'hex', data: `00000003e7${Buffer.from('unknown').toString('hex')}` } },
    { value: { encoding: 'hex', data: '0000000001ff' } },
  ];
  await fixture.api.fails(/^422 SCHEMA_MISMATCH/, 'POST /topics/typed/records', { records: corrupt });
  await fixture.api.ok(ProduceResponse, 'POST /topics/typed/records', { records: corrupt, force: true });
  const values = (await fixture.readAll('typed')).map(({ value }) => value);
  assert.deepEqual(
    values.slice(0, 3).map((value) => [value?.encoding, value?.schemaId, value?.data]),
    [
      ['avro', ids[0], '{"id":9007199254740993}'],
      ['protobuf', ids[1], '{"count":777}'],
      ['json-schema', ids[2], '{"a":1}'],
    ],
  );
  assert.match(`${values[3]?.encoding} ${values[3]?.error}`, /^base64 Cannot load schema 999/);
  assert.match(`${values[4]?.encoding} ${values[4]?.error}`, /^base64 The data does not match schema 1/);

  const found = async (query: string): Promise<string[]> =>
    (await fixture.search('typed', query)).matches.map(idOf);
  assert.deepEqual(await found('q=9007199254740993'), ['0@0']);
  assert.deepEqual(await found('q=COUNT&match=case-insensitive'), ['0@1']);
  assert.deepEqual(await found('q=count&valueFormat=hex'), []);
  const { matches, end } = await fixture.search('typed', 'q=unknown');
  assert.deepEqual([matches.map(idOf), end.undecodedRecords], [['0@3'], 2]);
  const first = (await fixture.search('typed', 'q=unknown&limit=1')).end;
  const rest = (await fixture.search('typed', `q=unknown&cursor=${first.cursor}`)).end;
  assert.deepEqual([first.undecodedRecords, rest.undecodedRecords], [1, 1]);

  const request = (value: object): object => ({ records: [{ value: { encoding: 'schema', ...value } }] });
  const path = 'POST /topics/typed/records';
  await fixture.api.fails(/^422 VALUE_INVALID: records\[0\].value/, path, request({ data: '{"id":"x"}' }));
  await fixture.api.fails(/^404 /, path, request({ subject: 'missing', data: '{}' }));
});

test('binary keys that resemble schema IDs do not prevent the decoding of values', async () => {
  await fixture.createTopic('binary-keys', 1);
  const keyed = Array.from({ length: 150 }, (_, i) => ({ key: Buffer.from([0, 9, 9, 9, i, 1]), value: 'x' }));
  const id = await register('binary-keys-value', 'AVRO', '"long"');
  await fixture.write('binary-keys', [...keyed, { value: Buffer.from([0, 0, 0, 0, id, 84]) }]);
  assert.deepEqual(valuesOf((await fixture.search('binary-keys', 'q=42')).matches), ['42']);
});

test('a failed schema lookup does not affect later requests', async () => {
  await fixture.createTopic('late-schema', 1);
  const nextId = (await register('late-schema-key', 'AVRO', '"float"')) + 1;
  await fixture.write('late-schema', [{ value: Buffer.from([0, 0, 0, 0, nextId, 84]) }]);
  for (let i = 0; i < 2; i++)
    assert.match((await fixture.page('late-schema')).records[0]?.value?.error ?? '', /Cannot load schema/);
  assert.equal(await register('late-schema-value', 'AVRO', '"int"'), nextId);
  assert.deepEqual(valuesOf((await fixture.page('late-schema')).records), ['42']);
});

test('search and pages read every compression codec', async () => {
  await fixture.createTopic('codecs', 1);
  const codecs = ['none', 'gzip', 'snappy', 'lz4', 'zstd'];
  for (const codec of codecs)
    await produce(
      'codecs',
      [{ value: 'hay'.repeat(300_000) }, { value: 'hay' }, { value: `Needle ${codec}` }],
      codec,
    );
  for (const query of ['q=Needle', 'q=nEEDLE&match=case-insensitive', 'q=^N.*e%20[a-z4]%2B$&match=regex']) {
    for (const formats of ['', '&keyFormat=text&valueFormat=text']) {
      const { matches, end } = await fixture.search('codecs', query + formats);
      assert.deepEqual(
        matches.map(({ compression, value }) => `${compression}: ${value?.data}`),
        codecs.map((codec) => `${codec}: Needle ${codec}`),
      );
      assert.deepEqual(
        [end.reason, end.cursor, end.scannedRecords, end.scannedOffsets],
        ['complete', null, 15, '15'],
      );
    }
  }
  assert.equal((await fixture.readAll('codecs', 'from=end&limit=4')).length, 15);
});

test('a search looks only in the selected fields and range, and never across two fields', async () => {
  await fixture.createTopic('fields', 1);
  await produce('fields', [
    { key: 'term', value: null, timestamp: '1' },
    { value: 'term', timestamp: '2' },
    { value: '', headers: [{ key: 'term', value: null }], timestamp: '3' },
    { value: '', headers: [{ key: 'h', value: 'term' }], timestamp: '4' },
    { key: 'te', value: 'rm', timestamp: '5' },
  ]);
  const found = async (query: string): Promise<string> =>
    (await fixture.search('fields', query)).matches.map(({ offset }) => offset).join();
  assert.equal(await found('q=term'), '0,1,2,3');
  assert.equal(await found('q=term&in=key'), '0');
  assert.equal(await found('q=term&in=value&in=headers'), '1,2,3');
  assert.equal(await found('q=term&offset=1&endOffset=3'), '1,2');
  assert.equal(
    await found('q=term&timestamp=1970-01-01T00:00:00.003Z&endTimestamp=1970-01-01T00:00:00.004Z'),
    '2',
  );
  assert.equal(await found('q=te%04rm'), '');
  await fixture.api.fails(/^400 INVALID_PATTERN/, 'GET /topics/fields/records/search?match=regex&q=(a)%5C1');
  const tooLarge = 'GET /topics/fields/records/search?match=regex&q=a{999}b{999}c{999}';
  await fixture.api.fails(/^400 INVALID_PATTERN: .*too large/, tooLarge);
});

test('a search that stops at a limit says so, and its cursor continues without gaps', async () => {
  await fixture.createTopic('limits', 12);
  const records = Array.from({ length: 120 }, (_, i) => ({
    partition: i % 12,
    value: i % 5 === 0 ? 'hit' : 'miss',
  }));
  const ids = (await fixture.write('limits', records)).filter((_, i) => i % 5 === 0);
  for (const [limit, reason] of [
    ['limit=5', 'match-limit'],
    ['maxScanBytes=200', 'scan-limit'],
  ]) {
    let result = await fixture.search('limits', `q=hit&${limit}`);
    const found = result.matches.map(idOf);
    let { scannedRecords } = result.end;
    assert.equal(result.end.reason, reason);
    while (result.end.cursor !== null) {
      assert.equal(result.end.reason, reason);
      result = await fixture.search('limits', `q=hit&${limit}&cursor=${result.end.cursor}`);
      found.push(...result.matches.map(idOf));
      scannedRecords += result.end.scannedRecords;
    }
    assert.equal(scannedRecords, records.length);
    assert.equal(result.end.reason, 'complete');
    assert.deepEqual(found.toSorted(), ids.toSorted());
  }
});

test('an export is valid input for produce --json and reproduces the bytes', async () => {
  await fixture.createTopic('exported', 1);
  const binary = Buffer.from([0xff, 0, 0x0a]);
  const records = [
    {
      key: binary,
      value: Buffer.from('\ufeffline\n"two"'),
      headers: [{ key: 'h', value: binary }],
      timestampMs: 1,
    },
    { key: Buffer.alloc(0), value: null, headers: [{ key: 'h', value: null }], timestampMs: 2 },
    { key: null, value: binary, headers: [], timestampMs: 3 },
  ];
  await fixture.write('exported', records);
  const template = {
    topic: 'copy',
    key: null,
    keySeparator: null,
    emptyIsNull: false,
    headers: [],
  };
  const exported = async (query: string): Promise<unknown[]> => {
    const response = await fetch(fixture.url('exported', `/export?${query}`));
    assert.match(response.headers.get('content-disposition') ?? '', /"exported.jsonl"/);
    const lines = (await response.text()).split('\n').slice(0, -1);
    return lines.map((line) => parseJsonRecord(Buffer.from(line), template));
  };
  const expected = records.map((record) => ({
    ...record,
    topic: 'copy',
    exportedFrom: 'exported',
    partition: 0,
  }));
  assert.deepEqual(await exported(''), expected);
  assert.deepEqual(await exported('q=two'), expected.slice(0, 1));
  assert.deepEqual(await exported('offset=1&limit=1'), expected.slice(1, 2));
});

test('an export or a search that fails midway does not look complete', async () => {
  await fixture.createTopic('failing', 1);
  await fixture.write('failing', [{ value: 'v' }]);
  broker.failNext('Fetch', { error: 'UNKNOWN_SERVER_ERROR', topic: 'failing', times: 100 });
  try {
    const { end } = await fixture.search('failing', 'q=v');
    assert.deepEqual([end.reason, end.errors[0]?.code], ['error', 'UNKNOWN_SERVER_ERROR']);
    assert.notEqual(end.cursor, null);
    await fixture.api.fails(/^502 UNKNOWN_SERVER_ERROR/, 'GET /topics/failing/records/export');
  } finally {
    broker.clearFaults();
  }
});

test('keys are partitioned as by the Java client, also after partitions are added', async () => {
  await fixture.createTopic('keyed', 1);
  assert.equal((await produce('keyed', [{ key: 'foobar', value: '' }])).results[0]?.partition, 0);
  await fixture.admin.createPartitions(['keyed'], 7);
  // Java's murmur2 of "foobar" is -790332482.
  const { results } = await produce('keyed', [
    { key: 'foobar', value: '' },
    { key: 'foobar', value: '', partition: 6 },
  ]);
  assert.deepEqual(
    results.map(({ partition }) => partition),
    [(-790332482 & 0x7fffffff) % 7, 6],
  );
  const keyless = await Promise.all(Array.from({ length: 30 }, () => produce('keyed', [{ value: 'v' }])));
  assert.ok(new Set(keyless.map((response) => response.results[0]?.partition)).size > 1);
});

test('a rejected record fails neither other requests nor other batches', async () => {
  await fixture.createTopic('picky', 1, { 'cleanup.policy': 'compact' });
  await Promise.all(
    Array.from({ length: 12 }, (_, i) =>
      i % 3 === 0
        ? fixture.api.fails(/^400 INVALID_RECORD/, 'POST /topics/picky/records', {
            records: [{ value: 'no key' }],
          })
        : produce('picky', [{ key: `${i}`, value: 'ok' }]),
    ),
  );
  const values = ['ok', 'x'.repeat(2_000_000), 'ok'];
  const { results, failed } = await produce(
    'picky',
    values.map((value, i) => ({ key: `last-${i}`, value })),
  );
  assert.deepEqual(
    [failed, ...results.map(({ offset, error }) => offset ?? error?.code)],
    [1, '8', 'MESSAGE_TOO_LARGE', '9'],
  );
  assert.deepEqual(valuesOf(await fixture.readAll('picky')), Array(10).fill('ok'));
});

test('a record that retention would delete at once is refused until the caller chooses', async () => {
  await fixture.createTopic('expiring', 1, { 'retention.ms': '3600000' });
  const timestamp = String(Date.now() - 7_200_000);
  const records = [{ value: 'new' }, { value: 'old', timestamp }];
  const path = 'POST /topics/expiring/records';
  await fixture.api.fails(/^422 TIMESTAMPS_REQUIRED: .*timestamps=now/, path, { records });
  assert.deepEqual(await fixture.readAll('expiring'), []);
  for (const timestamps of ['keep', 'now']) {
    const { results } = await fixture.api.ok(ProduceResponse, path, { records, timestamps });
    assert.equal(results[1]?.timestamp === timestamp, timestamps === 'keep');
  }
  await fixture.api.fails(/^422 INTERNAL_TOPIC/, 'POST /topics/_schemas/records', {
    records: [{ key: 'k', value: 'v' }],
  });
});

test('an invalid produce request writes nothing and creates no topic', async () => {
  await fixture.createTopic('untouched', 1);
  for (const invalid of [
    { value: { encoding: 'hex', data: 'abc' } },
    { value: { encoding: 'base64', data: 'a*b' } },
    { value: { encoding: 'json', data: '{' } },
    { value: '\ud800' },
    { value: '', partition: 1 },
    { value: '', timestamp: '9007199254740993' },
  ]) {
    const body = { records: [{ value: 'valid' }, invalid] };
    await fixture.api.fails(/^400 INVALID_RECORD: records\[1\]/, 'POST /topics/untouched/records', body);
  }
  assert.deepEqual(await fixture.readAll('untouched'), []);
  await fixture.api.fails(/^404 UNKNOWN_TOPIC/, 'POST /topics/absent/records', { records: [{ value: '' }] });
  assert.ok(!(await fixture.admin.describeTopics(null)).some(({ name }) => name === 'absent'));
});
