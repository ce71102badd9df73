// A replay writes each record once, however it is stopped, repeated or changed.
import assert from 'node:assert/strict';
import { createInterface } from 'node:readline';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import { REPLAY_TOPIC } from '../../src/base/replay-topic.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import {
  ReplayEvent,
  type ReplayReport,
  type ReplayRequestInput,
} from '../../src/gateway/api/replay/model.ts';
import { Broker } from '../../src/index.ts';
import { MAX_FETCH_BYTES } from '../../src/topic-data/scan/topic-reader.ts';
import { MAX_SKIPPED_RANGES } from '../../src/topic-data/write/replay/limits.ts';
import { textHeaders } from '../harness/dead-letters.ts';
import { RecordsFixture, WAIT } from '../harness/gateway/records.ts';
import { numbers, problemsOf, replayCalls } from '../harness/gateway/replays.ts';
import { eventually } from '../harness/wait.ts';

const broker = await Broker.start({
  settings: { 'transaction.state.log.num.partitions': 1 },
});
const fixture = await RecordsFixture.start(broker.bootstrapServers, true);
after(async () => {
  await fixture.close();
  await broker.close();
});

const { post, preview, run, resume, createWith, valuesIn, contentOf } = replayCalls(fixture);

/** Starts a slow run and returns when it has written something. `rest` resolves to its report. */
async function startSlowly(request: ReplayRequestInput) {
  const { body } = await post('replays', { ...request, recordsPerSecond: 20 });
  const stream = Readable.from(body ?? []);
  const lines = createInterface(stream)[Symbol.asyncIterator]();
  const next = async (): Promise<ReplayEvent> =>
    ReplayEvent.parse(JSON.parse(String((await lines.next()).value)));
  const started = await next();
  assert.ok(started.type === 'started');
  let progress = await next();
  while (progress.type === 'progress' && progress.records === 0) progress = await next();
  assert.ok(progress.type === 'progress', JSON.stringify(progress));
  const rest = async (): Promise<ReplayReport> => {
    const event = await next();
    return event.type === 'report' ? event : await rest();
  };
  const stop = async (): Promise<ReplayReport> => {
    await post(`streams/${started.streamId}/stop`, {});
    return await rest();
  };
  return { progress, rest, stop, disconnect: () => stream.destroy() };
}

test('a stopped copy reports what it wrote, and resumes without gaps or duplicates', async () => {
  await createWith('long', numbers(3000));
  await fixture.createTopic('long-copy', 1);
  const request = { range: { topic: 'long', since: '1970-01-01T00:00:00.001' }, to: 'long-copy' };
  const report = await (await startSlowly(request)).stop();
  assert.equal(report.outcome, 'canceled');
  assert.deepEqual(await valuesIn('long-copy'), numbers(report.written));
  // A relative start time has moved on by now.
  await resume({ ...request, range: { topic: 'long', since: String(Date.now()) } }, report);
  assert.equal(await contentOf('long-copy'), await contentOf('long'));
  await fixture.api.fails(/^409 .*truncated/, 'POST /replays', {
    ...request,
    cursor: `${report.cursor}0`,
    atLeastOnce: true,
  });
  await fixture.api.fails(/^409 SOURCE_CHANGED/, 'POST /replays', {
    range: { topic: 'long-copy' },
    to: 'long',
    cursor: report.cursor,
  });
});

test('resuming from an outdated progress event repeats nothing, and neither does a finished request', async () => {
  await createWith('dropped', numbers(500));
  await fixture.createTopic('dropped-copy', 1);
  const request = { range: { topic: 'dropped' }, to: 'dropped-copy' };
  const { progress, disconnect } = await startSlowly(request);
  await eventually(
    'more is written',
    async () => (await valuesIn(request.to)).length > progress.records,
    WAIT,
  );
  disconnect();
  const { written, writtenEarlier } = await resume(request, progress);
  assert.equal(written + writtenEarlier, 500);
  assert.partialDeepStrictEqual(await run(request), { outcome: 'complete', written: 0, writtenEarlier: 500 });
  await fixture.write('dropped', [{ value: '500' }]);
  assert.partialDeepStrictEqual(await preview(request), { records: 1, writtenEarlier: 500 });
  await run(request);
  assert.deepEqual(await valuesIn(request.to), numbers(501));

  // Writing again is itself written once, however it is continued.
  const again = { ...request, again: true };
  const stopped = await (await startSlowly(again)).stop();
  await run(again);
  await resume(again, stopped);
  assert.deepEqual(await valuesIn(request.to), [...numbers(501), ...numbers(501)]);
  await fixture.api.fails(/^409 REPLAY_CHANGED/, 'POST /replays', { ...request, cursor: progress.cursor });

  await fixture.admin.deleteTopics([request.to]);
  await fixture.createTopic(request.to, 1);
  assert.equal((await run(request)).written, 501);
});

