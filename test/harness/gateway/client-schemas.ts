/** One order, with a reference to a customer, in each schema format. For tests of third-party clients. */
import type { SchemaType } from '../../../src/schema/format.ts';

export const ORDER = { quantity: 300, customer: { name: 'Žofie 🪲' }, tags: ['gift', 'fragile'] };

export interface ClientSchemas {
  readonly schemaType: SchemaType;
  readonly customer: string;
  /** The name under which the orders refer to `customer`. */
  readonly referenceName: string;
  readonly order: string;
  /** A backward-compatible change of `order`. */
  readonly evolved: string;
  /** Changes the type of `quantity`. */
  readonly incompatible: string;
  /** The Protobuf message of `ORDER`. It is nested and not the first, so its index is not abbreviated. */
  readonly message?: { readonly name: string; readonly index: readonly number[] };
}

function avroRecord(name: string, fields: readonly object[]): string {
  return JSON.stringify({ type: 'record', name, namespace: 'shop', fields });
}

function avroOrder(quantity: string, ...added: object[]): string {
  return avroRecord('Order', [
    { name: 'quantity', type: quantity },
    { name: 'customer', type: 'shop.Customer' },
    { name: 'tags', type: { type: 'array', items: 'string' } },
    ...added,
  ]);
}

function protobufOrder(quantity: string, added = ''): string {
  return `syntax = "proto3";
    package shop;
    import "customer.proto";
    message Empty {}
    message Events {
      message Order { ${quantity} quantity = 1; Customer customer = 2; repeated string tags = 3; ${added} }
    }`;
}

function jsonOrder(quantity: string, added: object = {}): string {
  const properties = {
    quantity: { type: quantity },
    customer: { $ref: 'customer.json' },
    tags: { type: 'array', items: { type: 'string' } },
    ...added,
  };
  return JSON.stringify({ type: 'object', properties, additionalProperties: false });
}

export const AVRO_SCHEMAS: ClientSchemas = {
  schemaType: 'AVRO',
  customer: avroRecord('Customer', [{ name: 'name', type: 'string' }]),
  referenceName: 'shop.Customer',
  order: avroOrder('int'),
  evolved: avroOrder('int', { name: 'note', type: 'string', default: '' }),
  incompatible: avroOrder('string'),
};

export const PROTOBUF_SCHEMAS: ClientSchemas = {
  schemaType: 'PROTOBUF',
  customer: 'syntax = "proto3"; package shop; message Customer { string name = 1; }',
  referenceName: 'customer.proto',
  order: protobufOrder('int32'),
  evolved: protobufOrder('int32', 'string note = 4;'),
  incompatible: protobufOrder('string'),
  message: { name: 'shop.Events.Order', index: [1, 0] },
};

export const JSON_SCHEMAS: ClientSchemas = {
  schemaType: 'JSON',
  customer: JSON.stringify({ type: 'object', properties: { name: { type: 'string' } }, required: ['name'] }),
  referenceName: 'customer.json',
  order: jsonOrder('integer'),
  evolved: jsonOrder('integer', { note: { type: 'string' } }),
  incompatible: jsonOrder('string'),
};

export const CLIENT_SCHEMAS = [AVRO_SCHEMAS, PROTOBUF_SCHEMAS, JSON_SCHEMAS];
