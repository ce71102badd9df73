import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError } from '../client/client-error.ts';
import { withAdvertisedHint } from './advertised-listeners.ts';

test('only a failure to connect to a discovered address refers to advertised.listeners', () => {
  const brokers = [1, 2, 23].map((nodeId) => ({ nodeId, host: 'h', port: nodeId, rack: null }));
  const explain = (message: string): string =>
    withAdvertisedHint(new ClientError('DELIVERY_TIMEOUT', message), brokers, ['h:1']).message;
  assert.match(explain('cannot connect to h:23: refused'), /; check that broker 23 .*advertised\.listeners$/);
  for (const message of ['cannot connect to h:1: refused', 'CreateTopics request to h:2 timed out'])
    assert.equal(explain(message), message);
});