test('a second run takes over, and reports what the first one skipped', async () => {
  await fixture.createTopic('raced', 1);
  await fixture.createTopic('raced-dlq', 1);
  const headers = textHeaders('__connect.errors.', { topic: 'raced', partition: 0 });
  await fixture.write('raced-dlq', [
    { value: 'no source' },
    ...numbers(500).map((value) => ({ value, headers })),
  ]);
  const request = { deadLetters: { topic: 'raced-dlq' } };
  const previewed = await preview(request);
  const first = await startSlowly(request);
  assert.partialDeepStrictEqual(await resume(request, previewed), { outcome: 'incomplete', skipped: 1 });
  assert.equal((await first.rest()).error?.code, 'REPLAY_FENCED');
  assert.deepEqual(await valuesIn('raced'), numbers(500));
});

test('an unfinished replay keeps its relative time, and blocks a changed selection or file', async () => {
  await createWith('changing', numbers(500));
  await fixture.createTopic('changing-copy', 1);
  const to = 'changing-copy';
  const lastHour = (since: number) => ({
    range: { topic: 'changing', since: String(since), sinceAgeMs: 3_600_000 },
    to,
  });
  const { replayId } = await (await startSlowly(lastHour(Date.now() - 3_600_000))).stop();
  await fixture.api.fails(/^409 UNFINISHED_REPLAY.* 3600s ago.*again=true/, 'POST /replays', {
    range: { topic: 'changing' },
    to,
  });
  await run(lastHour(Date.now() + 1));
  assert.deepEqual(await valuesIn(to), numbers(500));

  await fixture.write(REPLAY_TOPIC, [{ key: replayId, value: 'something else' }]);
  await fixture.api.fails(/^409 POSITION_MODIFIED/, 'POST /replays', lastHour(Date.now()));

  const file = (name: string, count: number) => ({
    file: { name, base64: btoa(['value', ...numbers(count)].join('\n')) },
    to,
  });
  await (await startSlowly(file('a.csv', 500))).stop();
  await fixture.api.fails(/^409 UNFINISHED_REPLAY.*a\.csv/, 'POST /replays', file('a.csv', 501));
  await fixture.api.fails(/^409 UNFINISHED_REPLAY/, 'POST /replays', file('a-fixed.csv', 501));
  assert.equal((await preview({ file: { name: 'b.csv', base64: btoa('value\n0\nb\nc') }, to })).records, 3);
  assert.equal((await preview({ file: { name: 'a.csv', base64: btoa('value\nb') }, to })).records, 1);
  assert.ok((await preview(file('renamed.csv', 500))).writtenEarlier > 0);
});

