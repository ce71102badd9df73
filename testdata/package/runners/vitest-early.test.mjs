import { expect, test, vi } from 'vitest';

// As with a setup file, the timers are fake before the package is loaded.
vi.useFakeTimers({ now: 0 });
const { Broker } = await import('odradek');

test('the broker runs if the timers were already fake', async () => {
  const broker = await Broker.start({ topics: ['orders'] });
  await broker.produce('orders', 'one');
  const [{ timestamp }] = await broker.records('orders');
  expect(timestamp).toBeGreaterThan(0);
  await broker.close();
}, 30_000);
