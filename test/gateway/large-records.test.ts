// Records at the documented size limits, which exceed the memory of an ordinary worker.
import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { ExportEvent } from '../../src/gateway/api/records/model.ts';
import { Broker } from '../../src/index.ts';
import { idOf, RecordsFixture, TailClient, valuesOf } from '../harness/gateway/records.ts';
import { IS_FULL } from '../harness/rounds.ts';

describe('records of 63 MiB', { skip: !IS_FULL && 'runs in the soak', timeout: 600_000 }, () => {
  const path = '/topics/large/records';
  // A stream has sent some records when its worker fails. One wide character doubles a string's size.
  const large = '語'.padEnd(63 * 2 ** 20, 'b');
  const values = [...Array<string>(40).fill('b'.repeat(20_000)), large, 'b', large, 'b'];
  const ids = values.map((_, offset) => `0@${offset}`);
  let broker: Broker;
  let fixture: RecordsFixture;

  before(async () => {
    const settings = { 'message.max.bytes': 70_000_000 };
    broker = await Broker.start({ topics: ['large', 'live', 'quiet'], settings });
    fixture = await RecordsFixture.start(broker.bootstrapServers);
    for (const value of values) await broker.produce('large', value);
  });

  after(async () => {
    await fixture.close();
    await broker.close();
  });

  test('are listed, shown and exported', async () => {
    const { api } = fixture.gateway;
    assertExported((await api('GET', `${path}/export`)).body, values);
    assert.ok((await api('GET', `${path}/0/40`)).body.value.data === large);
    assert.ok((await api('GET', `${path}/0/40/raw`)).body === large);
    const page = await api('POST', `${path}/query`, { offset: '40', limit: 1, field: ['size(value)'] });
    assert.equal(page.body.records[0].fields[0].text, String(large.length));
  });

  test('are shown while an export of them waits for its client', async () => {
    await fixture.createTopic('long', 1);
    for (const value of [large, ...Array<string>(150).fill('a'.repeat(200_000))])
      await broker.produce('long', value);
    const reader = (await fetch(fixture.url('long', '/export'))).body?.getReader() ?? assert.fail();
    // Until it is read, the large record fills the byte budget.
    for (let bytes = 0; bytes < large.length + 2 ** 20;) bytes += (await reader.read()).value.length;
    const { status, body } = await fixture.gateway.api('GET', `${path}/0/40`);
    await reader.cancel();
    assert.equal(status, 200, body.error?.message);
  });

  test('are searched, with the limit and totals of a single request', async () => {
    const { matches, end } = await fixture.search('large', 'q=B&match=case-insensitive');
    assert.deepEqual(matches.map(idOf), ids);
    assert.deepEqual(
      [end.reason, end.matches, end.scannedRecords, end.scannedOffsets, end.totalOffsets],
      ['complete', 44, 44, '44', '44'],
    );
    const limited = await fixture.search('large', 'filter=value.endsWith("b")&limit=42');
    assert.deepEqual([limited.end.reason, limited.matches.map(idOf)], ['match-limit', ids.slice(0, 42)]);
  });

  test('are filtered when compressed', async () => {
    await fixture.createTopic('compressed', 1, { 'compression.type': 'zstd' });
    await broker.produce('compressed', large);
    assert.equal((await fixture.search('compressed', 'filter=value.endsWith("b")')).matches.length, 1);
  });

  test('reach each tail once, and do not end the tails of other topics', async () => {
    await using plain = await TailClient.open(fixture.url('live', '/tail'));
    await using filtered = await TailClient.open(fixture.url('live', '/tail?filter=value.endsWith("b")'));
    await using other = await TailClient.open(fixture.url('quiet', '/tail'));
    for (const [offset, value] of ['b', large, 'b'].entries()) {
      await broker.produce('live', value);
      await broker.produce('quiet', `${offset}`);
      await Promise.all([plain, filtered, other].map((tail) => tail.untilCount(offset + 1)));
    }
    assert.deepEqual(valuesOf(other.records), ['0', '1', '2']);
    for (const tail of [plain, filtered]) {
      const status = await tail.until('it reports its status', ({ type }) => type === 'status');
      assert.equal(status.type === 'status' && status.scannedRecords, 3);
      assert.deepEqual(tail.records.map(idOf), ids.slice(0, 3));
    }
    // The open tails have released the large worker.
    assert.equal((await fixture.poll('live', 'offset=1')).records[0]?.offset, '1');
  });

  test('are exported from the original range of a growing topic', async () => {
    await fixture.createTopic('growing', 1);
    const written = [large, ...Array<string>(100).fill('a'.repeat(200_000))];
    for (const value of written) await broker.produce('growing', value);
    const response = await fetch(fixture.url('growing', '/export?order=newest-first&events=true'));
    await broker.produce('growing', 'later');
    const events = linesOf(await response.text()).map((line) => ExportEvent.parse(JSON.parse(line)));
    assertExported(
      events.map((event) => (event.type === 'data' ? event.text : '')).join(''),
      written.reverse(),
    );
  });

  test('end a replay with a pointer to the CLI, and without repeating a write', async () => {
    await fixture.createTopic('copy', 1);
    const response = await fetch(`${fixture.gateway.url}api/v1/replays`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ range: { topic: 'large', filter: 'value.endsWith("b")' }, to: 'copy' }),
    });
    let text = '';
    await assert.rejects(async () => {
      for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) text += chunk;
    });
    assert.match(text, /may have been written\. Use odradek replay/);
    const { partitions } = await fixture.page('copy', 'offset=1000');
    assert.ok(Number(partitions[0]?.endOffset) < values.length);
  });

  test('do not entitle an expression over small records to the large worker', async () => {
    const field = 'value.split("").map(c, (value + c).upperAscii())';
    await fixture.api.fails(/^413 .* [12]\d\d MiB/, `POST ${path}/query`, { limit: 1, field: [field] });
  });
});

function linesOf(text: string): string[] {
  return text.trimEnd().split('\n');
}

function assertExported(file: string, values: readonly string[]): void {
  assert.deepEqual(
    linesOf(file).map((line, i) => JSON.parse(line).value === values[i]),
    values.map(() => true),
  );
}