test('a finished replay blocks one that selects its records again, and is not repeated silently', async () => {
  await createWith('widened', numbers(3));
  for (const topic of ['by-time', 'by-text']) await fixture.createTopic(topic, 1);
  const copy = (to: string, range: object) => ({ range: { topic: 'widened', ...range }, to });
  const refuses = (request: object) => fixture.api.fails(/^409 OVERLAPPING_REPLAY/, 'POST /replays', request);
  const since = String(Date.now() - 3_600_000);
  await run(copy('by-time', { since }));
  await refuses(copy('by-time', {}));
  await refuses(copy('by-time', { q: '1' }));
  assert.equal((await preview(copy('by-time', { until: since }))).records, 0);
  for (const q of ['0', '2']) await run(copy('by-text', { q }));
  await refuses(copy('by-text', {}));
  // A replay that has started does not follow its source into the records of another.
  await fixture.write('widened', [{ value: '3' }]);
  await run(copy('by-time', { offset: '3' }));
  await fixture.api.fails(
    /^409 OVERLAPPING_REPLAY.*catchUp=true/,
    'POST /replays',
    copy('by-time', { since }),
  );
  await run({ ...copy('by-time', { since }), catchUp: true });
  await fixture.write('widened', [{ value: '4' }]);
  await run(copy('by-time', { since }));
  assert.deepEqual(await valuesIn('by-time'), ['0', '1', '2', '3', '3', '4']);

  const file = { file: { base64: btoa('value\nseed') }, to: 'by-text' };
  await run(file);
  await fixture.api.fails(/^409 ALREADY_REPLAYED.*again=true/, 'POST /replays', file);
  await fixture.api.fails(/^409 OVERLAPPING_REPLAY/, 'POST /replays', {
    ...file,
    file: { name: 'longer.csv', base64: btoa(['value', 'seed', ...numbers(1000)].join('\n')) },
  });
  await run({ ...file, again: true });
  assert.deepEqual(await valuesIn('by-text'), ['0', '2', 'seed', 'seed']);
});

test('a replay that found nothing reads everything again', async () => {
  await createWith('binary', ['\0\0\0\x05']);
  await fixture.createTopic('binary-copy', 1);
  const range = { topic: 'binary', filter: 'value == 5' };
  assert.equal((await run({ range, to: 'binary-copy' })).written, 0);
  const request = { range: { ...range, valueFormat: 'int32' }, to: 'binary-copy' } as const;
  assert.equal((await run(request)).written, 1);
  assert.partialDeepStrictEqual(await run(request), { outcome: 'complete', written: 0, writtenEarlier: 1 });
  assert.equal((await preview(request)).records, 0);
});

test('every run retries the records that could not be evaluated, until it is told to give up', async () => {
  await createWith('formats', ['{"n":0}', '{"n":1}', 'x', '{"n":3}', 'y', '{"n":5}']);
  await fixture.createTopic('formats-copy', 1);
  const copy = (valueFormat: 'json' | 'text') => ({
    range: { topic: 'formats', filter: 'value != null', valueFormat },
    to: 'formats-copy',
  });
  for (const written of [4, 0]) {
    const report = await run(copy('json'));
    assert.partialDeepStrictEqual(report, { outcome: 'incomplete', written, omitted: [{ count: 2 }] });
  }
  assert.partialDeepStrictEqual(await run(copy('text')), { outcome: 'complete', written: 2 });
  assert.deepEqual(await valuesIn('formats-copy'), ['{"n":0}', '{"n":1}', '{"n":3}', '{"n":5}', 'x', 'y']);

  await fixture.write('formats', [{ value: 'z' }]);
  // The first run reports it, so only the second gives it up.
  for (let i = 0; i < 2; i++)
    assert.equal((await run({ ...copy('json'), giveUp: true })).outcome, 'incomplete');
  assert.partialDeepStrictEqual(await run(copy('text')), { outcome: 'complete', written: 0 });

  await fixture.createTopic('formats-state', 1, { 'cleanup.policy': 'compact' });
  const refused = await run({ ...copy('json'), to: 'formats-state' });
  assert.partialDeepStrictEqual(refused, { written: 0, error: { code: 'RECORD_REJECTED' } });
});

test('a replay keeps its offsets to itself from before its first write until its last', async () => {
  await createWith('claimed', numbers(500));
  for (const topic of ['claimed-copy', 'claimed-race']) await fixture.createTopic(topic, 1);
  const copy = (to: string, range: object = {}) => ({ range: { topic: 'claimed', ...range }, to });
  await (await startSlowly(copy('claimed-copy'))).stop();
  await fixture.api.fails(/^409 UNFINISHED_REPLAY/, 'POST /replays', copy('claimed-copy', { offset: '499' }));

  // Neither has written anything when the other one is opened.
  broker.failNext('InitProducerId', { delayMs: 300, times: 2 });
  const responses = [{}, { since: '1970-01-02' }].map((range) =>
    post('replays', copy('claimed-race', range)),
  );
  const texts = await Promise.all(responses.map(async (response) => await (await response).text()));
  assert.equal(texts.filter((text) => /(UNFINISHED|OVERLAPPING)_REPLAY/.test(text)).length, 1, String(texts));
  assert.deepEqual(await valuesIn('claimed-race'), numbers(500));
});

