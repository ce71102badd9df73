import assert from 'node:assert/strict';
import { test } from 'node:test';
import { developmentConfig } from '../sources/development-profile.ts';
import { validateGroupConfigs } from './group-config.ts';

const HOST_INFO = { hostName: 'h', workingDirectory: '/w' };

function validate(
  configs: Readonly<Record<string, string>>,
  settings: Readonly<Record<string, string>> = {},
): string | null {
  return validateGroupConfigs(developmentConfig(settings, HOST_INFO), new Map(Object.entries(configs)));
}

test("group configs are validated against the broker's bounds and against each other", () => {
  assert.equal(validate({}), null);
  assert.equal(validate({ 'consumer.session.timeout.ms': '50000' }), null);
  assert.equal(validate({ 'no.such': '1' }), 'Unknown group config name: no.such');
  assert.match(validate({ 'consumer.session.timeout.ms': 'x' }) ?? '', /^Invalid value x for/);
  assert.equal(
    validate({ 'consumer.heartbeat.interval.ms': '1' }),
    'consumer.heartbeat.interval.ms must be greater than or equal to group.consumer.min.heartbeat.interval.ms',
  );
  assert.equal(
    validate({ 'consumer.session.timeout.ms': '60001' }),
    'consumer.session.timeout.ms must be less than or equal to group.consumer.max.session.timeout.ms',
  );
  const settings = { 'group.consumer.max.heartbeat.interval.ms': '60000' };
  assert.equal(
    validate({ 'consumer.heartbeat.interval.ms': '45000' }, settings),
    'consumer.session.timeout.ms must be greater than consumer.heartbeat.interval.ms',
  );
});

test("only the configs that a group sets are checked, and the others count with the broker's values", () => {
  const settings = {
    'group.consumer.min.session.timeout.ms': '1000',
    'group.consumer.session.timeout.ms': '6000',
    'group.consumer.max.session.timeout.ms': '10000',
  };
  assert.equal(validate({ 'share.delivery.count.limit': '3' }, settings), null);
  assert.match(
    validate({ 'consumer.heartbeat.interval.ms': '6000' }, settings) ?? '',
    /must be greater than/,
  );
});

test('dead-letter topic names, streams assignors and rack tags are validated', () => {
  for (const [name, valid, invalid, message] of [
    ['errors.deadletterqueue.topic.name', '_dlq', '__dlq', /must not start with __/],
    ['streams.assignor.name', 'sticky', 'uniform', /unknown assignor uniform; allowed: sticky$/],
    ['streams.rack.aware.assignment.tags', 'zone, rack', 'zone, zone', /more than once/],
  ] as const) {
    assert.equal(validate({ [name]: valid }), null);
    assert.match(validate({ [name]: invalid }) ?? '', message);
  }
});
