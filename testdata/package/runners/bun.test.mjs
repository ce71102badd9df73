import { expect, jest, test } from 'bun:test';
import { Kafka } from 'kafkajs';
import { Broker, BrokerError } from 'odradek';
import cases from './cases.cjs';

cases({ test, expect, Broker, BrokerError, Kafka });

test('produce rejects while fake timers stop the clock', async () => {
  await using broker = await Broker.start({ topics: ['orders'] });
  jest.useFakeTimers();
  const outcome = await broker.produce('orders', 'a').catch((error) => error);
  jest.useRealTimers();
  expect(outcome.code).toBe('FAKE_TIMERS');
  expect((await broker.produce('orders', 'b')).offset).toBe(0);
});