test('hidden and deleted records are reported, also after a preview, a stop or a moved start', async () => {
  await createWith('gaps', numbers(300));
  await fixture.createTopic('gaps-copy', 1);
  const trim = async (offset: number) =>
    assert.ifError((await fixture.admin.deleteRecords([{ topic: 'gaps', partition: 0, offset }]))[0]?.error);
  const request = { range: { topic: 'gaps' }, to: 'gaps-copy' };
  const { written } = await (await startSlowly(request)).stop();
  await trim(100);
  await (await startSlowly(request)).stop();
  const deleted = (count: number) => ({ outcome: 'incomplete', omitted: [{ reason: 'deleted', count }] });
  assert.partialDeepStrictEqual(await run(request), deleted(100 - written));
  await fixture.write('gaps', [{ value: 'lost' }, { value: 'kept' }]);
  await trim(301);
  assert.partialDeepStrictEqual(await run(request), { ...deleted(101 - written), written: 1 });
  assert.partialDeepStrictEqual(await run({ ...request, giveUp: true }), deleted(101 - written));
  assert.equal((await run(request)).outcome, 'complete');

  await fixture.createTopic('gaps-recent', 1);
  const producer = fixture.producer({ transactionalId: 'gaps' });
  await producer.begin();
  await fixture.write('gaps', [{ value: 'hidden' }], producer);
  const lastHour = (since: number) => ({
    range: { topic: 'gaps', since: String(since), sinceAgeMs: 3_600_000 },
    to: 'gaps-recent',
    again: true,
  });
  const first = lastHour(Date.now() - 3_600_000);
  const previewed = await preview(first);
  await producer.commit();
  const report = await resume(first, previewed);
  assert.partialDeepStrictEqual(report, { outcome: 'incomplete', omitted: [{ reason: 'open-transaction' }] });
  assert.equal((await run(lastHour(Date.now() + 1000))).outcome, 'complete');
  assert.deepEqual(await valuesIn('gaps-recent'), ['kept', 'hidden']);
});

test('a repeated replay reports what was deleted since its last run, wherever it starts', async () => {
  const since = String(Date.now() - 60_000);
  const starts = [{ since }, { timestamp: since }, { until: '2100-01-01' }, { last: 15 }, { offset: '20' }];
  await fixture.createTopic('trimmed', 1);
  const requests = starts.map((start, i) => ({ range: { topic: 'trimmed', ...start }, to: `trimmed-${i}` }));
  for (const request of requests) {
    await fixture.createTopic(request.to, 1);
    assert.equal((await run(request)).outcome, 'complete');
  }
  await fixture.write(
    'trimmed',
    numbers(30).map((value) => ({ value })),
  );
  await fixture.admin.deleteRecords([{ topic: 'trimmed', partition: 0, offset: 25 }]);
  const reports: ReplayReport[] = [];
  for (const request of requests) reports.push(await run(request));
  assert.deepEqual(
    reports.map(({ outcome, written, omitted }) => `${outcome} ${written} ${omitted[0]?.count}`),
    [25, 25, 25, 25, 5].map((count) => `incomplete 5 ${count}`),
  );
});

test('a replay whose start has moved past new records neither drops nor writes them unasked', async () => {
  await fixture.createTopic('aging', 1);
  const nowMs = Date.now();
  const write = (value: string, ageMs: number) =>
    fixture.write('aging', [{ value, timestampMs: nowMs - ageMs }]);
  const requests = (ageMs: number) => [
    { range: { topic: 'aging', since: String(nowMs - ageMs), sinceAgeMs: 1000 }, to: 'aging-by-age' },
    { range: { topic: 'aging', last: 1 }, to: 'aging-by-count' },
  ];
  await write('too old', 9000);
  await write('first', 7000);
  for (const request of requests(8000)) {
    await fixture.createTopic(request.to, 1);
    await run(request);
  }
  await write('between', 5000);
  await write('recent', 1000);
  for (const request of requests(2000)) {
    await fixture.api.fails(/^409 REPLAY_BEHIND.* offset 2 .*catchUp=true/, 'POST /replays', request);
    await resume(request, await preview({ ...request, catchUp: true }));
    assert.deepEqual(await valuesIn(request.to), ['first', 'between', 'recent']);
  }
});

