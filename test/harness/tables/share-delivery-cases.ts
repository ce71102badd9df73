/** Cases for ShareFetch, ShareAcknowledge and dead-letter topics. */
import { Random } from '../../../src/base/random.ts';
import { BatchView } from '../../../src/records/batch.ts';
import { readRecords } from '../../../src/records/reader.ts';
import { Fetch } from '../../broker/helpers/apis.ts';
import { ShareAcknowledge } from '../../share/share-apis.ts';
import { acknowledgementBatches, type FetchOptions } from '../../share/share-member.ts';
import { eventually } from '../wait.ts';
import { combine, PATIENT, type ShareCase, type ShareCases, UNKNOWN_TOPIC_ID, WAIT } from './share-case.ts';

type Batches = ReturnType<typeof acknowledgementBatches>;

const RANDOM_WALKS = 30;
const RANDOM_STEPS = 14;
const RENEW_ONLY = { isRenewAck: true, maxWaitMs: 0, minBytes: 0, maxBytes: 0, maxRecords: 0, batchSize: 0 };

const topics = (topicId: string, batches: Batches = [], partitionIndex = 0) => [
  { topicId, partitions: [{ partitionIndex, acknowledgementBatches: batches }] },
];
const typed = (firstOffset: number, lastOffset: number, ...types: number[]) =>
  [{ firstOffset, lastOffset, acknowledgeTypes: types }] as Batches;
const fetch = (options: FetchOptions | ((c: ShareCase) => FetchOptions)) => async (c: ShareCase) =>
  (await c.member('a')).fetchResponse({
    maxWaitMs: 2000,
    ...(typeof options === 'function' ? options(c) : options),
  });
const acknowledge =
  (batches: string | Batches, fields: (c: ShareCase) => object = () => ({})) =>
  async (c: ShareCase) => {
    const member = await c.member('a');
    return await member.client.call(ShareAcknowledge, 2, {
      groupId: c.groupId,
      memberId: 'a',
      shareSessionEpoch: member.epoch,
      isRenewAck: typeof batches === 'string' && batches.includes('renew'),
      topics: topics(c.topicId, typeof batches === 'string' ? acknowledgementBatches(batches) : batches),
      ...fields(c),
    });
  };

/** Member a holds offsets 0 to 9, and member b holds 10 to 14. */
async function acquire(c: ShareCase, configs = {}): Promise<void> {
  await c.startAt(0, configs);
  await c.fetch('a', { ...PATIENT, maxRecords: 10 });
  await c.fetch('b', { ...PATIENT, maxRecords: 5 });
}

/** Shows the state of every record that b does not hold. */
async function inspect(c: ShareCase): Promise<void> {
  await c.noteLag();
  await (await c.member('a')).close();
  await c.drain();
}

const ACKNOWLEDGEMENTS = [
  'accept 0-9',
  'accept 0-4',
  'accept 5-9',
  'accept 2-6',
  'release 0-9',
  'release 3',
  'reject 0-9',
  'gap 0-9',
  'renew 0-9',
  'accept 0-2, release 3-4, reject 5, gap 6, renew 7-8',
  'accept 0-3, accept 3-5',
  'accept 5-9, accept 0-4',
  'accept 0-5, accept 2-7',
  'accept 4-2',
  'accept 10-14',
  'accept 8-11',
  'accept 15-19',
  'accept 0-4, accept 15-19',
  'accept 0-99',
  'accept 99',
  'renew 10-14',
  'renew 0-4, accept 10',
];

const SESSION_FIELDS: Record<string, object> = {
  'epoch 0': { shareSessionEpoch: 0 },
  'epoch -1': { shareSessionEpoch: -1 },
  'epoch -2': { shareSessionEpoch: -2 },
  'future epoch': { shareSessionEpoch: 7 },
  'unknown member': { memberId: 'c' },
  'unknown member closes': { memberId: 'c', shareSessionEpoch: -1 },
  'null member': { memberId: null },
  'empty member': { memberId: '' },
  'long member': { memberId: 'm'.repeat(40), shareSessionEpoch: 0 },
  'null group': { groupId: null },
  'empty group': { groupId: '' },
  'no topics': { topics: [] },
  'unknown topic': { topics: topics(UNKNOWN_TOPIC_ID, typed(0, 4, 1)) },
  'renew flag without renewals': { isRenewAck: true },
};

