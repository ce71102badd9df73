import assert from 'node:assert/strict';
import { test } from 'node:test';
import { createClientFixture, MOCK_BOOTSTRAP } from '../../../test/harness/mocks/client-fixture.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { Admin } from './admin.ts';
import { updateFeatures } from './update-features.ts';

test('a dry run is never sent as UpdateFeatures v0, which would apply the update', async (t) => {
  const { clock, broker, ports } = createClientFixture({ [ApiKey.UPDATE_FEATURES]: 0 });
  const admin = new Admin(ports, { bootstrap: MOCK_BOOTSTRAP });
  t.after(() => admin.close());
  const levels = new Map([['group.version', 1]]);
  const update = (validateOnly: boolean) =>
    clock.drive(updateFeatures(admin, levels, { downgrade: false, validateOnly }));
  const sentVersions = () =>
    broker.requests.filter(({ apiKey }) => apiKey === ApiKey.UPDATE_FEATURES).map((sent) => sent.apiVersion);
  await assert.rejects(update(true), { reason: 'VERSION_UNSUPPORTED' });
  assert.deepEqual(sentVersions(), []);
  await update(false);
  assert.deepEqual(sentVersions(), [0]);
});
