import assert from 'node:assert/strict';
import { test } from 'node:test';
import { developmentConfig } from '../../config/sources/development-profile.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { nodeTls } from './node-tls.ts';

const LOCATION = 'ssl.keystore.location';

/** Returns the listener's keystore path after a dynamic config record has set it to `path`. */
function keystoreAfterUpdate(path: string): string | null | undefined {
  const settings = { listeners: 'SSL://127.0.0.1:9092', [LOCATION]: '/etc/odradek/node.pem' };
  const config = developmentConfig(settings, { hostName: 'h', workingDirectory: '/' });
  const server = nodeTls(config).server('SSL', 'SSL');
  assert.equal(server.settings().keyStore?.path, '/etc/odradek/node.pem');
  const delta = new MetadataDelta(MetadataImage.EMPTY);
  const resource = { resourceType: ConfigResourceType.BROKER, resourceName: '1' };
  const name = `listener.name.ssl.${LOCATION}`;
  delta.replay(metadataRecord('ConfigRecord', { ...resource, name, value: path }));
  nodeTls(config).onMetadata(delta, delta.apply({ offset: 0, epoch: 1, timestampMs: 0 }));
  return server.settings().keyStore?.path;
}

test('a dynamic config can only switch to a keystore in the same directory as the configured one', () => {
  assert.equal(keystoreAfterUpdate('/etc/odradek/next.pem'), '/etc/odradek/next.pem');
  for (const path of [
    '/etc/shadow',
    '/etc/odradek/../shadow',
    '/etc/odradek/a/b.pem',
    'next.pem',
    '/dev/zero',
  ])
    assert.equal(keystoreAfterUpdate(path), '/etc/odradek/node.pem', path);
});
