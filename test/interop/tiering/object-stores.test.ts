import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { CreateMultipartUploadCommand } from '@aws-sdk/client-s3';
import { objectStoreSuite } from '../../conformance/suites/object-store.ts';
import { openStore, realFiles } from '../../conformance/support/object-store-env.ts';
import { RCLONE_CACHE_MS, S3_CREDENTIALS, startS3Server } from '../../harness/tiering/s3-servers.ts';
import { IS_FULL } from '../../harness/rounds.ts';

const CONTENT = Buffer.from('content');

for (const kind of ['seaweedfs', 'rclone'] as const) {
  test(`S3 store on ${kind}`, { skip: kind === 'seaweedfs' && !IS_FULL }, async (t) => {
    const server = await startS3Server(t, kind);
    if (server === null) return;
    const config = server.storeConfig();
    const store = openStore(t, config);

    await t.test('errors name the wrong bucket or credential', async () => {
      await assert.rejects(openStore(t, { ...config, bucket: 'missing' }).list(''), {
        code: 'no-bucket',
        message: /s3:\/\/missing\/ at http:\/\/127.0.0.1/,
      });
      for (const [field, message] of [
        ['accessKeyId', /access key ID/],
        ['secretAccessKey', /secret access key/],
      ] as const) {
        const credentials = { ...S3_CREDENTIALS, [field]: 'incorrect' };
        await assert.rejects(openStore(t, { ...config, credentials }).list(''), { code: 'denied', message });
      }
    });

    await t.test('the store is unavailable until a killed server restarts', async () => {
      await store.abortUploads('');
      await store.put('durable', CONTENT);
      await server.kill();
      await assert.rejects(store.get('durable'), {
        code: 'unavailable',
        message: new RegExp(`${server.endpoint}.*ECONNREFUSED`),
      });
      await server.restart();
      assert.deepEqual(await store.get('durable'), CONTENT);
    });

    const create = async (key: string): Promise<unknown> => {
      if (kind === 'seaweedfs') return store.put(key, CONTENT);
      const path = join(server.directory, server.bucket, key);
      mkdirSync(dirname(path), { recursive: true });
      writeFileSync(path, CONTENT);
      return sleep(2 * RCLONE_CACHE_MS);
    };
    await objectStoreSuite(t, {
      ...realFiles(t),
      store,
      populate: (keys) => Promise.all(keys.map(create)),
      abandonUpload: (key) =>
        server.client.send(new CreateMultipartUploadCommand({ Bucket: server.bucket, Key: key })),
      countPartialUploads: async () => (await server.partialUploads()).length,
    });
  });
}
