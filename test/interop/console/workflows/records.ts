/** Browsing, searching, tailing, producing and exporting records. */
import assert from 'node:assert/strict';
import type { Page } from 'playwright-core';
import type { ProduceRecord } from '../../../../src/gateway/api/records/produce/model.ts';
import { button, download, rows } from '../../../harness/console/records-page.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { IS_FULL } from '../../../harness/rounds.ts';
import { eventually } from '../../../harness/wait.ts';
import { SAME_RECORDS_WORKFLOW } from './same-records.ts';

export const RECORD_WORKFLOWS: readonly Workflow[] = [
  { name: 'records: paging visits every record once, and starts at an offset or a time', run: paging },
  {
    name: 'records: markup, large integers, hidden characters, null and empty are shown as is',
    run: fidelity,
  },
  { name: 'records: a search says why it stopped, counts, continues, and is exported', run: search },
  {
    name: 'records: the browser downloads an export that the page cannot hold',
    only: 'plain',
    run: largeExport,
  },
  SAME_RECORDS_WORKFLOW,
  { name: 'records: the live tail pauses and reports dropped rows', run: tail },
  {
    name: 'records: a silent tail is reported, and reconnects without a gap',
    only: 'plain',
    run: silentTail,
  },
  { name: 'records: a seventh tab loads next to six live tails', only: 'plain', run: sevenTails },
  { name: 'records: deleted records leave the list', only: 'plain', run: deletedRecords },
  { name: 'records: the produce dialog writes encodings, headers and tombstones', run: produceDialog },
  { name: 'records: each schema format is produced and decoded', run: schemaFormats },
  { name: 'records: the end of a 10 MB record is reachable in every view', only: 'plain', run: largeRecord },
  { name: 'records: a user without READ sees an authorization error', only: 'secured', run: unauthorized },
];

const EPOCH_MS = Date.now() - 3_600_000;
const MAX_DOM_ELEMENTS = 3_000;

async function createTopic(
  { cli }: ConsoleFixture,
  topic: string,
  partitions: number,
  ...flags: string[]
): Promise<void> {
  await cli(['topics', 'create', topic, '--partitions', String(partitions), ...flags]);
}

async function produce({ api }: ConsoleFixture, topic: string, records: ProduceRecord[]): Promise<void> {
  assert.equal((await api<{ failed: number }>('POST', `topics/${topic}/records`, { records })).failed, 0);
}

/** Spread over three partitions, with ten records per timestamp. */
function orders(count: number): ProduceRecord[] {
  return Array.from({ length: count }, (_, i) => ({
    key: `order-${i}`,
    partition: i % 3,
    timestamp: String(EPOCH_MS + Math.floor(i / 10) * 1_000),
    headers: [{ key: 'source', value: 'checkout' }],
    value: JSON.stringify({
      status: i % 2 === 0 ? 'shipped' : 'pending',
      total: 19.5 + i,
      express: i % 5 === 0,
      items: [{ sku: `A-${i}`, quantity: 1 + (i % 4) }],
    }),
  }));
}

function choose(page: Page, group: string, option: string): Promise<void> {
  return page.getByRole('radiogroup', { name: group }).getByLabel(option, { exact: true }).check();
}

/** Waits for a list of keys other than `previous`. */
async function nextKeys(page: Page, previous: readonly string[] = []): Promise<string[]> {
  let keys: string[] = [];
  await eventually(
    'another page is shown',
    async () => {
      keys = await rows(page).locator('td:nth-child(4)').allTextContents();
      return keys.length > 0 && keys.join() !== previous.join();
    },
    { timeoutMs: 15_000 },
  );
  return keys;
}

