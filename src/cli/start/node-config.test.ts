import assert from 'node:assert/strict';
import { test } from 'node:test';
import { loadSettings } from '../../config/sources/load-settings.ts';
import { resolveStartupConfig } from './node-config.ts';

const SINGLE_NODE_DEFAULTS = { offsetsReplicas: 1, transactionReplicas: 1, transactionMinIsr: 1 };
const CLUSTER_DEFAULTS = { offsetsReplicas: 3, transactionReplicas: 3, transactionMinIsr: 2 };

/** Resolves the startup config for these environment variables and returns its replication settings. */
async function replicationSettingsFor(variables: Record<string, string>) {
  const environment = {
    KAFKA_LISTENERS: 'PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093',
    KAFKA_LOG_DIRS: '/nonexistent',
    ...variables,
  };
  const config = await resolveStartupConfig(loadSettings({ file: null, environment, flags: {} }));
  return {
    offsetsReplicas: config.get('offsets.topic.replication.factor'),
    transactionReplicas: config.get('transaction.state.log.replication.factor'),
    transactionMinIsr: config.get('transaction.state.log.min.isr'),
  };
}

test('single-node defaults do not apply to a cluster that is configured by environment variables', async () => {
  const voters = { KAFKA_CONTROLLER_QUORUM_VOTERS: '1@127.0.0.1:9093,2@127.0.0.1:9094' };
  assert.deepEqual(
    await replicationSettingsFor({ KAFKA_CONTROLLER_QUORUM_VOTERS: '1@127.0.0.1:9093' }),
    SINGLE_NODE_DEFAULTS,
  );
  assert.deepEqual(await replicationSettingsFor(voters), CLUSTER_DEFAULTS);
  assert.deepEqual(await replicationSettingsFor({ ...voters, KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: '1' }), {
    ...CLUSTER_DEFAULTS,
    offsetsReplicas: 1,
  });
  assert.deepEqual(
    await replicationSettingsFor({ KAFKA_CONTROLLER_QUORUM_BOOTSTRAP_SERVERS: '127.0.0.1:9094' }),
    CLUSTER_DEFAULTS,
  );
});
