import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import { metadataRecord } from '../metadata/metadata-record.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { ControllerHarness, registration } from './controller-harness.test.ts';

const REFUSED = ErrorCode.INVALID_UPDATE_VERSION;
const UPGRADE = 1;
const SAFE = 2;
const UNSAFE = 3;

type Wanted = readonly [feature: string, level: number, upgradeType?: number];

function update(
  harness: ControllerHarness,
  wanted: readonly Wanted[],
  { apiVersion = 2, validateOnly = false, allowDowngrade = false } = {},
) {
  const featureUpdates = wanted.map(([feature, maxVersionLevel, upgradeType = UPGRADE]) => ({
    feature,
    maxVersionLevel,
    allowDowngrade,
    upgradeType,
  }));
  return harness.ask(ApiKey.UPDATE_FEATURES, { timeoutMs: 1, featureUpdates, validateOnly }, apiVersion);
}

/** Creates a single-broker cluster bootstrapped at the given metadata.version. */
function clusterAt(metadataVersion: number): ControllerHarness {
  const bootstrap = [
    metadataRecord('FeatureLevelRecord', { name: 'metadata.version', featureLevel: metadataVersion }),
  ];
  const harness = new ControllerHarness({}, 1, { bootstrap });
  harness.startBroker(1);
  return harness;
}

test('an upgrade requires support from all brokers, and a downgrade must be explicit', () => {
  const harness = new ControllerHarness();
  harness.ask(ApiKey.BROKER_REGISTRATION, registration(1));
  const levelOf = (name: string) => harness.controller.image.features.level(name);
  assert.equal(update(harness, [['share.version', 2]]).response.errorCode, REFUSED);
  assert.equal(update(harness, [['no.such', 1]]).response.errorCode, REFUSED);
  assert.equal(update(harness, [['share.version', 0]]).response.errorCode, REFUSED);
  assert.equal(update(harness, [['share.version', 0, 4]]).response.errorCode, REFUSED);
  assert.equal(update(harness, [['share.version', -1, SAFE]]).response.errorCode, REFUSED);
  assert.deepEqual(update(harness, [['share.version', 0, SAFE]]).records, [
    'FeatureLevelRecord v0 name="share.version"',
  ]);
  assert.equal(levelOf('share.version'), 0);
  assert.equal(update(harness, [['share.version', 1, SAFE]]).response.errorCode, REFUSED);
  const up = update(harness, [['share.version', 1]], { apiVersion: 1 });
  assert.deepEqual(up.records, ['FeatureLevelRecord v0 name="share.version" featureLevel=1']);
  assert.deepEqual(up.response.results, [{ feature: 'share.version', errorCode: 0, errorMessage: null }]);
  assert.equal(
    update(harness, [['share.version', 0]], { apiVersion: 0, allowDowngrade: true }).response.errorCode,
    0,
  );
  const narrow = registration(2).features.map((feature) =>
    feature.name === 'group.version' ? { ...feature, maxSupportedVersion: 0 } : feature,
  );
  update(harness, [['group.version', 0, UNSAFE]]);
  harness.ask(ApiKey.BROKER_REGISTRATION, { ...registration(2), features: narrow });
  const beyond = update(harness, [['group.version', 1]]).response;
  assert.equal(
    beyond.errorMessage,
    'The update failed for all features since the following feature had an error: Invalid update version 1 for feature group.version. Broker 2 does not support this feature.',
  );
});

test('updates to several features are atomic, and validateOnly changes nothing', () => {
  const harness = new ControllerHarness();
  const both = update(harness, [
    ['share.version', 0, SAFE],
    ['group.version', 9],
  ]);
  assert.equal(both.response.errorCode, REFUSED);
  assert.deepEqual(both.records, []);
  const named = update(harness, [
    ['share.version', 0, SAFE],
    ['share.version', 0, SAFE],
  ]);
  assert.equal(named.response.errorCode, ErrorCode.INVALID_REQUEST);
  const dry = update(harness, [['share.version', 0, SAFE]], { validateOnly: true });
  assert.deepEqual([dry.response.errorCode, dry.records], [0, []]);
});

test('metadata.version can be downgraded only if no metadata would be lost', () => {
  const harness = new ControllerHarness();
  const down = (level: number, type: number) => update(harness, [['metadata.version', level, type]]).response;
  assert.equal(down(28, UPGRADE).errorCode, REFUSED);
  assert.match(down(22, SAFE).errorMessage ?? '', /downgrade from 29 to 22\. Refusing/);
  assert.match(down(7, UNSAFE).errorMessage ?? '', /Unsafe metadata downgrade/);
  assert.equal(down(6, SAFE).errorCode, REFUSED);
  assert.equal(down(23, SAFE).errorCode, 0);
  assert.equal(harness.controller.image.features.metadataVersion, 23);
  assert.equal(update(harness, [['metadata.version', 29]]).response.errorCode, 0);
  assert.equal(update(harness, [['metadata.version', 30]]).response.errorCode, REFUSED);
});

test('ELR can be enabled together with the metadata.version it requires, which makes min.insync.replicas cluster-wide', () => {
  const harness = clusterAt(17);
  const elr: Wanted = ['eligible.leader.replicas.version', 1];
  assert.match(
    update(harness, [elr]).response.errorMessage ?? '',
    /could not be set to 1 because it depends on metadata.version level 23/,
  );
  harness.ask(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
    resources: [
      {
        resourceType: 4,
        resourceName: '1',
        configs: [{ name: 'min.insync.replicas', configOperation: 0, value: '2' }],
      },
    ],
    validateOnly: false,
  });
  assert.deepEqual(update(harness, [elr, ['metadata.version', 29]]).records, [
    'ConfigRecord v0 resourceType=4 name="min.insync.replicas" value="1"',
    'ConfigRecord v0 resourceType=4 resourceName="1" name="min.insync.replicas"',
    'FeatureLevelRecord v0 name="eligible.leader.replicas.version" featureLevel=1',
    'FeatureLevelRecord v0 name="metadata.version" featureLevel=29',
  ]);
  assert.equal(harness.controller.image.features.level('eligible.leader.replicas.version'), 1);
});

test('kraft.version is upgraded through the quorum without a metadata record and cannot be downgraded', () => {
  const kraftVersion = { level: 0, refusal: () => null };
  const harness = new ControllerHarness({}, 1, { kraftVersion });
  const raise = (level: number, options: { validateOnly?: boolean; upgradeType?: number } = {}) => {
    const featureUpdates = [
      {
        feature: 'kraft.version',
        maxVersionLevel: level,
        allowDowngrade: false,
        upgradeType: options.upgradeType ?? UPGRADE,
      },
    ];
    const body = { timeoutMs: 1, featureUpdates, validateOnly: options.validateOnly ?? false };
    return harness.controller.handle({ apiKey: ApiKey.UPDATE_FEATURES, apiVersion: 2, body }, harness.nowMs);
  };
  assert.equal(raise(2).response.errorCode, REFUSED);
  assert.deepEqual(raise(1).records, []);
  assert.equal(raise(1).raisesKraftVersionTo, 1);
  assert.equal(raise(1, { validateOnly: true }).raisesKraftVersionTo, undefined);
  kraftVersion.level = 1;
  assert.equal(raise(1).raisesKraftVersionTo, undefined);
  assert.equal(raise(1).response.errorCode, 0);
  assert.equal(raise(0).response.errorCode, REFUSED);
  assert.match(raise(0, { upgradeType: SAFE }).response.errorMessage ?? '', /Can't downgrade the version/);
});
