/** Serializes the sample orders with avsc and protobufjs directly, independently of the codec under test. */
import avro from 'avsc';
import protobuf from 'protobufjs';

export const ORDER_FORMATS = ['json', 'avro', 'protobuf'] as const;
export type OrderFormat = (typeof ORDER_FORMATS)[number];

const STATUSES = ['CREATED', 'PAID', 'SHIPPED', 'FAILED'] as const;

export interface Order {
  readonly orderId: string;
  readonly status: (typeof STATUSES)[number];
  /** Serialized as `total`, in euros. */
  readonly totalCents: number;
  readonly customer: { readonly name: string; readonly country: string };
  readonly items: readonly { readonly sku: string; readonly quantity: number }[];
  readonly coupon: string | null;
  readonly failureReason: string | null;
  /** Serialized as `updatedAt`. */
  readonly updatedAtMs: number;
}

const AVRO_SCHEMA = `{
  "type": "record", "name": "Order", "namespace": "shop",
  "fields": [
    {"name": "orderId", "type": "string"},
    {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ${JSON.stringify(STATUSES)}}},
    {"name": "total", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "customer", "type": {"type": "record", "name": "Customer", "fields": [
      {"name": "name", "type": "string"}, {"name": "country", "type": "string"}]}},
    {"name": "items", "type": {"type": "array", "items": {"type": "record", "name": "Item", "fields": [
      {"name": "sku", "type": "string"}, {"name": "quantity", "type": "int"}]}}},
    {"name": "coupon", "type": ["null", "string"], "default": null},
    {"name": "failureReason", "type": ["null", "string"], "default": null},
    {"name": "updatedAt", "type": {"type": "long", "logicalType": "timestamp-millis"}}
  ]
}`;

const PROTOBUF_SCHEMA = `syntax = "proto3";
package shop;

import "google/protobuf/timestamp.proto";
import "google/protobuf/wrappers.proto";

message Order {
  string order_id = 1;
  Status status = 2;
  double total = 3;
  Customer customer = 4;
  repeated Item items = 5;
  google.protobuf.StringValue coupon = 6;
  optional string failure_reason = 7;
  google.protobuf.Timestamp updated_at = 8;

  enum Status { CREATED = 0; PAID = 1; SHIPPED = 2; FAILED = 3; }
  message Customer { string name = 1; string country = 2; }
  message Item { string sku = 1; int32 quantity = 2; }
}
`;

export const ORDER_SCHEMAS = {
  avro: { type: 'AVRO', schema: AVRO_SCHEMA },
  protobuf: { type: 'PROTOBUF', schema: PROTOBUF_SCHEMA },
} as const;

const AVRO_ORDER = avro.Type.forSchema(JSON.parse(AVRO_SCHEMA) as avro.Schema);
const PROTOBUF_ORDER = protobufOrderType();

/** Avro and Protobuf use Confluent's wire format. JSON ignores `schemaId`. */
export function encodeOrder(order: Order, format: OrderFormat, schemaId: number): Buffer {
  const { orderId, status, totalCents, updatedAtMs, ...details } = order;
  const fields = { orderId, status, total: totalCents / 100, ...details };
  if (format === 'json') return Buffer.from(JSON.stringify({ ...fields, updatedAt: new Date(updatedAtMs) }));
  const prefix = Buffer.concat([Buffer.of(0), int32(schemaId)]);
  if (format === 'avro') {
    const datum = AVRO_ORDER.toBuffer({ ...fields, total: int32(totalCents), updatedAt: updatedAtMs });
    return Buffer.concat([prefix, datum]);
  }
  const message = PROTOBUF_ORDER.fromObject({
    ...fields,
    // The official serializers omit a default value.
    status: status === 'CREATED' ? undefined : status,
    coupon: order.coupon === null ? null : { value: order.coupon },
    updatedAt: { seconds: Math.floor(updatedAtMs / 1000), nanos: (updatedAtMs % 1000) * 1e6 },
  });
  const firstMessageIndex = Buffer.of(0);
  return Buffer.concat([prefix, firstMessageIndex, PROTOBUF_ORDER.encode(message).finish()]);
}

function protobufOrderType(): protobuf.Type {
  const root = new protobuf.Root().loadSync([
    'google/protobuf/timestamp.proto',
    'google/protobuf/wrappers.proto',
  ]);
  return protobuf.parse(PROTOBUF_SCHEMA, root).root.lookupType('shop.Order');
}

function int32(value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return bytes;
}
