import assert from 'node:assert/strict';
import { test } from 'node:test';
import { aclProblems, quotaProblems } from './unmatchable.ts';

const [TOPIC, GROUP, LITERAL, PREFIXED] = [2, 3, 3, 4];
const ACL = { principal: 'User:a', host: '*', resourceType: TOPIC, resourceName: 't', patternType: LITERAL };

test('accepts wildcards, distinguished names and every form of address', () => {
  for (const fields of [
    { principal: 'User:*', resourceName: '*' },
    { principal: String.raw`User:CN=*.example.com,O=Acme\, Inc` },
    { principal: 'User:spiffe://example.org/app' },
    { resourceType: GROUP, resourceName: 'my group/1' },
    ...['10.0.0.1', '10.0.0.0/8', '::1', '2001:db8::/32', '::ffff:10.0.0.1'].map((host) => ({ host })),
  ])
    assert.deepEqual(aclProblems({ ...ACL, ...fields }), [], JSON.stringify(fields));
});

test('finds each part of an ACL that cannot match', () => {
  for (const fields of [
    ...['user:a', 'User:', 'User: a', 'User:a,b', 'User:app-*', 'User:User:a'].map((principal) => ({
      principal,
    })),
    ...['User:CN=bob, O=lab', 'User:CN = bob'].map((principal) => ({ principal })),
    ...['orders,secret', 'orders ', 'a b', 'app-*'].map((resourceName) => ({ resourceName })),
    { resourceName: '*', patternType: PREFIXED },
    { resourceType: GROUP, resourceName: 'g\u200b' },
    ...['localhost', '10.0.0.*', '10.0.0.1,10.0.0.2', '10.0.0.01', '10.0.0.0/33'].map((host) => ({ host })),
  ])
    assert.equal(aclProblems({ ...ACL, ...fields }).length, 1, JSON.stringify(fields));
});

test('finds quota entities that cannot match', () => {
  assert.deepEqual(quotaProblems({ user: 'alice', 'client-id': null }), []);
  assert.match(quotaProblems({ user: 'User:alice' }).join(), /Write "alice"/);
  assert.match(quotaProblems({ user: 'alice ' }).join(), /ends with a space/);
  assert.match(quotaProblems({ 'client-id': '*' }).join(), /default/);
});
