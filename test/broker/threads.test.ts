import assert from 'node:assert/strict';
import process from 'node:process';
import { ErrorCode } from '../../src/base/errors.ts';
import { ConfigSource } from '../../src/config/dynamic/config-synonyms.ts';
import { ConfigResourceType } from '../../src/metadata/configs/configurations-image.ts';
import { networkThreadCount, THREADS_OFF, threadsOf } from '../harness/system/threads.ts';
import { DescribeConfigs, IncrementalAlterConfigs } from './helpers/apis.ts';
import { batchOf, BrokerHarness, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

const NAMES = Object.keys(THREADS_OFF);
const BROKER = { resourceType: ConfigResourceType.BROKER, resourceName: '1' };
const LARGE_VALUE = 'x'.repeat(900_000);

/** Sets both counts, or with null deletes them. */
async function setThreads({ env, client }: BrokerHarness, value: string | null): Promise<void> {
  // Operation 0 is SET, and 1 is DELETE.
  const configs = NAMES.map((name) => ({ name, configOperation: value === null ? 1 : 0, value }));
  const request = { resources: [{ ...BROKER, configs }], validateOnly: false };
  const { responses } = await env.wait(client.call(IncrementalAlterConfigs, 1, request));
  assert.equal(responses[0]?.errorCode, ErrorCode.NONE);
}

async function describeThreads({ env, client }: BrokerHarness): Promise<unknown[]> {
  const resources = [{ ...BROKER, configurationKeys: NAMES }];
  const { results } = await env.wait(client.call(DescribeConfigs, 4, { resources, includeSynonyms: true }));
  return (results[0]?.configs ?? []).flatMap(({ value, synonyms }) => [
    value,
    synonyms.find(({ source }) => source === ConfigSource.DEFAULT)?.value,
  ]);
}

/** Produces and fetches a large batch, and returns the total bytes received and sent by network threads. */
async function roundTrip(harness: BrokerHarness): Promise<number[]> {
  const { baseOffset } = await harness.produce('t', batchOf([LARGE_VALUE]));
  const { records } = await harness.fetch('t', baseOffset);
  assert.ok(valuesOf(recordsIn(records, baseOffset))[0] === LARGE_VALUE);
  // A send is counted when its transfer ends, which precedes the next response on the connection.
  await harness.metadata(['t']);
  const { body } = await harness.env.http(harness.broker, '/metrics');
  return [...body.matchAll(/^odradek_network_thread_bytes_total\S+ (\d+)$/gm)].map(([, bytes]) =>
    Number(bytes),
  );
}

testInEnvs(
  'the thread counts take effect and are described, and dynamic updates resize the pools',
  async (env) => {
    const harness = await BrokerHarness.open(env, { ...THREADS_OFF, 'odradek.admin.port': '0' });
    const hasIoThread = (): boolean => threadsOf(process.pid).some(({ name }) => name === 'odradek-io');
    await harness.createTopic('t', 1);
    assert.deepEqual(await roundTrip(harness), [0, 0]);
    assert.ok(!hasIoThread());

    await setThreads(harness, '2');
    assert.deepEqual(await describeThreads(harness), ['2', '0', '2', '0']);
    const threadBytes = await roundTrip(harness);
    assert.ok(
      threadBytes.every((bytes) => bytes > 800_000),
      threadBytes.join(),
    );
    assert.ok(hasIoThread());

    await setThreads(harness, null);
    assert.deepEqual(await describeThreads(harness), ['0', '0', '0', '0']);
    assert.deepEqual(await roundTrip(harness), threadBytes);
    assert.equal(networkThreadCount(), 0);
  },
  ['addon'],
);
