/** The schemas of the client tests. In every format, an order refers to a customer in another subject. */
import type { SchemaType } from '../../../src/schema/format.ts';

export interface Fixture {
  readonly referenceName: string;
  readonly customer: string;
  readonly order: string;
  /** Backward compatible with `order`. */
  readonly evolved: string;
  /** Changes the type of a field. */
  readonly incompatible: string;
  /** The members of an order other than its ID. */
  readonly value: object;
}

const VALUE = { total: 12.5, customer: { name: 'Zoë' }, tags: ['gift', 'express'] };

function avroOrder(totalType: string, ...extra: object[]): string {
  const fields = [
    { name: 'id', type: 'string' },
    { name: 'total', type: totalType },
    { name: 'customer', type: 'shop.Customer' },
    { name: 'tags', type: { type: 'array', items: 'string' } },
  ];
  return JSON.stringify({ type: 'record', name: 'Order', namespace: 'shop', fields: [...fields, ...extra] });
}

function jsonOrder(totalType: string, extra: object = {}): string {
  const properties = {
    id: { type: 'string' },
    total: { type: totalType },
    customer: { $ref: 'customer.json' },
    tags: { type: 'array', items: { type: 'string' } },
  };
  const $schema = 'http://json-schema.org/draft-07/schema#';
  const closed = { type: 'object', additionalProperties: false };
  return JSON.stringify({ $schema, title: 'Order', ...closed, properties: { ...properties, ...extra } });
}

function protobufOrder(totalType: string, extra = ''): string {
  return `syntax = "proto3";
    package shop;
    import "customer.proto";
    import "google/protobuf/timestamp.proto";
    option java_package = "com.example.shop";
    message Order {
      string id = 1;
      ${totalType} total = 2;
      Customer customer = 3;
      repeated string tags = 4;
      map<string, sint64> item_counts = 5;
      optional int32 priority = 6;
      oneof payment { string card = 7; bytes voucher = 8; }
      State state = 9;
      google.protobuf.Timestamp placed_at = 10;
      ${extra}
      enum State { NEW = 0; PAID = 1; }
    }
    message Refund {
      message Reason { string text = 1; }
      message Line { string id = 1; }
    }`;
}

export const FIXTURES: Readonly<Record<SchemaType, Fixture>> = {
  AVRO: {
    referenceName: 'shop.Customer',
    customer: JSON.stringify({
      type: 'record',
      name: 'shop.Customer',
      fields: [{ name: 'name', type: 'string' }],
    }),
    order: avroOrder('double'),
    evolved: avroOrder('double', { name: 'note', type: 'string', default: '' }),
    incompatible: avroOrder('boolean'),
    value: VALUE,
  },
  PROTOBUF: {
    referenceName: 'customer.proto',
    customer: 'syntax = "proto3"; package shop; message Customer { string name = 1; }',
    order: protobufOrder('double'),
    evolved: protobufOrder('double', 'string note = 11;'),
    incompatible: protobufOrder('bool'),
    value: {
      ...VALUE,
      itemCounts: { bolt: '-9007199254740993' },
      priority: 0,
      voucher: 'AP8=',
      state: 'PAID',
      placedAt: '2024-02-29T12:00:00.250Z',
    },
  },
  JSON: {
    referenceName: 'customer.json',
    customer: JSON.stringify({
      type: 'object',
      properties: { name: { type: 'string' } },
      required: ['name'],
    }),
    order: jsonOrder('number'),
    evolved: jsonOrder('number', { note: { type: 'string' } }),
    incompatible: jsonOrder('boolean'),
    value: VALUE,
  },
};
