import assert from 'node:assert/strict';
import { test } from 'node:test';
import { featureLevelRecords, type InitialFeatureOptions, initialFeatureLevels } from './initial-features.ts';
import { levelOfRelease, releaseOf, supportedReleases } from './releases.ts';

test('release names are parsed with or without a patch version or -IV suffix', () => {
  for (const [name, level] of [
    ['3.3', 7],
    ['3.7', 19],
    ['3.7.2', 19],
    ['3.7-IV2', 17],
    ['4.2', 29],
    ['4.2.1', 29],
    ['4.2-IV0', 28],
    ['4.3', 30],
    ['4.4.0', 33],
    ['4.4-IV1', 32],
    ['4.5', null],
    ['4.5-IV0', null],
    ['3.2', null],
    ['4', null],
    ['', null],
    ['latest', null],
  ] as const)
    assert.equal(levelOfRelease(name), level, name);
  for (const release of supportedReleases()) assert.notEqual(levelOfRelease(release), null, release);
  assert.equal(releaseOf(34), null);
});

test("a new cluster's default feature levels depend on its metadata.version", () => {
  const enabledFeatures = (options: Partial<InitialFeatureOptions>) =>
    Object.fromEntries(
      [...initialFeatureLevels({ hasDynamicQuorum: false, ...options })].filter(([, level]) => level > 0),
    );
  const latest = {
    'metadata.version': 33,
    'eligible.leader.replicas.version': 1,
    'group.version': 1,
    'share.version': 2,
    'streams.version': 1,
    'transaction.version': 2,
  };
  assert.deepEqual(enabledFeatures({}), latest);
  assert.deepEqual(enabledFeatures({ hasDynamicQuorum: true }), { ...latest, 'kraft.version': 1 });
  for (const [metadataVersion, shareVersion] of [
    [29, 1],
    [30, 1],
    [31, 2],
  ] as const)
    assert.deepEqual(enabledFeatures({ metadataVersion }), {
      ...latest,
      'metadata.version': metadataVersion,
      'share.version': shareVersion,
    });
  assert.deepEqual(enabledFeatures({ metadataVersion: 21 }), { 'metadata.version': 21 });
  assert.deepEqual(enabledFeatures({ metadataVersion: 24 }), {
    'metadata.version': 24,
    'group.version': 1,
    'transaction.version': 2,
  });
  const levels = new Map([
    ['metadata.version', 23],
    ['transaction.version', 1],
    ['group.version', 0],
    ['eligible.leader.replicas.version', 1],
  ]);
  assert.deepEqual(enabledFeatures({ levels }), {
    'metadata.version': 23,
    'eligible.leader.replicas.version': 1,
    'transaction.version': 1,
  });
});

test('kraft.version is not written as a FeatureLevelRecord', () => {
  const records = featureLevelRecords(initialFeatureLevels({ metadataVersion: 22, hasDynamicQuorum: true }));
  assert.deepEqual(
    records.map(({ value }) => value),
    [
      { name: 'metadata.version', featureLevel: 22 },
      { name: 'group.version', featureLevel: 1 },
    ],
  );
});

test('unsupported or conflicting feature levels are rejected', () => {
  for (const [levels, hasDynamicQuorum, message] of [
    [
      { 'metadata.version': 6 },
      false,
      /^metadata\.version 6 is not supported; allowed: 7 \(3\.3-IV3\) to 33/,
    ],
    [{ 'metadata.version': 34 }, false, /^metadata\.version 34 is not/],
    [{ 'group.versoin': 1 }, false, /^unknown feature group\.versoin; allowed: eligible\..*, group\.version/],
    [{ 'group.version': 2 }, false, /^group\.version 2 is not supported; allowed: 0 to 1$/],
    [{ 'group.version': -1 }, false, /^group\.version -1 is not/],
    [
      { 'metadata.version': 22, 'eligible.leader.replicas.version': 1 },
      false,
      /^eligible\.leader\.replicas\.version 1 requires metadata\.version 23 \(4\.0-IV1\) or later$/,
    ],
    [{ 'kraft.version': 1 }, false, /^kraft\.version 1 stores .* conflicts with controller\.quorum\.voters/],
    [{ 'kraft.version': 0 }, true, /^kraft\.version 0 requires controller\.quorum\.voters, which is not set/],
    [{ 'kraft.version': 2 }, true, /^kraft\.version 2 is not supported/],
  ] as const)
    assert.throws(() => initialFeatureLevels({ levels: new Map(Object.entries(levels)), hasDynamicQuorum }), {
      code: 'FEATURE_INVALID',
      message,
    });
});
