// Runs `odradek mirror status`, `promote` and `failover` in virtual time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { executeDeletion } from '../../../src/cli/mirror/changes.ts';
import { executeCutover } from '../../../src/cli/mirror/cutover.ts';
import { printStatus } from '../../../src/cli/mirror/status.ts';
import type { Ask, Session } from '../../../src/cli/session.ts';
import { requireSameCutover } from '../../../src/client/admin/mirror-admin.ts';
import { mirrorTopicState } from '../../../src/metadata/mirrors/mirror-records.ts';
import { consume, produce, startPair, T0 } from '../mirror-fixture.ts';
import { cutOver, run, status } from './virtual-cli.ts';

const WHOLE_MIRROR = { mirror: 'm', topics: null, isPreview: false } as const;

async function startWithOpenTransaction() {
  const pair = await startPair();
  const { source } = pair;
  await source.createTopic('t', [[1]]);
  await produce(source, ['a']);
  const producer = source.producer({ transactionalId: 'x' });
  await source.wait(producer.begin());
  await produce(source, ['b'], producer);
  await pair.create();
  assert.doesNotMatch(await status(pair, true), /FAILED/);
  assert.deepEqual(await consume(pair.destination, 'read_uncommitted'), ['0:a', '1:b']);
  return { pair, source, producer };
}

test('promote waits for a blocker, reports a timeout and a rollback, and can be repeated', async () => {
  const { pair, source, producer } = await startWithOpenTransaction();
  assert.match(await source.wait(cutOver(pair, 'promote', true)), /open-transactions.*\nFAILED: .* blocked$/);
  const waiting = cutOver(pair, 'promote');
  await source.runFor(5000);
  await source.wait(producer.commit());
  await source.waitUntil(
    'the promotion begins',
    () => mirrorTopicState(pair.destination.image.configs, 'm', 't')?.phase === 'promoting',
  );
  await source.stopNode(1);
  assert.match(await source.wait(waiting), /^Waiting: .*open transactions.*FAILED: .*run the command again/s);
  await source.runFor(30_000);
  assert.match(await source.wait(cutOver(pair, 'promote')), /Rolled back 1 topic.*\nFAILED: .*rolled back/);
  await source.startNode(1);
  for (let i = 0; i < 2; i++)
    assert.match(await source.wait(cutOver(pair, 'promote')), /^Promoted 1 topic \(t\)/m);
  await produce(pair.destination, ['c']);
});

test('without the source, status fails and failover reports unknown lag and aborted transactions', async () => {
  const { pair, source, producer } = await startWithOpenTransaction();
  await source.stopNode(1);
  assert.match(await status(pair, true), /FAILED: mirror m has not caught up/);
  await pair.destination.stopNode(11);
  await pair.destination.startNode(11);
  assert.match(await status(pair), /t +1 +(unknown|retrying) +unknown.*FAILED: mirror m is not healthy/s);
  await source.runFor(3000);
  assert.match(await source.wait(cutOver(pair, 'failover', true)), /t-0: aborts .*No changes were made\.$/s);
  for (let i = 0; i < 2; i++) {
    const report = await source.wait(cutOver(pair, 'failover'));
    assert.match(report, /^t +0 +2 +unknown +0 +1 .*Group offsets last copied: unknown.*^Failed over/ms);
    assert.match(report, new RegExp(`aborted .* producer ${producer.producerId} that starts at offset 1`));
  }
  assert.match(await source.wait(cutOver(pair, 'promote')), /A failover has made.*\nFAILED/);
});

test('status shows a stop and the skipped offsets', async () => {
  const { pair, source, producer } = await startWithOpenTransaction();
  await source.wait(producer.commit());
  await pair.catchUp();
  await pair.pause();
  await produce(source, ['c', 'd', 'e']);
  assert.match(await status(pair), /t +1 +paused +unknown/);
  await source.wait(source.admin.deleteRecords([{ ...T0, offset: 5 }]));
  await pair.resume();
  assert.match(await status(pair, true), /t:0 stopped \(records-expired\).*FAILED/s);
  assert.match(await source.wait(cutOver(pair, 'promote')), /^blocker \(stopped\)/);
  await pair.resume(true);
  assert.match(await status(pair, true), /t:0 last skipped offsets 3 to 4$/);
});

test('status --wait does not succeed on what the mirror knew before the command started', async () => {
  const pair = await startPair();
  const { source } = pair;
  await source.createTopic('t', [[1]]);
  await pair.create({ 'sync.interval.ms': '200' });
  await pair.catchUp();
  await source.runFor(2000);
  source.internet.stallResponses('odradek-mirror-m');
  await produce(source, ['a']);
  assert.match(await status(pair, true), /FAILED: mirror m has not caught up/);
});

test('a cutover of the whole mirror names the topics that it leaves behind', async () => {
  const pair = await startPair();
  const { source, destination } = pair;
  for (const topic of ['t', 'u']) await source.createTopic(topic, [[1]]);
  await destination.createTopic('u', [[11]]);
  await pair.create();
  await pair.catchUp();
  assert.match(await source.wait(cutOver(pair, 'failover', true)), /^warning \(topic-exists\): Topic u/m);
  await pair.cutOver('promote', ['t']);
  assert.match(await source.wait(cutOver(pair, 'promote')), /\(topic-exists\): Topic u/);
});

