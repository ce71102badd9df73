import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import * as fc from 'fast-check';
import { RecordPage } from '../../src/gateway/api/records/model.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { Broker } from '../../src/index.ts';
import { idOf, LARGE_RECORDS, RecordsFixture, valuesOf, WAIT } from '../harness/gateway/records.ts';
import { eventually } from '../harness/wait.ts';

let broker: Broker;
let fixture: RecordsFixture;

before(async () => {
  const settings = { 'transaction.state.log.num.partitions': 1 };
  broker = await Broker.start({ settings });
  fixture = await RecordsFixture.start(broker.bootstrapServers);
});

after(async () => {
  await fixture.close();
  await broker.close();
});

const idsOf = (pages: readonly RecordPage[]): string[] => pages.flatMap(({ records }) => records.map(idOf));
const offsetOf = (id: string): number => Number(id.split('@')[1]);
/** A stable sort, so that comparisons check the order within each partition. */
const byPartition = (ids: readonly string[]): string[] => ids.toSorted((a, b) => parseInt(a) - parseInt(b));

const PARTITIONS = 3;
const writes = fc.array(
  fc.record({
    kind: fc.constantFrom('plain', 'plain', 'commit', 'abort'),
    codec: fc.constantFrom<CompressionCodec>(0, 1, 2, 3, 4),
    records: fc.array(
      fc.record({
        partition: fc.nat(PARTITIONS - 1),
        timestampMs: fc.nat(20),
        sizeBytes: fc.constantFrom(0, 10, 10, 10, 200_000),
      }),
      { minLength: 1, maxLength: 10 },
    ),
  }),
  { minLength: 3, maxLength: 8 },
);
const reads = fc.record({
  limit: fc.integer({ min: 2, max: 9 }),
  direction: fc.constantFrom('forward', 'backward'),
  start: fc.oneof(
    fc.constantFrom('from=beginning', 'from=end', 'last=3'),
    fc.nat(12).map((offset) => `offset=${offset}`),
    fc.nat(22).map((timestamp) => `timestamp=${new Date(timestamp).toISOString()}`),
  ),
  isolation: fc.constantFrom('read_committed', 'read_uncommitted'),
  partitions: fc.subarray([0, 1, 2]),
});

test('the pages around any start contain every visible record once, in offset order', async () => {
  const plain = ([0, 1, 2, 3, 4] as const).map((compression) => fixture.producer({ compression }));
  const transactional = fixture.producer({ transactionalId: 'paging' });
  let run = 0;
  const property = fc.property(
    writes,
    fc.nat(4),
    fc.array(reads, { minLength: 3, maxLength: 3 }),
    async (steps, deleteBefore, queries) => {
      const topic = `property-${run++}`;
      await fixture.createTopic(topic, PARTITIONS);
      let written: { id: string; isAborted: boolean }[] = [];
      for (const { kind, codec, records } of steps) {
        const input = records.map(({ sizeBytes, ...record }) => ({
          ...record,
          value: 'x'.repeat(sizeBytes),
        }));
        if (kind !== 'plain') await transactional.begin();
        const ids = await fixture.write(topic, input, kind === 'plain' ? plain[codec] : transactional);
        if (kind !== 'plain') await transactional[kind]();
        written.push(...ids.map((id) => ({ id, isAborted: kind === 'abort' })));
      }
      const ends = async (isolation: string): Promise<string> =>
        JSON.stringify((await fixture.page(topic, `limit=1&isolation=${isolation}`)).partitions);
      const isStable = async (): Promise<boolean> =>
        (await ends('read_committed')) === (await ends('read_uncommitted'));
      await eventually('the markers are written', isStable, WAIT);
      const [deleted] = await fixture.admin.deleteRecords([{ topic, partition: 0, offset: deleteBefore }]);
      written = written.filter(
        ({ id }) => parseInt(id) !== 0 || offsetOf(id) >= (deleted?.logStartOffset ?? 0),
      );

      for (const { limit, direction, start, isolation, partitions } of queries) {
        const common = `limit=${limit}&isolation=${isolation}`;
        const selection = partitions.map((partition) => `&partition=${partition}`).join('');
        const first = await fixture.page(topic, `${common}&${start}&direction=${direction}${selection}`);
        const earlier = (await fixture.pages(topic, first, 'previous', common)).slice(1).reverse();
        const later = await fixture.pages(topic, first, 'next', common);
        const listed = idsOf([...earlier, ...later]);
        const expected = written
          .filter(({ isAborted }) => !isAborted || isolation === 'read_uncommitted')
          .map(({ id }) => id)
          .filter((id) => partitions.length === 0 || partitions.includes(parseInt(id)));
        assert.deepEqual(
          byPartition(direction === 'forward' ? listed : listed.reverse()),
          byPartition(expected),
        );
        for (const page of later.slice(0, -1)) assert.equal(page.records.length, limit);
      }
    },
  );
  await fc.assert(property, { seed: 28, numRuns: 8, endOnFailure: true });
});

