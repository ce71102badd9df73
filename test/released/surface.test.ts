// Tests that nothing offered by a released version is removed: exports, commands, options, settings and their
// defaults, API versions, metrics and HTTP routes.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { FORMATS, readFixture } from './fixtures.ts';
import { findIncompatibilities } from './incompatibilities.ts';
import { readSurface, type Surface } from './surface.ts';

const THROTTLE_REASON = 'Apache Kafka describes a replication throttle rate only if it is set';
const THREADS_REASON = 'the default depends on the number of cores, so it is not compared';
const THREAD_DEFAULTS = {
  '/settings/broker/num.io.threads: "8" is missing': THREADS_REASON,
  '/settings/broker/num.network.threads: "3" is missing': THREADS_REASON,
};
const STREAMS_DELAY = {
  '/settings/broker/group.streams.initial.rebalance.delay.ms: "3000" is "0"':
    'the setting had no effect, and the development profile starts every type of group without a delay',
};
const EFFECTIVE_REASON = "Apache Kafka's default was described but never applied";
const EFFECTIVE_DEFAULTS = {
  '/settings/broker/queued.max.requests: "500" is "2147483647"': EFFECTIVE_REASON,
  '/settings/broker/socket.listen.backlog.size: "50" is "511"': EFFECTIVE_REASON,
  '/settings/broker/socket.receive.buffer.bytes: "102400" is "-1"': EFFECTIVE_REASON,
  '/settings/broker/socket.send.buffer.bytes: "102400" is "-1"': EFFECTIVE_REASON,
};
const SEARCH_REASON = 'q is optional, because a search can have a filter instead';
/** Intentional changes to released behavior, by format. Maps each difference to its justification. */
const CORRECTIONS: Readonly<Record<number, Readonly<Record<string, string>>>> = {
  1: {
    ...THREAD_DEFAULTS,
    ...STREAMS_DELAY,
    ...EFFECTIVE_DEFAULTS,
    '/settings/broker/broker.id: "-1" is "1"': 'node.id is a synonym of broker.id, as in Apache Kafka',
    '/settings/broker/follower.replication.throttled.rate: "9223372036854775807" is missing': THROTTLE_REASON,
    '/settings/broker/leader.replication.throttled.rate: "9223372036854775807" is missing': THROTTLE_REASON,
    '/settings/broker/replica.alter.log.dirs.io.max.bytes.per.second: "9223372036854775807" is missing':
      THROTTLE_REASON,
  },
  2: {
    ...THREAD_DEFAULTS,
    ...STREAMS_DELAY,
    ...EFFECTIVE_DEFAULTS,
    '/settings/group/streams.initial.rebalance.delay.ms: "3000" is "0"':
      'it inherits the broker setting above',
    '/commands/quotas set/usage: "[options] <client-or-quota...>" is "[options] <entity...> <quota=value...>"':
      'the command has always required both an entity and a quota',
  },
  3: {
    ...EFFECTIVE_DEFAULTS,
    '/routes/GET /topics/{topic}/records/search/required: "q,topic" is "topic"': SEARCH_REASON,
    '/routes/POST /topics/{topic}/records/search/required: "q,topic" is "topic"': SEARCH_REASON,
  },
};

test('the surface of every released version is preserved, apart from known corrections', async () => {
  const current = await readSurface(ROOT_DIRECTORY);
  for (const { format, commit } of FORMATS) {
    const differences = findIncompatibilities(readFixture<Surface>(format, 'surface.json'), current);
    assert.deepEqual(
      differences.sort(),
      Object.keys(CORRECTIONS[format] ?? {}).sort(),
      `compared with ${commit}`,
    );
  }
});

test('placeholders may be renamed, but flags and the arity of values may not change', () => {
  const command = (usage: string, flags: string) => ({ usage, options: { '--offset': flags } });
  const released = command('[options] <topic...>', '-o, --offset <place>');
  const count = (usage: string, flags: string) =>
    findIncompatibilities(released, command(usage, flags)).length;
  assert.equal(count('[options] <topic[:partition,...]...>', '-o, --offset <position>'), 0);
  for (const flags of ['--offset <place>', '-O, --offset <place>', '-o, --offset [place]', '-o, --offset'])
    assert.equal(count('[options] <topic...>', flags), 1, flags);
  for (const usage of ['[options] <topic>', '[options] <topic...> <offset>', '[name] <topic...>'])
    assert.equal(count(usage, '-o, --offset <place>'), 1, usage);
});

test('removals and changes are detected, and additions are allowed', () => {
  assert.deepEqual(
    findIncompatibilities(
      { a: { b: '1', c: null }, d: [1, 4], e: ['x'] },
      { a: { b: '1' }, d: [2, 4], e: [] },
    ),
    ['/a/c: null is missing', '/d: [1,4] is [2,4]', '/e: x is missing'],
  );
  const usage = (text: string) => ({ usage: text });
  assert.deepEqual(findIncompatibilities(usage('[options]'), usage('[options] [regex...]')), []);
  for (const other of ['[options] <name>', '', '[options] [a] b'])
    assert.equal(findIncompatibilities(usage('[options]'), usage(other)).length, 1);
  assert.deepEqual(findIncompatibilities({ a: [1, 4], b: ['x'] }, { a: [0, 5], b: ['y', 'x'], c: 1 }), []);
});
