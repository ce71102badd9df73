import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAcls } from './acl-options.ts';
import { parseEntities } from './config-options.ts';
import { compileTopicPattern } from './topic-pattern.ts';

test('rejects an ACL that could never match', () => {
  assert.throws(() => parseAcls({ allowPrincipal: ['ben'], topic: ['t'] }), /expected TYPE:NAME/);
  const write = { denyPrincipal: ['User:ben'], operation: ['Write'] };
  assert.throws(() => parseAcls({ ...write, group: ['g'] }), /GROUP resource supports only/);
  assert.equal(parseAcls({ ...write, topic: ['t'], transactionalId: ['x'] }).length, 2);
});

test('rejects a mix of entity options and shorthands, whose names could be swapped', () => {
  const options = { entityType: ['users'], entityName: ['u'], shorthands: [{ type: 'clients', name: 'c' }] };
  assert.throws(() => parseEntities(options), /cannot be combined/);
});

test('rejects a Java pattern that would match more topics in JavaScript', () => {
  assert.throws(() => compileTopicPattern('[a-z&&b-d]'), /not supported/);
});