test('pages merge partitions by timestamp and start where the query says', async () => {
  await fixture.createTopic('merged', 40);
  const all = Array.from({ length: 120 }, (_, i) => String(i));
  await fixture.write(
    'merged',
    all.map((value, i) => ({ partition: (i * 7) % 40, timestampMs: 1000 + i, value })),
  );
  const values = async (query: string): Promise<unknown[]> =>
    valuesOf((await fixture.page('merged', query)).records);
  assert.deepEqual(valuesOf(await fixture.readAll('merged', 'limit=25')), all);
  assert.deepEqual(valuesOf(await fixture.readAll('merged', 'from=end&limit=25')), all.toReversed());
  assert.deepEqual(await values('timestamp=1970-01-01T00:00:01.050&limit=2'), ['50', '51']);
  assert.deepEqual(await values('timestamp=1970-01-01T00:00:01.050&limit=2&direction=backward'), [
    '49',
    '48',
  ]);
  assert.deepEqual(await values('timestamp=9999-12-31'), []);
  assert.deepEqual(await values('partition=0&offset=1'), ['40', '80']);
  assert.deepEqual(await values('partition=0&partition=7&last=1'), ['80', '81']);

  const first = await fixture.page('merged', 'limit=5');
  assert.equal(first.hasPrevious, false);
  const request = { cursor: first.next, limit: 5 };
  const second = await fixture.api.ok(RecordPage, 'POST /topics/merged/records/query', request);
  assert.deepEqual(valuesOf(second.records), all.slice(5, 10));
  assert.deepEqual((await fixture.page('merged', `cursor=${second.previous}`)).records, first.records);
});

test('a cursor survives appends, a new log start offset and added partitions', async () => {
  await fixture.createTopic('moving', 1);
  await fixture.write(
    'moving',
    ['a', 'b', 'c', 'd', 'e'].map((value) => ({ value })),
  );
  const oldest = await fixture.page('moving', 'limit=1');
  const newest = await fixture.page('moving', 'from=end&limit=1');
  await fixture.admin.deleteRecords([{ topic: 'moving', partition: 0, offset: 2 }]);
  await fixture.admin.createPartitions(['moving'], 2);
  await fixture.write('moving', [{ value: 'f' }, { value: 'g', partition: 1 }], fixture.producer());
  const values = async (cursor: string): Promise<unknown[]> =>
    valuesOf((await fixture.page('moving', `cursor=${cursor}`)).records);
  assert.deepEqual(await values(oldest.next), ['c', 'd', 'e', 'f', 'g']);
  assert.deepEqual(await values(newest.next), ['d', 'c']);
  assert.deepEqual(await values(newest.previous), ['g', 'f']);
});

