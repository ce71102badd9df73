/** The CLI, the HTTP API and the console share one read path. */
import assert from 'node:assert/strict';
import { Producer } from '../../../../src/client/producer/producer.ts';
import type { SearchEvent } from '../../../../src/gateway/api/records/model.ts';
import { realPorts } from '../../../harness/clients/real-ports.ts';
import { rows } from '../../../harness/console/records-page.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';

export const SAME_RECORDS_WORKFLOW: Workflow = {
  name: 'records: the CLI, the HTTP API and the console return the same records for a query',
  only: 'plain',
  run: sameRecords,
};

const TOPIC = 'shop-payments';
const DECIMAL = { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 };
const AVRO = JSON.stringify({ type: 'record', name: 'Payment', fields: [{ name: 'amount', type: DECIMAL }] });
const PROTOBUF =
  'syntax = "proto3"; message Refund { enum Status { NEW = 0; PAID = 1; } Status status = 1; int32 tries = 2; int32 id = 3; }';

/** As offset and value. Offsets 2 and 6 are transaction markers, and 3 to 5 were aborted. */
const PAYMENT = ['0', { amount: 125.92 }];
const NEW_REFUND = ['1', { status: 'NEW', tries: 0, id: 1 }];
const SMALL_PAYMENT = ['7', { amount: 0.53 }];
const PAID_REFUND = ['8', { status: 'PAID', tries: 2, id: 3 }];

const QUERIES = [
  { flags: [], params: {}, expected: [PAYMENT, NEW_REFUND, SMALL_PAYMENT, PAID_REFUND] },
  {
    flags: ['--filter', 'value.amount > 100'],
    params: { filter: 'value.amount > 100' },
    expected: [PAYMENT],
  },
  { flags: ['--filter', 'value.tries == 0'], params: { filter: 'value.tries == 0' }, expected: [NEW_REFUND] },
  { flags: ['--grep', '125.92'], params: { q: '125.92' }, expected: [PAYMENT] },
  { flags: ['--grep', 'NEW'], params: { q: 'NEW' }, expected: [NEW_REFUND] },
];

async function sameRecords(fixture: ConsoleFixture): Promise<void> {
  const avro = await writeRecords(fixture);
  for (const { flags, params, expected } of QUERIES) {
    const query = new URLSearchParams({ from: 'beginning', ...params }).toString();
    assert.deepEqual(await readWithCli(fixture, flags), expected, `CLI: ${query}`);
    assert.deepEqual(await readWithApi(fixture, query), expected, `HTTP API: ${query}`);
    await fixture.goto(`topics/${TOPIC}/records?${query}`);
    await retryUntilPasses(async () =>
      assert.deepEqual(await readTable(fixture), expected, `console: ${query}`),
    );
  }
  // The JSON of a padded decimal would import as another key, so both exports keep its bytes.
  const key = avro('06003130').toString('base64');
  const records = [{ key: { encoding: 'base64', data: key }, value: 'v' }];
  await fixture.api('POST', `topics/${TOPIC}/records`, { records, force: true });
  const flags = ['--schema-registry-url', fixture.cluster.registryUrl, '--json', '--offset', '10'];
  for (const line of [
    await fixture.cli(['consume', TOPIC, ...flags]),
    await fixture.api<string>('GET', `topics/${TOPIC}/records/export?format=jsonl&offset=10`),
  ])
    assert.equal(JSON.parse(line).keyBase64, key);
}

/**
 * The payloads are written as bytes, so that the expectations do not depend on our encoders.
 * @returns a function that frames an Avro payload
 */
async function writeRecords(fixture: ConsoleFixture): Promise<(hex: string) => Buffer> {
  const { t, api, cluster } = fixture;
  await api('POST', 'topics', { name: TOPIC, partitionCount: 1 });
  const framer = async (type: string, schema: string) => {
    const { id } = await api<{ id: number }>('POST', 'schemas', {
      subject: `${TOPIC}-${type}`,
      type,
      schema,
    });
    return (hex: string) => Buffer.from(`00${id.toString(16).padStart(8, '0')}${hex}`, 'hex');
  };
  const [avro, protobuf] = [await framer('AVRO', AVRO), await framer('PROTOBUF', PROTOBUF)];
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: cluster.bootstrap.split(','), transactionalId: TOPIC });
  t.after(() => {
    producer.close();
    return close();
  });
  for (const [outcome, ...values] of [
    ['commit', avro('043130'), protobuf('001801')],
    ['abort', avro('043130'), avro('047fff'), protobuf('001802')],
    ['commit', avro('0235'), protobuf('00080110021803')],
  ] as const) {
    await producer.begin();
    for (const value of values) await producer.send({ topic: TOPIC, value });
    await producer[outcome]();
  }
  // The last marker is written after the commit has returned.
  await retryUntilPasses(async () => assert.equal((await readWithApi(fixture, '')).at(-1)?.[0], '8'));
  return avro;
}

async function readWithCli({ cli, cluster }: ConsoleFixture, flags: readonly string[]): Promise<unknown[][]> {
  const output = await cli([
    'consume',
    TOPIC,
    '--schema-registry-url',
    cluster.registryUrl,
    '--json',
    ...flags,
  ]);
  return parseLines<{ offset: number; value: unknown }>(output).map(({ offset, value }) => [
    String(offset),
    value,
  ]);
}

async function readWithApi({ api }: ConsoleFixture, query: string): Promise<unknown[][]> {
  return parseLines<SearchEvent>(await api<string>('GET', `topics/${TOPIC}/records/search?${query}`))
    .filter((event) => event.type === 'match')
    .map(({ record }) => [record.offset, JSON.parse(record.value?.data ?? '')]);
}

async function readTable({ page }: ConsoleFixture): Promise<unknown[][]> {
  const offsets = await rows(page).locator('td:nth-child(3)').allTextContents();
  const values = await rows(page).locator('td:nth-child(5)').allTextContents();
  // A badge with the format precedes the JSON.
  return values.map((text, i) => [offsets[i], JSON.parse(text.replace(/^(Avro|Protobuf)/, ''))]);
}

function parseLines<T>(text: string): T[] {
  return text
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line));
}
