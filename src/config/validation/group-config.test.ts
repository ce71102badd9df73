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
