import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { isSmallDelta } from './replica-delta-applier.ts';

function configDelta(resourceType: number, resourceName: string): MetadataDelta {
  const delta = new MetadataDelta(MetadataImage.EMPTY);
  const config = { resourceType, resourceName, name: 'min.insync.replicas', value: '2' };
  delta.replay(metadataRecord('ConfigRecord', config));
  return delta;
}

test('a broker config is applied in time slices, and a topic config at once', () => {
  assert.equal(isSmallDelta(configDelta(ConfigResourceType.BROKER, '')), false);
  assert.equal(isSmallDelta(configDelta(ConfigResourceType.TOPIC, 't')), true);
});