async function paging(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  const records = orders(130);
  await createTopic(fixture, 'web-orders', 3);
  await produce(fixture, 'web-orders', records);
  await goto('topics/web-orders/records');
  const pages = [await nextKeys(page)];
  await checkPage('records');
  for (let turn = 0; turn < 2; turn++) {
    await button(page, 'Older').click();
    pages.push(await nextKeys(page, pages.at(-1)));
  }
  assert.ok(await button(page, 'Older').isDisabled());
  assert.deepEqual(pages.flat().sort(), records.map(({ key }) => key as string).sort());
  await button(page, 'Newer').click();
  assert.deepEqual(await nextKeys(page, pages[2]), pages[1]);
  await page.reload();
  assert.deepEqual(await nextKeys(page), pages[1]);
  await rows(page).nth(2).press('Enter');
  await page.getByRole('group', { name: 'Value contents' }).waitFor();
  await checkPage('records-detail');
  await goto('topics/web-orders/records?from=offset&partition=1');
  const all = await nextKeys(page);
  await page.getByLabel('First offset').fill('41');
  await button(page, 'Go').click();
  assert.deepEqual(await nextKeys(page, all), ['order-124', 'order-127']);
  await goto(`topics/web-orders/records?from=timestamp&timestamp=${EPOCH_MS + 12_000}`);
  assert.deepEqual(
    (await nextKeys(page)).sort(),
    records.slice(120).map(({ key }) => key),
  );
}

async function fidelity(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  const markup = '<img src="x"><b>bold</b>';
  const json = '{"id":9007199254740993,"price":1.10}';
  await createTopic(fixture, 'exact', 1);
  await produce(fixture, 'exact', [
    { key: markup, value: json, headers: [{ key: markup, value: markup }] },
    { key: null, value: '' },
    { key: '', value: null },
    { key: 'a\u202eb', value: { encoding: 'hex', data: 'ff00fe' } },
  ]);
  await goto('topics/exact/records?from=beginning&record=0-0');
  assert.deepEqual(await nextKeys(page), [markup, 'null', 'empty', 'aU+202Eb']);
  assert.deepEqual((await rows(page).locator('td:nth-child(5)').allTextContents()).slice(1, 3), [
    'empty',
    'tombstone',
  ]);
  const value = page.getByRole('group', { name: 'Value contents' });
  assert.match(await value.innerText(), /"id": 9007199254740993,\s+"price": 1\.10/);
  assert.equal(await page.locator('main img, main b').count(), 0);
  await button(page, 'Copy value').click();
  await button(page, 'Copied').waitFor();
  assert.equal(await page.evaluate('navigator.clipboard.readText()'), json);
  await checkPage('records-exact');
  await goto('topics/exact/records/0/3');
  await value.getByText('ff 00 fe').waitFor();
  await checkPage('record-page');
  assert.equal(
    (await download(page.getByRole('link', { name: 'Download value' }))).toString('hex'),
    'ff00fe',
  );
}

async function search(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  await createTopic(fixture, 'searched', 3);
  await produce(fixture, 'searched', orders(300));
  await goto('topics/searched/records');
  // The first request is held, so that there is a running search to cancel.
  await page.route('**/records/search', () => {}, { times: 1 });
  await page.getByLabel('Search records').fill('SHIPPED');
  await Promise.all([page.waitForRequest('**/records/search'), page.keyboard.press('Enter')]);
  await button(page, 'Cancel').click();
  await page.getByText('Canceled before the end.').waitFor();
  await button(page, 'Continue').click();
  await page.getByText('Stopped at the limit of 100 matches').waitFor();
  assert.equal(await rows(page).first().locator('mark').innerText(), 'shipped');
  await button(page, 'Count all').click();
  await page.getByText('Count complete. 150 matches in 300 records').waitFor();
  await checkPage('records-search');
  await button(page, 'Continue').click();
  await page.getByText('Search complete. 150 matches in 300 records').waitFor();
  await button(page, 'Export').click();
  assert.equal((await download(button(page, 'Download'))).toString().trimEnd().split('\n').length, 150);
  await button(page, 'Done').click();
  await page.getByLabel('Find by').selectOption('headers');
  await page.getByText('Search complete. 0 matches').waitFor();
}

async function largeExport(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  await createTopic(fixture, 'bulky', 1);
  const record = { value: JSON.stringify({ n: 1, text: 'x'.repeat(200_000) }) };
  await produce(fixture, 'bulky', [record, record]);
  await goto('topics/bulky/records?filter=value.n==1&dialog=export');
  // Stands in for a gigabyte of records.
  await page.evaluate("void Object.defineProperty(Blob.prototype, 'size', { value: 2 ** 31 })");
  assert.equal((await download(button(page, 'Download'))).toString().trimEnd().split('\n').length, 2);
  await page.getByText('your browser is now downloading bulky.jsonl').waitFor();
  if (IS_FULL) await checkPage('records-large-export');
  await produce(fixture, 'bulky', [{ value: '{"n":' }]);
  const [failed] = await Promise.all([page.waitForEvent('download'), button(page, 'Download').click()]);
  assert.notEqual(await failed.failure(), null);
}