test('a job that asks to catch up is refused once its options change', async () => {
  await fixture.createTopic('job', 2);
  const nowMs = Date.now();
  const write = (value: string, ageMs: number, partition: number) =>
    fixture.write('job', [{ value, timestampMs: nowMs - ageMs, partition }]);
  const since = (ageMs: number) => ({ since: String(nowMs - ageMs) });
  const age = (ageMs: number) => ({ ...since(ageMs), sinceAgeMs: ageMs });
  const request = (to: string, range: object) => ({ range: { topic: 'job', ...range }, to, catchUp: true });
  const backfills = { 'job-all': {}, 'job-date': since(9000), 'job-age': age(9000) };
  await write('first', 7000, 0);
  for (const to of [...Object.keys(backfills), 'job-split']) await fixture.createTopic(to, 2);
  for (const [to, range] of Object.entries(backfills)) await run(request(to, range));
  await run(request('job-split', { ...age(9000), partition: [0] }));
  await write('between', 5000, 1);
  await write('recent', 1000, 1);
  for (const [to, range] of Object.entries(backfills)) {
    for (const changed of [since(2000), age(2000), { ...range, q: 'recent' }])
      await fixture.api.fails(/^409 NOTHING_TO_CATCH_UP/, 'POST /replays', request(to, changed));
    await run(request(to, range));
    assert.deepEqual(new Set(await valuesIn(to)), new Set(['first', 'between', 'recent']));
  }
  // Jobs for different partitions are unrelated.
  await run(request('job-split', { ...age(2000), partition: [1] }));
  assert.deepEqual(new Set(await valuesIn('job-split')), new Set(['first', 'recent']));
  const withoutPosition = { ...request('job-age', age(9000)), atLeastOnce: true };
  await fixture.api.fails(
    /^400 INVALID_REQUEST: catchUp=true needs a position/,
    'POST /replays',
    withoutPosition,
  );
});

test('a dead-letter job cannot catch up after it gains a destination, and an age needs no time', async () => {
  for (const topic of ['letters', 'letters-source']) await fixture.createTopic(topic, 1);
  const headers = textHeaders('__connect.errors.', { topic: 'letters-source' });
  await fixture.write('letters', [
    { value: 'old', headers, timestampMs: Date.now() - 7_200_000 },
    { value: 'new', headers },
  ]);
  const job = { deadLetters: { topic: 'letters', sinceAgeMs: 3_600_000 }, catchUp: true };
  await run(job);
  assert.deepEqual(await valuesIn('letters-source'), ['new']);
  await fixture.api.fails(/^409 NOTHING_TO_CATCH_UP/, 'POST /replays', { ...job, to: 'letters-source' });
});

test('a replay starts over after an interruption, and fails if its destination is replaced', async () => {
  await createWith('replaced', ['0']);
  const request = { range: { topic: 'replaced' }, to: 'replaced-copy' };
  await fixture.createTopic(request.to, 1);
  await run({ ...request, again: true });
  await fixture.write(
    'replaced',
    numbers(500)
      .slice(1)
      .map((value) => ({ value })),
  );
  await (await startSlowly(request)).stop();
  assert.equal((await preview({ ...request, again: true })).records, 500);
  const { rest } = await startSlowly(request);
  await fixture.admin.deleteTopics([request.to]);
  await fixture.createTopic(request.to, 1);
  assert.partialDeepStrictEqual(await rest(), { error: { code: 'DESTINATION_CHANGED' }, cursor: null });
  await run(request);
  assert.deepEqual(await valuesIn(request.to), numbers(500));
});