test('pages are full across the gaps of a compacted topic, in both directions', async () => {
  await fixture.createTopic('compacted', 1, { 'cleanup.policy': 'compact' });
  const records = Array.from({ length: 3000 }, (_, i) => ({
    key: i % 1000 < 2 ? `kept-${i}` : 'k',
    value: `${i}`,
  }));
  await fixture.write('compacted', records, fixture.producer({ batchBytes: 2000 }));
  await broker.compact('compacted');
  const kept = ['0', '1', '1000', '1001', '2000', '2001', '2999'];
  assert.deepEqual(valuesOf(await fixture.readAll('compacted', 'limit=3')), kept);
  assert.deepEqual(
    valuesOf((await fixture.page('compacted', 'from=end&limit=7')).records),
    kept.toReversed(),
  );
  await fixture.api.fails(/^404 RECORD_NOT_FOUND: .*compacted or/, 'GET /topics/compacted/records/0/5');
});

test('an open transaction is hidden until it commits, and the last cursor then continues', async () => {
  await fixture.createTopic('open', 1);
  const producer = fixture.producer({ transactionalId: 'open' });
  await producer.begin();
  await fixture.write('open', [{ value: 'pending' }], producer);
  const { records, next, hasNext } = await fixture.page('open');
  assert.deepEqual([records, hasNext], [[], false]);
  const [uncommitted] = await fixture.readAll('open', 'isolation=read_uncommitted');
  assert.deepEqual([uncommitted?.isTransactional, uncommitted?.producerId], [true, `${producer.producerId}`]);
  await producer.commit();
  const read = async (): Promise<unknown> =>
    (await fixture.page('open', `cursor=${next}`)).records[0]?.value?.data;
  assert.equal(await eventually('the record is visible', read, WAIT), 'pending');
});

test('the byte budgets shorten pages without losing records', async () => {
  await fixture.createTopic('wide', 1);
  const wide = await fixture.write('wide', Array(300).fill({ value: 'w'.repeat(16_000) }));
  await fixture.createTopic('large', 1, LARGE_RECORDS);
  const large = await fixture.write('large', Array(4).fill({ value: Buffer.alloc(10_000_000, 'l') }));
  for (const [topic, ids] of [['wide', wide] as const, ['large', large] as const]) {
    for (const from of ['beginning', 'end']) {
      const pages = await fixture.pages(topic, await fixture.page(topic, `limit=1000&from=${from}`), 'next');
      assert.equal(pages.length, 2);
      assert.deepEqual(idsOf(pages), from === 'end' ? ids.toReversed() : ids);
    }
  }
});

test('invalid ranges and cursors are rejected', async () => {
  await fixture.createTopic('strict', 1);
  const { api } = fixture;
  const { next } = await fixture.page('strict');
  await api.fails(/^400 INVALID_CURSOR/, `GET /topics/strict/records?cursor=${next.slice(0, -2)}`);
  await api.fails(/^400 INVALID_CURSOR/, 'GET /topics/strict/records?cursor=x');
  await api.fails(/^400 .*conflicting/, 'GET /topics/strict/records?offset=1&timestamp=0');
  await api.fails(/^400 .*partition/, 'GET /topics/strict/records/export?partition=');
  await api.fails(/^400 .*partition/, 'POST /topics/strict/records/query', { partition: [null] });
  await api.fails(/^400 .*last/, 'GET /topics/strict/records?last=');
  await api.fails(/^400 .*write 1769860800000/, 'GET /topics/strict/records/search?until=1769860800');
  await api.fails(/^400 .*write 2026-01-31/, 'GET /topics/strict/records?timestamp=20260131');
  await api.fails(/^400 .*requires the offset/, 'GET /topics/strict/records?from=offset');
  await api.fails(/^400 .*limit/, 'GET /topics/strict/records?limit=1001');
  await api.fails(/^404 .*no partition 1/, 'GET /topics/strict/records?partition=1');
  await api.fails(/^404 RECORD_NOT_FOUND: .*outside/, 'GET /topics/strict/records/0/9223372036854775807');
  await fixture.admin.deleteTopics(['strict']);
  await fixture.createTopic('strict', 1);
  await api.fails(/^409 STALE_CURSOR/, `GET /topics/strict/records?cursor=${next}`);
});