async function tail(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  await createTopic(fixture, 'tailed', 3);
  await goto('topics/tailed/records');
  await page.getByText('No records yet').waitFor();
  await button(page, 'Live tail').click();
  await page.getByText('Live', { exact: true }).waitFor();
  await produce(fixture, 'tailed', [{ key: 'first', value: 'hello' }]);
  assert.deepEqual(await nextKeys(page), ['first']);
  await button(page, 'Pause').click();
  await produce(fixture, 'tailed', orders(1_100));
  await page.getByText('1,100 more since the pause').waitFor();
  assert.deepEqual(await nextKeys(page), ['first']);
  await button(page, 'Resume').click();
  await page.getByText('101 dropped').waitFor();
  await checkPage('records-tail');
}

async function silentTail(fixture: ConsoleFixture): Promise<void> {
  const { page, goto } = fixture;
  await createTopic(fixture, 'resumed', 1);
  await page.clock.install();
  await goto('topics/resumed?live=true');
  await page.getByText('Live', { exact: true }).waitFor();
  await produce(fixture, 'resumed', [{ key: 'before', value: '' }]);
  assert.deepEqual(await nextKeys(page), ['before']);
  await new Promise((resolve) => void page.route('**/records/tail', resolve, { times: 1 }));
  await page.clock.fastForward('02:00');
  await page.getByText('Disconnected').waitFor();
  await produce(fixture, 'resumed', [{ key: 'during', value: '' }]);
  await button(page, 'Reconnect').click();
  assert.deepEqual(await nextKeys(page, ['before']), ['during', 'before']);
}

/** The tabs of one browser context share its six connections to the console. */
async function sevenTails(fixture: ConsoleFixture): Promise<void> {
  await createTopic(fixture, 'watched', 1);
  const tabs: Page[] = [];
  while (tabs.length < 7) {
    const tab = tabs.length === 0 ? fixture.page : await fixture.page.context().newPage();
    await tab.goto(`${fixture.url}topics/watched/records?live=true`);
    await tab.getByText('Live', { exact: true }).waitFor();
    tabs.push(tab);
  }
  await produce(fixture, 'watched', [{ key: 'everywhere', value: '' }]);
  for (const tab of tabs) {
    assert.equal(await tab.evaluate('document.visibilityState'), 'visible');
    assert.deepEqual(await nextKeys(tab), ['everywhere']);
  }
}

async function deletedRecords(fixture: ConsoleFixture): Promise<void> {
  const { page, goto } = fixture;
  await createTopic(fixture, 'emptied', 1);
  await produce(fixture, 'emptied', [{ key: 'old', value: '' }]);
  await goto('topics/emptied');
  assert.deepEqual(await nextKeys(page), ['old']);
  await button(page, 'Delete records').click();
  await page.getByLabel('Type emptied to confirm').fill('emptied');
  await page.keyboard.press('Enter');
  await page.getByText('No records yet').waitFor();
}

async function produceDialog(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, api } = fixture;
  await createTopic(fixture, 'produced', 2);
  await goto('topics/produced/records');
  await button(page, 'Produce').click();
  await choose(page, 'Key encoding', 'Hex');
  await page.getByRole('textbox', { name: 'Key', exact: true }).fill('6b31');
  await choose(page, 'Value encoding', 'JSON');
  await page.getByRole('textbox', { name: 'Value', exact: true }).fill('{"unclosed":');
  await button(page, 'Add header').click();
  await page.getByLabel('Header 1 name').fill('trace');
  await page.getByLabel('Header 1 value').fill('abc');
  await page.getByLabel('Target partition').selectOption('1');
  await button(page, 'Produce record').click();
  await page.getByRole('dialog').getByRole('alert').waitFor();
  await checkPage('records-produce');
  await choose(page, 'Value encoding', 'Tombstone');
  await button(page, 'Produce record').click();
  await page.getByText('null (tombstone)').waitFor();
  assert.deepEqual(await nextKeys(page), ['k1']);
  const { key, value, headers, partition } = JSON.parse(
    await api<string>('GET', 'topics/produced/records/export'),
  );
  assert.deepEqual([key, value, headers, partition], ['k1', null, [{ key: 'trace', value: 'abc' }], 1]);

  await api('POST', 'schemas', { subject: 'produced-value', type: 'AVRO', schema: '"string"' });
  await goto('topics/produced/records?dialog=produce');
  await choose(page, 'Value encoding', 'Text');
  await page.getByRole('textbox', { name: 'Value', exact: true }).fill('plain');
  await button(page, 'Produce record').click();
  await page.getByText('produced has a value schema').waitFor();
  await page.getByLabel('Skip the schema check').check();
  await button(page, 'Produce record').click();
  await page.getByText('Produced to partition').waitFor();
}

