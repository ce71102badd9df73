/** Telemetry request sequences whose outcomes do not depend on timing. */
import { errorName } from '../../../src/base/errors.ts';
import { METADATA_TOPIC_ID, ZERO_UUID } from '../../../src/base/uuid.ts';
import { encodePoints } from '../../../src/broker/api/telemetry/testing/payloads.ts';
import type { CompressionCodec, Compute } from '../../../src/io/compute.ts';
import type { TelemetryClient } from '../clients/telemetry-client.ts';

const MAX_BYTES = 2000;
export const TELEMETRY_SETTINGS = { 'telemetry.max.bytes': String(MAX_BYTES) };

/** The table requires these subscriptions. */
export const SUBSCRIPTIONS: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  pushers: { metrics: '*,x.', 'interval.ms': '200000', match: 'client_id=push.*' },
  first: { metrics: 'org.apache.kafka.producer.,b.', 'interval.ms': '100000', match: 'client_id=(one|two)' },
  second: { metrics: 'b.,a.,z', 'interval.ms': '90000', match: ' client_id = none, client_id = (?i)TWO ' },
  slow: { metrics: 'slow.', 'interval.ms': '3600000', match: 'client_id=slow' },
  silent: { 'interval.ms': '70000', match: 'client_id=silent' },
  all: {
    metrics: 'all.',
    match:
      'client_id=\\p{Lower}+-all,client_software_name=odradek,client_software_version=\\d.*,' +
      'client_source_address=.+,client_source_port=\\d+,client_instance_id=[\\w-]{22}',
  },
  never: { metrics: 'never.', match: 'client_id=.*,client_software_name=other' },
};

const VALID = encodePoints([{ name: 'x.gauge', value: 1 }]);
const OVERSIZED = encodePoints(Array.from({ length: MAX_BYTES / 10 }, () => ({ name: 'x.gauge', value: 1 })));

type Step = (client: TelemetryClient, compute: Compute) => Promise<string>;

const get: Step = async (client) => errorName((await client.getSubscription()).errorCode);
const push =
  (overrides: Parameters<TelemetryClient['push']>[1] = {}): Step =>
  (client) =>
    client.push(VALID, overrides);
const terminate = push({ terminating: true });
const pushCompressed =
  (compressionType: CompressionCodec, payload: Buffer): Step =>
  async (client, compute) => {
    const compressed = await new Promise<Buffer>((resolve, reject) => {
      compute.compress(compressionType, payload, null, (error, output) =>
        output === null ? reject(error) : resolve(output),
      );
    });
    return await client.push(compressed, { compressionType });
  };

const SEQUENCES: Readonly<Record<string, readonly Step[]>> = {
  'early get': [get, get],
  'early push': [get, push(), push(), get],
  'empty push': [get, push({ metrics: Buffer.alloc(0), compressionType: 4 })],
  'zero instance ID': [get, push({ clientInstanceId: ZERO_UUID })],
  'reserved instance ID': [get, push({ clientInstanceId: METADATA_TOPIC_ID })],
  'push without get': [push(), get, push()],
  'wrong subscription ID': [get, push({ subscriptionId: 7 }), get, get, push()],
  'unknown codec': [get, push({ compressionType: 5 }), get, get],
  'negative codec': [get, push({ compressionType: -1 })],
  'too large': [get, push({ metrics: OVERSIZED }), get],
  'not OTLP': [get, push({ metrics: Buffer.from([0x0a, 0x7f, 0x01]) })],
  'not gzip': [get, push({ compressionType: 1 })],
  terminating: [get, push(), terminate, terminate, push(), push()],
  'rejected terminating push': [get, push({ terminating: true, subscriptionId: 7 }), terminate],
  ...Object.fromEntries(
    ([1, 2, 3, 4] as const).flatMap((codec) => [
      [`codec ${codec}`, [get, pushCompressed(codec, VALID)]],
      [`too large after decompression, codec ${codec}`, [get, pushCompressed(codec, OVERSIZED)]],
    ]),
  ),
};

/** Returns the outcome of each case. Every client has its own connection and a fixed instance ID. */
export async function runTelemetryTable(
  connect: (clientId: string) => TelemetryClient,
  compute: Compute,
): Promise<Record<string, unknown>> {
  const outcomes: Record<string, unknown> = {};
  const runCase = async (
    name: string,
    clientId: string,
    run: (client: TelemetryClient) => Promise<unknown>,
  ) => {
    const client = connect(clientId);
    client.instanceId = Buffer.alloc(16, `${Object.keys(outcomes).length}-${name}`).toString('base64url');
    try {
      outcomes[name] = await run(client);
    } finally {
      client.close();
    }
  };
  for (const clientId of ['one', 'two', 'someone', 'none', 'slow', 'silent', 'match-all', 'pusher'])
    await runCase(`subscription of ${clientId}`, clientId, async (client) => {
      const response = await client.getSubscription();
      const throttled = await client.getSubscription();
      return { ...response, requestedMetrics: response.requestedMetrics.toSorted(), throttled };
    });
  for (const [name, steps] of Object.entries(SEQUENCES))
    await runCase(name, 'pusher', async (client) => {
      const errors: string[] = [];
      for (const step of steps) errors.push(await step(client, compute));
      return errors.join(' ');
    });
  return outcomes;
}
