import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AclPattern, createAcls, describeAcls } from '../../../src/client/admin/acls.ts';
import { AclOperation, CLUSTER_RESOURCE, ResourceType } from '../../../src/security/authorizer.ts';
import type { Settings } from '../../harness/cluster/virtual-node.ts';
import { type MirrorFixture, startPair } from '../mirror-fixture.ts';
import { codesOf, FAST, startMirroring, synchronize, WITH_ACLS } from './sync-helpers.ts';

const AS_SUPER_USER = { ...WITH_ACLS, 'super.users': 'User:ANONYMOUS' };
const CLOSED = { ...AS_SUPER_USER, 'allow.everyone.if.no.acl.found': 'false' };
const READ = {
  resourceType: ResourceType.TOPIC,
  resourceName: 'pay',
  patternType: AclPattern.LITERAL,
  principal: 'User:app',
  host: '*',
  operation: AclOperation.READ,
  permission: 'allow',
} as const;
const ADMINISTER = {
  ...READ,
  resourceType: ResourceType.CLUSTER,
  resourceName: CLUSTER_RESOURCE,
  operation: AclOperation.ALL,
};

async function mirrorAcls(acls: Parameters<typeof createAcls>[1], destination: Settings, settings = FAST) {
  const pair = await startPair({ settings: AS_SUPER_USER }, { settings: destination });
  await pair.source.createTopic('t', [[1]]);
  await pair.source.wait(createAcls(pair.source.admin, acls));
  await pair.create({ ...settings, 'acls.include': 'User:app' });
  await pair.catchUp();
  return pair;
}

async function copied({ destination }: MirrorFixture) {
  return new Set(await destination.wait(describeAcls(destination.admin, {})));
}

test('a cluster ACL does not lock out brokers that rely on there being none', async () => {
  const pair = await mirrorAcls([ADMINISTER, READ], WITH_ACLS);
  assert.deepEqual(await synchronize(pair), ['(acls-not-copied)']);
  assert.deepEqual(await copied(pair), new Set([READ]));
});

test('cluster ACLs are copied only while none of them is a DENY', async () => {
  const pair = await mirrorAcls([ADMINISTER], CLOSED);
  assert.deepEqual(await copied(pair), new Set([ADMINISTER]));
  await pair.source.wait(createAcls(pair.source.admin, [{ ...ADMINISTER, permission: 'deny' }]));
  assert.deepEqual(await synchronize(pair), ['(acls-not-copied)']);
  assert.deepEqual(await copied(pair), new Set());
});

test('an ALLOW is copied with the DENY entries for all users that restrict it', async () => {
  const allow = { ...READ, patternType: AclPattern.PREFIXED };
  const deny = { ...READ, resourceName: 'payroll', principal: 'User:*', permission: 'deny' as const };
  const pair = await mirrorAcls([allow, deny, { ...deny, resourceName: 'p' }], CLOSED);
  assert.deepEqual(await copied(pair), new Set([allow, deny]));
});

test('a promotion copies the final ACLs', async () => {
  const pair = await mirrorAcls([ADMINISTER], CLOSED, { 'sync.interval.ms': '600000' });
  await pair.source.wait(createAcls(pair.source.admin, [READ]));
  await pair.cutOver('promote');
  assert.deepEqual(await copied(pair), new Set([ADMINISTER, READ]));
});

test('a promotion warns of ACLs that no authorizer enforces', async () => {
  const pair = await mirrorAcls([READ], {});
  assert.deepEqual(codesOf(await pair.requestCutover('promote')), ['(acls-not-enforced)']);
});

test('unreadable ACLs block a promotion and hold back new topics', async () => {
  const pair = await startMirroring();
  await pair.change({ type: 'alter', mirror: 'm', settings: { 'acls.include': '.*' } });
  await pair.source.createTopic('v', [[1]]);
  assert.deepEqual(codesOf(await pair.requestCutover('promote', ['t'])), ['acls-not-copied']);
  assert.equal(pair.destination.image.topics.byName('v'), undefined);
});
