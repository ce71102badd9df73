import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../base/errors.ts';
import { ConfigOperationType } from '../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../metadata/configs/configurations-image.ts';
import { metadataRecord } from '../metadata/metadata-record.ts';
import { ApiKey } from '../protocol/api-keys.ts';
import { ControllerHarness, registration } from './testing/controller-harness.ts';
import { featureLevelRecords, initialFeatureLevels } from '../metadata/features/initial-features.ts';

const REJECTED = ErrorCode.INVALID_UPDATE_VERSION;
const UPGRADE = 1;
const SAFE_DOWNGRADE = 2;
const UNSAFE_DOWNGRADE = 3;

type RequestedUpdate = readonly [feature: string, level: number, upgradeType?: number];

function update(
  harness: ControllerHarness,
  requested: readonly RequestedUpdate[],
  { apiVersion = 2, validateOnly = false, allowDowngrade = false } = {},
) {
  const featureUpdates = requested.map(([feature, maxVersionLevel, upgradeType = UPGRADE]) => ({
    feature,
    maxVersionLevel,
    allowDowngrade,
    upgradeType,
  }));
  return harness.send(ApiKey.UPDATE_FEATURES, { timeoutMs: 1, featureUpdates, validateOnly }, apiVersion);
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
  harness.send(ApiKey.BROKER_REGISTRATION, registration(1));
  const levelOf = (name: string) => harness.controller.image.features.level(name);
  assert.equal(update(harness, [['share.version', 3]]).response.errorCode, REJECTED);
  assert.equal(update(harness, [['no.such', 1]]).response.errorCode, REJECTED);
  assert.equal(update(harness, [['share.version', 0]]).response.errorCode, REJECTED);
  // 4 is not a valid upgrade type.
  assert.equal(update(harness, [['share.version', 0, 4]]).response.errorCode, REJECTED);
  assert.equal(update(harness, [['share.version', -1, SAFE_DOWNGRADE]]).response.errorCode, REJECTED);
  assert.deepEqual(update(harness, [['share.version', 0, SAFE_DOWNGRADE]]).records, [
    'FeatureLevelRecord v0 name="share.version"',
  ]);
  assert.equal(levelOf('share.version'), 0);
  assert.equal(update(harness, [['share.version', 1, SAFE_DOWNGRADE]]).response.errorCode, REJECTED);
  const upgrade = update(harness, [['share.version', 1]], { apiVersion: 1 });
  assert.deepEqual(upgrade.records, ['FeatureLevelRecord v0 name="share.version" featureLevel=1']);
  assert.deepEqual(upgrade.response.results, [
    { feature: 'share.version', errorCode: ErrorCode.NONE, errorMessage: null },
  ]);
  assert.equal(
    update(harness, [['share.version', 0]], { apiVersion: 0, allowDowngrade: true }).response.errorCode,
    ErrorCode.NONE,
  );
  const limitedFeatures = registration(2).features.map((feature) =>
    feature.name === 'group.version' ? { ...feature, maxSupportedVersion: 0 } : feature,
  );
  update(harness, [['group.version', 0, UNSAFE_DOWNGRADE]]);
  harness.send(ApiKey.BROKER_REGISTRATION, { ...registration(2), features: limitedFeatures });
  const unsupported = update(harness, [['group.version', 1]]).response;
  assert.equal(
    unsupported.errorMessage,
    'The update failed for all features since the following feature had an error: Invalid update version 1 for feature group.version. Broker 2 does not support this feature.',
  );
});

test('updates to several features are atomic, and validateOnly changes nothing', () => {
  const harness = new ControllerHarness();
  const partlyInvalid = update(harness, [
    ['share.version', 0, SAFE_DOWNGRADE],
    ['group.version', 9],
  ]);
  assert.equal(partlyInvalid.response.errorCode, REJECTED);
  assert.deepEqual(partlyInvalid.records, []);
  const duplicate = update(harness, [
    ['share.version', 0, SAFE_DOWNGRADE],
    ['share.version', 0, SAFE_DOWNGRADE],
  ]);
  assert.equal(duplicate.response.errorCode, ErrorCode.INVALID_REQUEST);
  const dryRun = update(harness, [['share.version', 0, SAFE_DOWNGRADE]], { validateOnly: true });
  assert.deepEqual([dryRun.response.errorCode, dryRun.records], [ErrorCode.NONE, []]);
});

