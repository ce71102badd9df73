import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.ts';
import { isValidUuid } from '../../base/uuid.ts';
import { resolveFeatureLevels, type QuorumConfig, resolveInitialVoters } from './bootstrap-options.ts';

const VOTER = '2@kafka-2:9093:MvDxzVmcRsaTz33bUuRU6A';

/** A controller without `controller.quorum.voters`. */
const DYNAMIC: QuorumConfig = {
  nodeId: 1,
  isController: true,
  quorumVoters: [],
  controllerListenerNames: ['CONTROLLER'],
  listeners: {
    advertisedController: [
      { listenerName: 'OTHER', host: 'other', port: 9094, securityProtocol: 'PLAINTEXT' },
      { listenerName: 'CONTROLLER', host: 'kafka-1', port: 9093, securityProtocol: 'PLAINTEXT' },
    ],
  },
};
const STATIC: QuorumConfig = { ...DYNAMIC, quorumVoters: [{}] };
const BROKER: QuorumConfig = { ...DYNAMIC, isController: false, listeners: { advertisedController: [] } };

test('resolves the initial voters for standalone, dynamic and static quorums', () => {
  const random = new Random(1);
  const [voter, ...others] = resolveInitialVoters({ standalone: true }, DYNAMIC, random) ?? [];
  assert.deepEqual(others, []);
  assert.ok(voter !== undefined && isValidUuid(voter.directoryId));
  assert.deepEqual(
    { ...voter, directoryId: '' },
    { nodeId: 1, host: 'kafka-1', port: 9093, directoryId: '' },
  );
  for (const config of [DYNAMIC, BROKER])
    assert.deepEqual(
      resolveInitialVoters({ initialControllers: VOTER }, config, random)?.map(({ nodeId }) => nodeId),
      [2],
    );
  for (const [flags, config] of [
    [{ noInitialControllers: true }, DYNAMIC],
    [{ noInitialControllers: true }, STATIC],
    [{}, STATIC],
    [{}, BROKER],
    [{}, { ...BROKER, quorumVoters: [{}] }],
  ] as const)
    assert.equal(resolveInitialVoters(flags, config, random), null);
});

test('rejects options that conflict with the configuration', () => {
  for (const [flags, config, message] of [
    [
      {},
      DYNAMIC,
      /^no initial voters specified .*; use --standalone, --initial-controllers or --no-initial-controllers$/,
    ],
    [
      { standalone: true },
      STATIC,
      /^--standalone creates a dynamic quorum.* replace that setting with controller\.quorum\.boot/,
    ],
    [{ initialControllers: VOTER }, STATIC, /^--initial-controllers creates a dynamic quorum/],
    [{ standalone: true }, BROKER, /^--standalone requires a controller node/],
    [
      { initialControllers: '2@kafka-2' },
      DYNAMIC,
      /^invalid --initial-controllers: "2@kafka-2" does not match id@host/,
    ],
    [
      { standalone: true },
      { ...DYNAMIC, listeners: BROKER.listeners },
      /; add CONTROLLER:\/\/:9093 to listeners$/,
    ],
    [
      { standalone: true },
      { ...DYNAMIC, controllerListenerNames: [], listeners: BROKER.listeners },
      /; add CONTROLLER:\/\/:9093 to listeners and set controller\.listener\.names=CONTROLLER$/,
    ],
  ] as const)
    assert.throws(() => resolveInitialVoters(flags, config, new Random(1)), { code: 'USAGE', message });
});

test('feature levels can be set by release version or individually', () => {
  const enabledLevels = (flags: Parameters<typeof resolveFeatureLevels>[0], config = STATIC) =>
    Object.fromEntries([...resolveFeatureLevels(flags, config)].filter(([, level]) => level > 0));
  assert.deepEqual(enabledLevels({ releaseVersion: '3.9.1' }), { 'metadata.version': 21 });
  assert.deepEqual(enabledLevels({ releaseVersion: '3.9' }, DYNAMIC), {
    'metadata.version': 21,
    'kraft.version': 1,
  });
  assert.deepEqual(
    enabledLevels({ releaseVersion: '4.0-IV0', feature: ['group.version=0', 'transaction.version = 1'] }),
    {
      'metadata.version': 22,
      'transaction.version': 1,
    },
  );
  assert.deepEqual(enabledLevels({ feature: ['metadata.version=20'] }), { 'metadata.version': 20 });
  for (const [flags, message] of [
    [{ releaseVersion: '2.8' }, /^unsupported --release-version "2\.8": expected one of 3\.3, .*, 4\.4$/],
    [{ releaseVersion: '4.0', feature: ['metadata.version=22'] }, /both set the metadata version/],
    [{ feature: ['group.version'] }, /^invalid --feature: expected name=value/],
    [{ feature: ['group.version=one'] }, /^invalid --feature group\.version "one": expected an integer/],
    [{ feature: ['group.version=3'] }, /^invalid --feature: group\.version 3 is not supported/],
    [{ feature: ['kraft.version=1'] }, /^invalid --feature: kraft\.version 1 stores the voters/],
  ] as const)
    assert.throws(() => resolveFeatureLevels(flags, STATIC), { code: 'USAGE', message });
});