const REQUESTS: ShareCases = Object.fromEntries([
  ...ACKNOWLEDGEMENTS.map((text) => [`acknowledge: ${text}`, acknowledge(text)]),
  ...ACKNOWLEDGEMENTS.filter((text) => !/release|renew/.test(text)).map((text) => [
    `fetch: ${text}`,
    fetch({ acknowledge: text }),
  ]),
  ...Object.entries(SESSION_FIELDS).flatMap(([name, fields]) => [
    [`acknowledge: ${name}`, acknowledge('accept 0-4', () => fields)],
    [`fetch with acknowledgements: ${name}`, fetch({ acknowledge: 'accept 0-4', ...fields })],
    [`fetch: ${name}`, fetch(fields)],
  ]),
  ...Object.entries({
    'acknowledge: a type per offset': acknowledge(typed(0, 4, 1, 2, 3, 0, 1)),
    'acknowledge: too few types': acknowledge(typed(0, 4, 1, 2)),
    'acknowledge: no types': acknowledge(typed(0, 4)),
    'acknowledge: unknown type': acknowledge(typed(0, 4, 5)),
    'acknowledge: negative offset': acknowledge(typed(-1, 4, 1)),
    'acknowledge: renewal without the flag': acknowledge(typed(0, 4, 4)),
    'acknowledge: no batches': acknowledge([]),
    'acknowledge: unfetched partition': acknowledge('', (c) => ({
      topics: topics(c.topicId, typed(0, 4, 1), 1),
    })),
    'acknowledge: unknown partition': acknowledge('', (c) => ({
      topics: topics(c.topicId, typed(0, 4, 1), 9),
    })),
    'fetch: plain': fetch({}),
    'fetch: renewal': fetch({ acknowledge: 'renew 0-4, accept 5-9', ...RENEW_ONLY }),
    'fetch: renewal without the flag': fetch({ acknowledge: 'renew 0-4' }),
    'fetch: record limit': fetch({ shareAcquireMode: 1, maxRecords: 2 }),
    'fetch: unknown mode': fetch({ shareAcquireMode: 2 }),
    'fetch: no records': fetch({ maxRecords: 0 }),
    'fetch: negative records': fetch({ maxRecords: -1 }),
    'fetch: batch size 0': fetch({ batchSize: 0 }),
    'fetch: one byte': fetch({ maxBytes: 1 }),
    'fetch: no bytes': fetch({ maxBytes: 0 }),
    'fetch: too few bytes available': fetch({ minBytes: 100_000 }),
    'fetch: uninitialized partition': fetch((c) => ({ maxRecords: 0, topics: topics(c.topicId, [], 1) })),
    'fetch: unknown partition': fetch((c) => ({ topics: topics(c.topicId, [], 9) })),
    'fetch: forgotten partition': fetch((c) => ({
      topics: [],
      forgottenTopicsData: [{ topicId: c.topicId, partitions: [0] }],
    })),
  }),
]);