const CONFIRMED: Readonly<Record<string, (session: Session, ask: Ask) => Promise<void>>> = {
  promote: (session, ask) => executeCutover(session, { ...WHOLE_MIRROR, mode: 'promote' }, ask),
  failover: (session, ask) => executeCutover(session, { ...WHOLE_MIRROR, mode: 'failover' }, ask),
  delete: (session, ask) => executeDeletion(session, 'm', { deleteTopics: true }, ask),
};

for (const [name, command] of Object.entries(CONFIRMED))
  test(`a confirmed ${name} fails if a topic has appeared since the question`, async () => {
    const pair = await startPair();
    const { source } = pair;
    await source.createTopic('t', [[1]]);
    await pair.create({ 'sync.interval.ms': '200' });
    await pair.catchUp();
    const reply = Promise.withResolvers<boolean>();
    let question = '';
    const output = run(pair, (session) => command(session, (text) => ((question = text), reply.promise)));
    await source.waitUntil('the command asks', () => question.includes('topic (t)'));
    await source.createTopic('u', [[1]]);
    await pair.waitUntil('u is mirrored', ({ topics }) => topics.length === 2);
    reply.resolve(true);
    assert.match(await source.wait(output), /FAILED: A new .*topic \(u\) has appeared since the preview/);
    assert.deepEqual(
      (await pair.describe()).topics.map(({ phase }) => phase),
      ['mirroring', 'mirroring'],
    );
    assert.match(
      await source.wait(run(pair, (session) => command(session, () => Promise.resolve(true)))),
      /^(Promoted|Failed over|Deleted) .*topics \(t, u\)/m,
    );
  });

/** Runs a command, and confirms its question once `meanwhile` has ended. */
async function confirmAfter(
  pair: Awaited<ReturnType<typeof startPair>>,
  mode: 'promote' | 'failover',
  meanwhile: () => Promise<unknown>,
): Promise<string> {
  const reply = Promise.withResolvers<boolean>();
  let isAsked = false;
  const ask: Ask = () => ((isAsked = true), reply.promise);
  const output = run(pair, (session) => executeCutover(session, { ...WHOLE_MIRROR, mode }, ask));
  await pair.source.waitUntil('the command asks', () => isAsked);
  await meanwhile();
  reply.resolve(true);
  return await pair.source.wait(output);
}

test('a confirmed failover accepts a transaction and lag that the preview did not show', async () => {
  const { pair, source, producer } = await startWithOpenTransaction();
  await source.wait(producer.commit());
  await pair.catchUp();
  const output = await confirmAfter(pair, 'failover', async () => {
    await source.wait(producer.begin());
    await produce(source, ['c'], producer);
    await pair.catchUp();
  });
  assert.match(output, /^Failed over 1 topic/m);
  const lagging = { topics: ['t'], problems: [{ code: 'lag', topic: 't' }] };
  requireSameCutover('failover', { ...lagging, problems: [] }, lagging);
});

test('a confirmed failover fails if a partition has stopped since the question', async () => {
  const { pair, source } = await startWithOpenTransaction();
  const output = await confirmAfter(pair, 'failover', async () => {
    await source.wait(source.admin.deleteTopics(['t']));
    await source.createTopic('t', [[1]]);
    await produce(source, ['c']);
    await pair.waitUntil('t has stopped', ({ topics }) => topics[0]?.partitions[0]?.stop !== null);
  });
  assert.match(output, /FAILED: A new problem \(stopped in t\)/);
});

test('a confirmed promotion waits for a transaction that the preview did not show', async () => {
  const { pair, source, producer } = await startWithOpenTransaction();
  await source.wait(producer.commit());
  await pair.catchUp();
  const output = await confirmAfter(pair, 'promote', async () => {
    await source.wait(producer.begin());
    await produce(source, ['c'], producer);
    await pair.catchUp();
    const { clock } = source.clientPorts;
    clock.schedule(clock.monotonicMs() + 5000, () => void producer.commit());
  });
  assert.match(output, /^Waiting: .*open transactions.*^Promoted 1 topic/ms);
});

test('failover does not report a stopped partition as having no lag', async () => {
  const { pair, source } = await startWithOpenTransaction();
  await source.wait(source.admin.deleteTopics(['t']));
  await source.createTopic('t', [[1]]);
  await produce(source, ['c']);
  await pair.waitUntil('t has stopped', ({ topics }) => topics[0]?.partitions[0]?.stop !== null);
  for (let i = 0; i < 2; i++)
    assert.match(
      await source.wait(cutOver(pair, 'failover')),
      /^t +0 +2 +unknown .*^t-0: copying had stopped \(source-recreated\)/ms,
    );
});

test('status --wait gives up before the timeout if nothing is selected', async () => {
  const pair = await startPair();
  await pair.create();
  let output = '';
  void run(pair, (session) => printStatus(session, 'm', { timeout: '', wait: true })).then(
    (text) => (output = text),
  );
  await pair.source.runFor(15_000);
  assert.match(output, /FAILED: mirror m has no topics/);
});
