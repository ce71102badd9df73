import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { cachedQuota } from '../../security/quota/connection-quota-cache.ts';
import { Counters } from '../counters.ts';
import { DispatchTable } from '../dispatch-table.ts';
import { Connection } from './connection.ts';

// A property added after construction changes the hidden class, which makes the request path polymorphic.
test('caches quotas in a declared field of the connection', () => {
  const table = new DispatchTable({
    counters: new Counters(),
    monotonicMs: () => 0,
    requestTimeoutMs: 30_000,
  });
  const connection = new Connection(1, 'PLAINTEXT', { host: '127.0.0.1', port: 1 }, table, 0);
  const declaredFields = Object.keys(connection);
  cachedQuota(
    { connection, clientId: 'app', apiKey: ApiKey.PRODUCE, apiVersion: 9, requestBytes: 0, throttleMs: 0 },
    MetadataImage.EMPTY.clientQuotas,
    'producer_byte_rate',
  );
  assert.deepEqual(Object.keys(connection), declaredFields);
});