/** Merges adjacent ranges that have the same delivery count. */
function mergeRanges(text: string): string {
  const ranges: { first: number; last: number; count: string }[] = [];
  for (const [, first, last = first, count = ''] of text.matchAll(/(\d+)(?:-(\d+))?(#\d+)?/g)) {
    const previous = ranges.at(-1);
    if (previous?.last === Number(first) - 1 && previous.count === count) previous.last = Number(last);
    else ranges.push({ first: Number(first), last: Number(last), count });
  }
  return text.replace(/\d.*/, ranges.map(({ first, last, count }) => `${first}-${last}${count}`).join(' '));
}

/**
 * Three members fetch with an exact record limit, and acknowledge at random. Records are always available.
 */
async function randomWalk(c: ShareCase, seed: number): Promise<void> {
  const random = new Random(seed);
  c.topic = 'long';
  await c.startAt(random.below(8));
  for (let step = 0; step < RANDOM_STEPS; step++) {
    const member = await c.member(`m${random.below(3)}`);
    const maxRecords = 1 + random.below(20);
    const fetched = mergeRanges(await member.fetch({ ...PATIENT, maxRecords, shareAcquireMode: 1 }));
    c.note(`fetch ${maxRecords}`, fetched);
    const parts: string[] = [];
    for (const [, first, last, count] of fetched.matchAll(/(\d+)-(\d+)(#\d+)?/g)) {
      for (let offset = Number(first); offset <= Number(last);) {
        const end = Math.min(offset + random.below(8), Number(last));
        // Later deliveries are throttled, which is a listed deviation.
        const release = count === '#3' ? 'reject' : 'release';
        const type = ['accept', release, release, 'reject', null][random.below(5)];
        if (type) parts.push(`${type} ${offset}-${end}`);
        offset = end + 1;
      }
    }
    if (parts.length > 0) c.note(parts.join(', '), await member.acknowledge(parts.join(', ')));
  }
  await c.noteLag();
}

async function transactions(c: ShareCase, level: string): Promise<void> {
  await c.createTopic();
  const producer = c.producer({ transactionalId: c.groupId });
  for (const end of ['abort', 'commit', 'abort', 'commit', null] as const) {
    await producer.begin();
    await c.produce([2], producer);
    if (end !== null) await producer[end]();
  }
  await c.startAt(0, { 'share.isolation.level': level });
  await c.fetch('a');
}

/** Rejects offsets 1 and 2, exhausts the deliveries of offset 6, and notes the dead-letter topic. */
async function deadLetters(c: ShareCase, copies: boolean): Promise<void> {
  const topic = `dlq.${c.groupId}`;
  await c.createTopic(topic, { 'errors.deadletterqueue.group.enable': 'true' });
  c.topic = 't';
  await c.startAt(0, {
    'errors.deadletterqueue.topic.name': topic,
    'errors.deadletterqueue.copy.record.enable': String(copies),
    'share.delivery.count.limit': '2',
  });
  await c.fetch('a');
  await c.acknowledge('a', 'accept 0, reject 1-2, gap 3, accept 4-5, release 6, accept 7-19');
  await c.fetch('a');
  await c.acknowledge('a', 'release 6');
  const read = async () => {
    const partitions = [0, 1].map((partition) => ({ partition, fetchOffset: 0, partitionMaxBytes: 1 << 20 }));
    const { responses } = await c.call(Fetch, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      topics: [{ topic, partitions }],
    });
    const letters: string[] = [];
    for (const { partitionIndex, records } of responses[0]?.partitions ?? []) {
      const buffer = Buffer.concat([records ?? []].flat());
      for (let at = 0; at < buffer.length; at += new BatchView().moveTo(buffer, at).sizeBytes)
        for (const { key, value, headers } of readRecords(buffer, at))
          letters.push(
            [partitionIndex, key, value, ...headers.map((h) => `${h.key}=${String(h.value)}`)].join(' '),
          );
    }
    return letters.length >= 3 && letters;
  };
  c.note('dead letters', await eventually('the dead letters arrive', read, WAIT));
  await c.drain();
  await c.noteLag();
}

const SCENARIOS: ShareCases = {
  'start inside a batch': async (c) => {
    await c.startAt(7);
    await c.fetch('a', { ...PATIENT, batchSize: 5 });
    await c.acknowledge('a', 'accept 5-8');
    await inspect(c);
  },
  'rest of a batch': async (c) => {
    await c.startAt(0);
    await c.fetch('a', { ...PATIENT, maxRecords: 3, shareAcquireMode: 1 });
    await c.fetch('b');
  },
  'redelivery above the record limit': async (c) => {
    await c.startAt(0);
    await c.fetch('a');
    await c.acknowledge('a', 'release 0-19');
    await c.fetch('b', { ...PATIENT, maxRecords: 1 });
  },
  'fourth delivery': async (c) => {
    await c.startAt(10);
    for (const maxRecords of [10, 10, 1]) {
      await c.fetch('a', { ...PATIENT, maxRecords, shareAcquireMode: 1 });
      await c.acknowledge('a', `release 10-${9 + maxRecords}`);
    }
    await c.fetch('b', { ...PATIENT, shareAcquireMode: 1 });
  },
  'start beyond the log end': async (c) => {
    await c.startAt(50);
    await c.fetch('a', { maxWaitMs: 3000 });
    await c.noteLag();
  },
  'repeated acknowledgements': async (c) => {
    await acquire(c);
    for (const text of ['accept 5-9', 'accept 5-9', 'accept 0-4', 'accept 0-4'])
      await c.acknowledge('a', text);
    await inspect(c);
  },
  'delivery limit': async (c) => {
    await c.startAt(12);
    const member = await c.member('a');
    for (
      let fetched = await member.fetch(PATIENT);
      fetched !== '';
      fetched = await member.fetch({ maxWaitMs: 2000 })
    )
      await c.acknowledge('a', fetched.replace(/(\S+)/g, 'release $1'));
    await c.noteLag();
  },
  'lock timeout': async (c) => {
    await c.startAt(0, { 'share.record.lock.duration.ms': '3000' });
    c.note('fetch', await (await c.member('a')).fetchResponse(PATIENT));
    await c.fetch('b');
    await c.acknowledge('a', 'accept 0-19');
  },
  'renewal disabled': async (c) => {
    await acquire(c, { 'share.renew.acknowledge.enable': 'false' });
    await c.acknowledge('a', 'accept 0-4, renew 5-9');
    await inspect(c);
  },
  'full window': async (c) => {
    c.topic = 'long';
    await c.startAt(0, { 'share.partition.max.record.locks': '100' });
    await c.fetch('a');
    await c.acknowledge('a', 'accept 1-39, release 40-59');
    await c.fetch('b');
    await c.fetch('b', { maxWaitMs: 1000 });
    await c.acknowledge('a', 'accept 0');
    await c.fetch('b');
  },
  'deleted records': async (c) => {
    await c.createTopic();
    await c.produce([5, 10]);
    await c.startAt(0);
    await c.fetch('a', { ...PATIENT, maxRecords: 1 });
    await c.brokers.admin.deleteRecords([{ topic: c.topic, partition: 0, offset: 8 }]);
    // Apache Kafka's first fetch only moves the start offset.
    const b = await c.member('b');
    c.note('b fetches', (await b.fetch({ maxWaitMs: 2000 })) || (await b.fetch(PATIENT)));
    await c.acknowledge('a', 'accept 0-4');
    await c.acknowledge('b', 'accept 8-14');
  },
  'uninitialized group': async (c) => c.fetch('a', { maxWaitMs: 5000 }),
  'not the leader': async (c) => {
    await c.startAt(0);
    c.note('fetch', await (await c.member('a', 1)).fetchResponse(PATIENT));
    await c.acknowledge('a', 'accept 0-4');
  },
  read_committed: (c) => transactions(c, 'read_committed'),
  read_uncommitted: (c) => transactions(c, 'read_uncommitted'),
  'dead letters': (c) => deadLetters(c, false),
  'dead letters with copies': (c) => deadLetters(c, true),
};

export const DELIVERY_CASES: ShareCases = Object.fromEntries([
  ...Object.entries({ ...SCENARIOS, ...combine({ acquired: acquire }, REQUESTS, inspect) }),
  ...['earliest', 'latest', 'by_duration:PT1H'].map((strategy) => [
    `reset to ${strategy}`,
    async (c: ShareCase) => {
      await c.startAt(-1, { 'share.auto.offset.reset': strategy });
      await c.fetch('a', { maxWaitMs: 5000 });
      await c.noteLag();
    },
  ]),
  ...Array.from({ length: RANDOM_WALKS }, (_, seed) => [
    `random walk ${seed}`,
    (c: ShareCase) => randomWalk(c, seed),
  ]),
]);
