// Topic ACLs, quotas and the feature gate. src/broker/api/authorization.test.ts covers the group ACLs.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { AclPattern, createAcls, deleteAcls } from '../../src/client/admin/acls.ts';
import { alterClientQuotas } from '../../src/client/admin/client-quotas.ts';
import { STANDARD_AUTHORIZER } from '../../src/config/authorizer-config.ts';
import { AclOperation, ResourceType } from '../../src/security/authorizer.ts';
import { ShareCluster } from './share-cluster.ts';

const cluster = await ShareCluster.start({
  'authorizer.class.name': STANDARD_AUTHORIZER,
  'allow.everyone.if.no.acl.found': 'true',
});
const { brokers } = cluster;

test('a member that loses Read on the topic can neither acquire nor acknowledge, even while it waits', async () => {
  await cluster.createQueue('secret');
  await cluster.produce('secret', 1);
  const a = await cluster.member('secret');
  assert.equal(await a.fetch(), '0');
  const waiting = a.session.fetch({ maxWaitMs: 2000 });
  await brokers.runFor(100);
  const topic = { resourceType: ResourceType.TOPIC, resourceName: 'secret', patternType: AclPattern.LITERAL };
  await brokers.wait(
    createAcls(brokers.admin, [
      {
        ...topic,
        principal: 'User:ANONYMOUS',
        host: '*',
        operation: AclOperation.WRITE,
        permission: 'allow',
      },
    ]),
  );
  await brokers.runFor(100);
  await cluster.produce('secret', 1);
  assert.equal(await brokers.wait(waiting), '');
  assert.equal(await a.fetch(), 'TOPIC_AUTHORIZATION_FAILED');
  assert.equal(await a.acknowledge('accept 0'), 'TOPIC_AUTHORIZATION_FAILED');
  assert.equal(await cluster.alterOffset('secret', 2), ErrorCode.TOPIC_AUTHORIZATION_FAILED);
  await brokers.wait(deleteAcls(brokers.admin, topic));
  await brokers.runFor(100);
  assert.equal(await a.fetch({ acknowledge: 'accept 0' }), '1');
});

test('a throttled fetch acknowledges, but locks nothing', async () => {
  await cluster.createQueue('throttled');
  for (let i = 0; i < 2; i++) await cluster.produceBatch('throttled', [{ value: 'x'.repeat(20_000) }]);
  await brokers.wait(alterClientQuotas(brokers.admin, { 'client-id': 'test' }, { consumer_byte_rate: 1000 }));
  await brokers.runFor(100);
  const a = await cluster.member('throttled');
  assert.equal(await a.fetch(), '0');
  const { throttleTimeMs, responses } = await brokers.wait(
    a.session.fetchResponse({ acknowledge: 'accept 0' }),
  );
  assert.ok(throttleTimeMs > 0);
  assert.deepEqual(
    responses[0]?.partitions.map(({ acknowledgeErrorCode, acquiredRecords }) => [
      acknowledgeErrorCode,
      acquiredRecords,
    ]),
    [[0, []]],
  );
  await brokers.runFor(20_000);
  assert.equal(await a.fetch(), '1');
});

test('share.version 0 turns the APIs off', async () => {
  const off = await ShareCluster.start({}, { 'share.version': 0 });
  await off.brokers.createTopic('off', [[1]]);
  const { errorCode } = await off.heartbeat({
    groupId: 'off',
    memberId: 'a',
    memberEpoch: 0,
    subscribedTopicNames: ['off'],
  });
  assert.equal(errorCode, ErrorCode.UNSUPPORTED_VERSION);
  assert.equal(await (await off.member('off')).fetch(), 'UNSUPPORTED_VERSION');
});
