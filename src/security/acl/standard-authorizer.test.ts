import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.ts';
import { randomUuid } from '../../base/uuid.ts';
import type { AuthorizerConfig } from '../../config/authorizer-config.ts';
import { type Acl, PatternType } from '../../metadata/acls/acl-index.ts';
import { MetadataDelta } from '../../metadata/metadata-delta.ts';
import { MetadataImage } from '../../metadata/metadata-image.ts';
import { type MetadataRecord, metadataRecord } from '../../metadata/metadata-record.ts';
import { AclOperation, type Requester, ResourceType } from '../authorizer.ts';
import { StandardAuthorizer } from './standard-authorizer.ts';

const { READ, WRITE, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS, DELETE, ALTER, ALL, CREATE } = AclOperation;
const { TOPIC, GROUP, CLUSTER } = ResourceType;
const DENY = 2;
const ALLOW = 3;
const STRICT: AuthorizerConfig = { superUsers: new Set(['User:root']), allowEveryoneIfNoAcl: false };
const OPEN: AuthorizerConfig = { ...STRICT, allowEveryoneIfNoAcl: true };

const random = new Random(18);

function acl(overrides: Partial<Acl>): Acl {
  return {
    id: randomUuid(random),
    resourceType: TOPIC,
    resourceName: 'orders',
    patternType: PatternType.LITERAL,
    principal: 'User:anna',
    host: '*',
    operation: READ,
    permissionType: ALLOW,
    ...overrides,
  };
}

/** A stand-in for the metadata cache, so that ACLs can change under a running authorizer. */
class MutableMetadataCache {
  image = MetadataImage.EMPTY;
  #offset = 0;

  constructor(...acls: readonly Acl[]) {
    this.add(...acls);
  }

  add(...acls: readonly Acl[]): void {
    this.#replay(acls.map((value) => metadataRecord('AccessControlEntryRecord', value)));
  }

  remove({ id }: Acl): void {
    this.#replay([metadataRecord('RemoveAccessControlEntryRecord', { id })]);
  }

  upgrade(featureLevel: number): void {
    this.#replay([metadataRecord('FeatureLevelRecord', { name: 'metadata.version', featureLevel })]);
  }

