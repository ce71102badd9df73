/** A KafkaJS application that stays in its group, but stops consuming a partition that it cannot decode. */
import avro from 'avsc';
import { type Consumer, Kafka, logLevel } from 'kafkajs';
import protobuf from 'protobufjs';
import { ORDER_SCHEMAS, type OrderFormat } from './order-formats.ts';

const WIRE_PREFIX_BYTES = 5;

export class OrderConsumer {
  /** The decoded records of all runs, as `partition-offset`. */
  readonly processed: string[] = [];
  readonly #kafka: Kafka;
  readonly #decode: (value: Buffer) => unknown;
  #consumer: Consumer | undefined;

  constructor(bootstrap: string, format: OrderFormat) {
    this.#kafka = new Kafka({
      brokers: bootstrap.split(','),
      clientId: 'fulfillment',
      logLevel: logLevel.NOTHING,
    });
    this.#decode = decoderOf(format);
  }

  async start(groupId: string, topic: string): Promise<void> {
    const consumer = this.#kafka.consumer({ groupId, maxWaitTimeInMs: 50 });
    this.#consumer = consumer;
    await consumer.connect();
    await consumer.subscribe({ topic, fromBeginning: true });
    await consumer.run({
      eachBatchAutoResolve: false,
      eachBatch: (payload) => {
        const { partition, messages } = payload.batch;
        try {
          for (const { value, offset } of messages) {
            this.#decode(value ?? Buffer.alloc(0));
            this.processed.push(`${partition}-${offset}`);
            payload.resolveOffset(offset);
          }
        } catch {
          payload.pause();
        }
        return Promise.resolve();
      },
    });
  }

  async stop(): Promise<void> {
    await this.#consumer?.disconnect();
  }
}

function decoderOf(format: OrderFormat): (value: Buffer) => unknown {
  if (format === 'json') return (value) => JSON.parse(value.toString());
  if (format === 'avro') {
    const type = avro.Type.forSchema(JSON.parse(ORDER_SCHEMAS.avro.schema) as avro.Schema);
    return (value) => type.fromBuffer(value.subarray(WIRE_PREFIX_BYTES));
  }
  const { root, imports = [] } = protobuf.parse(ORDER_SCHEMAS.protobuf.schema);
  const type = root.loadSync(imports).lookupType('shop.Order');
  // The message index follows the prefix.
  return (value) => type.decode(value.subarray(WIRE_PREFIX_BYTES + 1));
}
