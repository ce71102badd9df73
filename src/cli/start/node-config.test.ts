import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../config/sources/load-settings.ts';
import { resolveStartupConfig } from './node-config.ts';

/**
 * Returns the offsets topic's replication factor, then the transaction log's replication factor and minimum
 * ISR.
 */
async function durabilityWith(variables: Record<string, string>): Promise<number[]> {
  const environment = {
    KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
    KAFKA_LOG_DIRS: '/nonexistent',
    ...variables,
  };
  const config = await resolveStartupConfig(loadSettings({ file: null, environment, flags: {} }));
  return [
    config.get('offsets.topic.replication.factor'),
    config.get('transaction.state.log.replication.factor'),
    config.get('transaction.state.log.min.isr'),
  ];
}

test('single-node defaults do not apply to a cluster that is configured by environment variables', async () => {
  const voters = { KAFKA_CONTROLLER_QUORUM_VOTERS: '1@127.0.0.1:9093,2@127.0.0.1:9094' };
  assert.deepEqual(await durabilityWith({ KAFKA_CONTROLLER_QUORUM_VOTERS: '1@127.0.0.1:9093' }), [1, 1, 1]);
  assert.deepEqual(await durabilityWith(voters), [3, 3, 2]);
  assert.deepEqual(
    await durabilityWith({ ...voters, KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1' }),
    [1, 3, 2],
  );
  assert.deepEqual(
    await durabilityWith({ KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: '127.0.0.1:9094' }),
    [3, 3, 2],
  );
});