async function schemaFormats(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage, api } = fixture;
  const formats = [
    ['AVRO', 'Avro', '{"type":"record","name":"Event","fields":[{"name":"id","type":"long"}]}'],
    ['PROTOBUF', 'Protobuf', 'syntax = "proto3"; message Event { int64 id = 1; }'],
    ['JSON', 'JSON Schema', '{"type":"object","required":["id"]}'],
  ] as const;
  await createTopic(fixture, 'typed', 1);
  for (const [type, label, schema] of formats) {
    const { id } = await api<{ id: number }>('POST', 'schemas', { subject: `typed-${type}`, type, schema });
    await goto('topics/typed/records?dialog=produce');
    await choose(page, 'Value encoding', 'Schema');
    await page.getByLabel('Value subject').fill(`typed-${type}`);
    await page.getByRole('textbox', { name: 'Value', exact: true }).fill('{"id":9007199254740993}');
    await button(page, 'Produce record').click();
    await page.getByRole('group', { name: 'Value contents' }).getByText('9007199254740993').waitFor();
    assert.ok(await page.getByRole('radio', { name: label, exact: true }).isChecked());
    await page.getByRole('link', { name: `Schema ${id}` }).waitFor();
  }
  await checkPage('records-schema');
}

async function largeRecord(fixture: ConsoleFixture): Promise<void> {
  const { t, page, goto } = fixture;
  await createTopic(fixture, 'large', 1, '--config', 'max.message.bytes=16000000');
  const nodes = `[${'123456789,'.repeat(1_000_000)}"END"]`;
  for (const value of [nodes, `${'x'.repeat(10_000_000)}END`]) await produce(fixture, 'large', [{ value }]);
  await page.addInitScript(`window.longestTaskMs = 0; new PerformanceObserver((list) => {
    for (const { duration } of list.getEntries()) longestTaskMs = Math.max(longestTaskMs, duration);
  }).observe({ type: 'longtask' });`);
  const value = page.getByRole('group', { name: 'Value contents' });
  for (const [offset, view] of [
    [0, 'decoded'],
    [0, 'text'],
    [0, 'hex'],
    [1, 'text'],
  ]) {
    await goto(`topics/large/records?record=0-${offset}&valueView=${view}`);
    await value.press('End');
    const last = value.locator('.text-row', { hasText: /(ND|D"|D"\])$/ }).last();
    await last.waitFor();
    const [row, frame] = [await last.boundingBox(), await value.boundingBox()];
    assert.ok(row && frame && row.y >= frame.y && row.y < frame.y + frame.height, 'the end is in view');
    assert.ok((await page.locator('*').count()) < MAX_DOM_ELEMENTS);
    t.diagnostic(
      `record ${offset} as ${view}: longest task ${await page.evaluate<number>('longestTaskMs')} ms`,
    );
  }
  await goto('topics/large/records/0/0');
  await page.getByLabel('Find in value').fill('end');
  await page.keyboard.press('Enter');
  await value.locator('.current mark').waitFor();
}

async function unauthorized(fixture: ConsoleFixture): Promise<void> {
  await createTopic(fixture, 'unreadable', 1);
  await produce(fixture, 'unreadable', [{ value: 'secret' }]);
  const grant = { resource: 'topic', name: 'unreadable', operations: ['describe'] } as const;
  const { page, goto } = await fixture.openAs('records-describer', [grant]);
  await goto('topics/unreadable/records');
  await page.getByText('Not authorized', { exact: true }).waitFor();
}