test('metadata.version can be downgraded only if no metadata would be lost', () => {
  const harness = new ControllerHarness({}, 1, {
    bootstrap: featureLevelRecords(initialFeatureLevels({ metadataVersion: 29, hasDynamicQuorum: false })),
  });
  const downgrade = (level: number, type: number) =>
    update(harness, [['metadata.version', level, type]]).response;
  assert.equal(downgrade(28, UPGRADE).errorCode, REJECTED);
  assert.match(downgrade(22, SAFE_DOWNGRADE).errorMessage ?? '', /downgrade from 29 to 22\. Refusing/);
  assert.match(downgrade(7, UNSAFE_DOWNGRADE).errorMessage ?? '', /Unsafe metadata downgrade/);
  assert.equal(downgrade(6, SAFE_DOWNGRADE).errorCode, REJECTED);
  assert.equal(downgrade(23, SAFE_DOWNGRADE).errorCode, ErrorCode.NONE);
  assert.equal(harness.controller.image.features.metadataVersion, 23);
  assert.equal(update(harness, [['metadata.version', 29]]).response.errorCode, ErrorCode.NONE);
  assert.equal(update(harness, [['metadata.version', 31]]).response.errorCode, ErrorCode.NONE);
  assert.equal(downgrade(30, SAFE_DOWNGRADE).errorCode, ErrorCode.NONE);
  assert.equal(downgrade(29, SAFE_DOWNGRADE).errorCode, REJECTED);
  assert.equal(update(harness, [['metadata.version', 33]]).response.errorCode, ErrorCode.NONE);
  assert.equal(downgrade(32, SAFE_DOWNGRADE).errorCode, REJECTED);
  assert.equal(update(harness, [['metadata.version', 34]]).response.errorCode, REJECTED);
});

test('ELR can be enabled together with the metadata.version it requires, which makes min.insync.replicas cluster-wide', () => {
  const harness = clusterAt(17);
  const elr: RequestedUpdate = ['eligible.leader.replicas.version', 1];
  assert.match(
    update(harness, [elr]).response.errorMessage ?? '',
    /could not be set to 1 because it depends on metadata.version level 23/,
  );
  harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
    resources: [
      {
        resourceType: ConfigResourceType.BROKER,
        resourceName: '1',
        configs: [{ name: 'min.insync.replicas', configOperation: ConfigOperationType.SET, value: '2' }],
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
  const kraftVersion = { level: 0, validateUpgrade: () => null };
  const harness = new ControllerHarness({}, 1, { kraftVersion });
  const updateKraftVersion = (
    level: number,
    options: { validateOnly?: boolean; upgradeType?: number } = {},
  ) => {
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
  assert.equal(updateKraftVersion(2).response.errorCode, REJECTED);
  assert.deepEqual(updateKraftVersion(1).records, []);
  assert.equal(updateKraftVersion(1).kraftVersionUpgrade, 1);
  assert.equal(updateKraftVersion(1, { validateOnly: true }).kraftVersionUpgrade, undefined);
  kraftVersion.level = 1;
  assert.equal(updateKraftVersion(1).kraftVersionUpgrade, undefined);
  assert.equal(updateKraftVersion(1).response.errorCode, ErrorCode.NONE);
  assert.equal(updateKraftVersion(0).response.errorCode, REJECTED);
  assert.match(
    updateKraftVersion(0, { upgradeType: SAFE_DOWNGRADE }).response.errorMessage ?? '',
    /Can't downgrade the version/,
  );
});

test('an upgrade is rejected while a static voter has not registered', () => {
  const bootstrap = [metadataRecord('FeatureLevelRecord', { name: 'metadata.version', featureLevel: 29 })];
  const voters = {
    'node.id': '1',
    listeners: 'PLAINTEXT://a:9092,CONTROLLER://a:9093',
    'controller.quorum.voters': '1@a:9093,2@b:9093',
  };
  const harness = new ControllerHarness(voters, 1, { bootstrap });
  const { response } = update(harness, [['metadata.version', 33]]);
  assert.equal(response.errorCode, REJECTED);
  assert.match(response.errorMessage ?? '', /Controller 2 has not registered/);
  const { incarnationId, listeners, features } = registration(2);
  const controller = { controllerId: 2, incarnationId, zkMigrationReady: false, listeners, features };
  harness.send(ApiKey.CONTROLLER_REGISTRATION, controller);
  assert.equal(update(harness, [['metadata.version', 33]]).response.errorCode, ErrorCode.NONE);
});