test('skipped records are limited to what a position holds, until they are given up', async () => {
  await createWith(
    'striped',
    numbers(2 * MAX_SKIPPED_RANGES + 2).map((n) => (Number(n) % 2 === 0 ? 'x' : '{}')),
  );
  await fixture.createTopic('striped-copy', 1);
  const range = { topic: 'striped', filter: 'value != null', valueFormat: 'json' } as const;
  const request = { range, to: 'striped-copy' };
  assert.equal((await run(request)).error?.code, 'TOO_MANY_FAILURES');
  assert.equal((await run({ ...request, giveUp: true })).outcome, 'incomplete');
  assert.partialDeepStrictEqual(await run(request), {
    outcome: 'complete',
    writtenEarlier: MAX_SKIPPED_RANGES + 1,
  });
});

test('a replay remembers all that it has written, and its cursor fits no other', async () => {
  await createWith('moving', ['old']);
  await fixture.createTopic('moving-copy', 1);
  const copy = (range: object) => ({ range: { topic: 'moving', ...range }, to: 'moving-copy' });
  const recent = (since: number) => copy({ since: String(since), sinceAgeMs: 1000 });
  await run(recent(Date.now() - 60_000));
  const middle = Date.now() + 1000;
  await fixture.write('moving', [{ value: 'new', timestampMs: middle }]);
  await run(recent(middle));
  await run({ ...recent(middle), again: true });
  assert.deepEqual(await valuesIn('moving-copy'), ['old', 'new', 'new']);
  for (const range of [{ until: String(middle) }, { endOffset: '1' }])
    await fixture.api.fails(/^409 OVERLAPPING_REPLAY/, 'POST /replays', copy(range));
  const { cursor } = await preview({ ...copy({ offset: '1' }), again: true });
  await fixture.api.fails(/^409 SOURCE_CHANGED/, 'POST /replays', { ...copy({}), cursor });
});

test('a partition that was empty in the preview has lost only what it received afterwards', async () => {
  await fixture.createTopic('sparse', 2);
  await fixture.createTopic('sparse-copy', 2);
  const writeAndTrim = async (offset: number) => {
    await fixture.write('sparse', [{ partition: 1, value: 'gone' }]);
    await fixture.admin.deleteRecords([{ topic: 'sparse', partition: 1, offset }]);
  };
  await fixture.write('sparse', [{ partition: 0, value: 'a' }]);
  await writeAndTrim(1);
  const request = { range: { topic: 'sparse' }, to: 'sparse-copy' };
  assert.equal((await resume(request, await preview(request))).outcome, 'complete');
  await writeAndTrim(2);
  assert.partialDeepStrictEqual((await run(request)).omitted, [{ partition: 1, offset: '1', count: 1 }]);
});

test('skipped dead letters are sent by another replay, and then given up by the first', async () => {
  for (const topic of ['rescued', 'rescued-dlq']) await fixture.createTopic(topic, 1);
  const headers = textHeaders('__connect.errors.', { topic: 'rescued', partition: 0 });
  const request = { deadLetters: { topic: 'rescued-dlq' } };
  await fixture.write('rescued-dlq', [{ value: 'skipped' }]);
  assert.equal((await run(request)).outcome, 'incomplete');
  const rescue = { deadLetters: { topic: 'rescued-dlq', filter: 'offset == 0' }, to: 'rescued' };
  await fixture.api.fails(/^409 OVERLAPPING_REPLAY/, 'POST /replays', rescue);
  await run({ ...rescue, again: true });
  assert.partialDeepStrictEqual(await run({ ...request, giveUp: true }), { written: 0, skipped: 1 });
  await fixture.write('rescued-dlq', [{ value: 'later', headers }]);
  const lost = textHeaders('__connect.errors.', { topic: 'no-such-topic', partition: 0 });
  await fixture.write('rescued-dlq', [{ value: 'failed', headers: lost }]);
  for (let i = 0; i < 2; i++) assert.equal((await run({ ...request, giveUp: true })).failed, 1);
  assert.partialDeepStrictEqual(await run(request), { outcome: 'complete', written: 0 });
  assert.deepEqual(await valuesIn('rescued'), ['skipped', 'later']);
});

