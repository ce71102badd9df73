import assert from 'node:assert/strict';
import type { Locator, Page } from 'playwright-core';
import type { RecordPage, TopicRecord } from '../../../../src/gateway/api/records/model.ts';
import { dailyJob } from '../../../harness/console/daily-job.ts';
import { createOrdersTopic, sampleOrders } from '../../../harness/console/sample-orders.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { springHeaders } from '../../../harness/dead-letters.ts';
import { IS_FULL } from '../../../harness/rounds.ts';

const FORMATS = IS_FULL ? (['avro', 'json', 'protobuf'] as const) : (['avro'] as const);

export const REPLAY_WORKFLOWS: readonly Workflow[] = [
  ...FORMATS.map(
    (format): Workflow => ({
      name: `replay: return ${format} dead letters to their source`,
      only: 'secured',
      run: (fixture) => replayDeadLetters(fixture, format),
    }),
  ),
  { name: "replay: resend and produce with the topic's schema", only: 'plain', run: resendAndProduce },
  {
    name: 'replay: correct a dead letter without changing its other bytes',
    only: 'plain',
    run: correctLetter,
  },
  { name: 'replay: stop and resume an import, and copy a filtered range', only: 'plain', run: importAndCopy },
];

function button(scope: Page | Locator, name: string): Locator {
  return scope.getByRole('button', { name, exact: true });
}

async function loseNextResponse(page: Page, url: string): Promise<void> {
  await page.route(url, (route) => route.fetch().then(() => route.abort()), { times: 1 });
}

async function readAll({ api }: ConsoleFixture, topic: string, query = ''): Promise<TopicRecord[]> {
  return (await api<RecordPage>('GET', `topics/${topic}/records?limit=1000&${query}`)).records;
}

async function replayDeadLetters(fixture: ConsoleFixture, format: (typeof FORMATS)[number]): Promise<void> {
  const { page, api, checkPage } = fixture;
  const topic = `billing-${format}`;
  const dialog = page.getByRole('dialog');
  const { records } = await createOrdersTopic(fixture, topic, format);
  const failed = records.filter(({ order }) => order.status === 'FAILED');
  const hex = (bytes: Buffer | null): object => ({ encoding: 'hex', data: bytes?.toString('hex') });
  const letters = failed.map(({ order, partition, offset, value }) => ({
    key: order.orderId,
    value: hex(value),
    headers: springHeaders('kafka_dlt-', topic, partition, Number(offset)).map((header) => ({
      ...header,
      value: hex(header.value),
    })),
  }));
  await api('POST', 'topics', { name: `${topic}-dlt`, partitionCount: 1 });
  await api('POST', `topics/${topic}-dlt/records`, { records: [...letters, { value: 'a test record' }] });
  const startMs = Date.now();
  await dailyJob(fixture, async (user) => {
    await user.click(page.getByRole('navigation').getByRole('link', { name: 'Topics' }));
    await user.click(page.getByRole('link', { name: `${topic}-dlt`, exact: true }));
    await button(page, 'Replay dead letters').waitFor();
    if (IS_FULL) await checkPage(`replay-notice-${format}`);
    await user.click(button(page, 'Replay dead letters'));
    await dialog.getByText(`will be written to ${topic}. 1 will be skipped.`).waitFor();
    await checkPage(`replay-preview-${format}`);
    await user.click(button(dialog, `Replay ${failed.length} records`));
  });
  await dialog.getByText(`Wrote ${failed.length} records, and left others out.`).waitFor();
  if (IS_FULL) await checkPage(`replay-report-${format}`);
  const replayed = await readAll(fixture, topic, `valueFormat=hex&timestamp=${startMs}`);
  assert.deepEqual(
    replayed.map(({ partition, value, headers }) => `${partition} ${value?.data} ${headers.length}`).sort(),
    failed.map(({ partition, value }) => `${partition} ${value.toString('hex')} 0`).sort(),
  );
}

async function resendAndProduce(fixture: ConsoleFixture): Promise<void> {
  const { page, goto, checkPage } = fixture;
  const dialog = page.getByRole('dialog');
  const editor = dialog.getByRole('textbox', { name: 'Value', exact: true });
  const { records, schemaId } = await createOrdersTopic(
    fixture,
    'resent-orders',
    'avro',
    sampleOrders(Date.now()).slice(0, 1),
  );
  await goto(`topics/resent-orders?key=${records[0]?.order.orderId}&latest=true`);
  await button(page, 'Resend').click();
  await editor.fill((await editor.inputValue()).replace('CREATED', 'PAID'));
  await button(dialog, 'Resend 1 record').waitFor();
  if (IS_FULL) await checkPage('replay-resend');
  await button(dialog, 'Resend 1 record').click();
  await button(dialog, 'Done').click();
  await page.getByRole('heading', { name: /, offset 1$/ }).waitFor();

  await button(page, 'Produce').click();
  await editor.waitFor();
  if (IS_FULL) await checkPage('replay-produce');
  await loseNextResponse(page, '**/resent-orders/records');
  await button(dialog, 'Produce record').click();
  await dialog.getByText('The record may have been written').waitFor();
  const [original, resent, produced] = await readAll(fixture, 'resent-orders', 'logicalTypes=true');
  assert.equal(resent?.value?.data, original?.value?.data.replace('CREATED', 'PAID'));
  assert.deepEqual([resent?.key, resent?.headers], [original?.key, original?.headers]);
  assert.equal(produced?.value?.schemaId, schemaId);
}

