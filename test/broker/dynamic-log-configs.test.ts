import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { isEvent } from '../harness/logged-events.ts';
import { DescribeProducers, IncrementalAlterConfigs } from './helpers/apis.ts';
import { batchOf, BrokerHarness, compute, recordsIn, valuesOf } from './helpers/broker-harness.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { testInEnvs } from './helpers/test-env.ts';

const BROKER_RESOURCE = 4;

/** Sets a dynamic cluster-wide default config. */
async function setClusterDefault(harness: BrokerHarness, name: string, value: string): Promise<ErrorCode> {
  const configs = [{ name, configOperation: ConfigOperationType.SET, value }];
  const resources = [{ resourceType: BROKER_RESOURCE, resourceName: '', configs }];
  const response = await harness.env.wait(
    harness.client.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false }),
  );
  return response.responses[0]?.errorCode as ErrorCode;
}

testInEnvs(
  'a dynamic log.cleaner.backoff.ms takes effect immediately, and invalid cleaner configs are rejected',
  async (env) => {
    const harness = await BrokerHarness.open(env, { 'log.cleaner.backoff.ms': '86400000' });
    await harness.createTopic('t', 1, {
      'cleanup.policy': 'compact',
      'segment.ms': '1',
      'min.cleanable.dirty.ratio': '0',
    });
    for (const text of ['old', 'older', 'new']) {
      const record = { key: Buffer.from('k'), value: Buffer.from(text), timestampMs: env.wallMs() };
      await harness.produce('t', buildBatch({ records: [record] }, compute));
      await env.advance(20);
    }
    const values = (): string[] => valuesOf(recordsIn(env.segmentBytes('t-0')));
    assert.deepEqual(values(), ['old', 'older', 'new']);
    assert.equal(await setClusterDefault(harness, 'log.cleaner.threads', '0'), ErrorCode.INVALID_REQUEST);
    assert.equal(await setClusterDefault(harness, 'log.cleaner.enable', 'false'), ErrorCode.INVALID_REQUEST);
    assert.equal(await setClusterDefault(harness, 'log.cleaner.backoff.ms', '5'), ErrorCode.NONE);
    // Poll for the exact result, because no .log file has the segment's name during the swap.
    for (let i = 0; i < 200 && values().join() !== 'older,new'; i++) await env.advance(20);
    assert.deepEqual(values(), ['older', 'new'], 'the active segment is not cleaned');
  },
);

testInEnvs('a dynamic producer.id.expiration.ms takes effect immediately', async (env) => {
  const harness = await BrokerHarness.open(env, { 'producer.id.expiration.check.interval.ms': '50' });
  await harness.createTopic('t');
  const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
  const { errorCode } = await harness.produce('t', batchOf(['a'], producer, env.wallMs()));
  assert.equal(errorCode, ErrorCode.NONE);
  const countProducers = async (): Promise<number> => {
    const topics = [{ name: 't', partitionIndexes: [0] }];
    const response = await env.wait(harness.client.call(DescribeProducers, 0, { topics }));
    return response.topics[0]?.partitions[0]?.activeProducers.length ?? -1;
  };
  await env.advance(200);
  assert.equal(await countProducers(), 1);
  assert.equal(await setClusterDefault(harness, 'producer.id.expiration.ms', '100'), ErrorCode.NONE);
  for (let i = 0; i < 100 && (await countProducers()) > 0; i++) await env.advance(20);
  assert.equal(await countProducers(), 0);
});

testInEnvs('setting an ignored config dynamically logs one warning that omits the value', async (env) => {
  const harness = await BrokerHarness.open(env);
  for (const value of ['1234567', '7654321'])
    assert.equal(
      await setClusterDefault(harness, 'remote.log.index.file.cache.total.size.bytes', value),
      ErrorCode.NONE,
    );
  await env.advance(20);
  const warnings = env.lines.filter(isEvent('config.dynamic_ignored'));
  assert.deepEqual(
    warnings.map(({ fields }) => fields['config']),
    ['remote.log.index.file.cache.total.size.bytes'],
  );
  assert.match(String(warnings[0]?.fields['reason']), /limits the cache/);
  assert.doesNotMatch(JSON.stringify(warnings), /1234567/);
});
