/** A shop's order events over the last three days. */
import assert from 'node:assert/strict';
import type { ProduceResponse } from '../../../src/gateway/api/records/produce/model.ts';
import { encodeOrder, ORDER_SCHEMAS, type Order, type OrderFormat } from './order-formats.ts';
import type { ConsoleFixture } from './workflow.ts';

export const ORDER_PARTITIONS = 3;
const MINUTE_MS = 60_000;
const ORDER_COUNT = 144;
const ORDER_INTERVAL_MS = 30 * MINUTE_MS;

const CUSTOMERS = [
  { name: 'Harbor Canteen', country: 'NG' },
  { name: 'Rösterei am Markt', country: 'DE' },
  { name: 'Cafetería del Río', country: 'ES' },
  { name: "The Baker's Corner", country: 'IE' },
  { name: 'Station Tea Room', country: 'IN' },
  { name: 'Café de la Gare', country: 'FR' },
  { name: 'Hotel aan Zee', country: 'NL' },
];
const PRODUCTS = [
  { sku: 'MUG-STONE', priceCents: 1250 },
  { sku: 'KETTLE-1L', priceCents: 4990 },
  { sku: 'BEANS-500G', priceCents: 1675 },
  { sku: 'GRINDER-PRO', priceCents: 18_900 },
];
const FAILURE_REASONS = ['card_declined', 'insufficient_funds', 'fraud_suspected'];

export interface OrderRecord {
  /** The record's key is `orderId`, and its timestamp is `updatedAtMs`. */
  readonly order: Order;
  readonly partition: number;
  readonly offset: string;
  readonly value: Buffer;
}

export interface OrdersTopic {
  /** Oldest first. */
  readonly records: readonly OrderRecord[];
  /** Null for JSON. */
  readonly schemaId: number | null;
}

/**
 * The events of the 72 hours before `nowMs`, oldest first and with distinct timestamps. Each order is
 * CREATED, and then either PAID and SHIPPED or, for one in five, FAILED.
 */
export function sampleOrders(nowMs: number): Order[] {
  return Array.from({ length: ORDER_COUNT }, (_, index) =>
    orderEvents(index, nowMs - (ORDER_COUNT - index) * ORDER_INTERVAL_MS + ((index * 37_813) % 300_000)),
  ).flat();
}

/** Creates a topic, registers `TOPIC-value` unless the format is JSON, and produces the orders. */
export async function createOrdersTopic(
  { api }: Pick<ConsoleFixture, 'api'>,
  topic: string,
  format: OrderFormat,
  orders: readonly Order[] = sampleOrders(Date.now()),
): Promise<OrdersTopic> {
  await api('POST', 'topics', { name: topic, partitionCount: ORDER_PARTITIONS });
  const subject = format === 'json' ? null : { subject: `${topic}-value`, ...ORDER_SCHEMAS[format] };
  const schemaId = subject && (await api<{ id: number }>('POST', 'schemas', subject)).id;
  const encoded = orders.map((order) => ({ order, value: encodeOrder(order, format, schemaId ?? 0) }));
  const { results } = await api<ProduceResponse>('POST', `topics/${topic}/records`, {
    records: encoded.map(({ order, value }) => ({
      key: order.orderId,
      value: { encoding: 'base64', data: value.toString('base64') },
      timestamp: String(order.updatedAtMs),
      headers: [{ key: 'source', value: order.status === 'SHIPPED' ? 'warehouse' : 'checkout' }],
    })),
  });
  const records = encoded.map((record, index): OrderRecord => {
    const { partition = null, offset = null, error } = results[index] ?? {};
    assert.ok(partition !== null && offset !== null, `an order was not produced: ${error?.message}`);
    return { ...record, partition, offset };
  });
  return { records, schemaId };
}

function orderEvents(index: number, createdAtMs: number): Order[] {
  const { sku, priceCents } = cycle(PRODUCTS, index);
  const quantity = 1 + (index % 3);
  const event = (status: Order['status'], delayMs: number): Order => ({
    orderId: `order-${1000 + index}`,
    status,
    totalCents: priceCents * quantity,
    customer: cycle(CUSTOMERS, index),
    items: [{ sku, quantity }],
    coupon: index % 6 === 0 ? 'WELCOME10' : null,
    failureReason: status === 'FAILED' ? cycle(FAILURE_REASONS, index) : null,
    updatedAtMs: createdAtMs + delayMs,
  });
  return index % 5 === 2
    ? [event('CREATED', 0), event('FAILED', 41_207)]
    : [event('CREATED', 0), event('PAID', 63_518), event('SHIPPED', 19 * MINUTE_MS + 4_331)];
}

function cycle<T>(values: readonly T[], index: number): T {
  return values[index % values.length] as T;
}