async function correctLetter(fixture: ConsoleFixture): Promise<void> {
  const { page, api, goto } = fixture;
  const dialog = page.getByRole('dialog');
  const editor = dialog.getByRole('textbox', { name: 'Value', exact: true });
  const hex = (text: string): string => Buffer.from(text, 'latin1').toString('hex');
  const headers = springHeaders('kafka_dlt-', 'letters', 2, 0).map(({ key, value }) => ({
    key,
    value: { encoding: 'hex', data: value?.toString('hex') },
  }));
  await api('POST', 'topics', { name: 'letters', partitionCount: 3 });
  await api('POST', 'topics', { name: 'letters-dlt', partitionCount: 1 });
  const value = { encoding: 'hex', data: hex('Z\xfcrich\r\nwrong\r\n') };
  await api('POST', 'topics/letters-dlt/records', { records: [{ key: 'k', value, headers }] });
  await goto('topics/letters-dlt?key=k&latest=true&valueFormat=text');
  await button(page, 'Resend').click();
  await editor.fill((await editor.inputValue()).replace('wrong', 'right'));
  await dialog.getByText('will be written to letters.').waitFor();
  await loseNextResponse(page, '**/replays');
  await button(dialog, 'Resend 1 record').click();
  await dialog.getByText('The record may have been written.').waitFor();
  const [resent] = await readAll(fixture, 'letters', 'valueFormat=hex');
  assert.deepEqual(
    [resent?.partition, resent?.value?.data, resent?.headers],
    [2, hex('Z\xfcrich\r\nright\r\n'), []],
  );
}

async function importAndCopy(fixture: ConsoleFixture): Promise<void> {
  const { page, api, goto, checkPage } = fixture;
  const dialog = page.getByRole('dialog');
  const upload = (rows: readonly string[], header = 'key;value'): Promise<void> =>
    dialog.getByLabel('File').setInputFiles({
      name: 'cities.csv',
      mimeType: 'text/csv',
      buffer: Buffer.from([header, ...rows].join('\r\n')),
    });
  const rows = Array.from({ length: 40 }, (_, i) => `city-${i};Zürich ${i}`);
  await api('POST', 'topics', { name: 'cities', partitionCount: 1 });
  await goto('topics/cities?q=city-39');
  await button(page, 'Import').click();
  await upload(['old;x;1500000000000'], 'key;value;timestamp');
  await dialog.getByText('older than retention.ms').waitFor();
  await checkPage('replay-refused');
  await button(dialog, 'Write the current time').click();
  await button(dialog, 'Import 1 record').waitFor();
  await upload([...rows, 'truncated']);
  await dialog.getByText('Line 42, column 2').waitFor();
  if (IS_FULL) await checkPage('replay-invalid-file');

  // The first run is slow enough to be stopped, and its resumption is not.
  await page.route(
    '**/replays',
    (route) => route.continue({ postData: { ...route.request().postDataJSON(), recordsPerSecond: 2 } }),
    { times: 1 },
  );
  await upload(rows);
  await button(dialog, 'Import 40 records').click();
  await dialog.getByText(/^Wrote [1-9]\d* of 40/).waitFor();
  await page.keyboard.press('Escape');
  await dialog.getByText('Stopped after writing').waitFor();
  await checkPage('replay-stopped');

  // The position survives the page, and the next response ends before its report.
  await page.reload();
  await upload(rows);
  await dialog.getByText(/This replay has already written \d+ records?,/).waitFor();
  await page.route(
    '**/replays',
    async (route) => {
      const response = await route.fetch();
      await route.fulfill({ response, body: (await response.text()).split('\n')[1] ?? '' });
    },
    { times: 1 },
  );
  await dialog.getByRole('button', { name: /^Import \d+ records$/ }).click();
  await dialog.getByText('Interrupted after writing at least').waitFor();
  if (IS_FULL) await checkPage('replay-interrupted');
  await button(dialog, 'Resume').click();
  await dialog.getByText('Wrote 40 records.').waitFor();
  await button(dialog, 'Done').click();

  await button(page, 'Copy to…').click();
  await dialog.getByLabel('Destination topic').fill('cities');
  await dialog.getByText('The destination is the source topic').waitFor();
  if (IS_FULL) await checkPage('replay-copy');
  await button(dialog, 'Copy 1 record').click();
  await dialog.getByText('Wrote 1 record.').waitFor();
  assert.deepEqual(
    (await readAll(fixture, 'cities')).map(({ key, value }) => `${key?.data};${value?.data}`),
    [...rows, rows[39]],
  );
}
