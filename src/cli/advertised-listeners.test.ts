import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClientFixture, MOCK_PORT } from '../../test/harness/mocks/client-fixture.ts';
import { Admin } from '../client/admin/admin.ts';
import { ClientError } from '../client/client-error.ts';
import { diagnoseAdvertisedListeners, withAdvertisedHint } from './advertised-listeners.ts';

test('only a failure to connect to a discovered address refers to advertised.listeners', () => {
  const brokers = [1, 2, 23].map((nodeId) => ({ nodeId, host: 'h', port: nodeId, rack: null }));
  const explain = (message: string): string =>
    withAdvertisedHint(new ClientError('DELIVERY_TIMEOUT', message), brokers, ['h:1']).message;
  assert.match(explain('cannot connect to h:23: refused'), /; check that broker 23 .*advertised\.listeners$/);
  for (const message of ['cannot connect to h:1: refused', 'CreateTopics request to h:2 timed out'])
    assert.equal(explain(message), message);
});

test('a silent advertised address causes a warning instead of ending the command', async () => {
  const { ports, clock, network, broker } = createClientFixture();
  const bootstrap = ['bootstrap:1'];
  const admin = new Admin(ports, { bootstrap });
  network.setHost(1, broker.host);
  network.setHost(MOCK_PORT, () => 'silence');
  await clock.drive(admin.probe());
  const warnings: string[] = [];
  const diagnosis = diagnoseAdvertisedListeners(admin, bootstrap, 30_000, (line) => warnings.push(line));
  assert.equal(await clock.drive(diagnosis), null);
  assert.match(warnings.join(), /still waiting for broker 1 at model:9092/);
  admin.close();
});