  #replay(records: readonly MetadataRecord[]): void {
    const delta = new MetadataDelta(this.image);
    for (const record of records) delta.replay(record);
    this.image = delta.apply({ offset: this.#offset++, epoch: 1, timestampMs: 0 });
  }
}

function client(principal = 'User:anna', peerHost = '10.0.0.1'): Requester {
  return { clientId: '', connection: { principal, peerHost, listener: 'PLAINTEXT' } };
}

test('a literal pattern matches one name, a prefixed pattern matches by prefix, and * matches all', () => {
  const names = ['orders', 'orders-eu', 'order', '*', 'o'];
  const cases: readonly (readonly [Partial<Acl>, readonly string[]])[] = [
    [{}, ['orders']],
    [{ patternType: PatternType.PREFIXED }, ['orders', 'orders-eu']],
    [{ resourceName: '*' }, names],
    [{ resourceName: '*', patternType: PatternType.PREFIXED }, ['*']],
    [{ resourceType: GROUP }, []],
  ];
  for (const [overrides, allowed] of cases) {
    const authorizer = new StandardAuthorizer(STRICT, new MutableMetadataCache(acl(overrides)));
    assert.deepEqual(
      names.filter((name) => authorizer.authorize(client(), READ, TOPIC, name)),
      allowed,
    );
  }
});

test('an ACL applies to its principal and host, and * matches any', () => {
  const metadataCache = new MutableMetadataCache(
    acl({ host: '10.0.0.1' }),
    acl({ principal: 'User:*', resourceName: 'news' }),
    acl({ host: '0:0:0:0:0:0:0:1', resourceName: 'local' }),
    acl({ host: '::ffff:10.0.0.3', resourceName: 'mapped' }),
  );
  const authorizer = new StandardAuthorizer(STRICT, metadataCache);
  const canRead = (requester: Requester, topic: string) =>
    authorizer.authorize(requester, READ, TOPIC, topic);
  assert.ok(canRead(client(), 'orders'));
  assert.ok(!canRead(client('User:anna', '10.0.0.2'), 'orders'));
  assert.ok(!canRead(client('User:bert'), 'orders'));
  assert.ok(canRead(client('User:bert'), 'news'));
  assert.ok(canRead(client('User:anna', '::1'), 'local'));
  assert.ok(!canRead(client('User:anna', '::2'), 'local'));
  assert.ok(canRead(client('User:anna', '10.0.0.3'), 'mapped'));
  assert.ok(!canRead(client('User:anna', '10.0.0.4'), 'mapped'));
});

test('DENY overrides ALLOW but does not apply to super users', () => {
  const metadataCache = new MutableMetadataCache(
    acl({ operation: ALL }),
    acl({ operation: WRITE, permissionType: DENY, principal: 'User:*', resourceName: '*' }),
  );
  const authorizer = new StandardAuthorizer(STRICT, metadataCache);
  assert.ok(authorizer.authorize(client(), READ, TOPIC, 'orders'));
  assert.ok(!authorizer.authorize(client(), WRITE, TOPIC, 'orders'));
  assert.ok(authorizer.authorize(client('User:root'), WRITE, TOPIC, 'orders'));
});

test('allowing READ, WRITE, DELETE or ALTER implies DESCRIBE, but denying them does not deny it', () => {
  for (const operation of [READ, WRITE, DELETE, ALTER]) {
    const allowing = new StandardAuthorizer(STRICT, new MutableMetadataCache(acl({ operation })));
    assert.ok(allowing.authorize(client(), DESCRIBE, TOPIC, 'orders'));
    assert.ok(!allowing.authorize(client(), DESCRIBE_CONFIGS, TOPIC, 'orders'));
    const denying = new MutableMetadataCache(
      acl({ operation: DESCRIBE }),
      acl({ operation, permissionType: DENY }),
    );
    assert.ok(new StandardAuthorizer(STRICT, denying).authorize(client(), DESCRIBE, TOPIC, 'orders'));
  }
  const authorizer = new StandardAuthorizer(
    STRICT,
    new MutableMetadataCache(acl({ operation: ALTER_CONFIGS })),
  );
  assert.ok(authorizer.authorize(client(), DESCRIBE_CONFIGS, TOPIC, 'orders'));
  assert.ok(!authorizer.authorize(client(), DESCRIBE, TOPIC, 'orders'));
});

test('a resource without ACLs is accessible only with allow.everyone.if.no.acl.found', () => {
  const metadataCache = new MutableMetadataCache(
    acl({ principal: 'User:bert', patternType: PatternType.PREFIXED }),
  );
  const open = new StandardAuthorizer(OPEN, metadataCache);
  const strict = new StandardAuthorizer(STRICT, metadataCache);
  assert.ok(open.authorize(client(), READ, TOPIC, 'news'));
  assert.ok(!open.authorize(client(), READ, TOPIC, 'orders-eu'));
  assert.ok(!strict.authorize(client(), READ, TOPIC, 'news'));
});

test('removing an ACL leaves the others in effect', () => {
  const [read, write] = [acl({}), acl({ operation: WRITE })];
  const metadataCache = new MutableMetadataCache(
    read,
    write,
    acl({ principal: 'User:bert' }),
    acl({ resourceName: 'orders-eu' }),
  );
  const authorizer = new StandardAuthorizer(STRICT, metadataCache);
  const requester = client();
  assert.ok(authorizer.authorize(requester, READ, TOPIC, 'orders'));
  metadataCache.remove(read);
  assert.ok(!authorizer.authorize(requester, READ, TOPIC, 'orders'));
  assert.ok(authorizer.authorize(requester, WRITE, TOPIC, 'orders'));
  assert.ok(authorizer.authorize(requester, READ, TOPIC, 'orders-eu'));
  assert.ok(authorizer.authorize(client('User:bert'), READ, TOPIC, 'orders'));
});

test('only super users are allowed until the metadata is loaded', () => {
  const authorizer = new StandardAuthorizer(OPEN, { image: MetadataImage.EMPTY });
  assert.ok(!authorizer.authorize(client(), READ, TOPIC, 'orders'));
  assert.ok(authorizer.authorize(client('User:root'), READ, TOPIC, 'orders'));
});

test('caches topic permissions per connection, except for names too long to be topics', () => {
  let lookups = 0;
  class SuperUsers extends Set<string> {
    override has(principal: string): boolean {
      lookups++;
      return super.has(principal);
    }
  }
  const metadataCache = new MutableMetadataCache(acl({ resourceName: '*' }));
  const authorizer = new StandardAuthorizer({ ...STRICT, superUsers: new SuperUsers() }, metadataCache);
  const anna = client();
  const countLookups = (name: string) => {
    lookups = 0;
    for (let i = 0; i < 3; i++) assert.ok(authorizer.authorize(anna, READ, TOPIC, name));
    return lookups;
  };
  assert.deepEqual([countLookups('x'.repeat(249)), countLookups('x'.repeat(250))], [1, 3]);
});

test('reports the authorized operations as a bit field', () => {
  const authorizer = new StandardAuthorizer(STRICT, new MutableMetadataCache(acl({ operation: WRITE })));
  const bits = authorizer.authorizedOperations(client(), TOPIC, 'orders');
  assert.equal(bits, (1 << WRITE) | (1 << DESCRIBE));
  assert.equal(authorizer.authorizedOperations(client(), CLUSTER, 'kafka-cluster'), 0);
});

test('permitsAny is true unless every ALLOW is overridden by a DENY', () => {
  const denied = { operation: WRITE, permissionType: DENY };
  const cases: readonly (readonly [boolean, readonly Partial<Acl>[]])[] = [
    [false, []],
    [false, [{ operation: READ }]],
    [true, [{ operation: WRITE }]],
    [true, [{ operation: ALL, patternType: PatternType.PREFIXED }]],
    [false, [{ operation: WRITE }, denied]],
    [false, [{ operation: WRITE }, { ...denied, resourceName: 'or', patternType: PatternType.PREFIXED }]],
    [true, [{ operation: WRITE, patternType: PatternType.PREFIXED }, denied]],
    [false, [{ operation: WRITE }, { ...denied, resourceName: '*' }]],
    [true, [{ operation: WRITE, resourceName: '*' }, denied]],
  ];
  for (const [expected, overridesList] of cases) {
    const authorizer = new StandardAuthorizer(STRICT, new MutableMetadataCache(...overridesList.map(acl)));
    assert.equal(authorizer.permitsAny(client(), WRITE, TOPIC), expected, JSON.stringify(overridesList));
  }
});

/** Reference implementation that scans every ACL. */
function authorizeByScan(
  acls: readonly Acl[],
  { connection }: Requester,
  operation: number,
  topic: string,
): boolean {
  const matching = acls.filter(
    (a) =>
      (a.patternType === PatternType.PREFIXED
        ? topic.startsWith(a.resourceName)
        : a.resourceName === topic || a.resourceName === '*') &&
      [connection.principal, 'User:*'].includes(a.principal) &&
      ['*', connection.peerHost].includes(a.host),
  );
  const matchesOperation = (a: Acl) => a.operation === operation || a.operation === ALL;
  if (matching.some((a) => a.permissionType === DENY && matchesOperation(a))) return false;
  return matching.some((a) => a.permissionType === ALLOW && matchesOperation(a));
}

test('the ACL index agrees with a linear scan across random changes', () => {
  const names = ['a', 'ab', 'abc', 'abd', 'b', 'ba', '*', 'abcde', 'c'];
  const metadataCache = new MutableMetadataCache();
  const authorizer = new StandardAuthorizer(STRICT, metadataCache);
  const requesters = [client(), client('User:bert', '10.0.0.2'), client('User:carl')];
  let acls: Acl[] = [];
  for (let round = 0; round < 300; round++) {
    if (acls.length > 12 || (acls.length > 0 && random.chance(0.4))) {
      const removed = random.pick(acls);
      acls = acls.filter((other) => other !== removed);
      metadataCache.remove(removed);
    } else {
      const added = acl({
        resourceName: random.pick(names),
        patternType: random.pick([PatternType.LITERAL, PatternType.PREFIXED]),
        principal: random.pick(['User:anna', 'User:bert', 'User:*']),
        host: random.pick(['*', '10.0.0.1', '10.0.0.2']),
        operation: random.pick([READ, WRITE, CREATE, ALL]),
        permissionType: random.pick([ALLOW, ALLOW, DENY]),
      });
      acls.push(added);
      metadataCache.add(added);
    }
    for (const requester of requesters)
      for (const operation of [READ, CREATE])
        for (const name of names)
          assert.equal(
            authorizer.authorize(requester, operation, TOPIC, name),
            authorizeByScan(acls, requester, operation, name),
            `${round}: ${requester.connection.principal} ${operation} ${name}`,
          );
    assert.equal(metadataCache.image.acls.index.hasAclsFor(TOPIC, 'abc'), coversByScan(acls, 'abc'));
  }
});

function coversByScan(acls: readonly Acl[], topic: string): boolean {
  return acls.some((a) =>
    a.patternType === PatternType.PREFIXED
      ? topic.startsWith(a.resourceName)
      : a.resourceName === topic || a.resourceName === '*',
  );
}

test('a DENY for a CIDR block applies at every metadata.version', () => {
  const cache = new MutableMetadataCache(acl({}), acl({ host: '10.0.0.0/24', permissionType: DENY }));
  const authorizer = new StandardAuthorizer(STRICT, cache);
  for (const level of [29, 32]) {
    cache.upgrade(level);
    assert.equal(authorizer.authorize(client(), READ, TOPIC, 'orders'), false);
    assert.equal(authorizer.permitsAny(client(), READ, TOPIC), false);
    assert.equal(authorizer.authorize(client('User:anna', '10.0.1.1'), READ, TOPIC, 'orders'), true);
  }
});

test('an ALLOW for a CIDR block applies from metadata.version 4.4-IV1', () => {
  const cache = new MutableMetadataCache(acl({ host: '10.0.0.0/24' }));
  const authorizer = new StandardAuthorizer(STRICT, cache);
  const inside = client();
  cache.upgrade(31);
  assert.equal(authorizer.authorize(inside, READ, TOPIC, 'orders'), false);
  cache.upgrade(32);
  assert.equal(authorizer.authorize(inside, READ, TOPIC, 'orders'), true);
  assert.equal(authorizer.authorize(client('User:anna', '10.0.1.1'), READ, TOPIC, 'orders'), false);
});

test('an ALLOW for a malformed IPv6 address matches no client', () => {
  const allows = (host: string, peerHost: string): boolean =>
    new StandardAuthorizer(STRICT, new MutableMetadataCache(acl({ host }))).authorize(
      client('User:anna', peerHost),
      READ,
      TOPIC,
      'orders',
    );
  assert.equal(allows('2001:db8:0:0:0:0:0:1', '2001:db8::1'), true);
  for (const host of ['2001:db8::1,10.0.0.1x', '2001:db8::1-ff', '2001:db8:*::1', '2001:db8::10001'])
    assert.equal(allows(host, '2001:db8::1'), false, host);
});