test('a position outlasts all retention, and the open transaction of another replay does not hide it', async () => {
  await createWith('kept', numbers(3));
  await fixture.createTopic('kept-copy', 1);
  const request = { range: { topic: 'kept', key: 'secret' }, to: 'kept-copy' };
  await fixture.write('kept', [{ key: 'secret', value: 'a' }]);
  const { replayId: key } = await run(request);
  const killed = fixture.producer({ transactionalId: 'killed' });
  await killed.begin();
  await fixture.write(REPLAY_TOPIC, [{ key, value: null }], killed);
  // The later positions are beyond the first fetch.
  const padding = { key: 'padding', value: 'x'.repeat(500_000) };
  for (let size = 0; size <= MAX_FETCH_BYTES; size += padding.value.length)
    await fixture.write(REPLAY_TOPIC, [padding]);
  await fixture.write('kept', [{ key: 'secret', value: 'b' }]);
  for (const written of [1, 0]) assert.equal((await run(request)).written, written);
  await killed.abort();
  assert.equal((await run(request)).written, 0);
  assert.deepEqual(await valuesIn('kept-copy'), ['a', 'b']);

  await fixture.api.fails(/UNSAFE_CHANGE.*write their records again/, `DELETE /topics/${REPLAY_TOPIC}`);
  const [described] = await fixture.admin.describeTopicConfigs([REPLAY_TOPIC]);
  assert.partialDeepStrictEqual(described?.configs, [{ name: 'cleanup.policy', value: 'compact' }]);
  assert.doesNotMatch(
    String((await broker.records(REPLAY_TOPIC)).map(({ value }) => value)),
    /secret|kept|csv/,
  );
});

test('a replay refuses a topic that would delete its position', async (t) => {
  const other = await Broker.start({ topics: ['in', REPLAY_TOPIC] });
  const gateway = await RecordsFixture.start(other.bootstrapServers);
  t.after(() => gateway.close().then(() => other.close()));
  await gateway.api.fails(/^409 POSITIONS_EXPIRE/, 'POST /replays', { range: { topic: 'in' }, to: 'in' });
});

test('nothing is copied to a compacted topic that would reject the older value of a key', async () => {
  await fixture.createTopic('state', 1);
  await fixture.write(
    'state',
    ['a', 'x'.repeat(1000), 'b'].map((value) => ({ key: 'k', value })),
  );
  await fixture.createTopic('state-copy', 1, { 'cleanup.policy': 'compact', 'max.message.bytes': '500' });
  const request = { range: { topic: 'state' }, to: 'state-copy', timestamps: 'keep' } as const;
  assert.partialDeepStrictEqual(await run(request), { written: 0, error: { code: 'RECORD_REJECTED' } });
  assert.partialDeepStrictEqual(await run({ ...request, force: true }), { written: 2, failed: 1 });
});

test('the next run retries the failed records, and finds out whether a lost commit succeeded', async () => {
  // The first is rejected before it is sent, and the second by the broker.
  const large = ['x'.repeat(1000), 'y'.repeat(432)] as const;
  await createWith('mixed', ['a', large[0], 'b', large[1], 'c']);
  await fixture.createTopic('narrow', 1, { 'max.message.bytes': '500' });
  const request = { range: { topic: 'mixed' }, to: 'narrow' };
  for (const written of [3, 0]) {
    // With failed records, repeating `again` does not start over either.
    const report = await run({ ...request, again: true });
    assert.deepEqual(
      [report.outcome, report.written, ...problemsOf(report)],
      ['failed', written, 'failed 1-2', 'failed 3-4'],
    );
  }
  await alterConfigs(
    fixture.admin,
    [{ type: ResourceType.TOPIC, name: 'narrow' }],
    [{ name: 'max.message.bytes', value: '5000', operation: ConfigOperation.SET }],
  );
  await eventually('the limit is raised', async () => (await preview(request)).failed === 0, WAIT);
  // A run's first transaction has only its claim.
  broker.failNext('EndTxn', { delayMs: 1 });
  broker.failNext('EndTxn', { disconnect: 'after' });
  broker.failNext('EndTxn', { error: 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED' });
  assert.partialDeepStrictEqual(await run(request), { outcome: 'failed', written: 0, unknown: 2 });
  assert.partialDeepStrictEqual(await run(request), { outcome: 'complete', written: 0, writtenEarlier: 5 });
  assert.deepEqual(await valuesIn('narrow'), ['a', 'b', 'c', ...large]);
});
