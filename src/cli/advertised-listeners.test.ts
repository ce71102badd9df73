import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError } from '../client/client-error.ts';
import { AdvertisedListeners } from './advertised-listeners.ts';

test('only an error about a discovered address refers to advertised.listeners', () => {
  const brokers = [1, 2, 23].map((nodeId) => ({ nodeId, host: 'h', port: nodeId, rack: null }));
  const listeners = new AdvertisedListeners(brokers, ['h:1']);
  const explain = (address: string): string =>
    listeners.explain(new ClientError('CONNECT_FAILED', `cannot connect to ${address}: refused`)).message;
  assert.match(explain('h:23'), /h:23: refused; check that broker 23 .*advertised\.listeners$/);
  assert.equal(explain('h:1'), 'cannot connect to h:1: refused');
});
